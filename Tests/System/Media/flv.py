"""Edits FLV, and publishes it by RTMP in the order of its tags. FFmpeg would interleave them again."""

import socket
import struct
import time

AUDIO = 8
VIDEO = 9


def tags(data):
    start = 13
    while start < len(data):
        end = start + 15 + int.from_bytes(data[start + 1 : start + 4], "big")
        yield data[start:end]
        start = end


def is_frame(tag):
    """False for metadata, and for the sequence headers of AAC and H.264."""
    has_headers = tag[11] >> 4 == 10 if tag[0] == AUDIO else tag[11] & 15 == 7
    return tag[0] in (AUDIO, VIDEO) and not (has_headers and tag[12] == 0)


def departure(tag, sound_lag):
    return int.from_bytes(tag[4:7], "big") / 1000 + sound_lag * (tag[0] == AUDIO)


def delay_sound(data, seconds):
    """Moves the audio frames `seconds` back in the file. Their timestamps stay."""
    return data[:13] + b"".join(sorted(tags(data), key=lambda tag: departure(tag, seconds) if is_frame(tag) else -1e9))


def text(value):
    return b"\2" + struct.pack(">H", len(value)) + value.encode()


def message(kind, body, timestamp=bytes(3), stream=1):
    return (
        bytes([2 if kind < AUDIO else kind])
        + timestamp
        + len(body).to_bytes(3, "big")
        + struct.pack("<BI", kind, stream)
        + body
    )


def publish(data, port, sound_lag):
    """Publishes `data` as live/key in real time: a live source is judged by the arrival of its frames."""
    with socket.create_connection(("127.0.0.1", port), timeout=60) as link, link.makefile("rb") as replies:
        link.sendall(b"\3" + bytes(1536))
        link.sendall(replies.read(3073)[1:1537])
        # With this chunk size each message is one chunk.
        link.sendall(message(1, struct.pack(">I", 65536), stream=0))
        calls = [
            ("connect", b"\3" + text("app")[1:] + text("live") + b"\0\0\x09", 0),
            ("createStream", b"\5", 0),
            ("publish", b"\5" + text("key") + text("live"), 1),
        ]
        for number, (name, arguments, stream) in enumerate(calls, 1):
            link.sendall(message(20, text(name) + struct.pack(">xd", number) + arguments, stream=stream))
        seen = b""
        while b"Publish.Start" not in seen and (more := replies.read1()):
            seen += more
        zero = time.monotonic() - min(departure(tag, sound_lag) for tag in tags(data) if is_frame(tag))
        for tag in tags(data):
            if is_frame(tag):
                time.sleep(max(0, zero + departure(tag, sound_lag) - time.monotonic()))
            link.sendall(message(tag[0], tag[11:-4], timestamp=tag[4:7]))
        link.shutdown(socket.SHUT_WR)
        replies.read()
