#!/usr/bin/env python3
"""Runs every command in the README and in docs/guides/getting-started.md; the step "readme" of scripts/test.

  Tests/System/Scripts/readme.py PROGRAM [PAGE]

Each fenced block marked `sh` runs in a network namespace and a directory of its own. Its commands start from top to
bottom, as if each had a terminal. Every file that they name must get data, and every local HTTP address in the text
after the block must answer. Finite streams run to their end, and the other commands then get Ctrl-C. Every command must
end with status 0. Commands in scripts/ run first, one at a time, in the checkout.

A command in any other kind of block is an error.
"""
import concurrent.futures
import dataclasses
import glob
import http.client
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PAGES = [ROOT / "README.md", ROOT / "docs/guides/getting-started.md"]

# The first would start this test again. The second would change the machine; the step "package" runs it.
RUN_ELSEWHERE = ("scripts/test", "scripts/install")
DATA_LANGUAGES = ("text", "json", "json5")
FENCE = re.compile(r"\s*(?:```+|~~~+)\s*(\w*)")
COMMAND = re.compile(r"[\s>]*(\$ |scripts/|(freshet|sudo|swift|git|curl|ffmpeg|ffplay|vlc) [\w'\"-])")
LOCAL_URL = re.compile(r"http://127\.0\.0\.1:\d+[^\s`)>]*")
PLACEHOLDER = "pin=…"
FILE = re.compile(r"[^:=]+\.(ts|mkv|mp4|json|csv|sdp)")
TIMEOUT_SECONDS = 90


class Failure(Exception):
    pass


@dataclasses.dataclass
class Block:
    """The commands of one `sh` block, and the HTTP addresses that the text after it names."""

    location: str
    lines: list[str] = dataclasses.field(default_factory=list)
    urls: list[str] = dataclasses.field(default_factory=list)

    def add(self, text: str) -> None:
        line = re.sub(r"(^|\s)#( .*)?$", "", text).strip()
        if self.lines and self.lines[-1].endswith("\\"):
            self.lines[-1] = self.lines[-1][:-1] + line
        elif line:
            self.lines.append(line)


def read_blocks(page: Path) -> list[Block]:
    blocks: list[Block] = []
    language = None
    for number, line in enumerate(page.read_text(encoding="utf-8").splitlines(), 1):
        location = f"{page.name}:{number}"
        if fence := FENCE.match(line):
            language = fence[1] if language is None else None
            if language == "sh":
                blocks.append(Block(location))
            elif language not in (None, *DATA_LANGUAGES):
                raise Failure(f"{location}: mark the block `sh` if it holds commands, or else `text`")
        elif language == "sh":
            blocks[-1].add(line)
        elif (language or line.startswith(("    ", "\t", ">"))) and COMMAND.match(line):
            raise Failure(f"{location}: this command would not be run; put it in a block marked `sh`")
        elif blocks and not language:
            blocks[-1].urls += LOCAL_URL.findall(line)
    if language:
        raise Failure(f"the last block of {page.name} is not closed")
    if not any(block.lines for block in blocks):
        raise Failure(f"{page.name} has no commands")
    return blocks


def wait_for(condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


class Terminal:
    """One command line in a process group of its own."""

    def __init__(self, line: str) -> None:
        self.line = line
        self.words = shlex.split(line)
        self.log = tempfile.NamedTemporaryFile()
        # With a trap the shell outlives Ctrl-C and reports the command's own status.
        self.process = subprocess.Popen(
            ["bash", "-c", "trap : INT\n" + line], stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log,
            start_new_session=True)

    def runs(self, *commands: str) -> bool:
        return any(self.words[:2] == ["freshet", command] for command in commands)

    def said(self) -> str:
        return Path(self.log.name).read_text(errors="replace")

    def has_ended(self) -> bool:
        return self.process.poll() is not None

    def has_socket(self) -> bool:
        for owner in re.findall(r"pid=(\d+)", subprocess.check_output(["ss", "-Htuanp"], text=True)):
            try:
                if os.getpgid(int(owner)) == self.process.pid:
                    return True
            except ProcessLookupError:
                continue
        return False

    def empty_files(self) -> list[str]:
        patterns = [re.sub(r"%\d*\w", "*", word) for word in self.words if FILE.fullmatch(word)]
        return [pattern for pattern in patterns if not any(os.path.getsize(path) for path in glob.glob(pattern))]

    def signal(self, number: int) -> None:
        if not self.has_ended():
            os.killpg(self.process.pid, number)

    def failure(self, what: str) -> Failure:
        return Failure(f"`{self.line}` {what}; it said:\n{self.said()[-2000:]}")


def is_served(url: str) -> bool:
    try:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(url, timeout=TIMEOUT_SECONDS) as response:
            return bool(response.read(1))
    except (OSError, http.client.HTTPException):
        return False


class BlockRun:
    """The terminals of one block."""

    def __init__(self) -> None:
        self.terminals: list[Terminal] = []

    def is_over(self) -> bool:
        """True when all commands have ended. Raises as soon as one has failed."""
        statuses = [terminal.process.poll() for terminal in self.terminals]
        for terminal, status in zip(self.terminals, statuses, strict=True):
            if status:
                raise terminal.failure(f"ended with status {status}")
        return None not in statuses

    def reaches(self, condition: Callable[[], object]) -> bool:
        """Waits for `condition`, but no longer than a command runs that could bring it about."""
        return wait_for(lambda: self.is_over() or condition()) and (not self.is_over() or bool(condition()))

    def pins(self) -> list[str]:
        return re.findall(r"pin=[\w%-]+", "".join(terminal.said() for terminal in self.terminals))

    def start(self, line: str) -> None:
        if PLACEHOLDER in line:
            if not self.reaches(self.pins):
                raise Failure(f"no command before `{line}` prints a pin")
            line = line.replace(PLACEHOLDER, self.pins()[0])
        terminal = Terminal(line)
        self.terminals.append(terminal)
        if not self.reaches(lambda: terminal.has_ended() or terminal.has_socket()):
            raise terminal.failure("neither ends nor opens a socket")

    def check_url(self, url: str) -> None:
        if not self.reaches(lambda: is_served(url)):
            raise Failure(f"nothing is served at {url}")

    def check_result(self, terminal: Terminal) -> None:
        is_finite = any(other.runs("send") and "--loop" not in other.words for other in self.terminals)
        if "--duration" in terminal.words or (is_finite and terminal.runs("send", "watch", "record", "relay")):
            if not self.reaches(terminal.has_ended):
                raise terminal.failure("does not end by itself")
        self.reaches(lambda: terminal.has_ended() or not terminal.empty_files())
        if terminal.empty_files():
            raise terminal.failure(f"left nothing in {', '.join(terminal.empty_files())}")
        if terminal.runs("top") and not self.reaches(lambda: "MEMBER" in terminal.said()):
            raise terminal.failure("shows no tree")

    def run(self, block: Block) -> None:
        try:
            for line in block.lines:
                self.start(line)
            for url in block.urls:
                self.check_url(url)
            for terminal in self.terminals:
                self.check_result(terminal)
            # Receivers first: to them a source that stops can be an error.
            for terminal in sorted(self.terminals, key=lambda terminal: terminal.runs("send", "coordinate")):
                terminal.signal(signal.SIGINT)
                if not self.reaches(terminal.has_ended):
                    raise terminal.failure("does not end on Ctrl-C")
        finally:
            for terminal in self.terminals:
                terminal.signal(signal.SIGKILL)


def run_isolated(program: str, block: Block) -> str | None:
    """Runs a block in a new namespace and directory; returns what went wrong, or nothing."""
    with tempfile.TemporaryDirectory() as directory:
        os.mkdir(f"{directory}/bin")
        os.symlink(program, f"{directory}/bin/freshet")
        for name in ("media", "Pipelines", "docs"):
            os.symlink(ROOT / name, f"{directory}/{name}")
        environment = dict(
            os.environ, PATH=f"{directory}/bin:{os.environ['PATH']}:/usr/sbin:/sbin", XDG_STATE_HOME=directory,
            SDL_VIDEODRIVER="dummy", SDL_AUDIODRIVER="dummy")
        # As on a reader's machine, no multicast route leads to the loopback interface.
        network = 'ip link set lo up && exec "$@"'
        inner = [sys.executable, str(Path(__file__).resolve()), "--block", json.dumps(dataclasses.asdict(block))]
        ended = subprocess.run(
            ["unshare", "-Urn", "sh", "-c", network, "sh", *inner],
            cwd=directory, env=environment, capture_output=True, text=True)
        return f"{block.location}: {ended.stderr or f'status {ended.returncode}'}" if ended.returncode else None


def run_pages(program: str, pages: list[Path]) -> None:
    blocks = [block for page in pages for block in read_blocks(page)]
    for block in blocks:
        for line in block.lines:
            if line.startswith("scripts/") and line not in RUN_ELSEWHERE:
                if subprocess.run(["bash", "-c", line], cwd=ROOT, stdin=subprocess.DEVNULL).returncode != 0:
                    raise Failure(f"{block.location}: `{line}` failed")
        block.lines = [line for line in block.lines if not line.startswith("scripts/")]
    blocks = [block for block in blocks if block.lines]
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        failures = [failure for failure in pool.map(lambda block: run_isolated(program, block), blocks) if failure]
    if failures:
        raise Failure("\n".join(failures))
    names = " and ".join(page.name for page in pages)
    print(f"{sum(len(block.lines) for block in blocks)} commands in {len(blocks)} blocks of {names} ran.")


def main(words: list[str]) -> None:
    # A shell's background jobs ignore Ctrl-C, and the commands would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        if words[:1] == ["--block"]:
            BlockRun().run(Block(**json.loads(words[1])))
        elif len(words) in (1, 2) and not words[0].startswith("-"):
            run_pages(os.path.realpath(words[0]), [Path(words[1])] if words[1:] else PAGES)
        else:
            sys.exit(__doc__)
    except Failure as failure:
        sys.exit(str(failure) if words[0] == "--block" else f"error: {failure}")


if __name__ == "__main__":
    main(sys.argv[1:])
