"""Measures the viewer's page in Chromium, beside MediaMTX's WebRTC page, and the feed with many clients.

  scripts/bench browser
  --cases NAME,... (default delay,start,step,clients)   --seconds S (of the delay case, default 600)
  --clients N (default 2000)   --protocol rtmp|udp (from the encoder, default rtmp)   --browser chromium|firefox
  --tree on|off (the channel also has a relay tree, default off)   --rewind on|off (and rewind, default off)
  --other on|off (delay and start also measure the last release, or else $FRESHET_OTHER; default off)

FFmpeg encodes 640x360 at 30 frames a second and 2 Mbit/s (x264, zerolatency), with AAC. Each picture shows its number.
  delay     from a picture's entry into the encoder to its display, ten times a second; and stalls. MediaMTX is measured
            for a minute, without the AAC that it drops. It is left out unless it is on the PATH or in $MEDIAMTX.
  start     from the navigation to the first picture, ten times
  step      how far apart three pages with ?delay=800 show the same picture
  clients   the service's CPU and memory with many WebSocket clients of 600 kbit/s; it has the first core to itself

Exit status 1 above 250 ms of delay, 500 ms to the first picture, 40 ms between pages, a core or 100 KB a client; and
at a stall.
"""
import json
import os
import random
import resource
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import browsers
from harness.build import freshet_program, mediamtx_program, other_program
from harness.encoder import HEIGHT, RATE, WIDTH, Encoder
from harness.options import Options, parse_options
from harness.processes import cpu_seconds, on_core, raise_file_limit
from harness.report import describe_delays
from harness.startup import prepare


@contextmanager
def broadcast(command: list[str], system: str, options: Options, kilobits: int = 2000) -> Iterator[tuple[int, Encoder]]:
    """A server with the channel `show`, and its encoder. Gives the server's process number."""
    is_rtmp = options["protocol"] == "rtmp"
    channel: dict[str, object] = {"source": "udp://127.0.0.1:5004"}
    if is_rtmp:
        channel = {"source": "publish", "publish-key": "bench-key"}
    if options["tree"] == "on":
        channel["tree"] = True
    if options["rewind"] == "on":
        channel |= {"rewind": "1h", "record": {"output": "%05d.ts", "segment": "1m"}}
    settings: dict[str, object] = {"clients": 50_000, "publish": {"rtmp": 1935}, "channels": {"show": channel}}
    if system == "mediamtx":
        settings = {"rtsp": False, "hls": False, "srt": False, "webrtcLocalUDPAddress": ":8189",
                    "paths": {"all_others": {}} if is_rtmp else {"show": {"source": "udp+mpegts://127.0.0.1:5004"}}}
    with tempfile.TemporaryDirectory() as folder:
        with open(os.path.join(folder, "settings.yml"), "w") as file:
            json.dump(settings, file)
        server = subprocess.Popen(command + [file.name], cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        time.sleep(2)
        encoder = Encoder(options["protocol"], kilobits)
        try:
            time.sleep(5)
            yield server.pid, encoder
        finally:
            for process in (encoder.process, server):
                process.kill()
                process.wait()


@contextmanager
def browser(name: str = "chromium") -> Iterator[Any]:
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        opened = (browsers.Firefox if name == "firefox" else browsers.Chromium)(folder, (WIDTH, HEIGHT))
        try:
            yield opened
        finally:
            opened.close()


def page_url(system: str, options: Options) -> str:
    if system != "mediamtx":
        return "http://127.0.0.1:8080/show/"
    return "http://127.0.0.1:8889/show/" + ("bench-key/" if options["protocol"] == "rtmp" else "")


def delay(command: list[str], system: str, options: Options) -> bool:
    seconds = options["seconds"] if system != "mediamtx" else min(options["seconds"], 60)
    with browser(options["browser"]) as page, broadcast(command, system, options) as (_, encoder):
        page.open(page_url(system, options))
        time.sleep(10)
        page.evaluate("(probe.interval = 95, probe.stalls.length = 0)")
        time.sleep(seconds)
        frames, stall_count = page.evaluate("[probe.frames, probe.stalls.length]")
    delays = [shown - encoder.entries[number] for number, shown in frames if number < len(encoder.entries)]
    if not delays:
        print(f"delay, {system}: no picture")
        return system == "freshet"
    print(f"delay, {system}: {describe_delays(delays)}; {stall_count} stalls in {seconds:.0f} s", flush=True)
    return system == "freshet" and (statistics.median(delays) > 250 or stall_count > 0)


def start(command: list[str], system: str, options: Options) -> bool:
    times = []
    with browser() as page, broadcast(command, system, options):
        for _ in range(10):
            page.open("about:blank")
            time.sleep(random.uniform(0.5, 2.5))
            page.open(page_url(system, options))
            deadline = time.monotonic() + 10
            while not (first := page.evaluate("probe.firstFrameTime")) and time.monotonic() < deadline:
                time.sleep(0.25)
            times.append(first or 10_000)
    print(f"first picture, {system}: {describe_delays(times)}", flush=True)
    return system == "freshet" and statistics.median(times) > 500


def step(command: list[str], options: Options) -> bool:
    with browser() as pages, broadcast(command, "freshet", options) as (_, encoder):
        sessions = []
        for _ in range(3):
            sessions.append(pages.add_page())
            pages.open(page_url("freshet", options) + "?delay=800")
            time.sleep(3.3)
        time.sleep(5)
        for pages.page in sessions:
            pages.evaluate("probe.interval = 95")
        time.sleep(30)
        # By second: each page's median delay.
        seconds: dict[int, dict[str, list[float]]] = {}
        for pages.page in sessions:
            for number, shown in pages.evaluate("probe.frames"):
                seconds.setdefault(number // RATE, {}).setdefault(pages.page, []).append(shown - encoder.entries[number])
    medians = [[statistics.median(delays) for delays in second.values()] for second in seconds.values() if len(second) == 3]
    spreads = [max(three) - min(three) for three in medians]
    print(f"three pages with ?delay=800, at {statistics.median(sum(medians, [])):.0f} ms: "
          f"apart by {describe_delays(spreads)}", flush=True)
    return statistics.median(spreads) > 40


def connect() -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", 8080), timeout=10)
    connection.sendall(b"GET /show/live HTTP/1.1\r\nHost: bench\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                       b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
    if not connection.recv(4096).startswith(b"HTTP/1.1 101"):
        raise SystemExit("bench browser: a WebSocket was refused")
    request = b'{"type":"play"}'
    # A text frame whose mask is zero.
    connection.sendall(bytes([0x81, 0x80 | len(request), 0, 0, 0, 0]) + request)
    connection.setblocking(False)
    return connection


def drain(connections: list[socket.socket], seconds: float) -> int:
    buffer, total, deadline = bytearray(1 << 20), 0, time.monotonic() + seconds
    while time.monotonic() < deadline:
        for connection in connections:
            try:
                total += connection.recv_into(buffer)
            except BlockingIOError:
                continue
        time.sleep(0.1)
    return total


def resident_kilobytes(pid: int) -> int:
    with open(f"/proc/{pid}/statm") as file:
        return int(file.read().split()[1]) * resource.getpagesize() // 1024


def clients(command: list[str], options: Options) -> bool:
    raise_file_limit()
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, cores - {0} or cores)
    with broadcast(on_core(0) + command, "freshet", options, kilobits=600) as (pid, _):
        connections = [connect()]
        drain(connections, 5)
        memory = resident_kilobytes(pid)
        connections += [connect() for _ in range(options["clients"] - 1)]
        drain(connections, 8)
        cpu, began = cpu_seconds(pid), time.monotonic()
        byte_count = drain(connections, 20)
        seconds = time.monotonic() - began
        share, each = (cpu_seconds(pid) - cpu) / seconds, (resident_kilobytes(pid) - memory) / len(connections)
    os.sched_setaffinity(0, cores)
    print(f"{len(connections)} clients at {byte_count * 8 / 1000 / seconds / len(connections):.0f} kbit/s: "
          f"{share:.0%} of a core, {each:.1f} KB each", flush=True)
    return share > 0.98 or each > 100


def main(words: list[str]) -> int:
    defaults = {"cases": "delay,start,step,clients", "seconds": 600.0, "clients": 2000, "protocol": "rtmp",
                "browser": "chromium", "tree": "off", "rewind": "off", "other": "off"}
    options = parse_options("browser", defaults, words, __doc__)
    cases = options["cases"].split(",")
    if not set(cases) <= set(str(defaults["cases"]).split(",")) or options["protocol"] not in ("rtmp", "udp"):
        raise SystemExit("bench browser: no such case or protocol; see scripts/bench browser --help")
    if not {options["tree"], options["other"]} <= {"on", "off"}:
        raise SystemExit("bench browser: --tree and --other are on or off")
    prepare(needs_baseline=options["other"] == "on")
    # WebRTC does not use the loopback, and wants a default route.
    for line in ("link add v0 type veth peer name v1", "addr add 10.77.0.1/24 dev v0", "link set v0 up",
                 "link set v1 up", "route add default dev v0"):
        subprocess.run(["ip", *line.split()], check=True)
    commands = {"freshet": [freshet_program(), "serve"]}
    if options["other"] == "on":
        commands["freshet-other"] = [other_program(), "serve"]
    if mediamtx := mediamtx_program():
        commands["mediamtx"] = [mediamtx]
    misses = [case(command, system, options) for case in (delay, start) if case.__name__ in cases
              for system, command in commands.items()]
    misses += [step(commands["freshet"], options)] if "step" in cases else []
    misses += [clients(commands["freshet"], options)] if "clients" in cases else []
    return int(any(misses))
