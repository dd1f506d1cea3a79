"""What FFmpeg reads in a file: the number and time of each picture, and the beeps of each audio track."""

import bisect
import dataclasses
import fractions
import re
import statistics
import subprocess

from inputs import BAR_COUNT, PITCHES

# Turns unsigned samples into + and - where they are loud.
LEVELS = b"-" * 100 + b"." * 57 + b"+" * 99


@dataclasses.dataclass
class Track:
    """An audio track. `number` is its place in the input, by its pitch. A beep is a start and a length in seconds."""

    number: int
    language: str
    is_description: bool
    beeps: list[tuple[float, float]]


@dataclasses.dataclass
class Reading:
    pictures: list[tuple[int, float]] = dataclasses.field(default_factory=list)
    tracks: list[Track] = dataclasses.field(default_factory=list)
    video_count: int = 0
    # Of each whole picture, by its number.
    checksums: dict[int, str] = dataclasses.field(default_factory=dict)


def read(path):
    """The reading of `path`, which is empty if FFmpeg cannot open it."""
    index = path.with_name(path.name + ".frames")
    command = (
        f"ffmpeg -nostdin -hide_banner -y -copyts -threads 1 -analyzeduration 60M -probesize 50M -i {path.name}"
        f" -map 0:v? -map 0:a? -filter_threads 1 -vf showinfo,crop=iw:ih/2:0:0,scale={BAR_COUNT}:1:flags=area"
        " -pix_fmt gray -vsync passthrough -enc_time_base:v 1/1000 -c:v rawvideo -ac 1 -c:a pcm_u8"
        f" -f tee [f=framecrc:max_interleave_delta=0]{index.name}|[f=rawvideo:max_interleave_delta=0]pipe:1"
    )
    done = subprocess.run(command.split(), cwd=path.parent, capture_output=True, timeout=300)
    reading = Reading()
    if not index.exists():
        return reading
    listing = index.read_text()
    units = [float(fractions.Fraction(unit)) for unit in re.findall(r"#tb \d+: (.*)", listing)]
    frames = [[] for _ in units]
    start = 0
    for line in listing.splitlines():
        if not line.startswith("#"):
            stream, _, time, _, size = map(int, line.split(",")[:5])
            frames[stream].append((time * units[stream], done.stdout[start : start + size]))
            start += size
    reading.video_count = len(re.findall(r"#media_type \d+: video", listing))
    for time, bars in frames[0] if reading.video_count else []:
        reading.pictures.append((sum((level > 127) << bit for bit, level in enumerate(bars)), time))
    log = done.stderr.decode(errors="replace")
    if reading.video_count == 1:
        checksums = re.findall(r" checksum:(\w+)", log)
        reading.checksums = {number: checksum for (number, _), checksum in zip(reading.pictures, checksums, strict=True)}
    labels = re.findall(r"Stream #.*?(?:\((\w+)\))?: Audio: (.*)", log.partition("Output #0")[2])
    for stream, (language, rest) in enumerate(labels, reading.video_count):
        beeps, pitch = find_beeps(frames[stream], units[stream])
        if beeps:
            number = min(range(len(PITCHES)), key=lambda each: abs(PITCHES[each] - pitch))
            reading.tracks.append(Track(number, language.replace("und", ""), "visual impaired" in rest, beeps))
    return reading


def begins_with_keyframe(path):
    """True if the first coded picture in `path` is a keyframe."""
    command = "ffprobe -v quiet -select_streams v:0 -show_entries packet=flags -of csv=p=0".split()
    return subprocess.run([*command, path], capture_output=True, timeout=300).stdout.startswith(b"K")


def keyframes(path):
    """The index of each keyframe among the pictures in `path`."""
    command = "ffprobe -v quiet -select_streams v:0 -show_entries frame=key_frame -of default=nw=1:nk=1".split()
    flags = subprocess.run([*command, path], capture_output=True, timeout=300).stdout.split()
    return [index for index, flag in enumerate(flags) if flag == b"1"]


def find_beeps(frames, sample_seconds):
    """The beeps in the decoded `frames` of a track, and their pitch."""
    starts = [0]
    for _, samples in frames:
        starts.append(starts[-1] + len(samples))
    levels = b"".join(samples for _, samples in frames).translate(LEVELS)
    beeps = []
    pitches = []
    for match in re.finditer(rb"[+-]+(?:\.{1,200}[+-]+){40,}", levels):
        frame = bisect.bisect(starts, match.start()) - 1
        length = len(match[0]) * sample_seconds
        beeps.append((frames[frame][0] + (match.start() - starts[frame]) * sample_seconds, length))
        pitches.append(match[0].replace(b".", b"").count(b"+-") / length)
    return beeps, statistics.median(pitches or [0])
