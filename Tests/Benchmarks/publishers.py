"""The publishers and readers of scripts/bench publish, all in one process: publishers.py PLAN, where PLAN is JSON.

Prints JSON: when the measurement began and ended, the bytes that the readers got, and the delays of video frames.
"""
import ctypes
import ctypes.util
import heapq
import json
import select
import socket
import struct
import sys
import threading
import time
from collections.abc import Callable, Iterator

HOST, KEY = "127.0.0.1", "bench-key"
RTMP_PORT, SRT_PORT, HTTP_PORT = 1935, 8890, 8000
CHUNK_SIZE, MESSAGE_SIZE = 4096, 1316
# A video frame is recognised by its last bytes.
TAIL_SIZE = 16
# Readers connect once the streams have been probed.
READER_START = 2.5
# A piece of a stream: when it is due, its bytes, and the tail of its video frame if it is one.
Piece = tuple[float, bytes, bytes]


def amf(value: str | float | dict[str, str] | None) -> bytes:
    if value is None:
        return b"\x05"
    if isinstance(value, str):
        return b"\x02" + struct.pack("!H", len(value)) + value.encode()
    if isinstance(value, dict):
        return b"\x03" + b"".join(amf(name)[1:] + amf(text) for name, text in value.items()) + b"\0\0\x09"
    return b"\0" + struct.pack("!d", value)


def chunks(kind: int, body: bytes, stream: int = 0, milliseconds: int = 0) -> bytes:
    """An RTMP message in chunks."""
    number = {1: 2, 20: 3, 8: 4}.get(kind, 6)
    header = bytes([number]) + milliseconds.to_bytes(3) + len(body).to_bytes(3) + struct.pack("<BI", kind, stream)
    return header + bytes([0xC0 | number]).join(body[at:at + CHUNK_SIZE] for at in range(0, len(body), CHUNK_SIZE))


def read_until(connection: socket.socket, is_complete: Callable[[bytes], bool]) -> bytes:
    received = b""
    while not is_complete(received):
        piece = connection.recv(4096)
        if not piece:
            raise SystemExit("publishers: the server closed an RTMP connection")
        received += piece
    return received


def open_rtmp(channel: str, command: str) -> socket.socket:
    """A connection that has sent `command`, publish or play."""
    connection = socket.create_connection((HOST, RTMP_PORT), timeout=10)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(b"\x03" + bytes(1536))
    connection.sendall(read_until(connection, lambda received: len(received) >= 3073)[1:1537])
    properties = {"app": channel, "tcUrl": f"rtmp://{HOST}:{RTMP_PORT}/{channel}"}
    connection.sendall(chunks(1, struct.pack("!I", CHUNK_SIZE)) + chunks(20, amf("connect") + amf(1) + amf(properties)))
    read_until(connection, lambda received: b"_result" in received)
    connection.sendall(chunks(20, amf("createStream") + amf(2) + amf(None)))
    read_until(connection, lambda received: b"_result" in received)
    connection.sendall(chunks(20, amf(command) + amf(3) + amf(None) + amf(KEY), stream=1))
    read_until(connection, lambda received: b"onStatus" in received)
    return connection


def open_http(channel: str) -> socket.socket:
    connection = socket.create_connection((HOST, HTTP_PORT))
    connection.sendall(f"GET /{channel}/stream.ts HTTP/1.0\r\n\r\n".encode())
    return connection


class SRT:
    """An SRT caller, by libsrt."""
    RECEIVE_BLOCKS, STREAM_ID = 2, 46
    library: ctypes.CDLL | None = None

    def __init__(self, stream_id: str) -> None:
        if SRT.library is None:
            SRT.library = ctypes.CDLL(ctypes.util.find_library("srt-gnutls") or ctypes.util.find_library("srt"))
            SRT.library.srt_startup()
        self.calls = SRT.library
        self.number = self.calls.srt_create_socket()
        self.buffer = ctypes.create_string_buffer(1500)
        address = struct.pack("=H", socket.AF_INET) + struct.pack("!H", SRT_PORT) + socket.inet_aton(HOST) + bytes(8)
        self.calls.srt_setsockflag(self.number, SRT.STREAM_ID, stream_id.encode(), len(stream_id))
        if self.calls.srt_connect(self.number, address, len(address)) < 0:
            raise SystemExit(f"publishers: {stream_id} was refused")
        self.calls.srt_setsockflag(self.number, SRT.RECEIVE_BLOCKS, bytes(4), 4)

    def sendall(self, message: bytes) -> None:
        self.calls.srt_send(self.number, message, len(message))

    def drain(self) -> int:
        """Reads what is due, and returns its size."""
        total = 0
        while (count := self.calls.srt_recv(self.number, self.buffer, len(self.buffer))) > 0:
            total += count
        return total


def flv_pieces(data: bytes) -> list[Piece]:
    pieces, at = [], 13
    while at < len(data):
        kind, size, milliseconds = data[at], int.from_bytes(data[at + 1:at + 4]), int.from_bytes(data[at + 4:at + 7])
        body = data[at + 11:at + 11 + size]
        tail = body[-TAIL_SIZE:] if kind == 9 else b""
        message = chunks(kind, amf("@setDataFrame") + body if kind == 18 else body, 1, milliseconds)
        pieces.append((milliseconds / 1000, message, tail))
        at += size + 15
    return pieces


def ts_pieces(data: bytes, seconds: float) -> list[Piece]:
    return [(at / len(data) * seconds, data[at:at + MESSAGE_SIZE], b"") for at in range(0, len(data), MESSAGE_SIZE)]


class Readers:
    """Counts what the readers get, and notes when each frame has fully arrived at a single HTTP reader."""

    def __init__(self) -> None:
        self.byte_count = 0
        self.sent: dict[bytes, float] = {}
        self.delays: list[float] = []

    def read_srt(self, stream_ids: list[str]) -> None:
        callers = [SRT(stream_id) for stream_id in stream_ids]
        while True:
            self.byte_count += sum(caller.drain() for caller in callers)
            time.sleep(0.05)

    def read_tcp(self, connections: list[socket.socket]) -> None:
        while True:
            for connection in select.select(connections, [], [])[0]:
                self.byte_count += len(connection.recv(1 << 18))
            time.sleep(0.05)

    def time_frames(self, connection: socket.socket) -> None:
        # An answer to HTTP/1.0 is not chunked.
        unread = read_until(connection, lambda received: b"\r\n\r\n" in received).partition(b"\r\n\r\n")[2]
        tails: dict[int, bytes] = {}
        while piece := connection.recv(1 << 18):
            now = time.monotonic()
            self.byte_count += len(piece)
            unread += piece
            whole = len(unread) // 188 * 188
            for at in range(0, whole, 188):
                packet = unread[at:at + 188]
                pid = int.from_bytes(packet[1:3]) & 0x1FFF
                payload = packet[5 + packet[4]:] if packet[3] & 0x20 else packet[4:]
                tails[pid] = (tails.get(pid, b"") + payload)[-TAIL_SIZE:]
                if sent := self.sent.pop(tails[pid], None):
                    self.delays.append(now - sent)
            unread = unread[whole:]

    def run(self, protocol: str, is_freshet: bool, channels: list[str]) -> None:
        time.sleep(READER_START)
        if protocol == "srt":
            self.read_srt([f"read:{channel}" for channel in channels])
        elif not is_freshet:
            self.read_tcp([open_rtmp(channel, "play") for channel in channels])
        elif len(channels) > 1:
            self.read_tcp([open_http(channel) for channel in channels])
        else:
            self.time_frames(open_http(channels[0]))


def schedule(pieces: list[Piece], index: int, count: int) -> Iterator[tuple[float, int, bytes, bytes]]:
    """The pieces of one publisher. Publishers are spread over a frame's time, as independent encoders are."""
    return ((due + 0.04 * index / count, index, data, tail) for due, data, tail in pieces)


def main() -> None:
    plan = json.loads(sys.argv[1])
    channels, is_freshet = [f"c{index}" for index in range(plan["count"])], plan["system"] == "freshet"
    with open(plan["media"], "rb") as file:
        media = file.read()
    publishers: list[socket.socket | SRT]
    if plan["protocol"] == "rtmp":
        pieces, publishers = flv_pieces(media), [open_rtmp(channel, "publish") for channel in channels]
    else:
        pieces = ts_pieces(media, plan["duration"])
        publishers = [SRT(f"publish:{channel}" + (f":{KEY}" if is_freshet else "")) for channel in channels]
    readers = Readers()
    threading.Thread(target=readers.run, args=(plan["protocol"], is_freshet, channels), daemon=True).start()
    origin, start, before = time.monotonic(), 0.0, 0
    for due, index, data, tail in heapq.merge(*(schedule(pieces, n, len(channels)) for n in range(len(channels)))):
        if due >= plan["warm"] + plan["seconds"]:
            break
        if (early := origin + due - time.monotonic()) > 0.001:
            time.sleep(early)
        if not start and due >= plan["warm"]:
            start, before = time.monotonic(), readers.byte_count
        if start and tail and index == 0:
            readers.sent[tail] = time.monotonic()
        publishers[index].sendall(data)
    print(json.dumps({"start": start, "end": time.monotonic(), "bytes": readers.byte_count - before,
                      "delays": readers.delays}), flush=True)


if __name__ == "__main__":
    main()
