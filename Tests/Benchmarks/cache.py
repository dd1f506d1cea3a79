"""Measures the peer cache: the time to begin in the past, the time to fetch a backlog, and a holder's memory.

  scripts/bench cache
  --rate MBIT (default 2)   --rtt MS (default 50)   --minutes N (default 60)

A source stores N minutes, and a tenth of that, at 200 Mbit/s at most; memory is its peak resident set. Then a seed
serves the smaller cache through freshet emulate. The first frame is when a player has all of the first picture of
--from -30s. The backlog is the last 60 s, at the default serving rate.
"""
import os
import re
import subprocess
import tempfile
import time

from harness.build import ROOT, freshet_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import parse_options
from harness.processes import peak_kilobytes
from harness.startup import prepare
from lanes import last_figures

VIDEO_START = b"\x00\x00\x01\xe0"


def fill(host: Host, minutes: float, rate: float) -> tuple[float, int]:
    """Fills the folder named `minutes`. The peak memory in MB, and the packets that the disk was too slow for."""
    pipeline = (f"demux input=in.ts loop={round(minutes * 5)} ! packetize ! pace speed={min(100, 200 / rate)} ! "
                f"tree-send name=show listen=127.0.0.1:0 cache={minutes} keep=24h cache-size=100G "
                "serve=127.0.0.1:0 pass=false")
    command = host.enter + [freshet_program(), "run", pipeline, "--stats", "stats"]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as source:
        peak = 0
        while source.poll() is None:
            peak = peak_kilobytes(source.pid) or peak
            time.sleep(0.2)
    return peak / 1024, int(last_figures("stats")["cacheDrops"])


def first_frame(command: list[str]) -> float:
    """Seconds until `command` has written the start of its second picture."""
    began, seen = time.monotonic(), b""
    with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as viewer:
        while seen.count(VIDEO_START) < 2:
            more = viewer.stdout.read(65536) if viewer.stdout else b""
            if not more:
                raise SystemExit("bench cache: the viewer got no picture")
            seen += more
        seconds = time.monotonic() - began
        viewer.kill()
    return seconds


def fetch(holder: Host, viewer: Host, cache: str, rtt: float) -> tuple[float, float]:
    """Seconds to the first frame and for the backlog, from a seed of `cache`."""
    ports = ", ".join(f"{{ tap: 't0', in: '{host.keeper.pid}', up: 'delay={rtt / 2}' }}" for host in (holder, viewer))
    with open("network.json5", "w") as file:
        file.write(f"{{ ports: [{ports}] }}")
    started: list[subprocess.Popen[str]] = []

    def start(command: list[str], pattern: str) -> str:
        started.append(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        for line in started[-1].stderr or []:
            if found := re.search(pattern, line):
                return found.group(0)
        raise SystemExit(f"bench cache: {' '.join(command)} has ended")

    try:
        start([freshet_program(), "emulate", "network.json5"], "emulating")
        for number, host in enumerate((holder, viewer), 1):
            host.run("ip", "addr", "add", f"10.79.0.{number}/24", "dev", "t0")
        url = start(holder.enter + [freshet_program(), "seed", cache, "--listen", "10.79.0.1:7400"], r"freshet://\S+")
        time.sleep(3)
        frame = first_frame(viewer.enter + [freshet_program(), "watch", url, "--from", "-30s"])
        began = time.monotonic()
        subprocess.run(viewer.enter + [freshet_program(), "record", url, "out.ts", "--from", "-60s"],
                       check=True, timeout=120)
        return frame, time.monotonic() - began
    finally:
        for process in started:
            process.kill()
            process.wait()


def main(words: list[str]) -> int:
    chosen = parse_options("cache", {"rate": 2.0, "rtt": 50.0, "minutes": 60.0}, words, __doc__)
    prepare()
    sizes = [max(1.2, chosen["minutes"] / 10), chosen["minutes"]]
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        subprocess.run(FFMPEG + ["-i", os.path.join(ROOT, "media", "clip.mp4"), "-c", "copy",
                                 "-muxrate", str(int(chosen["rate"] * 1e6)), "in.ts"], check=True)
        holder, viewer = Host(), Host()
        try:
            for minutes in sorted(set(sizes)):
                memory, drops = fill(holder, minutes, chosen["rate"])
                print(f"memory with {minutes:g} minutes cached: {memory:.1f} MB ({drops} packets left out)")
            frame, backlog = fetch(holder, viewer, str(sizes[0]), chosen["rtt"])
        finally:
            holder.close()
            viewer.close()
            os.chdir(ROOT)
    print(f"first frame of --from -30s: {frame:.2f} s\na backlog of 60 s: {backlog:.1f} s")
    return 0
