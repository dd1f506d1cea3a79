"""Compares the reading of an output with that of the input."""

import dataclasses
import math
import statistics

# Matroska and FLV count milliseconds, and each conversion may round.
PICTURE_TOLERANCE = 0.005
# One picture at 24 a second.
SOUND_TOLERANCE = 0.042


@dataclasses.dataclass
class Expectation:
    """What an output must have of the input. Times are the input's."""

    tracks: list[int]
    has_languages: bool = False
    # Pictures and beeps before `start` and after `end` may be missing, and so may those between two parts.
    start: float = -math.inf
    end: float = math.inf
    sound_start: float = -math.inf
    may_restart: bool = False
    may_lose_at_restart: bool = False
    # So many pictures before a part may be missing: the B-frames of an open GOP need the keyframes on both sides.
    open_gop_count: int = 0
    # So many beeps may be cut within a part.
    cut_count: int = 0
    may_show_hidden: bool = False
    picture_tolerance: float = PICTURE_TOLERANCE


def brief(values):
    return f"{len(values)} ({', '.join(f'{value:g}' for value in values[:4])}{' …' if len(values) > 4 else ''})"


def shift_of(part, source):
    """By how much the times of `part` are later than the input's."""
    times = dict(source.pictures)
    shifts = [time - times[number] for number, time in part.pictures if number in times]
    if not shifts and part.tracks and source.tracks:
        originals = [beep for track in source.tracks if track.number == part.tracks[0].number for beep in track.beeps]
        beeps = part.tracks[0].beeps
        for start, length in beeps:
            shifts.append(start - min(originals, key=lambda beep: abs(beep[1] - length))[0])
        # A beep's length tells its time, unless the part's start or end has cut it.
        return min(shifts, key=lambda shift: overhang(beeps, originals, shift))
    return statistics.median_low(shifts or [0])


def overhang(beeps, originals, shift):
    """By how many seconds in all the `beeps` reach out of the `originals`, if they are later by `shift`."""
    total = 0
    for start, length in beeps:
        time = start - shift
        total += min(max(0, first - time) + max(0, time + length - (first + whole)) for first, whole in originals)
    return total


def remove_repetition(part, following, source):
    """Removes from `part` what the `following` part begins with again."""
    times = dict(source.pictures)
    # The picture that was passed on before its end may show the one before it.
    if len(part.pictures) > 1 and part.pictures[-1][0] == part.pictures[-2][0]:
        part.pictures.pop()
    if following.pictures and following.pictures[0][0] in times:
        end = times[following.pictures[0][0]] + shift_of(part, source) - 0.01
        part.pictures = [picture for picture in part.pictures if picture[1] < end]
        for track in part.tracks:
            track.beeps = [beep for beep in track.beeps if beep[0] < end]


def differences(parts, source, expected):
    """Sentences on what is wrong with an output. Each of its `parts`, a file or a run, has a timeline of its own."""
    parts = [part for part in parts if part.pictures or part.tracks]
    if not parts:
        yield "it has no media"
        return
    if len(parts) > 1 and not expected.may_restart:
        yield f"it has {len(parts)} parts"
    shifts = [shift_of(part, source) for part in parts]
    spans = []
    for part, shift in zip(parts, shifts, strict=True):
        times = [time for _, time in part.pictures] or [start for start, _ in part.tracks[0].beeps]
        # A part may end before the B-frames of its last picture.
        if part.pictures or not source.pictures:
            spans.append((times[0] - shift, times[-4:][0] - shift))
        yield from track_differences(part, source, expected)

    def is_needed(start, end):
        is_inside = any(first <= start and end <= last for first, last in spans)
        return expected.start <= start and end <= expected.end and (is_inside or not expected.may_lose_at_restart)

    pictures = [(number, time - shift) for part, shift in zip(parts, shifts, strict=True) for number, time in part.pictures]
    needed_pictures = {number for number, time in source.pictures if is_needed(time, time)}
    for part in parts[1:]:
        earlier = [number for number, _ in source.pictures if part.pictures and number < part.pictures[0][0]]
        needed_pictures -= set(earlier[::-1][: expected.open_gop_count])
    yield from picture_differences(pictures, dict(source.pictures), needed_pictures, expected)
    for original in source.tracks:
        if original.number in expected.tracks:
            beeps = [
                (start - shift, length)
                for part, shift in zip(parts, shifts, strict=True)
                for track in part.tracks
                if track.number == original.number
                for start, length in track.beeps
            ]
            needed = [
                beep for beep in original.beeps if beep[0] > expected.sound_start and is_needed(beep[0] - 0.05, sum(beep))
            ]
            yield from sound_differences(beeps, original, needed, cut_count=len(parts) - 1 + expected.cut_count)


def track_differences(part, source, expected):
    numbers = [track.number for track in part.tracks]
    if part.video_count > 1 or len(set(numbers)) < len(numbers):
        yield f"a track is split: it has {part.video_count} of video, and the audio tracks {numbers}"
    if not set(numbers) <= set(expected.tracks):
        yield f"it has the audio tracks {numbers} instead of {expected.tracks}"
    labels = {track.number: (track.language, track.is_description) for track in source.tracks}
    for track in part.tracks if expected.has_languages else []:
        if (track.language, track.is_description) != labels.get(track.number):
            yield f"audio track {track.number} has lost its language or role"


def picture_differences(pictures, originals, needed, expected):
    numbers = [number for number, _ in pictures]
    if numbers != sorted(set(numbers)):
        yield "pictures are repeated or out of order"
    if missing := sorted(needed - set(numbers)):
        yield f"pictures are missing: {brief(missing)}"
    if (surplus := [number for number in numbers if number not in originals]) and not expected.may_show_hidden:
        yield f"it has pictures that the input does not show: {brief(surplus)}"
    errors = {number: abs(time - originals[number]) for number, time in pictures if number in originals}
    # Each hidden picture takes a millisecond at least.
    tolerance = expected.picture_tolerance + 0.001 * len(surplus)
    if moved := [number for number, error in errors.items() if error > tolerance]:
        yield f"pictures are moved by up to {max(errors.values()):.3f} s: {brief(moved)}"


def sound_differences(beeps, original, needed, cut_count):
    def is_alike(one, other):
        return abs(one[0] - other[0]) <= SOUND_TOLERANCE and abs(one[1] - other[1]) <= 0.015

    def is_within(one, other):
        return other[0] - SOUND_TOLERANCE <= one[0] and sum(one) <= sum(other) + SOUND_TOLERANCE

    missing = [beep[0] for beep in needed if not any(is_alike(beep, other) for other in beeps)]
    # A new file may begin within a beep.
    if len([start for start in missing if abs(start) > 0.01]) > cut_count:
        yield f"audio track {original.number} lacks beeps: {brief(missing)}"
    # The two frames before an edit stay: they prime the decoder.
    heard = [beep for beep in beeps if not -0.09 < beep[0] < 0]
    if surplus := [beep[0] for beep in heard if not any(is_within(beep, other) for other in original.beeps)]:
        yield f"audio track {original.number} has beeps at wrong times: {brief(surplus)}"
