"""Measures freshet serve with many multicast channels, each with one HTTP client.

  scripts/bench serve
  --channels N,... (default 10,100,1000)   --seconds S (measured, default 6)   --rate MBIT (default 8)   --systems NAME,...
    --sources NAME,... (default plain; send is freshet send, which offers retransmission)

Systems: serve (stream.ts), watch (one process a channel), serve-hls and mediamtx-hls. Above 10 channels only the first
runs, unless --systems names them. MediaMTX has no MPEG-TS over HTTP, so it is compared on HLS. It is left out unless it
is on the PATH or in $MEDIAMTX: micromamba create -p DIR -c conda-forge mediamtx. --systems also takes other (the
program in $FRESHET_OTHER), and checked and unchecked (pipelines with and without the health stage).

A channel has --rate, or less so that all have 200, and 0.5 at least. What is measured runs on the first core, source and
clients on the second. CPU is user and system seconds for each gigabit offered, and memory the peak resident set.
Own memory is the part of it that is no mapped file.
Descriptors are for each channel, without its client. Exit status 1 when serve needs more than 36 MB and 2 MB a channel,
delivers less than 95 %, or needs over a quarter of the watch processes' CPU with less than three quarters of its own in
the kernel.
"""
import itertools
import json
import os
import selectors
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request

from harness.build import freshet_program, mediamtx_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import parse_options
from harness.processes import Process, on_core, raise_file_limit
from harness.startup import prepare

SYSTEMS = ["serve", "watch", "serve-hls", "mediamtx-hls"]
PORT, HTTP_PORT = 5004, 8000
# Until buffers are full and HLS has segments.
WARM_SECONDS = 7
Words = list[str]


def group(index: int) -> tuple[str, int]:
    return f"239.77.{10 + index // 250}.{index % 250 + 1}", PORT + 8 * index


def feed(path: str, count: int, rate: float, is_rtp: bool) -> None:
    """Sends the file to every group, evenly."""
    with open(path, "rb") as file:
        data = file.read()
    sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    places, gap, start = [group(index) for index in range(count)], 1316 * 8e-6 / rate, time.monotonic()
    for number in range(len(data) // 1316):
        time.sleep(max(0.0, start + number * gap - time.monotonic()))
        header = struct.pack("!BBHII", 0x80, 33, number & 0xFFFF, int(number * gap * 90000), 2) if is_rtp else b""
        datagram = header + data[number * 1316:(number + 1) * 1316]
        for place in places:
            sender.sendto(datagram, place)


def play_streams(urls: Words, seconds: float) -> int:
    """Reads every URL in one thread, and returns how many bytes came in `seconds` after the warm-up."""
    selector, buffer, count = selectors.DefaultSelector(), bytearray(1 << 18), 0
    start = time.monotonic() + WARM_SECONDS
    for parts in map(urllib.parse.urlsplit, urls):
        client = socket.create_connection((parts.hostname, parts.port or 80))
        client.sendall(f"GET {parts.path} HTTP/1.0\r\nHost: {parts.netloc}\r\n\r\n".encode())
        selector.register(client, selectors.EVENT_READ, client)
    while time.monotonic() < start + seconds:
        for key, _ in selector.select(0.1):
            size = key.data.recv_into(buffer)
            count += size if start <= time.monotonic() < start + seconds else 0
            if size == 0:
                selector.unregister(key.data)
        # Fewer, larger reads leave the core to the source.
        time.sleep(0.05)
    return count


def play_hls(urls: Words, seconds: float) -> int:
    """The same for playlists, with a thread for each."""
    counts = [0] * len(urls)

    def read(index: int, url: str, seen: set[str]) -> None:
        with urllib.request.urlopen(url) as answer:
            if ".m3u8" not in url:
                while piece := answer.read1(1 << 18):
                    counts[index] += len(piece)
                return
            lines = [line for line in answer.read().decode().splitlines() if line and not line.startswith("#")]
        for line in lines:
            if ".m3u8" in line or line not in seen:
                seen.add(line)
                read(index, urllib.parse.urljoin(url, line), seen)

    def follow(index: int) -> None:
        seen: set[str] = set()
        while True:
            try:
                read(index, urls[index], seen)
            except OSError:
                pass
            time.sleep(0.5)

    for index in range(len(urls)):
        threading.Thread(target=follow, args=(index,), daemon=True).start()
    time.sleep(WARM_SECONDS)
    before = sum(counts)
    time.sleep(seconds)
    return sum(counts) - before


def commands(freshet: str, mediamtx: str, system: str, count: int, folder: str) -> tuple[list[Words], Words]:
    """The processes of a system, and the URLs of its channels."""
    places = ["{}:{}".format(*group(index)) for index in range(count)]
    if system == "watch":
        bases = [f"http://127.0.0.1:{HTTP_PORT + index}" for index in range(count)]
        return ([[freshet, "watch", f"rtp://{place}", "--out", base] for place, base in zip(places, bases, strict=True)],
                [base + "/stream.ts" for base in bases])
    channels: dict[str, object] = {f"c{n}": f"rtp://{place}" for n, place in enumerate(places)}
    if system in ("checked", "unchecked"):
        rest = "reorder ! depacketize ! " + ("health ! " if system == "checked" else "") + "channel-serve"
        channels = {name: {"pipeline": f"multicast-receive url={url} batch=20ms batch-max=100ms ! {rest}"}
                    for name, url in channels.items()}
    if system == "other":
        freshet = os.environ["FRESHET_OTHER"]
    settings: dict[str, object] = {"listen": HTTP_PORT, "channels": channels}
    if system == "mediamtx-hls":
        settings = {"rtsp": False, "rtmp": False, "webrtc": False, "srt": False, "hlsVariant": "mpegts",
                    "hlsAddress": f"127.0.0.1:{HTTP_PORT}", "hlsSegmentDuration": "2s",
                    "paths": {f"c{n}": {"source": f"udp+mpegts://{p}"} for n, p in enumerate(places)}}
    path = os.path.join(folder, "settings.yml")
    with open(path, "w") as file:
        json.dump(settings, file)
    name = "index.m3u8" if system.endswith("-hls") else "stream.ts"
    return ([[mediamtx, path] if system == "mediamtx-hls" else [freshet, "serve", path]],
            [f"http://127.0.0.1:{HTTP_PORT}/c{index}/{name}" for index in range(count)])


def source_commands(freshet: str, source: str, system: str, media: str, count: int, rate: float) -> list[Words]:
    """The processes that send `media` to the groups."""
    if source == "send":
        urls = ["rtp://{}:{}".format(*group(index)) for index in range(count)]
        return [[freshet, "send", media, "--to", ",".join(urls[first:first + 10])] for first in range(0, count, 10)]
    return [[sys.executable, os.path.realpath(__file__), "feed", media, str(count), str(rate),
             str(int(system != "mediamtx-hls"))]]


def ticks(pids: list[int]) -> tuple[int, int]:
    """User and system time of the processes."""
    user = system = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        user, system = user + int(fields[11]), system + int(fields[12])
    return user, system


def measure(system: str, servers: list[Words], urls: Words, sources: list[Words], rate: float,
            seconds: float) -> dict[str, float]:
    host = Host()
    host.run("ip", "link", "add", "v0", "type", "veth", "peer", "name", "v1")
    for words in (["addr", "add", "10.77.1.1/24", "dev", "v0"], ["link", "set", "v0", "up"], ["link", "set", "v1", "up"]):
        host.run("ip", *words)
    host.route("v0")
    own = on_core(1) + [sys.executable, os.path.realpath(__file__)]
    server = Process(host, [on_core(0) + words for words in servers])
    host.wait_for_udp(group(len(urls) - 1)[1])
    source = Process(host, [on_core(1) + words for words in sources])
    try:
        if system == "watch":
            # It answers 503 until its stream has begun.
            time.sleep(2)
        clients = subprocess.Popen(host.enter + own + ["play", str(seconds)] + urls, stdout=subprocess.PIPE)
        pids = [child.pid for child in server.children]
        time.sleep(WARM_SECONDS)
        start, before = time.monotonic(), ticks(pids)
        descriptors = sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in pids)
        time.sleep(seconds)
        end, after = time.monotonic(), ticks(pids)
        delivered = int(clients.communicate()[0])
    finally:
        for process in (source, server):
            process.stop(signal.SIGTERM)
        host.close()
    gigabits = len(urls) * rate * (end - start) / 1000
    return {"cpu": server.cpu(start, end) / gigabits, "kernel": (after[1] - before[1]) / max(1, sum(after) - sum(before)),
            "memory": server.megabytes(), "own": server.own_megabytes(), "delivered": delivered * 8e-9 / gigabits,
            "descriptors": descriptors / len(urls) - 1}


def main(words: Words) -> int:
    defaults = {"channels": "10,100,1000", "seconds": 6.0, "systems": "", "sources": "plain", "rate": 8.0}
    options = parse_options("serve", defaults, words, __doc__)
    prepare()
    raise_file_limit()
    mediamtx = mediamtx_program()
    missed = False
    print("| channels | Mbit/s each | source | system | CPU-s/Gbit | in the kernel | peak MB | own MB | descriptors "
          "| delivered |")
    print("|---" * 10 + "|")
    for count, source in itertools.product(map(int, options["channels"].split(",")), options["sources"].split(",")):
        rate, rows = min(options["rate"], max(0.5, 200 / count)), {}
        with tempfile.TemporaryDirectory() as folder:
            media, video = os.path.join(folder, "media.ts"), str(int(rate * 1e6 - max(rate * 1e5, 1e5)))
            subprocess.run(FFMPEG + [
                "-f", "lavfi", "-i", "testsrc2=s=320x180:r=25", "-t", str(options["seconds"] + 12), "-c:v", "libx264",
                "-preset", "ultrafast", "-g", "25", "-b:v", video, "-maxrate", video, "-bufsize", video, "-nal-hrd", "cbr",
                "-muxrate", str(int(rate * 1e6)), media], check=True)
            for system in options["systems"].split(",") if options["systems"] else SYSTEMS[:4 if count <= 10 else 1]:
                if system == "mediamtx-hls" and not mediamtx:
                    continue
                servers, urls = commands(freshet_program(), mediamtx, system, count, folder)
                sources = source_commands(freshet_program(), source, system, media, count, rate)
                row = rows[system] = measure(system, servers, urls, sources, rate, options["seconds"])
                print(f"| {count} | {rate:g} | {source} | {system} | {row['cpu']:.2f} | {row['kernel']:.0%} | "
                      f"{row['memory']:.0f} | {row['own']:.0f} | {row['descriptors']:.1f} | {row['delivered']:.0%} |",
                      flush=True)
        if own := rows.get("serve"):
            is_slow = "watch" in rows and own["cpu"] > rows["watch"]["cpu"] / 4 and own["kernel"] < 0.75
            missed |= is_slow or own["memory"] > 36 + 2 * count or own["delivered"] < 0.95
    return int(missed)


if __name__ == "__main__":
    if sys.argv[1] == "feed":
        feed(sys.argv[2], int(sys.argv[3]), float(sys.argv[4]), sys.argv[5] == "1")
    else:
        print((play_hls if sys.argv[3].endswith(".m3u8") else play_streams)(sys.argv[3:], float(sys.argv[2])))
