#!/usr/bin/env python3
"""Runs every command in the README and in docs/guides; the step "readme" of scripts/test.

  scripts/ordinary-host Tests/System/Scripts/readme.py PROGRAM [PAGE]

Each fenced block marked `sh` runs in a network and a directory of its own. The modules in Tests/System/Manual say how a
page is read (markdown_blocks), which machines there are (machines), what replaces the reader's own equipment
(stand_ins), and what a block must achieve (block_run).
"""
import concurrent.futures
import os
import pickle
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Manual"))

from block_run import BlockRun  # noqa: E402
from markdown_blocks import ROOT, Block, Failure, read_blocks  # noqa: E402

PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/guides/*.md"))]
# A block spends most of its time waiting for a stream in real time.
BLOCKS_AT_ONCE = 4


def run_isolated(program: str, block: Block) -> str | None:
    """Runs a block in new namespaces and a new directory; returns what went wrong, or nothing."""
    with tempfile.TemporaryDirectory() as directory:
        os.mkdir(f"{directory}/bin")
        os.symlink(program, f"{directory}/bin/freshet")
        environment = dict(
            os.environ,
            PATH=f"{directory}/bin:{os.environ['PATH']}:/usr/sbin:/sbin", HOME=directory, XDG_STATE_HOME=directory,
            SDL_VIDEODRIVER="dummy", SDL_AUDIODRIVER="dummy")
        ended = subprocess.run(
            ["unshare", "-Urnm", sys.executable, str(Path(__file__).resolve()), "--block"],
            input=pickle.dumps(block), cwd=directory, env=environment, capture_output=True)
        complaint = ended.stderr.decode(errors="replace") or f"status {ended.returncode}"
        return f"{block.location}: {complaint}" if ended.returncode else None


def run_pages(program: str, pages: list[Path]) -> None:
    blocks = [block for page in pages for block in read_blocks(page)]
    with concurrent.futures.ThreadPoolExecutor(BLOCKS_AT_ONCE) as pool:
        failures = [failure for failure in pool.map(lambda block: run_isolated(program, block), blocks) if failure]
    if failures:
        raise Failure("\n".join(failures))
    names = pages[0].name if len(pages) == 1 else f"{len(pages)} pages"
    print(f"{sum(len(block.commands) for block in blocks)} commands in {len(blocks)} blocks of {names} ran.")


def main(words: list[str]) -> None:
    # A shell's background jobs ignore Ctrl-C, and the commands would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if words == ["--block"]:
            BlockRun(pickle.load(sys.stdin.buffer)).run()
        elif len(words) in (1, 2) and not words[0].startswith("-"):
            run_pages(os.path.realpath(words[0]), [Path(words[1])] if words[1:] else PAGES)
        else:
            sys.exit(__doc__)
    except Failure as failure:
        sys.exit(str(failure) if words[0] == "--block" else f"error: {failure}")


if __name__ == "__main__":
    main(sys.argv[1:])
