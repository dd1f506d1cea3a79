#!/usr/bin/env python3
"""Compares the time of each picture that a viewer gets on any route with a model, after each step of seeded sequences.

The steps end and begin meetings, close and open the channel, make tokens, and set rewind-from. Each sequence has a channel
in a service and in a site's gateway. A batch of sequences shares these two, and their crash.
usage: past.py PROGRAM FIRST LAST"""

import asyncio
import json
import os
import random
import re
import subprocess
import sys
import time

sys.dont_write_bytecode = True
import model  # noqa: E402
from live import DEADLINE_SECONDS, Live  # noqa: E402
from pictures import FRAMES_PER_GOP, Source, Viewer, fetch, make_frames  # noqa: E402
from service import API_TOKEN  # noqa: E402
from timeshift import sent_times, text  # noqa: E402

# So many steps come before the crash, and after it.
STEP_COUNTS = [6, 2]
BATCH_SIZE = 100
PORT, GATEWAY_PORT = 8080, 8081
SHOWN_FAILURE_LIMIT = 5


class Sequence:
    def __init__(self, live, frames, seed, downloads):
        self.name = f"c{seed}"
        self.chance = random.Random(seed)
        self.downloads = downloads
        port = 10_000 + 4 * (seed % BATCH_SIZE)
        self.source = Source(frames, [port, port + 2])
        self.past = model.Past(self.source)
        self.channel = {"source": f"udp://127.0.0.1:{port}", "rewind": "1h"}
        self.at_gateway = {"source": f"udp://127.0.0.1:{port + 2}", "rewind": "1h"}
        if seed % 3 == 0:
            self.channel["record"] = {"output": f"segments/{seed}/%05d.ts", "segment": "4s"}
        if seed % 4 != 0:
            self.channel["access"] = "token"
            self.past.closed.append((0, float("inf")))
        live_only = live.run(live.program, "token", "--stream", self.name).stdout.decode().strip()
        # Each token, with its earliest time.
        self.viewers = {"": None, API_TOKEN: 0, live_only: None}
        self.steps = []
        # When the source has last stopped or begun.
        self.switched = 0

    async def change(self, body):
        status, answer = await fetch(PORT, f"/api/channels/{self.name}", "PATCH", body, API_TOKEN)
        assert status == 200, answer

    async def toggle(self):
        if self.past.is_closed:
            self.past.closed[-1] = (self.past.closed[-1][0], time.time())
            await self.change({"access": "open"})
            # Opening restarts a channel whose source is silent, or has not yet passed probation.
            if not self.source.is_on or time.time() < self.switched + self.past.PROBATION:
                self.past.away.append((self.past.closed[-1][1], time.time()))
        else:
            await self.change({"access": "token"})
            self.past.closed.append((time.time(), float("inf")))
        self.past.changed = time.time()

    async def invite(self):
        since = int(time.time()) - self.chance.choice([0, 0, 0, 6])
        _, link = await fetch(PORT, f"/api/channels/{self.name}/link?since={text(since)[:19]}Z", token=API_TOKEN)
        self.viewers[json.loads(link)["url"].partition("token=")[2]] = since

    async def hide(self):
        self.past.hidden_before = max(self.past.hidden_before, time.time() - self.chance.choice([0, 0, 3, 10]))
        await self.change({"rewind-from": text(self.past.hidden_before)})

    async def pause(self):
        """Ends a meeting, or begins the next. That may begin between two keyframes."""
        self.source.is_on = not self.source.is_on
        self.switched = time.time()
        if self.source.is_on and self.chance.random() < 0.7:
            self.source.position += -self.source.position % FRAMES_PER_GOP
        self.past.changed = time.time()

    async def play(self, count):
        for _ in range(count):
            for step in self.chance.choices([self.toggle, self.invite, self.hide, self.pause], [2, 5, 2, 3], k=2):
                await asyncio.sleep(self.chance.choice([0, 0.3, 1.5]))
                await step()
                self.steps.append(f"{time.time():.1f} {step.__name__}")
            await self.check()

    async def check(self):
        token = self.chance.choice([*self.viewers, *list(self.viewers)[-1:] * 6])
        since = self.viewers[token]
        viewer = Viewer(PORT, self.name, f"token={token}")
        past = self.past
        if self.chance.random() < 0.35 and (moved := await viewer.at_gateway(GATEWAY_PORT)):
            viewer, past = moved, past.at_gateway()
        start = time.time()
        owner = Viewer(viewer.port, self.name, f"token={API_TOKEN}")
        readers = [viewer.read_stream("stream.ts"), viewer.read_stream("stream.mp4"), viewer.read_feed(),
                   viewer.read_hls(owner)]
        tasks = [asyncio.create_task(reader) for reader in readers]
        is_admitted = bool(token) or not past.is_closed

        def check_pictures():
            for route, data in viewer.seen.items():
                forbidden = [sent for sent in sent_times(data) if not past.may_see(since, sent, route, start)]
                assert is_admitted or not data, f"{route} plays without a token"
                assert not forbidden, f"{route} at {viewer.port} for {since} at {start:.1f} has {forbidden}"
            assert not viewer.has_repeated, f"the feed at {viewer.port} repeats a chunk"

        try:
            await self.check_past(viewer, [sent for sent in self.source.times if past.must_see(since, sent, start)])
            if is_admitted and past.is_running(start):
                await self.check_start(viewer)
            # The viewer may be waiting for the next meeting.
            if not self.source.is_on and self.chance.random() < 0.3:
                await self.pause()
            await asyncio.sleep(start + 1 - time.time())
        finally:
            for task in tasks:
                task.cancel()
            check_pictures()

    async def check_past(self, viewer, needed):
        deadline = time.monotonic() + DEADLINE_SECONDS
        while True:
            async with self.downloads:
                await viewer.read_past()
            missing = {route: set(needed) - set(sent_times(viewer.seen[route])) for route in ["clip", "replay"]}
            if not any(missing.values()):
                return
            assert time.monotonic() < deadline, f"the recording at {viewer.port} lacks {missing}"
            await asyncio.sleep(0.5)

    async def check_start(self, viewer):
        """The viewer of a running stream gets it, and does not wait for a keyframe."""
        deadline = time.monotonic() + DEADLINE_SECONDS
        for route in ["stream.ts", "stream.mp4", "feed"]:
            while not (times := sent_times(viewer.seen[route])) or route not in viewer.answered:
                assert time.monotonic() < deadline, f"{route} at {viewer.port} has no picture"
                await asyncio.sleep(0.1)
            start = viewer.answered[route]
            assert times[0] <= start + model.Past.DELAY, f"{route} at {viewer.port} begins at {times[0]}, after {start}"


class Batch:
    def __init__(self, live, seeds):
        self.live = live
        frames = make_frames(live)
        downloads = asyncio.Semaphore(4)
        self.sequences = [Sequence(live, frames, seed, downloads) for seed in seeds]
        self.chance = random.Random(seeds[0])
        self.failures = {}
        self.start()
        signer = live.wait("the signer", lambda: re.search(r'"token-signer": "(.*)"', self.log()))[1]
        gateway = {"listen": GATEWAY_PORT, "access": "token", "token-signer": signer, "api": {"token": API_TOKEN},
                   "channels": {each.name: each.at_gateway for each in self.sequences}}
        (live.folder / "gateway.json5").write_text(json.dumps(gateway))
        live.start("env", f"XDG_STATE_HOME={live.folder}/gateway", live.program, "serve", "gateway.json5")
        live.wait("the gateway", lambda: self.log().count("serving at") == 2)

    def log(self):
        return (self.live.folder / "log").read_text()

    def start(self):
        (self.live.folder / "log").write_text("")
        site = {"subnets": ["127.0.0.0/8"], "gateway": f"http://127.0.0.1:{GATEWAY_PORT}/"}
        channels = {each.name: each.channel for each in self.sequences}
        self.service = self.live.serve({"sites": {"office": site}, "channels": channels})

    def await_channels(self, count):
        self.live.wait("the channels", lambda: self.log().count("] started") >= count * len(self.sequences))

    def await_sources(self):
        """A channel counts as silent until its status is next sampled, and opening it then would restart it."""
        for each in self.sequences:
            self.live.wait("the sources", lambda name=each.name: self.live.channel(name)["state"] == "running")

    def crash(self):
        start = time.time()
        self.service.kill()
        self.service.wait()
        for sidecar in self.live.folder.glob("segments/*/*.keyframes") if self.chance.random() < 0.7 else []:
            sidecar.unlink()
        self.start()
        self.await_channels(1)
        for each in self.sequences:
            each.past.away.append((start, time.time()))
            each.past.rebuilt_before = start if "record" in each.channel else 0

    async def play(self, sequence, count):
        try:
            await sequence.play(count)
        except (AssertionError, OSError, EOFError) as error:
            self.failures.setdefault(sequence.name, f"{error!r} after {sequence.steps}")

    async def run(self):
        self.await_channels(2)
        senders = []
        for each in self.sequences:
            senders.append(asyncio.create_task(each.source.send()))
            await asyncio.sleep(0.01)
        await asyncio.sleep(model.Past.PROBATION)
        await asyncio.to_thread(self.await_sources)
        for index, count in enumerate(STEP_COUNTS):
            if index > 0:
                await asyncio.to_thread(self.crash)
            await asyncio.gather(*(self.play(each, count) for each in self.sequences))
        for name, failure in list(self.failures.items())[:SHOWN_FAILURE_LIMIT]:
            print(f"seed {name[1:]} FAILED: {failure}")
        if self.failures:
            print(f"{len(self.failures)} of {len(self.sequences)} have failed", *self.log().splitlines()[-10:], sep="\n  ")
        return int(bool(self.failures))


def main():
    if sys.argv[1] == "--inside":
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        with Live(sys.argv[2]) as live:
            return asyncio.run(Batch(live, range(int(sys.argv[3]), int(sys.argv[4]))).run())
    first, end = int(sys.argv[2]), int(sys.argv[3]) + 1
    command = ["unshare", "-Urn", sys.executable, "-B", __file__, "--inside", os.path.abspath(sys.argv[1])]
    has_failed = any([subprocess.run(command + [str(start), str(min(end, start + BATCH_SIZE))]).returncode
                      for start in range(first, end, BATCH_SIZE)])
    print(f"the past: seeds {first} to {end - 1} {'have failures' if has_failed else 'passed'}")
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
