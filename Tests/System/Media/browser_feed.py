"""A client of the browser feed, by docs/internals/wire-protocol.md."""

import json
import queue
import socket
import struct

from processes import TIMEOUT


class BrowserFeed:
    """Asks for chunks with `transcoding`. `runs` has the video and the audio of each run, as two MP4 files."""

    def __init__(self, transcoding, query=""):
        self.transcoding = transcoding
        self.runs = []
        self.next_number = 0
        self.has_asked = False
        # False for a viewer who may not have the start of a run.
        self.wants_start = True
        self.times = queue.Queue()
        self.is_playing = False
        self.needs_transcoding = False
        self.link = socket.create_connection(("127.0.0.1", 8080), timeout=TIMEOUT)
        self.link.sendall(
            f"GET /c/live{query} HTTP/1.1\r\n".encode()
            + b"Host: 127.0.0.1:8080\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
        )

    def send(self, **members):
        body = json.dumps(members).encode()
        self.link.sendall(bytes([0x81, 0x80 | len(body), 0, 0, 0, 0]) + body)

    def synchronize(self):
        """Waits until all that the service has sent is handled."""
        self.send(type="time", id=1)
        self.times.get(timeout=TIMEOUT)

    def read(self):
        """Reads until the service closes the connection."""
        with self.link, self.link.makefile("rb") as replies:
            while replies.readline().strip():
                pass
            body = b""
            while (head := replies.read(2)) and head[0] != 0x88:
                length = head[1] if head[1] < 126 else int.from_bytes(replies.read(2 if head[1] == 126 else 8), "big")
                body += replies.read(length)
                if head[0] & 0x80:
                    self.handle(body)
                    body = b""

    def handle(self, body):
        if body[:1] in (b"\1", b"\2"):
            run, number = struct.unpack_from(">II", body, 2)
            if body[0] == 2:
                self.runs.append((bytearray(), bytearray()))
                self.next_number = 0
                self.has_asked = False
            elif number == self.next_number or self.has_asked and not self.wants_start and self.next_number == 0:
                self.next_number = number + 1
            else:
                # A page starts at the newest keyframe, of which this stream brings several at once.
                if not self.has_asked:
                    self.send(type="play", transcode=self.transcoding, run=run, **{"from": self.next_number})
                self.has_asked = True
                return
            end = 30 + struct.unpack_from(">I", body, 26)[0]
            video, audio = self.runs[-1]
            video += body[30:end]
            audio += body[end:]
        elif body[:1] == b"{":
            message = json.loads(body)
            if message.get("state") == "live" and not self.is_playing:
                self.send(type="play", transcode=self.transcoding)
                self.is_playing = True
            if message["type"] == "time":
                self.times.put(message)
            self.needs_transcoding |= any(track["codec"] is None for track in message.get("tracks", []))
