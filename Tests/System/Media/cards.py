"""Makes the entries of a list for real players. What a player shows and plays of them can be read at any size and rate.

A picture has four quarters. The upper ones have the entry's number and that of the half second, as three bits of colour.
The lower ones are white and black. Each half second has a beep, with its entry's pitch and its own length."""

import dataclasses
import math
import pathlib
import struct

from inputs import BEEP_RATE, ENCODERS, ffmpeg

# By the entry's number, from 1. No two are as near as 44.1 and 48 kHz make them.
PITCHES = {1: 500, 2: 620, 3: 770, 4: 950, 5: 1180, 6: 1460}
BEEP_START = 0.1
BEEP_LENGTHS = [0.08 + 0.03 * index for index in range(8)]
WHITE = 7
BLACK = 0
# For each rotation that a player must apply: which shown quarter is stored where, and the display matrix (a b, c d).
ROTATIONS = {
    "": ((0, 1, 2, 3), None),
    "90": ((1, 3, 0, 2), (0, 1, -1, 0)),
    "180": ((3, 2, 1, 0), (-1, 0, 0, -1)),
    "270": ((2, 0, 3, 1), (0, -1, 1, 0)),
    "mirror": ((1, 0, 3, 2), (-1, 0, 0, 1)),
}


@dataclasses.dataclass
class Entry:
    """A `kind` is "video", "music" or "picture". Music may have a cover."""

    number: int
    kind: str
    ending: str
    seconds: int
    size: str = "160x90"
    video: str = ""
    frame_rate: str = ""
    rotation: str = ""
    audio: str = ""
    sample_rate: int = 0
    channel_count: int = 2
    audio_rate: str = ""
    languages: tuple[str, ...] = ("und",)
    has_cover: bool = False
    # One track may end so many seconds before the other.
    short_video: int = 0
    short_audio: int = 0

    @property
    def name(self) -> str:
        return f"media/{self.number}.{self.ending}"

    def __str__(self) -> str:
        return " ".join(f"{name}={value}" for name, value in vars(self).items() if value)


def quarters(entry: Entry, half_second: int) -> bytes:
    shown = (entry.number, half_second % 8, WHITE, BLACK)
    return bytes(255 * (shown[index] >> bit & 1) for index in ROTATIONS[entry.rotation][0] for bit in range(3))


def beeps(entry: Entry) -> bytes:
    step = 2 * math.pi * PITCHES[entry.number] / BEEP_RATE
    tone = bytes(128 + round(90 * math.sin(step * index)) for index in range(BEEP_RATE // 2))
    pause = b"\x80" * round(BEEP_START * BEEP_RATE)
    lengths = [round(BEEP_LENGTHS[index % 8] * BEEP_RATE) for index in range(2 * (entry.seconds - entry.short_audio))]
    return b"".join((pause + tone[:length]).ljust(BEEP_RATE // 2, b"\x80") for length in lengths)


def video_options(entry: Entry) -> str:
    scaling = f"scale=s={entry.size}:flags=neighbor+full_chroma_int"
    if entry.kind == "picture":
        return f"-vf {scaling}"
    if entry.kind == "music":
        return f"-vf {scaling} -c:v mjpeg -disposition:v attached_pic"
    options = f"-vf {scaling},format=yuv420p,fps={entry.frame_rate}"
    if entry.video == "mpeg2video":
        # Noise that comes and goes makes it use all of its small buffer.
        options += ",noise=alls=40:allf=t:enable='between(t,1,2)' -b:v 500k -maxrate 600k -bufsize 250k"
    return f"{options} -c:v {ENCODERS[entry.video]} -g 25 -bf 2"


def make(entry: Entry, folder: pathlib.Path) -> None:
    """Writes the entry's file into `folder`."""
    sources = []
    options = []
    if entry.kind != "music" or entry.has_cover:
        count = 2 * (entry.seconds - entry.short_video) if entry.kind == "video" else 1
        (folder / "quarters").write_bytes(b"".join(quarters(entry, index) for index in range(count)))
        sources.append("-f rawvideo -pix_fmt rgb24 -s 2x2 -framerate 2 -i quarters")
        options.append(f"-map 0 {video_options(entry)}")
    if entry.audio:
        (folder / "beeps").write_bytes(beeps(entry))
        for index, language in enumerate(entry.languages):
            options.append(f"-map {len(sources)} -metadata:s:a:{index} language={language}")
        sources.append(f"-f u8 -ar {BEEP_RATE} -i beeps")
        options.append(f"-c:a {ENCODERS.get(entry.audio, entry.audio)} -ar {entry.sample_rate} -ac {entry.channel_count}")
        options += [f"-b:a {entry.audio_rate}"] * bool(entry.audio_rate)
    ffmpeg(f"{' '.join(sources + options)} -threads 1 -strict -2 {entry.name}", folder)
    if matrix := ROTATIONS[entry.rotation][1]:
        rotate(folder / entry.name, matrix)


def rotate(path: pathlib.Path, matrix: tuple[int, int, int, int]) -> None:
    """Writes `matrix` into the header of the first track (ISO/IEC 14496-12 §8.3.2), as a phone does."""
    data = bytearray(path.read_bytes())
    a, b, c, d = (element << 16 for element in matrix)
    struct.pack_into(">5i", data, data.index(b"tkhd", data.rindex(b"moov")) + 44, a, b, 0, c, d)
    path.write_bytes(data)
