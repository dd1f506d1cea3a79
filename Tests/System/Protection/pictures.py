"""Sources whose every picture says when it was sent, and viewers that read those times on each route. For asyncio."""

import asyncio
import contextlib
import json
import re
import socket
import time

PLACEHOLDER = b"sent:" + b"x" * 13
RATE = 5
FRAMES_PER_GOP = 8
TRACK_PIDS = (0x100, 0x101)


def make_frames(live):
    """For each picture of five minutes, the TS packets from the tables in front of it on."""
    encoder = f"-c:v libx264 -preset ultrafast -g {FRAMES_PER_GOP} -x264-params aud=1 -bsf:v filter_units=remove_types=6"
    video = live.run("ffmpeg", *f"-f lavfi -i color=s=32x32:r={RATE}:d=300 {encoder} -f h264 -".split()).stdout
    sei = b"\0\0\1\x06\x05" + bytes([16 + len(PLACEHOLDER)]) + b"u" * 16 + PLACEHOLDER + b"\x80"
    (live.folder / "video.h264").write_bytes(re.sub(rb"(?=\x00\x00\x01[\x41\x65])", lambda _: sei, video))
    stream = live.run("ffmpeg", *(
        f"-r {RATE} -i video.h264 -f lavfi -i anullsrc=r=8000:cl=mono -t 300 -c:v copy -c:a aac -muxdelay 0 "
        "-pes_payload_size 0 -f mpegts -").split()).stdout
    frames = [b""]
    tables = b""
    for offset in range(0, len(stream), 188):
        packet = stream[offset:offset + 188]
        if int.from_bytes(packet[1:3]) & 0x1FFF not in TRACK_PIDS:
            tables += packet
            continue
        if PLACEHOLDER in packet and PLACEHOLDER in frames[-1]:
            frames.append(b"")
        frames[-1] += tables + packet
        tables = b""
    assert len(frames) == 300 * RATE
    return frames


class Source:
    """Sends `frames` to each of `ports` while it `is_on`. It has the times of its pictures, and of its keyframes."""

    def __init__(self, frames, ports):
        self.frames = frames
        self.ports = ports
        self.is_on = True
        self.position = 0
        self.times = []
        self.keyframes = []

    async def send(self):
        with socket.socket(type=socket.SOCK_DGRAM) as link:
            due = time.monotonic()
            while self.position < len(self.frames):
                due += 1 / RATE
                await asyncio.sleep(due - time.monotonic())
                if not self.is_on:
                    continue
                milliseconds = round(time.time() * 1000)
                self.times.append(milliseconds / 1000)
                if self.position % FRAMES_PER_GOP == 0:
                    self.keyframes.append(self.times[-1])
                data = self.frames[self.position].replace(PLACEHOLDER, b"sent:%d" % milliseconds)
                self.position += 1
                for port in self.ports:
                    link.sendto(data, ("127.0.0.1", port))


@contextlib.asynccontextmanager
async def connect(port, line, headers="", body=b""):
    """Makes a request, and gives the status, the reader of the rest, and the writer."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        writer.write(f"{line}\r\nHost: 127.0.0.1:{port}\r\nContent-Length: {len(body)}\r\n{headers}\r\n".encode() + body)
        head = await reader.readuntil(b"\r\n\r\n")
        yield int(head.split()[1]), reader, writer
    finally:
        writer.close()


async def fetch(port, path, method="GET", body=None, token=None):
    headers = f"Authorization: Bearer {token}\r\n" if token else ""
    data = json.dumps(body).encode() if body else b""
    async with connect(port, f"{method} {path} HTTP/1.0", headers, data) as (status, reader, _):
        return status, await reader.read()


class Feed:
    """The WebSocket of a page."""

    HEADERS = ("Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
               "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n")

    def __init__(self, reader, writer):
        self.reader = reader
        self.writer = writer

    def send(self, **members):
        body = json.dumps(members).encode()
        self.writer.write(bytes([0x81, 0x80 | len(body), 0, 0, 0, 0]) + body)

    async def messages(self):
        """Objects and bytes, until it is closed."""
        body = b""
        with contextlib.suppress(asyncio.IncompleteReadError):
            while (head := await self.reader.readexactly(2))[0] & 15 != 8:
                length = head[1]
                if length >= 126:
                    length = int.from_bytes(await self.reader.readexactly(2 if length == 126 else 8))
                body += await self.reader.readexactly(length)
                if head[0] & 0x80:
                    yield json.loads(body) if body[:1] == b"{" else body
                    body = b""


class Viewer:
    """Asks the service at `port` for the channel `name`. `seen` has the bytes that each route has delivered."""

    def __init__(self, port, name, query):
        self.port = port
        self.name = name
        self.query = query
        self.seen = dict.fromkeys(["stream.ts", "stream.mp4", "feed", "HLS", "clip", "replay"], b"")
        # By when the service has certainly had the request for each live route.
        self.answered = {}
        self.has_repeated = False

    @contextlib.asynccontextmanager
    async def feed(self):
        async with connect(self.port, f"GET /{self.name}/live?{self.query} HTTP/1.1", Feed.HEADERS) as (status, *ends):
            yield Feed(*ends) if status == 101 else None

    async def get(self, file, query=""):
        status, body = await fetch(self.port, f"/{self.name}/{file}?{query}{self.query}")
        return body if status == 200 else b""

    async def read_stream(self, file):
        async with connect(self.port, f"GET /{self.name}/{file}?{self.query} HTTP/1.0") as (status, reader, _):
            self.answered[file] = time.time()
            while status == 200 and (more := await reader.read(1 << 16)):
                self.seen[file] += more

    async def read_feed(self):
        async with self.feed() as feed:
            if feed:
                feed.send(type="play")
                feed.send(type="time", id=1)
                chunks = set()
                async for message in feed.messages():
                    if isinstance(message, bytes):
                        # A chunk has its run and its number.
                        if message[0] == 1 and message in chunks:
                            self.has_repeated = True
                            return
                        chunks.add(message)
                        self.seen["feed"] += message
                    elif message["type"] == "time":
                        self.answered["feed"] = time.time()

    async def segment_numbers(self):
        return [int(number) for number in re.findall(rb"segment-(\d+)", await self.get("index.m3u8"))]

    async def read_hls(self, other):
        """Also guesses the segments up to the newest that the `other` viewer is told of."""
        for numbers in [other.segment_numbers, self.segment_numbers]:
            for last in (await numbers())[-1:]:
                for number in range(last - 7, last + 1):
                    self.seen["HLS"] += await self.get(f"segment-{number}.ts")

    async def read_past(self):
        self.seen["clip"] = await self.get("clip.mp4", "from=2020-01-01T00:00:00Z&")
        self.seen["replay"] = b""
        async with self.feed() as feed:
            if not feed:
                return
            feed.send(type="play", at=0, replay=1)
            async for message in feed.messages():
                if isinstance(message, bytes):
                    self.seen["replay"] += message
                elif message["type"] == "run":
                    # It claims to have played everything, so the gateway does not wait.
                    feed.send(type="position", at=round(time.time() + 3600) * 1000)
                elif message["type"] == "replay" and message["state"] != "skipped":
                    return

    async def at_gateway(self, port):
        """The same viewer with the tokens that it gets for its site's gateway; `None` if it gets none."""
        async with self.feed() as feed:
            if feed:
                async for message in feed.messages():
                    if message["type"] == "site":
                        query = f"site-token={message.get('token')}&rewind-token={message.get('rewindToken', '')}"
                        return Viewer(port, self.name, query) if "token" in message else None
        return None
