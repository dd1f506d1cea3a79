"""Sends an input to a multicast group, and records the group in each container."""

import dataclasses
import functools
import http.server
import subprocess
import threading

import flv
from processes import TIMEOUT, wait_for_port

GROUP = "rtp://239.77.1.1:5004"
CONTAINERS = ["ts", "mkv", "mp4"]
# An input is sent up to so many times faster than real time, but not above this rate in bit/s. An ordinary host's socket
# buffer holds half a second of that, which the recorders need when they load FFmpeg while other seeds keep the host busy.
SPEED_LIMIT = 20
RATE_LIMIT = 4_000_000


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def send(program, recipe, path, processes, stem="group"):
    """Leaves `STEM.ts` and so on, and `STEM.json`. Returns the names of the processes that have failed."""
    started = {
        f"{stem}-{ending}": processes.start(f"{stem}-{ending}", program, f"record {GROUP} {stem}.{ending} --latency 2s")
        for ending in CONTAINERS
    }
    wait_for_port("udp", 5004, len(CONTAINERS))
    source = path.name
    stdin = subprocess.DEVNULL
    if recipe.way == "pipe":
        source = "-"
        stdin = processes.start("cat", "cat", path.name, stdout=subprocess.PIPE).stdout
    elif recipe.way == "http":
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 9000), functools.partial(Files, directory=path.parent))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        source = f"http://127.0.0.1:9000/{path.name}"
    elif recipe.way == "rtmp":
        source = "rtmp://127.0.0.1:1935/live/key?listen=1"
    rate = 8 * path.stat().st_size / recipe.seconds
    speed = 1 if recipe.way == "rtmp" else max(1, min(SPEED_LIMIT, int(RATE_LIMIT / rate)))
    smoothing = f"--smoothing {recipe.smoothing}" if recipe.smoothing else ""
    words = f"send {source} --to {GROUP} --speed {speed} --stats {stem}.json {smoothing}"
    sender = processes.start(f"{stem}-send", program, words, stdin)
    if recipe.way == "rtmp":
        wait_for_port("tcp", 1935)
        flv.publish(path.read_bytes(), 1935, recipe.sound_lag)
    if sender.wait(TIMEOUT) != 0:
        return [f"{stem}-send"]
    return [name for name, process in started.items() if process.wait(TIMEOUT) != 0]


def send_again(program, recipe, stream, processes):
    """Sends the MPEG-TS `stream` as a file, and leaves `repacked.ts` and so on."""
    path = processes.folder / "in-repacked.ts"
    path.write_bytes(stream)
    return send(program, dataclasses.replace(recipe, way="file", smoothing=""), path, processes, stem="repacked")
