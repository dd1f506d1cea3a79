"""Makes the streams that are sent."""
import os
import subprocess
from pathlib import Path

from .build import ROOT

FFMPEG = ["ffmpeg", "-hide_banner", "-nostdin", "-loglevel", "error", "-y"]
PACKET_SIZE = 188
DATAGRAM_SIZE = 7 * PACKET_SIZE


def datagram_count(rate: float, seconds: float) -> int:
    """How many datagrams a stream of `rate` Mbit/s has in that time."""
    return int(rate * seconds * 125000 / DATAGRAM_SIZE)


def write_stream(name: str, copies: int, path: str) -> None:
    """Writes copies of a stream of scripts/make-test-media, cut to whole datagrams, and multicat's index beside them."""
    original = subprocess.check_output([os.path.join(ROOT, "scripts", "make-test-media"), name], text=True).strip()
    data = Path(original).read_bytes()
    with open(path, "wb") as file:
        for _ in range(copies):
            file.write(data[:len(data) // DATAGRAM_SIZE * DATAGRAM_SIZE])
        file.flush()
        os.fsync(file.fileno())
    subprocess.run(["ingests", "-p", "256", path], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
