#!/usr/bin/env python3
"""Runs every command in the README; the step "readme" of scripts/test.

  Tests/Scripts/readme.py PROGRAM [PAGE]

Each fenced block marked `sh` runs in a network namespace and a directory of its own. Its commands start from top to
bottom, as if each had a terminal. Receivers that no command of the block feeds get a stream from the test. After a few
seconds what still runs gets Ctrl-C. Every command must end with status 0, and every file that it names must hold data.
Commands in scripts/ run first, one at a time, in the checkout.
"""
import concurrent.futures
import glob
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# Commands that would change the machine or start this test again, and what stands in for them.
RUN_ELSEWHERE = {
    r"scripts/(setup|test|check)( [\w -]+)?": "this is scripts/test",
    r"(sudo )?scripts/(build|install( --prefix[ =]\S+)?|package( --output[ =]\S+)?)": "the package step",
    r"(sudo )?apt install \./\.build/package/freshet_\S+\.deb": "the package step",
    r"git clone \S+( freshet)?|cd freshet": "the checkout",
    r"export PATH=\S+": "the program is on the PATH",
}
PLACEHOLDER = re.compile(r"pin=(…|\.\.\.|PIN)")
FILE = re.compile(r"[^:=]+\.(ts|mkv|mp4|json|csv|sdp)")
PATIENCE = 60


class Failure(Exception):
    pass


def blocks(page):
    """The line number and the commands of each `sh` block."""
    found = []
    for fence in re.finditer(r"^ *```(\w*)[^\n]*\n(.*?)^ *```", page, re.M | re.S):
        number = page.count("\n", 0, fence.start()) + 1
        if not fence[1]:
            raise Failure(f"line {number}: mark the block `sh` if it holds commands, or else `text`")
        if fence[1] in ("sh", "bash", "shell", "console"):
            lines = [re.sub(r"(^|\s)#( .*)?$", "", line).strip() for line in fence[2].replace("\\\n", " ").splitlines()]
            found.append((number, [line for line in lines if line]))
    return found


def is_run_elsewhere(line):
    return all(any(re.fullmatch(pattern, part) for pattern in RUN_ELSEWHERE) for part in line.split(" && "))


def wait_for(condition, seconds):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


class Terminal:
    """One command line in a process group of its own."""

    def __init__(self, line):
        self.line = line
        self.words = shlex.split(line)
        self.log = tempfile.NamedTemporaryFile()
        # With a trap the shell outlives Ctrl-C and reports the command's own status.
        self.process = subprocess.Popen(
            ["bash", "-c", "trap : INT\n" + line], stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log,
            start_new_session=True)

    def said(self):
        return Path(self.log.name).read_text(errors="replace")

    def has_ended(self):
        return self.process.poll() is not None

    def has_socket(self):
        for owner in re.findall(r"pid=(\d+)", subprocess.check_output(["ss", "-Htuanp"], text=True)):
            try:
                if os.getpgid(int(owner)) == self.process.pid:
                    return True
            except ProcessLookupError:
                continue
        return False

    def source(self):
        """The URL that the command receives from, unless that is a relay tree."""
        if self.words[:2] in (["freshet", "watch"], ["freshet", "record"], ["freshet", "relay"]):
            urls = [word for before, word in zip(self.words, self.words[1:], strict=False)
                    if "://" in word and before not in ("--to", "--out")]
            if urls and not urls[0].startswith("freshet://"):
                return urls[0].split(",")[0]
        return None

    def destinations(self):
        return [word for before, word in zip(self.words, self.words[1:], strict=False) if before == "--to"]

    def empty_files(self):
        patterns = [re.sub(r"%\d*\w", "*", word) for word in self.words if FILE.fullmatch(word)]
        return [pattern for pattern in patterns if not any(os.path.getsize(path) for path in glob.glob(pattern))]

    def signal(self, number):
        if not self.has_ended():
            os.killpg(self.process.pid, number)

    def failure(self, what):
        return Failure(f"`{self.line}` {what}; it said:\n{self.said()[-2000:]}")


def endpoint(url):
    return re.sub(r"^\w+://@?|\?.*", "", url)


def start(line, terminals):
    if PLACEHOLDER.search(line):
        def pins():
            return re.findall(r"pin=[\w%-]+", "".join(terminal.said() for terminal in terminals))
        if not wait_for(pins, 10):
            raise Failure(f"no command before `{line}` prints a pin")
        line = PLACEHOLDER.sub(pins()[0], line)
    terminal = Terminal(line)
    terminals.append(terminal)
    if not wait_for(lambda: terminal.has_ended() or terminal.has_socket(), PATIENCE):
        raise terminal.failure("neither ends nor opens a socket")


def run_block(lines):
    terminals = []
    try:
        for line in lines:
            start(line, terminals)
        fed = {endpoint(url) for terminal in terminals for url in terminal.destinations()}
        for url in [terminal.source() for terminal in terminals]:
            if url and endpoint(url) not in fed:
                fed.add(endpoint(url))
                start(f"freshet send media/clip.ts --loop --to {shlex.quote(url)}", terminals)
        wait_for(lambda: all(terminal.has_ended() for terminal in terminals), 3)
        wait_for(lambda: all(terminal.has_ended() or not terminal.empty_files() for terminal in terminals), PATIENCE)
        # Receivers first: to them a source that stops can be an error.
        for terminal in sorted(terminals, key=lambda terminal: terminal.words[1:2] in (["send"], ["coordinate"])):
            terminal.signal(signal.SIGINT)
            if not wait_for(terminal.has_ended, PATIENCE):
                raise terminal.failure("does not end on Ctrl-C")
        for terminal in terminals:
            if terminal.process.returncode != 0:
                raise terminal.failure(f"ended with status {terminal.process.returncode}")
            if terminal.empty_files():
                raise terminal.failure(f"left nothing in {', '.join(terminal.empty_files())}")
    finally:
        for terminal in terminals:
            terminal.signal(signal.SIGKILL)


def run_isolated(program, lines):
    """Runs a block in a new namespace and directory; returns what went wrong, or nothing."""
    with tempfile.TemporaryDirectory() as directory:
        os.mkdir(f"{directory}/bin")
        os.symlink(program, f"{directory}/bin/freshet")
        for name in ("media", "Pipelines", "docs"):
            os.symlink(ROOT / name, f"{directory}/{name}")
        environment = dict(
            os.environ, PATH=f"{directory}/bin:{os.environ['PATH']}:/usr/sbin:/sbin", XDG_STATE_HOME=directory,
            SDL_VIDEODRIVER="dummy", SDL_AUDIODRIVER="dummy")
        network = 'ip link set lo up multicast on && ip route add 224.0.0.0/4 dev lo && exec "$@"'
        ended = subprocess.run(
            ["unshare", "-Urn", "sh", "-c", network, "sh", sys.executable, Path(__file__).resolve(), "--block", *lines],
            cwd=directory, env=environment, capture_output=True, text=True)
        return (ended.stderr or f"status {ended.returncode}") if ended.returncode else None


def run_page(program, page):
    wanted = []
    for number, lines in blocks(page.read_text()):
        lines = [line for line in lines if not is_run_elsewhere(line)]
        scripts = [line for line in lines if line.startswith("scripts/")]
        for line in scripts:
            if subprocess.run(["bash", "-c", line], cwd=ROOT, stdin=subprocess.DEVNULL).returncode != 0:
                raise Failure(f"{page.name}:{number}: `{line}` failed")
        if lines != scripts:
            wanted.append((number, [line for line in lines if line not in scripts]))
    if not wanted:
        raise Failure(f"{page.name} has no commands")
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        results = list(pool.map(lambda block: run_isolated(program, block[1]), wanted))
    failures = [f"{page.name}:{number}: {result}" for (number, _), result in zip(wanted, results, strict=True) if result]
    if failures:
        raise Failure("\n".join(failures))
    print(f"{sum(len(lines) for _, lines in wanted)} commands in {len(wanted)} blocks of {page.name} ran.")


def main(words):
    # A shell's background jobs ignore Ctrl-C, and the commands would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        if words[:1] == ["--block"]:
            run_block(words[1:])
        elif len(words) in (1, 2) and not words[0].startswith("-"):
            run_page(os.path.realpath(words[0]), Path(words[1]) if words[1:] else ROOT / "README.md")
        else:
            sys.exit(__doc__)
    except Failure as failure:
        sys.exit(str(failure) if words[0] == "--block" else f"error: {failure}")


if __name__ == "__main__":
    main(sys.argv[1:])
