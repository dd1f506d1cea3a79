"""Makes the input of a recipe. Each picture shows its number in bars. Each half second of sound has a beep, whose length
is its number and whose pitch is that of its track."""

import fractions
import math
import random
import subprocess

import flv
import transport
from recipe import PAUSE_START

BAR_COUNT = 10
WIDTH = 16 * BAR_COUNT
HEIGHT = 64
PITCHES = [500, 1000, 2000]
BEEP_RATE = 16000
ENCODERS = {
    "h264": "libx264 -preset superfast -sc_threshold 0",
    "hevc": "libx265 -preset ultrafast -x265-params log-level=none:pools=none:frame-threads=1",
    "vp8": "libvpx -deadline realtime -cpu-used 8",
    "vp9": "libvpx-vp9 -deadline realtime -cpu-used 8",
    "mpeg2video": "mpeg2video -sc_threshold 1000000000",
    "mpeg4": "mpeg4 -sc_threshold 1000000000",
    "flv1": "flv",
    "aac": "aac -aac_coder fast",
    "mp3": "libmp3lame",
    "opus": "libopus -compression_level 0",
    "vorbis": "libvorbis",
}
# Bursty video has a fixed quantiser, since rate control would spread the still detail over many pictures.
QUANTISERS = {"h264": "-qp 22", "hevc": "-qp 22", "vp8": "-crf 16 -qmin 16 -qmax 16", "vp9": "-crf 16 -qmin 16 -qmax 16"}
# The file's name and the muxer's options.
MUXERS = {
    "mp4": ("in.mp4", "-movflags +faststart"),
    "fmp4": ("in.mp4", "-movflags +delay_moov+default_base_moof -frag_duration {fragment}000000"),
    "mkv": ("in.mkv", ""),
    "ts": ("in.ts", ""),
    "m2ts": ("in.m2ts", ""),
    "flv": ("in.flv", ""),
    "hls": ("in.m3u8", "-hls_time {fragment} -hls_list_size 0"),
    "hls-fmp4": ("in.m3u8", "-hls_time {fragment} -hls_list_size 0 -hls_segment_type fmp4"),
}
# The first lines of both languages begin together, and later lines overlap.
SUBTITLES = [[(3, 6)], [(3, 7), (4, 5), (5, 7)]]
# Those of a file beside the input. The last one outlasts it.
FILE_SUBTITLES = [(0, 1), (2, 4), (5, 40)]


def ffmpeg(words, folder):
    subprocess.run(["ffmpeg", "-nostdin", "-v", "fatal", "-y", *words.split()], cwd=folder, check=True, timeout=300)


def bars(number, width):
    return b"".join(bytes([255 * (number >> bit & 1)]) * (width // BAR_COUNT) for bit in range(BAR_COUNT))


def pictures(count, first):
    noise = random.Random(0)
    for number in range(first, first + count):
        # The noise gives the video a higher rate than its rendition.
        yield bars(number, WIDTH) * (HEIGHT - 8) + noise.randbytes(WIDTH * 8)


def bursty_pictures(count, still_rows):
    """Pictures of twice the width and height. The lower half has noise that stands still, and a little that moves."""
    noise = random.Random(0)
    still = noise.randbytes(2 * WIDTH * still_rows)
    for number in range(count):
        moving = b"".join(noise.randbytes(48).ljust(2 * WIDTH, b"\0") for _ in range(8))
        yield bars(number, 2 * WIDTH) * (2 * HEIGHT - still_rows - 8) + still + moving


def beeps(seconds, pitch):
    length = BEEP_RATE // pitch
    period = bytes(128 + round(90 * math.sin(2 * math.pi * index / length)) for index in range(length))
    for number in range(2 * seconds):
        tone = period * round(pitch * (0.06 + 0.006 * number))
        yield (b"\x80" * (BEEP_RATE // 10) + tone).ljust(BEEP_RATE // 2, b"\x80")


def selection(late, pause):
    """FFmpeg's expression for the frames that a track has."""
    return f"gte(t,{late})*(lt(t,{PAUSE_START})+gte(t,{PAUSE_START + pause}))"


def subrip(lines):
    return "".join(f"1\n00:00:{start:02},000 --> 00:00:{end:02},000\nGröße\n\n" for start, end in lines)


def make(recipe, folder):
    """Writes the input into `folder`, and returns its path."""
    sources = []
    options = []
    if recipe.video:
        rate = fractions.Fraction(recipe.frame_rate)
        count = int(recipe.seconds * rate)
        if recipe.still_rows:
            frames = bursty_pictures(count, recipe.still_rows)
            size = f"{2 * WIDTH}x{2 * HEIGHT}"
            quality = QUANTISERS.get(recipe.video, "-q:v 5")
        else:
            frames = pictures(count, recipe.first_number)
            size = f"{WIDTH}x{HEIGHT}"
            quality = "-b:v 200k"
        (folder / "pictures").write_bytes(b"".join(frames))
        sources.append(f"-f rawvideo -pix_fmt gray -s {size} -framerate {rate} -i pictures")
        kept = selection(recipe.late_video, recipe.video_pause) + ("*lt(mod(n*n,23),12)" if recipe.is_variable else "")
        # FFmpeg gives a wrong time to the keyframe of an open GOP that begins an fMP4 segment.
        closed = ":open-gop=0" if (recipe.video, recipe.container) == ("hevc", "hls-fmp4") else ""
        options.append(
            f"-vf select='{kept}' -vsync passthrough -pix_fmt yuv420p -c:v {ENCODERS[recipe.video]}{closed} {quality}"
            f" -g {round(recipe.gop * rate)} -bf {recipe.b_frames}"
        )
    for index, sound in enumerate(recipe.sounds):
        (folder / f"sound{index}").write_bytes(b"".join(beeps(recipe.seconds, PITCHES[index])))
        sources.append(f"-f u8 -ar {BEEP_RATE} -i sound{index}")
        is_main = index == recipe.main_sound
        kept = selection(recipe.late_sound, recipe.sound_pause * is_main)
        role = "visual_impaired" if sound.is_description else "default" if is_main else "0"
        options.append(
            f"-filter:a:{index} aresample={recipe.sample_rate},asetnsamples=960,aselect='{kept}' -ac:a:{index} 2"
            f" -c:a:{index} {ENCODERS.get(sound.codec, sound.codec)} -disposition:a:{index} {role}"
            f" -metadata:s:a:{index} language={sound.language}"
        )
    for index, lines in enumerate(SUBTITLES[: recipe.subtitle_count]):
        (folder / f"{index}.srt").write_text(subrip(lines))
        sources.append(f"-i {index}.srt")
        options.append(f"-c:s:{index} {'mov_text' if recipe.container == 'mp4' else 'srt'}")
    if recipe.has_data and recipe.container == "mp4":
        options.append("-timecode 01:00:00:00")
    options += [f"-map {index}" for index in range(len(sources))]
    name, muxer = MUXERS[recipe.container]
    muxer = muxer.format(fragment=recipe.fragment)
    ffmpeg(
        f"-copyts {' '.join(sources + options)} -threads 1 -strict -2 -max_interleave_delta 0"
        f" -output_ts_offset {recipe.offset} {muxer} {name}",
        folder,
    )
    if recipe.trim:
        # FFmpeg's cut would move the first cue to the start, but store it seconds later. So the cues are added again.
        cues = range(recipe.subtitle_count)
        files = "".join(f" -i {index}.srt" for index in cues)
        maps = "-map 0 -map -0:s?" + "".join(f" -map {index + 1}" for index in cues)
        ffmpeg(f"-ss {recipe.trim} -i {name}{files} {maps} -dn -c copy -c:s mov_text {muxer} trimmed.mp4", folder)
        name = "trimmed.mp4"
    path = folder / name
    if recipe.sound_lag:
        delay = flv.delay_sound if recipe.container == "flv" else transport.delay_sound
        path.write_bytes(delay(path.read_bytes(), recipe.sound_lag))
    if recipe.has_data:
        for stream in folder.glob("*.ts"):
            stream.write_bytes(transport.add_private_data(stream.read_bytes()))
    if recipe.subtitle_file:
        ending, encoding = recipe.subtitle_file
        (folder / "beside.srt").write_text(subrip(FILE_SUBTITLES))
        ffmpeg(f"-i beside.srt converted.{ending}", folder)
        path.with_suffix(f".fr.{ending}").write_text((folder / f"converted.{ending}").read_text(), encoding=encoding)
    return path
