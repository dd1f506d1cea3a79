"""Clips whose pictures say their number, and whose sound clicks twice a second.

A picture is a grid of black and white cells. Each row holds the number and a checksum, scrambled by the row. Each quarter
of the picture can be read alone, as on a tile of a video wall."""

import pathlib
import subprocess
import zlib

FRAME_RATE = 25
WIDTH = 256
HEIGHT = 144
COLUMNS = 32
ROWS = 8
NUMBER_BITS = 12
# A row has two words of so many bits: the number, and a checksum that depends on the word's place.
WORD_BITS = 16
CLICK_INTERVAL = 0.5
CLICKS = rf"aevalsrc=0.8*sin(2*PI*1000*t)*lt(mod(t\,{CLICK_INTERVAL})\,0.006):s=48000"


def word(number: int, row: int, half: int) -> int:
    checksum = zlib.crc32(f"{number} {row} {half}".encode()) % (1 << WORD_BITS - NUMBER_BITS)
    return (number ^ zlib.crc32(f"{row} {half}".encode()) % (1 << NUMBER_BITS)) << WORD_BITS - NUMBER_BITS | checksum


def number_in(bits: int, row: int, half: int) -> int | None:
    """The number in the word `bits` of that place, if its checksum is right."""
    number = (bits ^ word(0, row, half)) >> WORD_BITS - NUMBER_BITS
    return number if word(number, row, half) == bits else None


def cells(number: int) -> bytes:
    words = (word(number, row, half) for row in range(ROWS) for half in range(2))
    return bytes(255 * (bits >> bit & 1) for bits in words for bit in range(WORD_BITS))


def make(
    path: pathlib.Path, seconds: float, first: int = 0, gop: int = FRAME_RATE, tracks: str = "av", options: str = ""
) -> None:
    """Makes a clip with the pictures from the number `first` on. `tracks` says whether it has audio and video.

    Noise fills it to about 1 Mbit/s, unless `options` have a bit rate."""
    pictures = b"".join(cells(first + index) for index in range(round(seconds * FRAME_RATE)))
    noise = "" if "-b:v" in options else ",noise=c0s=20:c0f=t"
    words = f"-f rawvideo -pix_fmt gray -s {COLUMNS}x{ROWS} -r {FRAME_RATE} -i - -f lavfi -i {CLICKS} -t {seconds}"
    words += f" -vf scale={WIDTH}:{HEIGHT}:flags=neighbor,setsar=1,format=yuv420p{noise}"
    words += f" -c:v libx264 -preset superfast -b:v 900k -g {gop} -sc_threshold 0 -c:a aac -ac 2 {options}"
    words += {"av": "", "v": " -an", "a": " -vn"}[tracks]
    subprocess.run(["ffmpeg", "-v", "error", "-y", *words.split(), path], input=pictures, check=True, timeout=300)
