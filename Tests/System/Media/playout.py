"""Sends a list of entries, with a loop, a start and a duration, and reads the stream as a plain player does."""

import dataclasses
import fractions
import itertools
import os
import random
import subprocess

import decoding
import inputs
from processes import TIMEOUT, wait_for_port
from recipe import AUDIO, VIDEO, Recipe, Sound

GROUP = "rtp://239.77.1.2:5006"
# Audio in these codecs is fitted to the video, so that pictures keep their rhythm at a join.
FITTED = ("aac", "ac3", "eac3", "mp2", "mp3")
PICTURE_TOLERANCE = 0.005
# Less than a picture.
SOUND_TOLERANCE = 0.033
# What other audio may add to a join, and the B-frames to an end.
JOIN_TOLERANCE = 0.11
END_TOLERANCE = 0.25
ALAC_FRAME_SECONDS = 4096 / 48000


@dataclasses.dataclass
class Entry:
    """A video, or without a `recipe` a picture. Times are in seconds."""

    number: int
    seconds: int
    recipe: Recipe | None = None
    start_time: float = 0
    stop_time: int = 0
    name: str = ""
    reading: decoding.Reading | None = None
    keyframes: list[int] | None = None

    @property
    def frame_span(self):
        return float(1 / fractions.Fraction(self.recipe.frame_rate if self.recipe else 25))

    @property
    def is_fitted(self):
        return not self.recipe or all(sound.codec in FITTED for sound in self.recipe.sounds)

    @property
    def join_tolerance(self):
        """FFmpeg states no duration for the last frame of an MP4 that begins with an empty edit, so it counts as whole."""
        has_long_end = self.recipe and self.recipe.offset and any(sound.codec == "alac" for sound in self.recipe.sounds)
        return JOIN_TOLERANCE + ALAC_FRAME_SECONDS * bool(has_long_end)


@dataclasses.dataclass
class Plan:
    form: str
    entries: list[Entry]
    is_looped: bool
    # The start is so far into that entry.
    first: int = 0
    offset: float = 0
    duration: float = 0


def choose(seed):
    chance = random.Random(f"playout {seed}")
    form = chance.choice(["operands", "list", "list", "folder", "folder", "segments", "file"])
    video = chance.choice(["h264"] * 6 + ["hevc", "mpeg2video"])
    entries = []
    for index in range(1 if form in ("segments", "file") else chance.randint(2, 4)):
        entry = Entry(200 * index + 1, chance.choice([3, 4]))
        if form in ("operands", "list", "folder") and chance.random() < 0.25:
            entry.seconds = entry.seconds if form == "list" else 10
        else:
            entry.recipe = choose_recipe(entry, "ts" if form == "segments" else "", video, chance)
        if form == "list" and entry.recipe and chance.random() < 0.3:
            entry.start_time, entry.stop_time = chance.choice([(1.5, 0), (0, 2), (1.5, 3)])
        entries.append(entry)
    plan = Plan(form, entries, is_looped=chance.random() < 0.5)
    if chance.random() < 0.5:
        plan.first = chance.randrange(len(entries))
        plan.offset = 1 if entries[plan.first].start_time else chance.choice([0.5, 1.5])
    if plan.is_looped or chance.random() < 0.3:
        plan.duration = chance.choice([12.3, 25.7] if plan.is_looped else [1.2, 4.4])
    return plan


def choose_recipe(entry, container, video, chance):
    possible = [name for name in ("mp4", "fmp4", "mkv", "ts", "m2ts", "flv") if video in VIDEO[name]]
    container = container or chance.choice(possible)
    recipe = Recipe(container=container, seconds=entry.seconds, video=video, gop=1, first_number=entry.number)
    recipe.frame_rate = chance.choice(["24", "25", "30000/1001"])
    recipe.b_frames = chance.choice([0, 2])
    recipe.offset = chance.choice([0, 0, 3600, 95442 if container == "ts" else 0])
    if chance.random() < 0.85:
        # No encoder matches SMPTE 302M.
        codec = chance.choice([codec for codec in AUDIO[container] if codec != "s302m"])
        recipe.sounds = [Sound(codec, "eng")]
        # FFmpeg gives wrong times to decoded MP3 whose rate changes.
        recipe.sample_rate = chance.choice([44100, 48000]) if codec in ("aac", "vorbis", "flac") else 48000
    recipe.fragment = 1
    return recipe


def make(entry, folder):
    """Writes the entry's file into the folder `media`. Its name needs the natural order."""
    scratch = folder / f"entry{entry.number}"
    scratch.mkdir()
    if entry.recipe:
        path = inputs.make(entry.recipe, scratch)
        entry.reading = decoding.read(path)
        entry.keyframes = decoding.keyframes(path)
    else:
        (scratch / "picture").write_bytes(inputs.bars(entry.number, inputs.WIDTH) * inputs.HEIGHT)
        path = scratch / ("in.png" if entry.number % 400 == 1 else "in.jpg")
        inputs.ffmpeg(f"-f rawvideo -pix_fmt gray -s {inputs.WIDTH}x{inputs.HEIGHT} -i picture {path.name}", scratch)
        entry.reading = decoding.Reading([(entry.number, index / 25) for index in range(25 * entry.seconds)])
    entry.name = f"media/{entry.number // 200 * 4 + 2}{path.suffix}"
    path.rename(folder / entry.name)


def operands(program, plan, folder, chance):
    names = [entry.name for entry in plan.entries]
    if plan.form == "list":
        lines = ["#EXTM3U"]
        for entry in plan.entries:
            lines += [f"#EXTINF:{entry.seconds},Entry"]
            lines += [f"#EXTVLCOPT:start-time={entry.start_time}"] * bool(entry.start_time)
            lines += [f"#EXTVLCOPT:stop-time={entry.stop_time}"] * bool(entry.stop_time) + [entry.name]
        (folder / "list.m3u").write_text("\n".join(lines) + "\n")
        return "list.m3u"
    if plan.form == "segments":
        sounds = plan.entries[0].recipe.sounds
        ending = chance.choice(["ts", "ts", "mkv", "mp4"]) if all(sound.codec == "aac" for sound in sounds) else "ts"
        command = [program, "record", names[0], f"media/part-%01d.{ending}", "--segment", "900ms"]
        subprocess.run(command, cwd=folder, check=True, capture_output=True, timeout=TIMEOUT)
        (folder / names[0]).unlink()
    (folder / "media/notes.txt").write_text("This is no media.\n" * 40)
    for path in (folder / "media").iterdir():
        os.utime(path, (0, 0))
    return "media" if plan.form in ("folder", "segments") else " ".join(names)


def length_of(entry):
    return (entry.stop_time or len(entry.reading.pictures) * entry.frame_span) - entry.start_time


def parts(plan):
    """Yields each entry that is played, with the index of its first picture, their least number, and its preroll."""
    for index in itertools.count(plan.first) if plan.is_looped else range(plan.first, len(plan.entries)):
        entry = plan.entries[index % len(plan.entries)]
        start = entry.start_time + plan.offset * (index == plan.first)
        first = int(start / entry.frame_span + 0.01)
        if entry.recipe:
            first = max(index for index in entry.keyframes if index <= first)
        end = round(entry.stop_time / entry.frame_span) if entry.stop_time else len(entry.reading.pictures)
        yield entry, first, min(end, len(entry.reading.pictures)) - first, start - first * entry.frame_span


def faults(program, seed, processes):
    """Yields a sentence for each fault."""
    plan = choose(seed)
    folder = processes.folder
    (folder / "media").mkdir()
    for entry in plan.entries:
        make(entry, folder)
    words = f"send {operands(program, plan, folder, random.Random(seed))} --to {GROUP} --speed 10"
    if plan.offset:
        words += f" --start {sum(map(length_of, plan.entries[: plan.first])) + plan.offset:.3f}"
    words += " --loop" * plan.is_looped + f" --duration {plan.duration}" * bool(plan.duration)
    recorder = processes.start("playout-record", program, f"record {GROUP} playout.ts --latency 2s")
    wait_for_port("udp", 5006)
    if processes.start("playout-send", program, words).wait(TIMEOUT) != 0 or recorder.wait(TIMEOUT) != 0:
        found = [f"a command has failed: {processes.log('playout-send').strip()}"]
    else:
        found = list(differences(plan, decoding.read(folder / "playout.ts")))
    yield from found[:3]
    if found:
        yield f"{words}, with {'; '.join(str(entry.recipe or 'a picture') for entry in plan.entries)}"


def differences(plan, reading):
    if reading.video_count != 1 or len(reading.tracks) > 1:
        yield f"it has {reading.video_count} tracks of video and {len(reading.tracks)} of audio"
        return
    rest = reading.pictures
    beeps = [start for track in reading.tracks for start, _ in track.beeps]
    end = rest[-1][1]
    # When the last entry has ended, and that entry.
    former = None
    goal = None
    for entry, first, count, preroll in parts(plan):
        goal = goal or rest[0][1] + preroll + (plan.duration or 1e9)
        if not rest:
            break
        if not entry.recipe and first:
            # The lengths of the entries before are not known to the frame, and each adds its error.
            error = max(2, plan.first + 1)
            first = max(0, first - error)
            count -= error
            most = count + 2 * error
        else:
            # A stop-time lets the B-frames around it play.
            most = count + 3 if entry.stop_time else count
        expected = entry.reading.pictures[first:]
        pairs = list(itertools.takewhile(lambda pair: pair[0][0] == pair[1][0], zip(rest, expected[:most], strict=False)))
        # A transport stream that is not demuxed ends in the order of decoding.
        if len(pairs) < min(count, len(rest) - 2) or not pairs:
            yield f"{entry.name} has {len(pairs)} of {count} pictures from {expected[0][0]} on, then {rest[len(pairs)][0]}"
            return
        shift = rest[0][1] - expected[0][1]
        if (error := max(abs(shown[1] - own[1] - shift) for shown, own in pairs)) > PICTURE_TOLERANCE:
            yield f"pictures of {entry.name} are moved by {error:.3f} s"
        if former:
            is_exact = former[1].is_fitted and entry.is_fitted and plan.form != "file"
            longest_gap = PICTURE_TOLERANCE if is_exact else former[1].join_tolerance
            if not -PICTURE_TOLERANCE < rest[0][1] - former[0] < longest_gap:
                yield f"{entry.name} begins {rest[0][1] - former[0]:.3f} s after the end of the entry before"
        stop = min(pairs[-1][0][1], expected[min(count, len(pairs)) - 1][1] + shift)
        yield from sound_differences(entry, shift, beeps, rest[0][1], stop)
        former = (pairs[-1][0][1] + entry.frame_span, entry)
        rest = rest[len(pairs) :] if len(pairs) >= count else []
    else:
        if rest:
            yield f"it has {len(rest)} pictures behind the last entry"
        goal = min(goal, end)
    # Containers differ by a frame or two in the lengths that they state, which a start in a later entry goes by.
    slack = 2 * plan.entries[0].frame_span * bool(plan.first)
    if not -JOIN_TOLERANCE - slack <= end - goal <= END_TOLERANCE:
        yield f"its last picture is {end - goal:.3f} s behind the end of the duration"


def sound_differences(entry, shift, beeps, start, stop):
    own = [time + shift for track in entry.reading.tracks for time, _ in track.beeps]
    for time in own:
        if start + 0.05 < time < stop - 0.15 and not any(abs(time - heard) < SOUND_TOLERANCE for heard in beeps):
            nearest = min((heard - time for heard in beeps), key=abs, default=None)
            yield f"{entry.name} lacks the beep {time - start:.2f} s after its start; the nearest is off by {nearest}"
    if not own and any(start + 0.05 < heard < stop - 0.15 for heard in beeps):
        yield f"{entry.name} is not silent"
