"""Judges what a player has put out of a list of cards: its pitch, its pictures and its lip sync. Times are in seconds."""

import bisect
import dataclasses
import re
import statistics
from collections.abc import Iterator

from cards import BEEP_LENGTHS, BEEP_START, BLACK, PITCHES, WHITE, Entry
from players import SAMPLE_RATE, Output

# Turns the upper bytes of signed samples into + and - where they are loud.
LEVELS = b"." * 5 + b"+" * 123 + b"-" * 123 + b"." * 5
PITCH_TOLERANCE = 0.03
# Viewers notice sound that is 45 ms early or 125 ms late (ITU-R BT.1359). Frames and sound buffers add to what is measured.
SYNC_TOLERANCE = 0.125
# A player on a busy machine drops some of what it gets, so this share of an entry's beeps and pictures is demanded.
LEAST_SHARE = 0.6


@dataclasses.dataclass
class Beep:
    time: float
    pitch: float
    index: int

    def is_of(self, entry: Entry) -> bool:
        return abs(self.pitch / PITCHES[entry.number] - 1) < PITCH_TOLERANCE


def find_beeps(sounds: list[tuple[float, bytes]]) -> list[Beep]:
    starts = [0]
    for _, samples in sounds:
        starts.append(starts[-1] + len(samples) // 2)
    levels = b"".join(samples for _, samples in sounds)[1::2].translate(LEVELS)
    beeps = []
    for match in re.finditer(rb"[+-]+(?:\.{0,100}[+-]){400,}+", levels):
        piece = bisect.bisect(starts, match.start()) - 1
        length = len(match[0]) / SAMPLE_RATE
        index = min(range(len(BEEP_LENGTHS)), key=lambda each: abs(BEEP_LENGTHS[each] - length))
        # The ends of a beep are blurred by its codec.
        middle = match[0][len(match[0]) // 8 : -len(match[0]) // 8]
        rises = [rise.end() for rise in re.finditer(rb"-\.*\+", middle)]
        pitch = (len(rises) - 1) * SAMPLE_RATE / (rises[-1] - rises[0]) if len(rises) > 1 else 0
        beeps.append(Beep(sounds[piece][0] + (match.start() - starts[piece]) / SAMPLE_RATE, pitch, index))
    return beeps


def start_of(output: Output) -> float | None:
    """When the player has begun to play."""
    if output.pictures:
        return output.pictures[0][0]
    return next((when for when, samples in output.sounds if any(samples)), None)


def faults(output: Output, entries: list[Entry], start: float, pass_count: int) -> Iterator[str]:
    """A sentence for each fault in the `output` from `start` on, which has `pass_count` passes of `entries`."""
    beeps = [beep for beep in find_beeps(list(output.sounds)) if beep.time >= start]
    pictures = list(output.pictures)
    changes = [now for before, now in zip(pictures, pictures[1:], strict=False) if now[1] != before[1] and now[0] >= start]
    strays = [round(beep.pitch) for beep in beeps if not any(map(beep.is_of, entries))]
    if len(strays) > 2:
        yield f"{len(strays)} of {len(beeps)} beeps are off pitch, such as {strays[:3]} Hz"
    has_video = any(entry.kind != "music" for entry in entries)
    for entry in entries:
        own = [beep for beep in beeps if beep.is_of(entry)]
        count = 2 * pass_count * (entry.seconds - entry.short_audio) * bool(entry.audio)
        if len(own) < LEAST_SHARE * count:
            yield f"{entry.name} has {len(own)} of {count} beeps"
        shown = [(when, colours[1]) for when, colours in changes if colours[::2] == (entry.number, WHITE)]
        # VLC puts its sound out ahead of its time, so the last of it has not had its pictures.
        played = [beep for beep in own if pictures and beep.time < pictures[-1][0]]
        if entry.kind == "video":
            yield from video_faults(entry, shown, played, pass_count)
        elif has_video:
            yield from still_faults(entry, [picture for picture in pictures if picture[0] >= start], played)


def video_faults(entry: Entry, shown: list[tuple[float, int]], beeps: list[Beep], pass_count: int) -> Iterator[str]:
    count = 2 * pass_count * (entry.seconds - entry.short_video)
    if len(shown) < LEAST_SHARE * count:
        yield f"{entry.name} has {len(shown)} of {count} pictures upright"
        return
    heard = [(beep.time - BEEP_START, beep.index) for beep in beeps]
    # The numbers repeat, so each part of the shorter track looks for its counterpart.
    shorter, longer, sign = (heard, shown, -1) if entry.short_audio else (shown, heard, 1)
    offsets = []
    for when, index in shorter:
        if near := [sign * (other - when) for other, other_index in longer if other_index == index]:
            offsets.append(min(near, key=abs))
    if offsets and abs(offset := statistics.median(offsets)) > SYNC_TOLERANCE:
        yield f"the sound of {entry.name} is {offset:.3f} s behind its pictures"


def still_faults(entry: Entry, pictures: list[tuple[float, tuple[int, ...]]], beeps: list[Beep]) -> Iterator[str]:
    has_picture = entry.kind == "picture" or entry.has_cover
    expected = (entry.number, 0, WHITE, BLACK) if has_picture else (BLACK,) * 4
    times = [when for when, colours in pictures if colours == expected]
    if not times:
        yield f"the {'picture' if has_picture else 'plain card'} of {entry.name} is not shown"
    elif sum(any(abs(when - beep.time) < 0.25 for when in times) for beep in beeps) < LEAST_SHARE * len(beeps):
        yield f"{entry.name} is heard while something else is shown"
