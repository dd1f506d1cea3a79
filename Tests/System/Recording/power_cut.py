#!/usr/bin/env python3
"""Stops a recorder at a file operation that a seed chooses, loses what it had not synced, and starts it again.

After each cut and each restart, every listed segment must be whole unless retention has deleted it, and no foreign file may
have changed. usage: power_cut.py PROGRAM FIRST LAST"""

import contextlib
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile

PATTERNS = ["a-%05d", "new/deep/%05d", "%03d/part"]
CLIP = "-f lavfi -i testsrc2=s=160x120:r=25:d=8 -f lavfi -i sine=r=48000:d=8 -c:v libx264 -preset ultrafast -g 25 -c:a aac"
# A whole run has about so many file operations.
OPERATION_COUNT = 90


def compile_disk(folder):
    """Builds the library for LD_PRELOAD, and returns its path."""
    source = pathlib.Path(__file__).with_name("disk.c")
    subprocess.run(["gcc", "-shared", "-fPIC", "-Wall", "-Werror", "-o", folder / "disk.so", source], check=True)
    return folder / "disk.so"


class Disk:
    """The files below `root`, and what a power cut may do to them."""

    def __init__(self, root, chance):
        self.root = root
        self.chance = chance
        # The ranges that were written since each file's last sync, and the files with a mark that is as new.
        self.written = {}
        self.marked = set()
        # Names that were made or deleted since their folder's last sync. A deleted one has its place in the trash.
        self.names = {}
        self.deleted = set()

    def follow(self, journal, trash):
        for line in journal.read_text().splitlines() if journal.exists() else []:
            operation, first, second, name = line.split(" ", 3)
            path = pathlib.Path(name)
            if operation == "write":
                self.written.setdefault(path, []).append((int(first), int(second)))
            elif operation == "mark":
                self.marked.add(path)
            elif operation == "create":
                self.names[path] = None
            elif operation == "delete":
                self.names[path] = trash / first
                self.deleted.add(path)
            else:
                self.written.pop(path, None)
                self.marked.discard(path)
                self.names = {name: kept for name, kept in self.names.items() if name.parent != path}

    def cut(self):
        """Loses some or all of what is not synced."""
        share = self.chance.choice([1, 0.5])
        for path, kept in self.names.items():
            if self.chance.random() >= share:
                continue
            if kept:
                path.parent.mkdir(parents=True, exist_ok=True)
                os.link(kept, path)
            elif path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink(missing_ok=True)
        for path, ranges in self.written.items():
            if path.exists():
                self.lose_end(path, max(ranges, key=lambda each: each[1])[1] - sum(end - start for start, end in ranges))
        for path in sorted(self.marked):
            if self.chance.random() < share / 2:
                with contextlib.suppress(OSError):
                    os.removexattr(path, "user.freshet.segment")
        self.written, self.marked, self.names = {}, set(), {}

    def lose_end(self, path, synced_size):
        """What follows some place behind `synced_size` is gone, or is zeros."""
        size = path.stat().st_size
        synced_size = min(size, max(0, synced_size))
        os.truncate(path, self.chance.choice([synced_size, self.chance.randint(synced_size, size)]))
        if self.chance.random() < 0.5:
            os.truncate(path, size)


def listed(index):
    """The path and size in each whole row."""
    text = index.read_bytes().partition(b"\0")[0].decode() if index.exists() else ""
    for line in text.split("\n")[:-1]:
        if line.startswith("{"):
            yield pathlib.Path(json.loads(line)["file"]), json.loads(line)["bytes"]
        elif not line.startswith("file,start,"):
            yield pathlib.Path(line.split(",")[0]), int(line.split(",")[3])


def is_readable(path, ending):
    """True if the file ends with a whole packet, or has frames and ends with a whole fragment or cluster."""
    if ending == ".ts":
        return set(path.read_bytes()[::188]) == {0x47} and path.stat().st_size % 188 == 0
    command = ["ffprobe", "-v", "error", "-show_entries", "packet=size", "-of", "csv=p=0", path]
    done = subprocess.run(command, capture_output=True, timeout=60)
    return bool(done.stdout) and not done.stderr


class Trial:
    """One seed. `contents` has what each file held when its recorder stopped."""

    def __init__(self, program, work, folder, seed):
        self.chance = random.Random(seed)
        self.work = work
        self.folder = folder
        self.root = folder / "disk"
        self.root.mkdir()
        self.disk = Disk(self.root, self.chance)
        ending = self.chance.choice(["ts", "ts", "mkv", "mp4", "mov"])
        pattern = f"{self.chance.choice(PATTERNS)}.{ending}"
        self.index = self.root / self.chance.choice(["index.csv", "lists/index.jsonl"])
        self.limit = self.chance.choice([0, 100_000, 300_000])
        self.command = [program, "record", work / "clip.ts", self.root / pattern, "--segment", "1s", "--index", self.index]
        self.command += ["--keep-size", f"{self.limit // 1000}kB"] if self.limit else []
        self.foreign = {self.root / name: self.chance.randbytes(20_000) for name in [pattern % 2, f"other.{ending}"]}
        for path, content in self.foreign.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
        self.contents = {}
        self.log = ""

    def run(self, number, stop_at):
        """Runs the recorder, which is stopped at that operation if it has so many. Returns its exit status."""
        journal, trash = self.folder / f"journal{number}", self.folder / f"trash{number}"
        trash.mkdir()
        variables = {"DISK_ROOT": self.root, "DISK_JOURNAL": journal, "DISK_TRASH": trash, "DISK_STOP_AT": stop_at}
        variables = {name: str(value) for name, value in (variables | {"LD_PRELOAD": self.work / "disk.so"}).items()}
        done = subprocess.run(self.command, env=os.environ | variables, capture_output=True, text=True, timeout=120)
        self.log += done.stderr
        self.disk.follow(journal, trash)
        for path, size in listed(self.index):
            present = self.disk.names.get(path) or path
            if path not in self.contents and present.exists() and present.stat().st_size == size:
                self.contents[path] = present.read_bytes() if is_readable(present, path.suffix) else None
        return done.returncode

    def faults_on_disk(self):
        for path, size in listed(self.index):
            if not path.exists():
                if path not in self.disk.deleted:
                    yield f"{path} is listed, and is lost"
            elif path.stat().st_size != size or path.read_bytes() != self.contents.get(path):
                yield f"{path} is listed, and is not whole"
        for path, content in self.foreign.items():
            if not path.exists() or path.read_bytes() != content:
                yield f"the foreign file {path} has changed"

    def faults(self):
        for number in range(3):
            status = self.run(number, self.chance.randint(1, OPERATION_COUNT))
            if status > 0:
                yield f"run {number} has failed"
            self.disk.cut()
            yield from self.faults_on_disk()
        count = len(list(listed(self.index)))
        if self.run(3, 0) != 0 or len(list(listed(self.index))) < count + 8:
            yield "the last run has not recorded"
        self.disk.cut()
        yield from self.faults_on_disk()


def main():
    program, first, last = os.path.abspath(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])
    failed_count = 0
    with tempfile.TemporaryDirectory() as name:
        work = pathlib.Path(name).resolve()
        compile_disk(work)
        subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *CLIP.split(), work / "clip.ts"], check=True, timeout=120)
        for seed in range(first, last + 1):
            with tempfile.TemporaryDirectory(dir=work) as folder:
                trial = Trial(program, work, pathlib.Path(folder), seed)
                if faults := list(trial.faults()):
                    failed_count += 1
                    print(f"seed {seed} FAILED:", *faults[:5], trial.log, sep="\n  ", flush=True)
    print(f"power cuts: {last + 1 - first - failed_count} of {last + 1 - first} seeds passed")
    return int(failed_count > 0)


if __name__ == "__main__":
    sys.exit(main())
