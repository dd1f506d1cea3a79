"""Measures what rewind costs, beside MediaMTX's playback, and how soon a seek has its picture.

  scripts/bench rewind
  --minutes N (default 10)   --viewers N (default 100)

FFmpeg publishes 640x360 at 2 Mbit/s with AAC and a keyframe every 2 s by RTMP, for that many minutes. The servers record
segments of a minute. MediaMTX is left out unless it is on the PATH or in $MEDIAMTX.
  recorder  the CPU time of a service that records, with rewind and without
  viewers   CPU and memory for 30 s of viewers at different positions, each 8 s ahead of its picture
  clip      the whole recording as one MP4 file, five times
  seek      from the seek bar to the next picture in Chromium, 20 times. The hour and the week repeat the recorded segments.
"""
import contextlib
import datetime
import json
import os
import random
import socket
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from browser import browser
from harness.build import freshet_program, mediamtx_program
from harness.media import FFMPEG
from harness.options import parse_options
from harness.processes import cpu_seconds, peak_kilobytes, poll, raise_file_limit
from harness.startup import prepare

BYTES_PER_SECOND = 265_000
LEAD, VIEWING_SECONDS = 8, 30
SEEK = """(() => {
  const video = document.querySelector("video"), slider = document.querySelector(".seek input"), start = performance.now();
  window.seekTime = undefined;
  video.addEventListener("seeked", () => video.requestVideoFrameCallback(() => window.seekTime = performance.now() - start),
                         { once: true });
  slider.valueAsNumber = %d;
  for (const name of ["input", "change"]) slider.dispatchEvent(new Event(name));
})()"""


@contextlib.contextmanager
def server(command: list[str], name: str, settings: dict[str, object]) -> Iterator[int]:
    """Runs a server with the file `name`, and gives its process number."""
    Path(name).write_text(json.dumps(settings))
    with subprocess.Popen(command + [name], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            time.sleep(2)
            yield process.pid
        finally:
            process.terminate()


def freshet(folder: str, rewind: str | bool, number: int = 0) -> contextlib.AbstractContextManager[int]:
    record = {"output": f"{folder}/%05d.ts", "segment": "1m"}
    channel = {"source": "publish", "publish-key": "k", "record": record, "rewind": rewind}
    settings = {"listen": 8080 + number, "publish": {"rtmp": 1935 + number}, "channels": {"show": channel}}
    return server([freshet_program(), "serve"], f"{folder}.json5", settings)


def mediamtx() -> contextlib.AbstractContextManager[int]:
    paths = {"all_others": {"record": True, "recordSegmentDuration": "1m"}}
    settings = {"rtsp": False, "hls": False, "srt": False, "webrtc": False, "rtmpAddress": ":1937", "playback": True}
    return server([mediamtx_program()], "mediamtx.yml", settings | {"paths": paths})


def record(seconds: int) -> float:
    """Has all servers record at once. Returns a time at which they had begun."""
    clip = ("-f lavfi -i testsrc2=s=640x360:r=30 -f lavfi -i sine=r=48000 -t 20 -c:v libx264 -preset veryfast -g 60 "
            "-sc_threshold 0 -b:v 2M -maxrate 2M -bufsize 2M -c:a aac -b:a 96k clip.flv")
    subprocess.run(FFMPEG + clip.split(), check=True)
    with contextlib.ExitStack() as stack:
        pids = [stack.enter_context(each) for each in (freshet("recorded", "1d"), freshet("plain", False, 1))]
        pids += [stack.enter_context(mediamtx())] if mediamtx_program() else []
        outputs = [f"-t {seconds + 6} -c copy -f flv rtmp://127.0.0.1:{1935 + index}/show/k" for index in range(len(pids))]
        before = [cpu_seconds(pid) for pid in pids]
        start = time.time()
        subprocess.run(FFMPEG + f"-re -stream_loop -1 -i clip.flv {' '.join(outputs)}".split(), check=True)
        for name, pid, first in zip(["freshet with rewind", "freshet", "mediamtx"], pids, before, strict=False):
            print(f"recorder, {name}: {(cpu_seconds(pid) - first) / seconds * 100:.2f} % of a core", flush=True)
    return start + 3


def clip_path(system: str, start: float, seconds: float) -> tuple[int, str]:
    """The port and the path of that span."""
    first, last = (f"{datetime.datetime.fromtimestamp(each, datetime.UTC):%FT%T.%fZ}" for each in (start, start + seconds))
    if system == "freshet":
        return 8080, f"/show/clip.mp4?from={first}&to={last}"
    return 9996, f"/get?path=show/k&start={first}&duration={seconds}"


def send(link: socket.socket, **members: object) -> None:
    body = json.dumps(members).encode()
    link.sendall(bytes([0x81, 0x80 | len(body), 0, 0, 0, 0]) + body)


def open_viewer(system: str, position: float) -> socket.socket:
    port, path = clip_path(system, position, 4 * VIEWING_SECONDS)
    link = socket.create_connection(("127.0.0.1", port), timeout=10)
    if system == "freshet":
        link.sendall(b"GET /show/live HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                     b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
        link.recv(4096)
        send(link, type="play", at=round(position * 1000))
    else:
        link.sendall(f"GET {path} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
    link.setblocking(False)
    return link


def viewers(system: str, pid: int, positions: list[float]) -> None:
    before, began = cpu_seconds(pid), time.monotonic()
    links = [open_viewer(system, position) for position in positions]
    counts = [0] * len(links)
    while (elapsed := time.monotonic() - began) < VIEWING_SECONDS:
        for index, link in enumerate(links):
            if system == "freshet":
                send(link, type="position", at=round((positions[index] + elapsed) * 1000))
            with contextlib.suppress(BlockingIOError):
                while (system == "freshet" or counts[index] < (elapsed + LEAD) * BYTES_PER_SECOND) and (
                        piece := link.recv(1 << 16)):
                    counts[index] += len(piece)
        time.sleep(0.4)
    seconds = cpu_seconds(pid) - before
    cost = seconds / (sum(counts) * 8e-9)
    print(f"viewers, {system}: {seconds / VIEWING_SECONDS * 100:.0f} % of a core, cost {cost:.2f}, "
          f"{(peak_kilobytes(pid) or 0) / 1024:.0f} MB; the slowest has {min(counts) / BYTES_PER_SECOND:.0f} s", flush=True)
    for link in links:
        link.close()


def clips(system: str, pid: int, start: float, seconds: int) -> None:
    port, path = clip_path(system, start, seconds)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    runs = []
    for _ in range(5):
        before, began = cpu_seconds(pid), time.monotonic()
        size = 0
        with opener.open(f"http://127.0.0.1:{port}{path}") as response:
            while piece := response.read(1 << 20):
                size += len(piece)
        runs.append((time.monotonic() - began, cpu_seconds(pid) - before))
    wall, cpu = (statistics.median(column) for column in zip(*runs, strict=True))
    print(f"clip, {system}: {size / 1e6:.0f} MB in {wall:.2f} s, {cpu:.2f} CPU-seconds, "
          f"{(peak_kilobytes(pid) or 0) / 1024:.0f} MB of memory", flush=True)


def repeat_segments(folder: str, minutes: int) -> None:
    """Fills `folder` with that many minutes up to now: links to the recorded segments, each with a sidecar of its own."""
    originals = sorted(Path("recorded").glob("*.ts"))[:-1]
    os.mkdir(folder)
    end = round(time.time() - 60 * minutes) * 1000
    for number in range(minutes):
        original = originals[number % len(originals)]
        header, *lines = Path(f"{original}.keyframes").read_text().splitlines()
        rows = [line.split(" ", 2) for line in lines]
        shift = end - int(rows[0][0])
        end = int(rows[-1][1]) + shift
        os.link(original, f"{folder}/{number + 1:05d}.ts")
        moved = "".join(f"{int(first) + shift} {int(last) + shift} {rest}\n" for first, last, rest in rows)
        Path(f"{folder}/{number + 1:05d}.ts.keyframes").write_text(f"{header}\n{moved}")


def seeks(name: str, minutes: int) -> None:
    repeat_segments(name, minutes)
    times: list[float] = []
    with freshet(name, "8d") as pid, browser() as page:
        page.open("http://127.0.0.1:8080/show/")
        poll(lambda: page.evaluate("document.querySelector('.seek')?.hidden === false"), "bench rewind: no seek bar", 60)
        for _ in range(20):
            page.evaluate(SEEK % random.randrange(980))
            times.append(poll(lambda: page.evaluate("window.seekTime"), "bench rewind: no picture", 10))
            time.sleep(0.5)
        print(f"seek in one {name}: median {statistics.median(times):.0f} ms, longest {max(times):.0f} ms; "
              f"the service has {(peak_kilobytes(pid) or 0) / 1024:.0f} MB", flush=True)


def main(words: list[str]) -> int:
    options = parse_options("rewind", {"minutes": 10, "viewers": 100}, words, __doc__)
    prepare()
    raise_file_limit()
    os.environ["FRESHET_PROGRAM"] = os.path.abspath(freshet_program())
    freshet_program.cache_clear()
    seconds = 60 * options["minutes"]
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        os.environ["XDG_STATE_HOME"] = folder
        start = record(seconds)
        step = (seconds - 2 * VIEWING_SECONDS) / options["viewers"]
        positions = [start + step * index for index in range(options["viewers"])]
        for system in ["freshet"] + ["mediamtx"] * bool(mediamtx_program()):
            with freshet("recorded", "1d") if system == "freshet" else mediamtx() as pid:
                viewers(system, pid, positions)
            with freshet("recorded", "1d") if system == "freshet" else mediamtx() as pid:
                clips(system, pid, start, seconds)
        seeks("hour", 60)
        seeks("week", 7 * 24 * 60)
    return 0
