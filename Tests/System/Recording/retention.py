#!/usr/bin/env python3
"""Compares the segments of `keep` and of `rewind` with a model, after each step of seeded sequences.

The steps record, let time pass, set the clock of the host or of a file server, empty the folders, change the limit, remove
the channels, and restart the service. Nothing may be deleted before its time, and nothing may stay for ever.
usage: retention.py PROGRAM FIRST LAST"""

import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Protection"))
from clocks import Clocks, compile_clocks  # noqa: E402
from live import Live  # type: ignore[import]  # noqa: E402

HOUR, DAY = 3600, 86_400
LIMITS = {"30s": 30, "1min": 60, "6m": 360, "1h": HOUR, "5h": 5 * HOUR, "1d": DAY, "7d": 7 * DAY}
UNCLEAR_LIMITS = ["30", "1M", "6M"]
PORTS = {"keep": 5004, "rewind": 5006}
STEP_COUNT = 12
# A sequence mostly waits.
SEQUENCES_PER_CORE = 32
# The times of files have whole seconds, and a file server's clock may be a little off without being corrected.
TOLERANCE = 3
# It is longer than any segment.
CLIP = "-f lavfi -i color=s=32x32:r=1:d=62 -c:v libx264 -preset ultrafast -g 1 -pcr_period 1000 -pat_period 10"


@dataclasses.dataclass
class File:
    """Its times are true ones."""

    # Its last write is between these.
    earliest: float
    latest: float
    # For how long it must stay.
    promise: float
    run: int
    # It tells this file from a later one of the same name: the numbers begin again when all files have expired.
    descriptor: int
    # A new process must believe the clock. So much older does the file seem to it, and will it seem to the next one.
    seems_older: float = 0
    will_seem_older: float = 0
    may_go: bool = False
    # A crash may have left it with the file server's time, so its age may count from when the next run finds it.
    is_undated: bool = False


class Sequence:
    def __init__(self, live, work, seed):
        self.live = live
        self.chance = random.Random(seed)
        self.clip = (work / "clip.ts").read_bytes()
        self.disk = live.folder / "disk"
        self.kind = self.chance.choice(["local", "local", "server", "strict server"])
        self.stepped = self.run = 0
        # The run in which the clock was first set back.
        self.first_set_back = STEP_COUNT + 2
        server_lead = 0 if self.kind == "local" else self.draw_step()
        self.limit = self.chance.choice(list(LIMITS))
        self.is_present = True
        self.pattern = self.chance.choice(["%05d.ts", "%Y-%m-%d/%05d.ts"])
        self.files = {name: {} for name in PORTS}
        self.steps = [f"a {self.kind} disk that is {server_lead} s ahead, with {self.limit}"]
        self.clocks = Clocks(live, work / "clock.so", server_lead=server_lead, refuses_times=self.kind == "strict server")
        live.environment["XDG_STATE_HOME"] = str(self.disk)
        self.start()

    @property
    def now(self):
        return time.monotonic() + self.clocks.skipped

    def draw_step(self):
        return self.chance.choice([-1, 1]) * self.chance.choice([60, 2 * HOUR, 9 * DAY, 400 * DAY])

    def settings(self):
        record = {"output": f"{self.disk}/keep/{self.pattern}", "segment": "20s", "keep": self.limit}
        own = {"keep": {"record": record}, "rewind": {"rewind": self.limit}}
        channels = {name: {"source": f"udp://127.0.0.1:{port}"} | own[name] for name, port in PORTS.items()}
        return {"threads": 1, "channels": channels if self.is_present else {}}

    def log(self):
        return (self.live.folder / "log").read_text()

    def start(self):
        (self.live.folder / "log").write_text("")
        self.run += 1
        self.service = self.live.serve(self.settings())

    def reload(self):
        self.live.write(self.settings())
        count = self.log().count("reloaded")
        self.service.send_signal(signal.SIGHUP)
        self.live.wait("the reload", lambda: self.log().count("reloaded") > count)

    def folder(self, name):
        return self.disk / "keep" if name == "keep" else next(self.disk.glob("freshet/rewind.*/rewind"), self.disk / "none")

    def on_disk(self, name):
        return {pathlib.Path(root, each) for root, _, names in os.walk(self.folder(name)) for each in names
                if each.endswith(".ts")}

    def record(self):
        """Returns when each channel has begun two files, so that the earlier ones are complete."""
        if not self.is_present:
            return
        start = self.now
        for name, port in PORTS.items():
            before = self.on_disk(name)

            def has_recorded(name=name, port=port, before=before):
                if len(self.on_disk(name) - before) >= 2:
                    return True
                with socket.socket(type=socket.SOCK_DGRAM) as link:
                    for offset in range(0, len(self.clip), 1316):
                        link.sendto(self.clip[offset:offset + 1316], ("127.0.0.1", port))
                time.sleep(0.3)

            self.live.wait(f"segments of {name}", has_recorded)
        self.await_writes()
        self.note_new_files(start)
        for file in self.all_files():
            if file.is_undated:
                file.latest = self.now
                file.is_undated = False

    def await_writes(self):
        """A new size, or a new file, must not be taken for the work of the next step."""
        def sizes():
            return {path: os.path.exists(path) and os.path.getsize(path) for name in PORTS for path in self.on_disk(name)}

        def is_quiet():
            before = sizes()
            time.sleep(0.6)
            return before == sizes()

        self.live.wait("the end of the writes", is_quiet)

    def note_new_files(self, start):
        self.check_deletions()
        for name, files in self.files.items():
            for path in self.on_disk(name) - set(files):
                # A short limit may have deleted it since it was listed.
                with contextlib.suppress(FileNotFoundError):
                    files[path] = File(start, self.now, LIMITS[self.limit], self.run, os.open(path, os.O_PATH))

    def skip(self, seconds=None):
        seconds = seconds or round(LIMITS[self.limit] * self.chance.choice([0.3, 0.6, 0.9, 1.5]))
        self.steps[-1] += f" {seconds} s"
        self.clocks.skip(seconds)

    def step_clock(self):
        if not self.is_present:
            return
        self.record()
        step = self.draw_step()
        self.steps[-1] += f" {step} s"
        count = self.log().count("the clock was set")
        self.stepped += abs(step)
        self.clocks.set(self.clocks.host_lead + step, self.clocks.server_lead + (step if self.kind == "local" else 0))
        if step < 0:
            self.first_set_back = min(self.first_set_back, self.run)
        # The file that is open gets its time when it is complete, which a crash prevents.
        newest = self.newest_files()
        for file in self.all_files():
            file.will_seem_older += max(0, step) if file.run != self.run or any(file is each for each in newest) else 0
            # A process that has begun before the time of a file learns that file's age only from the corrected clock.
            if self.first_set_back < self.run:
                file.seems_older = file.will_seem_older

        def has_noticed():
            self.check_deletions()
            return self.log().count("the clock was set") >= count + len(PORTS)

        self.live.wait("the log of the step", has_noticed)

    def step_server(self):
        if self.kind == "server":
            self.record()
            self.clocks.set(self.clocks.host_lead, self.clocks.server_lead + self.draw_step())

    def empty(self):
        for name, files in self.files.items():
            files.clear()
            if self.chance.random() < 0.5:
                shutil.rmtree(self.folder(name), ignore_errors=True)
            for path in list(self.folder(name).rglob("*")):
                if not path.is_dir():
                    path.unlink(missing_ok=True)

    def change_limit(self):
        self.limit = self.chance.choice(list(LIMITS))
        self.is_present = True
        self.steps[-1] += f" to {self.limit}"
        self.restart() if self.chance.random() < 0.3 else self.reload()
        for file in self.all_files():
            file.promise = LIMITS[self.limit]
        self.record()

    def mistype_limit(self):
        """The reload is refused, and the former limit goes on."""
        if not self.is_present:
            return
        meant, self.limit = self.limit, self.chance.choice(UNCLEAR_LIMITS)
        self.steps[-1] += f" as {self.limit}"
        self.reload()
        assert "not reloaded" in self.log().rpartition("reloaded service")[2]
        self.limit = meant

    def remove(self):
        def running_count():
            return self.log().count("] started") - self.log().count("] stopped")

        # A channel that is removed before it has started does not log its end.
        self.live.wait("the channels", lambda: running_count() >= len(PORTS) * self.is_present)
        count = self.log().count("] stopped") + len(PORTS) * self.is_present
        self.is_present = False
        self.reload()
        self.live.wait("the end of the channels", lambda: self.log().count("] stopped") >= count)

    def restart(self):
        self.service.send_signal(self.chance.choice([signal.SIGTERM, signal.SIGKILL]))
        self.service.wait()
        self.check_deletions()
        if self.chance.random() < 0.5:
            self.skip(self.chance.choice([10, HOUR, DAY]))
        for file in self.all_files():
            file.seems_older = file.will_seem_older
        for file in self.newest_files():
            file.is_undated = self.kind != "local"
        self.start()

    def newest_files(self):
        return [files[max(files, key=lambda path: int(path.stem))] for files in self.files.values() if files]

    def all_files(self):
        return [file for files in self.files.values() for file in files.values()]

    def check_deletions(self):
        for name, files in self.files.items():
            present = self.on_disk(name)
            for path, file in list(files.items()):
                age = self.now - file.earliest
                file.may_go |= age + file.seems_older + TOLERANCE >= file.promise
                if path not in present or os.fstat(file.descriptor).st_nlink == 0:
                    assert file.may_go, f"{path} was deleted after {age:.0f} s: {file}"
                    del files[path]

    def overdue(self):
        """The newest file of a channel may still be open."""
        for name, files in self.files.items():
            newest = self.newest_files()
            for path, file in files.items():
                is_open = file.run == self.run and self.is_present and any(file is each for each in newest)
                if is_open or file.is_undated:
                    file.latest = self.now
                    continue
                limit = LIMITS[self.limit] if self.is_present else max(LIMITS.values())
                applies = self.is_present or name == "rewind"
                if applies and self.now - file.latest > limit + self.stepped + TOLERANCE:
                    yield path

    def check(self):
        def is_settled():
            self.check_deletions()
            return not any(self.overdue())

        try:
            self.live.wait("the deletions", is_settled)
        except AssertionError as error:
            raise AssertionError(f"{error}; overdue: {[str(path) for path in self.overdue()][:3]}") from None

    def play(self):
        steps = [self.record] * 2 + [self.skip] * 5 + [self.step_clock] * 2 + [self.change_limit] * 3 + [
            self.mistype_limit, self.step_server, self.empty, self.remove, self.restart]
        for step in [self.record] + self.chance.choices(steps, k=STEP_COUNT):
            self.steps.append(step.__name__)
            step()
            self.check()
        self.steps.append("the end")
        self.limit = "1h"
        self.is_present = True
        for file in self.all_files():
            file.promise = min(file.promise, HOUR)
        self.restart()
        self.record()
        self.skip(HOUR + self.stepped + 100)
        self.check()


def run(program, work, seed):
    """Runs in a network namespace of its own."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with Live(program) as live:
        sequence = Sequence(live, work, seed)
        try:
            sequence.play()
        except AssertionError as error:
            print(f"seed {seed} FAILED: {error}", json.dumps(sequence.steps), *sequence.log().splitlines()[-8:], sep="\n  ")
            return 1
    return 0


def main():
    if sys.argv[1] == "--inside":
        return run(sys.argv[2], pathlib.Path(sys.argv[3]), int(sys.argv[4]))
    seeds = range(int(sys.argv[2]), int(sys.argv[3]) + 1)
    with tempfile.TemporaryDirectory() as work:
        compile_clocks(pathlib.Path(work))
        subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *CLIP.split(), f"{work}/clip.ts"], check=True, timeout=120)
        command = ["unshare", "-Urn", sys.executable, "-B", __file__, "--inside", os.path.abspath(sys.argv[1]), work]
        with concurrent.futures.ThreadPoolExecutor(SEQUENCES_PER_CORE * len(os.sched_getaffinity(0))) as pool:
            statuses = list(pool.map(lambda seed: subprocess.run(command + [str(seed)]).returncode, seeds))
    print(f"retention: {statuses.count(0)} of {len(seeds)} seeds passed")
    return int(any(statuses))


if __name__ == "__main__":
    sys.exit(main())
