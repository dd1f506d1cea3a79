"""Chooses the input of a seed."""

import dataclasses
import random

import repacking

# The codecs that each container is found with. A repeated one is more likely.
VIDEO = {
    "mp4": ["h264"] * 4 + ["hevc", "mpeg4", "vp9"],
    "fmp4": ["h264"] * 3 + ["hevc"],
    "mkv": ["h264"] * 4 + ["hevc", "mpeg2video", "mpeg4", "vp8", "vp9"],
    "ts": ["h264"] * 3 + ["hevc", "mpeg2video"],
    "m2ts": ["h264", "h264", "mpeg2video"],
    "flv": ["h264"] * 6 + ["flv1"],
    "hls": ["h264"] * 3 + ["hevc"],
    "hls-fmp4": ["h264"] * 3 + ["hevc"],
}
AUDIO = {
    "mp4": ["aac"] * 3 + ["ac3", "mp3", "alac"],
    "fmp4": ["aac", "aac", "opus"],
    "mkv": ["aac", "aac", "ac3", "eac3", "mp3", "opus", "vorbis", "flac", "pcm_s16le"],
    "ts": ["aac", "aac", "ac3", "eac3", "mp2", "mp3", "opus", "s302m"],
    "m2ts": ["ac3", "ac3", "aac", "pcm_bluray"],
    "flv": ["aac", "aac", "aac", "mp3"],
    "hls": ["aac", "aac", "ac3"],
    "hls-fmp4": ["aac"],
}
TRANSPORT_STREAMS = ("ts", "m2ts")
# The seconds of each value of --smoothing. Without the option, a file has the default.
WINDOWS = {"": 0.7, "0": 0, "300ms": 0.3, "1s": 1}


@dataclasses.dataclass
class Sound:
    """An audio track. Its tone is known by its place among the tracks."""

    codec: str
    language: str
    is_description: bool = False


@dataclasses.dataclass
class Recipe:
    """An input. Times are in seconds."""

    container: str = ""
    way: str = ""
    seconds: int = 0
    video: str = ""
    frame_rate: str = ""
    b_frames: int = 0
    gop: float = 0
    is_variable: bool = False
    # The rows of detail that never changes, and so makes the keyframes large.
    still_rows: int = 0
    smoothing: str = ""
    sounds: list[Sound] = dataclasses.field(default_factory=list)
    sample_rate: int = 0
    main_sound: int = 0
    subtitle_count: int = 0
    # The ending and the encoding of a file of subtitles beside the input.
    subtitle_file: tuple[str, str] | None = None
    has_data: bool = False
    offset: float = 0
    fragment: int = 0
    # At most one of these is set. A pause begins at PAUSE_START.
    trim: float = 0
    late_video: float = 0
    late_sound: float = 0
    video_pause: float = 0
    sound_pause: float = 0
    # How far the sound is stored behind its pictures, or ahead of them if negative.
    sound_lag: float = 0
    # If these are set, the group's stream is repacked by them, and recorded again before it goes to the channel.
    habits: repacking.Habits | None = None
    seed: int = 0
    # The number that the first picture shows.
    first_number: int = 0

    @property
    def has_plain_timing(self):
        return not any([self.trim, self.late_video, self.late_sound, self.video_pause, self.sound_pause, self.sound_lag])

    def __str__(self):
        return " ".join(f"{name}={value}" for name, value in vars(self).items() if value)


PAUSE_START = 3.5


def choose(seed):
    """The recipe of `seed`."""
    chance = random.Random(seed)
    recipe = Recipe(container=chance.choice([*VIDEO, "mp4", "mkv", "ts"]), seconds=chance.choice([7, 9, 13]), seed=seed)
    container = recipe.container
    ways = (
        ["file", "http"] + ([] if container.startswith("hls") else ["pipe"]) + (["rtmp"] * 3 if container == "flv" else [])
    )
    recipe.way = chance.choice(ways)
    recipe.offset = chance.choice([0, 0, 0, 0.7, 3600, 95438 if container in TRANSPORT_STREAMS else 0])
    if container in ("fmp4", "hls", "hls-fmp4"):
        recipe.fragment = chance.choice([1, 2, 6, 10])
    kind = chance.choice(["both"] * 10 + ["video", "video", "sound"])
    if kind != "sound":
        choose_video(recipe, chance)
    if kind != "video":
        choose_sounds(recipe, chance)
    if container in ("mp4", "mkv"):
        recipe.subtitle_count = chance.choice([0, 1, 2])
    recipe.has_data = container in ("ts", "hls", "mp4") and chance.random() < 0.4
    choose_timing(recipe, chance)
    # These have random numbers of their own, so that the seeds that are named for a rare timing keep it.
    choose_bursts(recipe, random.Random(f"bursts {seed}"))
    choose_habits(recipe, random.Random(f"habits {seed}"))
    choose_subtitle_file(recipe, random.Random(f"subtitles {seed}"))
    return recipe


def choose_subtitle_file(recipe, chance):
    if recipe.way == "file" and recipe.container not in TRANSPORT_STREAMS and chance.random() < 0.8:
        recipe.subtitle_file = (chance.choice(["srt", "vtt", "ass"]), chance.choice(["utf-8", "utf-16", "cp1252"]))


def choose_habits(recipe, chance):
    if chance.random() < 0.6:
        recipe.habits = repacking.choose(chance)
        if not recipe.has_plain_timing:
            recipe.habits.start = 0


def choose_bursts(recipe, chance):
    recipe.smoothing = chance.choice(["", "", "", "", "", "0", "300ms", "1s"])
    if recipe.video and chance.random() < 1 / 3:
        recipe.still_rows = chance.choice([32, 56, 56])


def choose_video(recipe, chance):
    recipe.video = chance.choice(VIDEO[recipe.container])
    recipe.frame_rate = chance.choice(["24", "25", "30000/1001"])
    recipe.gop = chance.choice([0.5, 1, 2, 3, 8])
    if recipe.video in ("h264", "hevc", "mpeg2video", "mpeg4"):
        recipe.b_frames = chance.choice([0, 2, 3])
    recipe.is_variable = recipe.video != "mpeg2video" and chance.random() < 0.25


def choose_sounds(recipe, chance):
    count = chance.choice([1, 1, 2, 3]) if recipe.container in ("mp4", "mkv", "ts", "m2ts") else 1
    recipe.sounds = [Sound(chance.choice(AUDIO[recipe.container]), language) for language in ["eng", "deu", "fra"][:count]]
    is_any_rate = all(sound.codec in ("aac", "mp3", "vorbis", "flac") for sound in recipe.sounds)
    recipe.sample_rate = chance.choice([44100, 48000]) if is_any_rate else 48000
    if count > 1 and recipe.container in ("mkv", "ts") and chance.random() < 0.5:
        described = chance.randrange(2)
        recipe.sounds[described].is_description = True
        recipe.sounds[1].language = "eng"
        recipe.main_sound = 1 - described
    elif recipe.container in ("mp4", "mkv"):
        recipe.main_sound = chance.randrange(count)


def choose_timing(recipe, chance):
    choices = {"": [0]}
    if recipe.container == "mp4":
        choices["trim"] = [0.2, 1.5, 3.5]
    if recipe.video and recipe.video != "mpeg2video":
        # Without sound, FFmpeg writes no PCR during a pause, and then itself reads over 10 s as a jump of the clock.
        is_ambiguous = not recipe.sounds and recipe.container in (*TRANSPORT_STREAMS, "hls", "hls-fmp4")
        choices["video_pause"] = [0.8] if is_ambiguous else [2, 7, 14]
    if recipe.video and recipe.sounds:
        choices |= {"late_video": [0.5, 3], "late_sound": [0.5, 3, 7], "sound_pause": [0.5, 2, 7]}
        if recipe.container == "hls-fmp4":
            # FFmpeg writes wrong times for a track that the first segment lacks.
            choices |= {"late_video": [0.5], "late_sound": [0.5]}
        if recipe.container in ("flv", "ts"):
            choices["sound_lag"] = [-2.5, -0.6, 0.6, 1.5, 2.5]
    name = chance.choice(list(choices))
    if name:
        value = chance.choice(choices[name])
        if name == "video_pause" and recipe.way == "rtmp" and not recipe.sounds:
            # A publisher that sends nothing for 10 s is disconnected.
            value = min(value, 7)
        setattr(recipe, name, value)
        recipe.seconds = max(recipe.seconds, 7 + int(abs(value)))
