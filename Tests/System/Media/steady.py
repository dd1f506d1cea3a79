"""Loops a list of unlike entries in real time. Real players join it at some moment, and must play each entry right.

Seed 0 is a household's folder, which is watched for two passes."""

import dataclasses
import json
import os
import random
import signal
import subprocess
import time
from collections.abc import Iterator

import buffer_model
import cards
import players
import watching
from cards import Entry
from processes import TIMEOUT, Processes, wait_for_port

RTP_GROUP = "239.77.1.3:5008"
UDP_GROUP = "239.77.1.4:5010"
# What a player puts out in its first seconds is not judged.
WARM_UP = 2.5
VIDEO = {
    "mp4": ["h264"] * 5 + ["hevc"],
    "mkv": ["h264"] * 6 + ["hevc", "mpeg2video", "mpeg4", "vp8"],
    "ts": ["h264", "mpeg2video"],
}
AUDIO = {
    "mp4": ["aac"] * 4 + ["ac3"],
    "mkv": ["aac", "aac", "ac3", "eac3", "mp3", "opus", "flac", "dca"],
    "ts": ["aac", "ac3", "mp2"],
    "mp3": ["mp3"],
    "m4a": ["aac"],
    "flac": ["flac"],
    "ogg": ["vorbis"],
    "wav": ["pcm_s16le"],
}
HIGH_RATES = {"aac": "320k", "mp3": "320k", "mp2": "384k", "ac3": "640k"}
SIZES = ["160x90", "128x96", "96x96", "176x100"]


@dataclasses.dataclass
class Plan:
    entries: list[Entry]
    form: str = "folder"
    options: str = ""
    players: tuple[str, ...] = ("VLC", "mpv")
    # When the players are opened, in seconds of the stream, and how many passes they watch.
    delay: float = 0
    pass_count: int = 1

    @property
    def is_heavy(self) -> bool:
        """True if it takes more than a core: with a browser, or to transcode a list of pictures, which is HD."""
        kinds = {entry.kind for entry in self.entries}
        transcodes_hd = self.options == "--transcode all" and "picture" in kinds and "video" not in kinds
        return transcodes_hd or "the page" in self.players


def household() -> Plan:
    entries = [
        Entry(1, "video", "mp4", 4, video="h264", frame_rate="30", rotation="90", audio="aac", sample_rate=48000),
        Entry(2, "music", "mp3", 8, audio="mp3", sample_rate=44100, has_cover=True),
        Entry(3, "video", "mkv", 4, video="h264", frame_rate="24", audio="ac3", sample_rate=48000, channel_count=6),
        Entry(4, "picture", "jpg", 10, size="600x800"),
        Entry(5, "video", "mp4", 4, video="hevc", frame_rate="30", audio="aac", sample_rate=44100),
        Entry(6, "music", "mp3", 4, audio="mp3", sample_rate=44100),
    ]
    return Plan(entries, delay=random.uniform(0, 15), pass_count=2)


def choose(seed: int) -> Plan:
    if seed == 0:
        return household()
    chance = random.Random(f"steady {seed}")
    form = chance.choice(["folder", "list", "list", "operands"])
    kinds = chance.choice([["video"] * 5 + ["music", "music", "picture"]] * 9 + [["music"]])
    plan = Plan([choose_entry(number + 1, chance.choice(kinds), chance) for number in range(chance.randint(2, 4))], form)
    for entry in plan.entries:
        if entry.kind == "picture" and form != "list":
            entry.seconds = 10
    plan.options = chance.choice([""] * 6 + ["--transcode all", "--transcode all --size 192x108", "--mux-rate 4M"])
    plan.players += chance.choice([()] * 24 + [("GStreamer",)] * 5 + [("the page",)])
    plan.delay = chance.choice([0, chance.uniform(0, 6)])
    return plan


def choose_entry(number: int, kind: str, chance: random.Random) -> Entry:
    endings = {"video": ["mp4", "mp4", "mkv", "mkv", "ts"], "music": ["mp3", "mp3", "m4a", "flac", "ogg", "wav"]}
    entry = Entry(number, kind, chance.choice(endings.get(kind, ["jpg", "png", "gif"])), 3, chance.choice(SIZES))
    if kind == "video":
        entry.video = chance.choice(VIDEO[entry.ending])
        entry.frame_rate = chance.choice(["24", "25", "30000/1001"])
        entry.rotation = chance.choice(["", "", *cards.ROTATIONS]) if entry.ending == "mp4" else ""
    if kind == "music":
        entry.seconds = chance.choice([3, 3, 8])
        entry.has_cover = entry.ending in ("mp3", "flac") and chance.random() < 0.5
    if kind == "music" or (kind == "video" and chance.random() < 0.9):
        choose_audio(entry, chance)
    if kind == "video" and entry.audio and chance.random() < 0.15:
        entry.seconds = 8
        # In MPEG-TS, the end of the video cannot be told from a pause.
        setattr(entry, "short_audio" if entry.ending == "ts" else chance.choice(["short_video", "short_audio"]), 5)
    return entry


def choose_audio(entry: Entry, chance: random.Random) -> None:
    entry.audio = chance.choice(AUDIO[entry.ending])
    rates = {"opus": [48000], "ac3": [44100, 48000], "eac3": [48000], "dca": [48000], "mp2": [32000, 48000]}
    entry.sample_rate = chance.choice(rates.get(entry.audio, [22050, 44100, 44100, 48000, 48000]))
    entry.channel_count = chance.choice([1, 2, 2, 2] + [6, 6] * (entry.audio not in ("mp2", "mp3", "opus")))
    if entry.audio in HIGH_RATES and entry.sample_rate >= 44100 and entry.channel_count > 1 and chance.random() < 0.4:
        entry.audio_rate = HIGH_RATES[entry.audio]
    several = [("eng", "deu"), ("deu", "fra")] * (entry.kind == "video")
    entry.languages = chance.choice([("und",)] * 3 + [("eng",), ("deu",), *several])


def operands(plan: Plan, processes: Processes) -> str:
    (processes.folder / "media").mkdir()
    for entry in plan.entries:
        cards.make(entry, processes.folder)
        os.utime(processes.folder / entry.name, (0, 0))
    lines = "".join(f"#EXTINF:{entry.seconds},\n{entry.name}\n" for entry in plan.entries)
    (processes.folder / "list.m3u").write_text(f"#EXTM3U\n{lines}")
    return {"folder": "media", "list": "list.m3u"}.get(plan.form) or " ".join(entry.name for entry in plan.entries)


def open_player(name: str, program: str, processes: Processes) -> players.Output:
    if name == "the page":
        return players.page(program, RTP_GROUP, processes)
    if name == "VLC":
        return players.vlc(RTP_GROUP, processes)
    return (players.mpv if name == "mpv" else players.gstreamer)(UDP_GROUP, processes)


def watch(outputs: list[players.Output], seconds: float) -> None:
    """Waits until each player has played for `seconds`, or is not going to begin."""
    deadline = time.time() + TIMEOUT
    while any(time.time() < (start + seconds if (start := watching.start_of(each)) else deadline) for each in outputs):
        time.sleep(0.5)
        for output in outputs:
            output.collect()


def faults(program: str, seed: int, processes: Processes) -> Iterator[str]:
    """Yields a sentence for each fault."""
    plan = choose(seed)
    os.environ["HOME"] = str(processes.folder)
    words = f"send {operands(plan, processes)} --loop --to rtp://{RTP_GROUP} --to udp://{UDP_GROUP} {plan.options}"
    recorder = processes.start("record", program, f"record rtp://{RTP_GROUP} steady.ts --latency 2s")
    wait_for_port("udp", 5008)
    sender = processes.start("send", program, words)
    time.sleep(plan.delay)
    # A browser takes all of the machine while it starts, so it goes first.
    outputs = {name: open_player(name, program, processes) for name in reversed(plan.players)}
    length = sum(entry.seconds for entry in plan.entries)
    watch(list(outputs.values()), WARM_UP + plan.pass_count * length + 1)
    found = [] if sender.poll() is None else [f"the sender has ended: {processes.log('send').strip()}"]
    sender.send_signal(signal.SIGINT)
    for name, output in outputs.items():
        if start := watching.start_of(output):
            found += [f"{name}: {each}" for each in watching.faults(output, plan.entries, start + WARM_UP, plan.pass_count)]
        else:
            found.append(f"{name} plays nothing")
    recorder.wait(TIMEOUT)
    found += [f"the stream: {each}" for each in stream_faults(plan, processes)]
    yield from found
    if found:
        yield f"{words}, after {plan.delay:.1f} s, with {'; '.join(map(str, plan.entries))}"


def stream_faults(plan: Plan, processes: Processes) -> Iterator[str]:
    """Each track has one format and no pause, and no decoder's buffer overflows."""
    path = processes.folder / "steady.ts"
    yield from buffer_model.overflows(buffer_model.Arrivals(path.read_bytes()))
    fields = "frame=stream_index,media_type,best_effort_timestamp_time,width,height,nb_samples,channels"
    # ffprobe 5.1 crashes at a track that it has not seen while probing.
    probing = "-analyzeduration 200M -probesize 200M"
    command = f"ffprobe -v quiet -threads 1 {probing} -of json -show_entries {fields} {path.name}".split()
    tracks: dict[int, list[dict[str, str]]] = {}
    for frame in json.loads(subprocess.run(command, cwd=path.parent, capture_output=True, timeout=300).stdout)["frames"]:
        tracks.setdefault(frame["stream_index"], []).append(frame)
    kinds = [frames[0]["media_type"] for frames in tracks.values()]
    if kinds.count("video") != any(entry.kind != "music" for entry in plan.entries):
        yield f"it has {kinds.count('video')} tracks of video"
    for kind, frames in zip(kinds, tracks.values(), strict=True):
        # The sender was stopped, so B-frames may be missing before the last picture.
        times = [float(each) for frame in frames[:-3] if (each := frame.get("best_effort_timestamp_time"))]
        steps = [later - earlier for earlier, later in zip(times, times[1:], strict=False)]
        if max(steps, default=0) > 0.3:
            yield f"its {kind} pauses for {max(steps):.2f} s"
        if kind == "video" and "--transcode all" not in plan.options:
            continue
        shapes = {(frame.get("width"), frame.get("height"), frame.get("channels")) for frame in frames}
        if len(shapes) > 1:
            yield f"its {kind} has the sizes or layouts {shapes}"
        if kind == "video" and max(steps) - min(steps) > 0.001:
            yield f"its pictures are from {min(steps):.3f} to {max(steps):.3f} s apart"
