"""The smallest clients that learn whether a service admits them."""

import contextlib
import ctypes
import pathlib
import socket
import struct
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "Benchmarks"))
from publishers import amf  # type: ignore[import]  # noqa: E402

DEADLINE_SECONDS = 20


def command(stream, *values):
    body = b"".join(map(amf, values))
    return b"\x03\0\0\0" + len(body).to_bytes(3, "big") + b"\x14" + struct.pack("<I", stream) + body


def publishes(port, name, key):
    """True when the RTMP server takes `key` for the stream key of `name`."""
    with socket.create_connection(("127.0.0.1", port), DEADLINE_SECONDS) as peer:
        peer.sendall(b"\x03" + bytes(2 * 1536) + command(0, "connect", 1, {"app": name}))
        peer.sendall(command(0, "createStream", 2, None) + command(1, "publish", 3, None, key, "live"))
        answer = b""
        while b"Publish.Start" not in answer and (more := peer.recv(8192)):
            answer += more
    if b"Publish.Start" in answer or b"another publisher" in answer:
        return True
    assert b"key is wrong" in answer, answer[-200:]
    return False


class SRT:
    """libsrt, as a caller."""

    PASSPHRASE, RECEIVER_LATENCY, STREAM_ID = 26, 43, 46

    def __init__(self):
        self.library = ctypes.CDLL("libsrt-gnutls.so.1.5")
        self.library.srt_startup()
        self.library.srt_setloglevel(0)

    def connects(self, port, stream_id, passphrase):
        with self.connected(port, stream_id, passphrase) as caller:
            return caller is not None

    @contextlib.contextmanager
    def connected(self, port, stream_id, passphrase):
        """The caller's socket, or `None` if it is refused."""
        caller = self.library.srt_create_socket()
        for option, text in [(self.STREAM_ID, stream_id), (self.PASSPHRASE, passphrase or "")]:
            self.library.srt_setsockflag(caller, option, text.encode(), len(text))
        address = struct.pack("=H", socket.AF_INET) + struct.pack(">H", port) + socket.inet_aton("127.0.0.1") + bytes(8)
        try:
            yield caller if self.library.srt_connect(caller, address, len(address)) >= 0 else None
        finally:
            self.library.srt_close(caller)
