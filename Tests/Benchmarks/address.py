"""Measures how long a relay tree takes to be whole again after its source's address changes.

  scripts/bench address
  --viewers N (default 12)   --repeats N (default 5)

The source has a host of its own, and feeds three viewers itself. It loses its address, and gets another after 0.5 s. A
figure is the time from then until the last viewer has passed on 0.25 s of the stream, which may be packets that it
missed. Exit status 1 when one exceeds 10 s.
"""
import os
import socket
import statistics
import subprocess
import tempfile
import time
from typing import Any

from harness.build import freshet_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import parse_options
from harness.startup import prepare

MOST = 10.0
QUARTER_SECOND = 1_000_000 // 8 // 4


def wait_for_stream(inlets: list[socket.socket], limit: float) -> float:
    """Seconds until each viewer has passed on a quarter of a second of stream; `limit` if one has not by then."""
    began = time.monotonic()
    counts = [0] * len(inlets)
    while min(counts) < QUARTER_SECOND and time.monotonic() - began < limit:
        time.sleep(0.005)
        counts = [count + drain(inlet) for count, inlet in zip(counts, inlets, strict=True)]
    return time.monotonic() - began


def drain(inlet: socket.socket) -> int:
    """Reads what waits, and returns its size."""
    total = 0
    try:
        while True:
            total += len(inlet.recv(2048, socket.MSG_DONTWAIT))
    except BlockingIOError:
        return total


def measure(source: Host, folder: str, viewers: int, repeats: int) -> list[float]:
    """The figure for each change of address."""
    clip = os.path.join(folder, "in.ts")
    subprocess.run(FFMPEG + ["-f", "lavfi", "-i", "testsrc2=s=160x90:r=25:d=10", "-c:v", "mpeg2video", "-g", "25",
                             "-b:v", "300k", "-muxrate", "1000k", clip], check=True)
    coordinator = subprocess.Popen([freshet_program(), "coordinate", "--listen", "10.77.0.1:7400", "--stream", "show"],
                                   stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    processes: list[subprocess.Popen[Any]] = [coordinator]
    try:
        assert coordinator.stdout
        watch_url, source_url = (coordinator.stdout.readline().split()[-1] for _ in range(2))
        commands = [source.enter + [freshet_program(), "send", clip, "--loop", "--children", "3", "--to", source_url]]
        inlets = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(viewers)]
        for index, inlet in enumerate(inlets):
            inlet.bind(("127.0.0.1", 6000 + index))
            commands.append([freshet_program(), "relay", watch_url, "--to", f"udp://127.0.0.1:{6000 + index}?control=off"])
        processes += [subprocess.Popen(words, stderr=subprocess.DEVNULL) for words in commands]
        if wait_for_stream(inlets, 30) >= 30:
            raise SystemExit("bench address: the tree did not start")
        times = []
        for number in range(2, repeats + 2):
            time.sleep(3)
            source.run("ip", "addr", "del", f"10.77.0.{number}/24", "dev", "e1")
            # What was under way must not count as new.
            time.sleep(0.5)
            for inlet in inlets:
                drain(inlet)
            source.run("ip", "addr", "add", f"10.77.0.{number + 1}/24", "dev", "e1")
            times.append(wait_for_stream(inlets, 2 * MOST))
        return times
    finally:
        for process in processes:
            process.kill()
            process.wait()


def main(words: list[str]) -> int:
    options = parse_options("address", {"viewers": 12, "repeats": 5}, words, __doc__)
    prepare()
    source = Host()
    try:
        for command in [f"link add e0 up type veth peer name e1 netns {source.keeper.pid}",
                        "addr add 10.77.0.1/24 dev e0"]:
            subprocess.run(["ip"] + command.split(), check=True)
        source.run("ip", "addr", "add", "10.77.0.2/24", "dev", "e1")
        source.run("ip", "link", "set", "e1", "up")
        with tempfile.TemporaryDirectory() as folder:
            times = measure(source, folder, options["viewers"], options["repeats"])
    finally:
        source.close()
    print("| viewers | changes | median s | most s |\n|---|---|---|---|")
    print(f"| {options['viewers']} | {len(times)} | {statistics.median(times):.2f} | {max(times):.2f} |")
    return int(max(times) > MOST)
