"""A source whose pictures say when they were sent, and clients that read those times from a channel's recording."""

import datetime
import json
import re
import socket
import struct
import threading
import time
import urllib.error
import urllib.request

from live import DEADLINE_SECONDS, URL

SOURCE = "udp://127.0.0.1:5004"
PLACEHOLDER = b"sent:" + b"x" * 13
RATE = 10
# The seconds from one keyframe to the next. Each has the time.
GOP = 0.5


def text(moment):
    return datetime.datetime.fromtimestamp(moment, datetime.UTC).isoformat(timespec="milliseconds")


def sent_times(media):
    return [int(digits) / 1000 for digits in re.findall(rb"sent:(\d{13})", media)]


def without_picture(packet):
    """The first TS `packet` of a frame, with stuffing in place of all that follows its access unit delimiter."""
    start = packet.index(b"\0\0\1\xe0")
    payload = packet[start:start + 9 + packet[start + 8] + 6]
    header = packet[:3] + bytes([packet[3] | 0x30, 183 - len(payload), 0])
    return header.ljust(188 - len(payload), b"\xff") + payload


class Sender:
    """Sends two minutes of MPEG-TS in real time. `times` has those of its keyframes. It stops in a frame's headers."""

    def __init__(self, live, size="64x36", sound="-f lavfi -i sine=r=48000"):
        # FFmpeg 5.1 puts the SEI behind a keyframe's picture, unless that already has one, as it does with pic-struct.
        made = live.run("ffmpeg", *(
            f"-f lavfi -i testsrc2=s={size}:r={RATE} {sound} -t 120 -c:v libx264 -preset ultrafast -g {round(GOP * RATE)} "
            "-x264-params pic-struct=1 -c:a aac -aac_coder fast -b:a 16k "
            "-muxdelay 0 -pes_payload_size 0 -f mpegts").split(),
            "-bsf:v", "h264_metadata=sei_user_data=086f3693-b7b3-4f2c-9653-21492feee5b8+"
            + PLACEHOLDER.decode().replace(":", r"\\:"), "-")
        assert PLACEHOLDER in made.stdout, made.stderr
        self.stream = made.stdout
        self.times = []
        self.stopping = threading.Event()
        self.thread = None
        live.callback(self.stop)

    def start(self):
        self.stopping.clear()
        self.thread = threading.Thread(target=self.send)
        self.thread.start()
        return self

    def stop(self):
        self.stopping.set()
        if self.thread:
            self.thread.join()

    def send(self):
        due = time.monotonic()
        with socket.socket(type=socket.SOCK_DGRAM) as link:
            for offset in range(0, len(self.stream), 188):
                packet = self.stream[offset:offset + 188]
                if packet[1:3] == b"\x41\x00":
                    due += 1 / RATE
                    if self.stopping.wait(due - time.monotonic()):
                        link.sendto(without_picture(packet), ("127.0.0.1", 5004))
                        return
                if PLACEHOLDER in packet:
                    self.times.append(round(time.time() * 1000) / 1000)
                    packet = packet.replace(PLACEHOLDER, b"sent:%d" % round(self.times[-1] * 1000))
                link.sendto(packet, ("127.0.0.1", 5004))


def clip(live, start, end=None, token=None):
    """The status and the body of a clip of the channel c."""
    query = f"from={text(start)}" + (f"&to={text(end)}" if end else "") + (f"&token={token}" if token else "")
    try:
        with live.opener.open(f"{URL}/c/clip.mp4?{query}", timeout=DEADLINE_SECONDS) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def spans(live, token=None):
    status, body = live.request("/api/channels/c/spans", token=token)
    assert status == 200, body
    return [[datetime.datetime.fromisoformat(span[name]).timestamp() for name in ("from", "to")]
            for span in json.loads(body)["spans"]]


class Replay:
    """A WebSocket that asks the channel c for its recording from `start` on."""

    def __init__(self, start, token=None):
        self.link = socket.create_connection(("127.0.0.1", 8080), timeout=DEADLINE_SECONDS)
        self.link.sendall(
            f"GET /c/live?token={token or ''} HTTP/1.1\r\n".encode()
            + b"Host: 127.0.0.1:8080\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
        self.replies = self.link.makefile("rb")
        self.status = int(self.replies.readline().split()[1])
        while self.replies.readline().strip():
            pass
        self.messages = []
        # For each chunk: the time that the gateway gives it, and its bytes.
        self.chunks = []
        if self.status == 101:
            self.until(lambda: any("spans" in each or "state" in each and "rewind" not in each for each in self.messages))
            self.send(type="play", at=round(start * 1000), replay=1)

    def close(self):
        self.replies.close()
        self.link.close()

    def send(self, **members):
        body = json.dumps(members).encode()
        self.link.sendall(bytes([0x81, 0x80 | len(body), 0, 0, 0, 0]) + body)

    def until(self, condition):
        body = b""
        while body or not condition():
            first, length = self.replies.read(2)
            if length >= 126:
                length = int.from_bytes(self.replies.read(2 if length == 126 else 8))
            body += self.replies.read(length)
            if first & 0x80:
                if body[:1] == b"{":
                    self.messages.append(json.loads(body))
                elif body[0] == 1:
                    self.chunks.append((struct.unpack_from(">q", body, 18)[0] / 1e6, body))
                body = b""

    @property
    def outcome(self):
        return next((each for each in self.messages if each["type"] == "replay" and each["state"] != "skipped"), None)

    def read_all(self):
        """Returns the times of the keyframes. It claims to have played everything, so the gateway does not wait."""
        if self.status == 101:
            self.send(type="position", at=round(time.time() + 3600) * 1000)
            self.until(lambda: self.outcome)
        self.close()
        return sent_times(b"".join(body for _, body in self.chunks))
