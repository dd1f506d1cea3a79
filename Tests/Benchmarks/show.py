"""Measures how soon a publisher replaces a backup, and how long a reload of 1,000 channels takes.

  scripts/bench show
  --repeats N (default 5)

The first time runs from the publisher's first keyframe on its RTMP connection until that is in stream.ts. The second runs
from SIGHUP to the line in the log, when one channel gets another destination. With FRESHET_OTHER, two builds take turns.
"""
import contextlib
import json
import os
import select
import signal
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator

from harness.build import freshet_program, other_program
from harness.media import FFMPEG
from harness.options import parse_options
from harness.startup import prepare

# x264 writes this into its first keyframe alone.
MARK = b"x264 - "
TIMEOUT = 60


def wait_for_log(text: str, count: int = 1) -> None:
    deadline = time.monotonic() + TIMEOUT
    with open("log") as file:
        log = ""
        while log.count(text) < count:
            if time.monotonic() > deadline:
                raise SystemExit(f"bench show: the service has not logged '{text}'")
            time.sleep(0.002)
            log += file.read()


def write_service(channels: object) -> None:
    with open("service.json5", "w") as file:
        json.dump({"publish": {"rtmp": "127.0.0.1:1935"}, "channels": channels}, file)


@contextlib.contextmanager
def running(command: list[str], log_path: str) -> Iterator[subprocess.Popen[bytes]]:
    with open(log_path, "w") as log, subprocess.Popen(command, stderr=log) as process:
        try:
            yield process
        finally:
            process.kill()


def time_to_air(program: str) -> float:
    """Passes the publisher's bytes on to the service, to see when the keyframe is among them."""
    write_service({"a": {"source": "publish", "publish-key": "k", "backup": "slate.mp4"}})
    with contextlib.ExitStack() as stack:
        stack.enter_context(running([program, "serve", "service.json5"], "log"))
        wait_for_log("the backup plays")
        viewer, server = (stack.enter_context(socket.create_connection(("127.0.0.1", port))) for port in (8080, 1935))
        viewer.sendall(b"GET /a/stream.ts HTTP/1.0\r\n\r\n")
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 1936)))
        listener.settimeout(TIMEOUT)
        words = "-re -i talk.mp4 -c copy -f flv rtmp://127.0.0.1:1936/a/k".split()
        stack.enter_context(running(FFMPEG + words, os.devnull))
        publisher = stack.enter_context(listener.accept()[0])
        seen: dict[socket.socket, float] = {}
        deadline = time.monotonic() + TIMEOUT
        while viewer not in seen:
            if time.monotonic() > deadline:
                return float("inf")
            for ready in select.select([viewer, server, publisher], [], [], 1)[0]:
                piece = ready.recv(1 << 20)
                if not piece:
                    return float("inf")
                if MARK in piece:
                    seen[ready] = time.monotonic()
                if ready is not viewer:
                    (server if ready is publisher else publisher).sendall(piece)
    return seen[viewer] - seen[publisher]


def reload_time(program: str) -> float:
    channels = {f"c{index}": {"source": f"udp://127.0.0.1:{10000 + index}"} for index in range(1000)}
    write_service(channels)
    with running([program, "serve", "service.json5"], "log") as service:
        wait_for_log("] started", len(channels))
        time.sleep(1)
        channels["c500"]["to"] = "udp://127.0.0.1:9000"
        write_service(channels)
        began = time.monotonic()
        service.send_signal(signal.SIGHUP)
        wait_for_log("1 changed")
        return time.monotonic() - began


def main(words: list[str]) -> int:
    options = parse_options("show", {"repeats": 5}, words, __doc__)
    prepare()
    programs = [os.path.abspath(path) for path in (freshet_program(), other_program()) if path]
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        media = "-f lavfi -i testsrc2=d=4 -f lavfi -i sine=d=4 talk.mp4 -an -bsf:v filter_units=remove_types=6 slate.mp4"
        subprocess.run(FFMPEG + media.split(), check=True)
        to_air = statistics.median(time_to_air(programs[0]) for _ in range(options["repeats"]))
        reloads = [[reload_time(program) for program in programs] for _ in range(options["repeats"])]
    print(f"first keyframe to air: {to_air:.2f} s (median)")
    for index, program in enumerate(programs):
        print(f"reload with {program}: {statistics.median(times[index] for times in reloads):.2f} s (median)")
    return 0
