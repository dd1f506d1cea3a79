"""A live encoder whose pictures show their numbers, to measure the delay to a browser's screen."""
import os
import random
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import IO

WIDTH = 640
HEIGHT = 360
RATE = 30


class Encoder:
    """FFmpeg, fed with pictures and sound in real time. `entries` has the time at which each picture went in."""

    def __init__(self, protocol: str, kilobits: int, rate: int = RATE, has_sound: bool = True) -> None:
        self.rate = rate
        source, sink = os.pipe()
        quick = ["-probesize", "32", "-analyzeduration", "0", "-thread_queue_size", "256"]
        video = f"{kilobits - 96}k"
        output = ["-f", "flv", "rtmp://127.0.0.1/show/bench-key"] if protocol == "rtmp" else [
            "-muxdelay", "0", "-pes_payload_size", "0", "-f", "mpegts", "udp://127.0.0.1:5004?pkt_size=1316"]
        output = output if has_sound else ["-an", *output]
        self.process = subprocess.Popen(
            ["ffmpeg", "-v", "error", *quick, "-f", "rawvideo", "-pix_fmt", "yuv420p", "-s", f"{WIDTH}x{HEIGHT}",
             "-r", str(rate), "-i", "-", *quick, "-f", "s16le", "-ar", "48000", "-ac", "2", "-i", f"pipe:{source}",
             "-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-threads", "1", "-g", str(2 * rate),
             "-b:v", video, "-maxrate", video, "-bufsize", video, "-c:a", "aac", "-aac_coder", "fast", "-b:a", "96k",
             "-flush_packets", "1", *output], stdin=subprocess.PIPE, pass_fds=[source], bufsize=0, pipesize=1 << 20)
        os.close(source)
        self.entries: list[float] = []
        self.start = time.time() + 1
        for target, argument in ((self.feed_pictures, self.process.stdin), (self.feed_sound, open(sink, "wb", 0))):
            threading.Thread(target=self.feed, args=(target(), argument), daemon=True).start()

    def feed(self, pieces: Iterator[bytes], pipe: IO[bytes]) -> None:
        """Writes the pieces until FFmpeg ends."""
        try:
            for piece in pieces:
                pipe.write(piece)
        except BrokenPipeError:
            pipe.close()

    def feed_pictures(self) -> Iterator[bytes]:
        """Each picture when it is due. Bars show its number, and a band of noise fills the bit rate."""
        noises = [bytes(random.choices(range(96, 160), k=WIDTH * 96)) for _ in range(RATE + 1)]
        rest = bytes([128]) * (WIDTH * HEIGHT * 3 // 2 - WIDTH * 112)
        for number in range(1 << 16):
            bars = b"".join(bytes([235 if number >> bit & 1 else 16]) * (WIDTH // 16) for bit in range(16))
            picture = bars * 16 + noises[number % len(noises)] + rest
            time.sleep(max(0, self.start + number / self.rate - time.time()))
            self.entries.append(time.time() * 1000)
            yield picture

    def feed_sound(self) -> Iterator[bytes]:
        """Blocks of 1024 samples, each when its last sample is due."""
        block = (b"\x00\x10" * 128 + b"\x00\xf0" * 128) * 8
        for number in range(1, 1 << 20):
            time.sleep(max(0, self.start + number * 1024 / 48000 - time.time()))
            yield block
