#!/usr/bin/env python3
"""Runs one `freshet record` command several times, through outages, kills and full disks that a seed chooses.

No earlier picture may be lost, the gaps that the last line, the index and `freshet check` report must be the real ones, and
"whole" must be said exactly when it is true. usage: gaps.py PROGRAM FIRST LAST"""

import concurrent.futures
import csv
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Protection"))
from live import DEADLINE_SECONDS, Live  # type: ignore[import]  # noqa: E402
from power_cut import compile_disk  # noqa: E402
from sources import FRAME_RATE, PORT, Plan, Server, frames_of, send_datagrams  # noqa: E402

SECONDS = 16
GOP = 5
# Every container takes these pictures as they are, so their checksums tell them apart.
CLIP = (f"-f lavfi -i testsrc2=s=96x64:r={FRAME_RATE}:d={SECONDS} -f lavfi -i sine=r=48000:d={SECONDS} "
        "-vf noise=alls=20:allf=t "
        f"-c:v mpeg2video -g {GOP} -sc_threshold 1000000000 -b:v 150k -c:a aac -b:a 32k -muxdelay 0.1")
TRIALS_PER_CORE = 6
# A gap's length and place may be off by so many seconds.
TOLERANCE = 0.7


def checksums(*paths):
    """Those of the pictures in each file."""
    def read(path):
        done = subprocess.run(["ffmpeg", "-v", "quiet", "-i", path, *"-map 0:v -c copy -copyinkf -f framecrc -".split()],
                              capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        return ["".join(line.split(",")[4:6]) for line in done.stdout.splitlines() if not line.startswith("#")]
    return [read(path) for path in paths]


def is_marked_complete(path):
    name = "user.freshet.record"
    return name in os.listxattr(path) and os.getxattr(path, name).split()[3] != b"-"


class Trial:
    def __init__(self, live, work, seed):
        self.live = live
        self.work = work
        self.chance = chance = random.Random(seed)
        self.frames = frames_of((work / "clip.ts").read_bytes())
        self.numbers = {checksum: number for number, checksum in enumerate(json.loads((work / "clip.json").read_text()))}
        self.disk = live.folder / "disk"
        self.disk.mkdir()
        self.source = chance.choice(["rtp", "rtp", "udp", "http", "hls"])
        self.ending = chance.choice(["ts", "ts", "mkv", "mp4", "mov"])
        self.index = chance.choice([None, "index.csv", "index.jsonl"])
        self.words = [f"disk/show.{self.ending}"] + ["--index", f"disk/{self.index}"] * bool(self.index)
        self.words += ["--segment", "6s"] * chance.randint(0, 1)
        # The pictures of each file, and the content of those that were completed.
        self.pictures, self.contents = {}, {}
        # How many gaps the folder must show, and may show.
        self.least = self.most = 0
        self.has_crashed = False
        self.steps = [f"{self.source} {' '.join(self.words)}"]

    def draw_plan(self, how):
        holes = []
        for second in self.chance.sample([3, 7, 11], self.chance.choice([0, 0, 1, 1, 2, 3])):
            first, count = second * FRAME_RATE, self.chance.choice([1, 2]) * FRAME_RATE
            if self.source in ("rtp", "udp"):
                first += self.chance.randrange(GOP)
                count = self.chance.choice([count, 1, 7]) if self.source == "rtp" else count
            holes.append(range(first, first + count))
        end = self.chance.choice([6, 10, 14]) * FRAME_RATE if how == "kill" else len(self.frames)
        return Plan(self.frames, sorted((hole for hole in holes if hole.stop < end), key=lambda hole: hole.start), end)

    def media(self):
        return {path for path in self.disk.iterdir() if path.suffix == f".{self.ending}"}

    def record(self, plan, how):
        """Returns the exit status and the last line."""
        (self.live.folder / "log").write_text("")
        before = self.media()
        busy = {self.chance.randrange(SECONDS): self.chance.choice(["status", "half", "silence"]) for _ in range(2)}
        server = Server(plan, busy)
        url = {"http": f"{server.url}/live.ts", "hls": f"{server.url}/show.m3u8"}.get(self.source)
        words = [self.live.program, "record", url or f"{self.source}://127.0.0.1:{PORT}", *self.words]
        words += ["--stay", "--timeout", "10min"] * (self.source == "http")
        if how == "full":
            variables = {"DISK_ROOT": self.disk, "DISK_SPACE": self.chance.randint(100_000, 200_000)}
            settings = [f"{name}={value}" for name, value in variables.items()]
            words = ["env", f"LD_PRELOAD={self.work}/disk.so", *settings, *words]
        recorder = self.live.start(*words)
        if not url:
            self.live.wait("the recorder", lambda: f":{PORT:04X} " in pathlib.Path("/proc/net/udp").read_text())
            send_datagrams(plan, self.source == "rtp", says_bye=how == "end")
        elif how in ("signal", "kill"):
            assert server.is_done.wait(DEADLINE_SECONDS)
        if how in ("signal", "kill"):
            def has_nearly_all():
                last = max(self.media() - before, key=os.path.getmtime, default=None)
                found = [self.numbers.get(each, 0) for each in checksums(last)[0]] if last else []
                return max(found, default=0) >= plan.end - 3 * FRAME_RATE // 2
            self.live.wait("the recording", has_nearly_all)
            recorder.send_signal(signal.SIGINT if how == "signal" else signal.SIGKILL)
        status = recorder.wait(DEADLINE_SECONDS)
        server.close()
        return status, ["", *(self.live.folder / "log").read_text().splitlines()][-1]

    def read_new_pictures(self, is_complete):
        """Checks that no earlier picture is lost, and returns the new files and the numbers of their whole pictures."""
        for path, pictures in self.pictures.items():
            if path in self.contents:
                assert path.read_bytes() == self.contents[path], f"{path.name} has changed"
            else:
                # A fragment that was cut short is removed when its file is listed.
                lost = pictures - {self.numbers.get(each) for each in checksums(path)[0]}
                assert len(lost) <= FRAME_RATE // 2 + 1, path.name
                assert min(lost, default=1 << 30) > max(pictures - lost, default=-1), path.name
                self.contents[path] = path.read_bytes()
        new = sorted(self.media() - set(self.pictures))
        for path, sums in zip(new, checksums(*new), strict=True):
            self.pictures[path] = {self.numbers[each] for each in sums if each in self.numbers}
            if is_complete:
                self.contents[path] = path.read_bytes()
        return new, set().union(*(self.pictures[path] for path in new))

    def listed_gaps(self, paths):
        """The place in the run, the length and the cause of each gap that the index has for `paths`."""
        with open(self.disk / self.index) as file:
            rows = list(csv.DictReader(file)) if self.index.endswith("csv") else [json.loads(line) for line in file]
        rows = [row for row in rows if self.live.folder / row["file"] in paths]
        assert len(rows) == len(paths), "not every file is listed"
        for row in rows:
            gaps = row["gaps"]
            if isinstance(gaps, str):
                names = ["time", "duration", "cause", "from"]
                gaps = [dict(zip(names, word.split("/"), strict=False)) for word in gaps.split()]
            for gap in gaps:
                start = float(row["start"]) - float(rows[0]["start"])
                yield start + float(gap["from"]), float(gap["duration"]), gap["cause"]

    def run(self, is_first):
        ways = {"rtp": ["end", "end", "signal"], "udp": ["signal"] * 2, "http": ["signal"] * 2, "hls": ["end"] * 2}
        how = self.chance.choice(ways[self.source] + ["kill", "full"])
        plan = self.draw_plan(how)
        self.steps.append(f"{how} at {plan.end} with {plan.holes}")
        status, line = self.record(plan, how)
        is_clean = how in ("end", "signal")
        paths, present = self.read_new_pictures(is_clean)
        last = max(present)
        # A picture before a hole may be cut short, and a new file after one waits for a keyframe.
        excused = {number for hole in plan.holes for number in range(hole.start - 1, hole.stop + GOP)}
        missing = set(range(last - (0 if is_clean else FRAME_RATE))) - present
        assert missing <= excused, sorted(missing - excused)
        assert not any(plan.is_lost(number) for number in present) and (how != "end" or last == plan.end - 1)
        assert status == {"end": 3 * bool(plan.holes), "signal": 0, "kill": -signal.SIGKILL, "full": 1}[how], (status, line)
        assert ("is whole" in line) == (is_clean and not plan.holes), line
        if is_clean and plan.holes:
            assert f"is incomplete: {len(plan.holes)} gap" in line, line
        if is_clean and self.index:
            gaps = [gap for gap in self.listed_gaps(paths) if gap[2] != "restart"]
            assert len(gaps) == len(plan.holes), gaps
            for (place, length, _), hole in zip(gaps, plan.holes, strict=True):
                assert abs(place - hole.start / FRAME_RATE) < TOLERANCE, (gaps, hole)
                # A source that is opened again has been away for as long as that took.
                excess = length - len(hole) / FRAME_RATE
                assert excess > -TOLERANCE and (excess < TOLERANCE or self.source == "http"), (gaps, hole)
        # A source that stands still for long ends the segment, and a kill after that cuts nothing.
        if how == "kill" and all(map(is_marked_complete, paths)):
            # A picture is known to be whole when the next one begins. Behind HLS, FFmpeg's parser waits for one more.
            assert last >= plan.end - 2 - (self.source == "hls"), f"a file that ends at {last} is marked as complete"
            is_clean = True
        # A crash and the time until the next run are one gap. A programme that is fetched again lacks nothing between.
        is_live = self.source != "hls"
        between = int(not is_clean) + int(is_live and not is_first and not self.has_crashed)
        self.has_crashed = not is_clean
        self.least += between + sum(is_clean or hole.stop + 2 * FRAME_RATE < last for hole in plan.holes)
        self.most += between + len(plan.holes)
        self.check()

    def check(self):
        done = self.live.run(self.live.program, "check", "disk")
        said = done.stdout.decode()
        count = len(re.findall("^gap at", said, re.MULTILINE))
        assert self.least <= count <= self.most, (self.least, self.most, said, done.stderr)
        assert done.returncode == 3 * bool(count) and not (count and "is whole" in said.splitlines()[-1]), said

    def play(self):
        for number in range(self.chance.randint(1, 3)):
            self.run(is_first=number == 0)


def run(program, work, seed):
    """Runs in a network namespace of its own."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with Live(program) as live:
        trial = Trial(live, work, seed)
        try:
            trial.play()
        except (AssertionError, ValueError, subprocess.TimeoutExpired) as error:
            log = (live.folder / "log").read_text().splitlines()[-8:]
            print(f"seed {seed} FAILED: {error!r}", *trial.steps, *log, sep="\n  ", flush=True)
            return 1
    return 0


def main():
    if sys.argv[1] == "--inside":
        return run(sys.argv[2], pathlib.Path(sys.argv[3]), int(sys.argv[4]))
    seeds = range(int(sys.argv[2]), int(sys.argv[3]) + 1)
    with tempfile.TemporaryDirectory() as name:
        work = pathlib.Path(name)
        compile_disk(work)
        subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *CLIP.split(), work / "clip.ts"], check=True, timeout=120)
        (work / "clip.json").write_text(json.dumps(checksums(work / "clip.ts")[0]))
        command = ["unshare", "-Urn", sys.executable, "-B", __file__, "--inside", os.path.abspath(sys.argv[1]), name]
        with concurrent.futures.ThreadPoolExecutor(TRIALS_PER_CORE * len(os.sched_getaffinity(0))) as pool:
            statuses = list(pool.map(lambda seed: subprocess.run(command + [str(seed)]).returncode, seeds))
    print(f"gaps: {statuses.count(0)} of {len(seeds)} seeds passed")
    return int(any(statuses))


if __name__ == "__main__":
    sys.exit(main())
