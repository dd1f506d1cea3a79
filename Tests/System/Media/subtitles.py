"""Checks on which pictures FFmpeg draws the subtitles of an output."""

import json
import subprocess

from inputs import FILE_SUBTITLES

# A picture this close to a cue's start or end is not judged. A file counts from the input's start, with or without priming.
TOLERANCE = 0.05


def probe(path, entries):
    words = ["ffprobe", "-v", "quiet", "-select_streams", "s", "-show_entries", entries, "-of", "json", path]
    return json.loads(subprocess.run(words, capture_output=True, timeout=300).stdout)


def cues(recipe, path):
    """For each track that the input at `path` must give, its language and the spans of its cues in the input's times."""
    found = probe(path, "format=start_time:stream=index:packet=stream_index,pts_time,duration_time,size")
    tracks = []
    if recipe.subtitle_file:
        origin = float(found["format"]["start_time"])
        tracks.append(("fre", [(origin + start, origin + end) for start, end in FILE_SUBTITLES]))
    for stream in found.get("streams", []):
        # MP4 fills the time between its cues with empty ones.
        packets = [each for each in found["packets"] if each["stream_index"] == stream["index"] and int(each["size"]) > 2]
        spans = [(float(each["pts_time"]), float(each.get("duration_time", 0))) for each in packets]
        tracks.append(("und", [(start, start + length) for start, length in spans]))
    return tracks


def inked(path, index, has_pause):
    """For each picture of `path`, whether its subtitle track `index` draws anything on it."""
    # FFmpeg needs a second input where a picture comes before a subtitle that is shown earlier: in Matroska, and around a
    # pause. That input begins a little earlier, so that it is read first.
    count = 2 if path.suffix == ".mkv" or has_pause else 1
    source = f" -threads 1 -analyzeduration 60M -probesize 50M -i {path.name}"
    graph = f"[0:v]format=yuv420p,lutyuv=y=16[black];[black][{count - 1}:s:{index}]overlay=eof_action=pass"
    graph += ",scale=32:16:flags=area"
    words = "ffmpeg -nostdin -v quiet -copyts" + " -itsoffset -0.002".join([source] * count)
    words += f" -filter_complex {graph} -vsync passthrough -pix_fmt gray -f rawvideo -"
    pixels = subprocess.run(words.split(), cwd=path.parent, capture_output=True, timeout=300).stdout
    return [max(pixels[start : start + 512]) > 3 for start in range(0, len(pixels), 512)]


def faults(path, pictures, times, tracks, has_pause):
    """Sentences on the output at `path`, which has `pictures`. `times` has the input's time for each picture's number."""
    streams = probe(path, "stream=codec_name:stream_tags=language").get("streams", [])
    labels = [(stream["codec_name"], stream.get("tags", {}).get("language", "und")) for stream in streams]
    if labels != [("dvb_subtitle", language) for language, _ in tracks]:
        yield f"it has the subtitles {labels}"
        return
    for index, (_, spans) in enumerate(tracks if pictures else []):
        wrong = [
            number
            for (number, _), has_ink in zip(pictures, inked(path, index, has_pause), strict=True)
            if number in times
            and all(abs(times[number] - edge) > TOLERANCE for span in spans for edge in span)
            and has_ink != any(start <= times[number] < end for start, end in spans)
        ]
        if wrong:
            yield f"subtitle track {index} is wrong on {len(wrong)} pictures, from {wrong[0]} to {wrong[-1]}"
