"""Sources for a recorder that leave out chosen parts of a clip: RTP, raw UDP, HTTP and HLS."""

import dataclasses
import http.server
import itertools
import socket
import struct
import threading
import time

PORT = 5004
# The clip is sent so much faster than it plays.
SPEED = 8
VIDEO_PID = 0x100
FRAME_RATE = 25


def frames_of(stream):
    """The MPEG-TS `stream`, cut before each picture and the tables in front of that."""
    starts, tables = [], None
    for offset in range(0, len(stream), 188):
        pid = (stream[offset + 1] & 0x1F) << 8 | stream[offset + 2]
        if pid == VIDEO_PID and stream[offset + 1] & 0x40:
            starts.append(offset if tables is None else tables)
        tables = None if pid in (VIDEO_PID, VIDEO_PID + 1) else offset if tables is None else tables
    return [stream[start:end] for start, end in zip([0, *starts[1:]], [*starts[1:], len(stream)], strict=True)]


@dataclasses.dataclass
class Plan:
    """The pictures that one run gets: those before `end`, except for the `holes`."""

    frames: list
    holes: list
    end: int

    def is_lost(self, number):
        return any(number in hole for hole in self.holes)

    def paced(self, start=0):
        """The numbers of the pictures from `start` on, each at its time."""
        for number in range(start, self.end):
            time.sleep(1 / FRAME_RATE / SPEED)
            yield number


def send_datagrams(plan, is_rtp, says_bye):
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        sequence = itertools.count(65_000)
        for number in plan.paced():
            frame = plan.frames[number]
            for offset in range(0, len(frame), 1316):
                header = struct.pack("!BBHII", 0x80, 33, next(sequence) & 0xFFFF, number * 90_000 // FRAME_RATE, 42)
                if not plan.is_lost(number):
                    link.sendto(header * is_rtp + frame[offset:offset + 1316], ("127.0.0.1", PORT))
        if says_bye:
            link.sendto(struct.pack("!BBHIBBHI", 0x80, 201, 1, 42, 0x81, 203, 1, 42), ("127.0.0.1", PORT + 1))


class Server(http.server.ThreadingHTTPServer):
    """Serves `plan` at /live.ts, where each hole ends the connection, and at /show.m3u8, in segments of a second.

    The segments of a hole are never found, and the first request for each of the `busy` ones fails in some way."""

    daemon_threads = True

    def __init__(self, plan, busy):
        super().__init__(("127.0.0.1", 0), Handler)
        self.plan = plan
        self.busy = busy
        self.position = 0
        self.is_done = threading.Event()
        self.is_closed = threading.Event()
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def close(self):
        self.is_closed.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """A recorder may go at any time."""


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, body, length=None):
        self.send_response(200)
        self.send_header("Content-Length", str(length or len(body)))
        self.end_headers()
        self.wfile.write(body)

    def stand_still(self):
        self.server.is_done.set()
        self.server.is_closed.wait(600)

    def do_GET(self):
        plan = self.server.plan
        if self.path == "/live.ts":
            return self.send_live(plan)
        if self.path == "/show.m3u8":
            entries = "".join(f"#EXTINF:1,\n{second}.ts\n" for second in range(len(plan.frames) // FRAME_RATE))
            return self.answer(f"#EXTM3U\n#EXT-X-TARGETDURATION:1\n{entries}#EXT-X-ENDLIST\n".encode())
        first = int(self.path[1:-3]) * FRAME_RATE
        body = b"".join(plan.frames[first:first + FRAME_RATE])
        failure = self.server.busy.pop(first // FRAME_RATE, None)
        if first >= plan.end:
            self.stand_still()
        elif plan.is_lost(first) or failure == "status":
            self.send_error(404 if plan.is_lost(first) else 503)
        elif failure != "silence":
            self.answer(body[:len(body) // 2] if failure == "half" else body, len(body))

    def send_live(self, plan):
        self.send_response(200)
        self.end_headers()
        for number in plan.paced(self.server.position):
            if plan.is_lost(number):
                self.server.position = next(hole.stop for hole in plan.holes if number in hole)
                return
            self.wfile.write(plan.frames[number])
        self.stand_still()
