#!/usr/bin/env python3
"""Checks what a recording says of its gaps, and cuts parts out of it. usage: stored.py PROGRAM [CASE...]"""

import csv
import datetime
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Protection"))
from gaps import checksums  # noqa: E402
from live import DEADLINE_SECONDS, main  # type: ignore[import]  # noqa: E402
from rewind import RECORD, log  # type: ignore[attr-defined]  # noqa: E402
from service import API_TOKEN  # type: ignore[import]  # noqa: E402
from sources import FRAME_RATE, frames_of  # noqa: E402
from timeshift import GOP, SOURCE, Sender, clip, sent_times, text  # type: ignore[import]  # noqa: E402

# The program runs in this zone, which is not a whole number of hours from UTC.
ZONE, ZONE_NAME = datetime.timezone(datetime.timedelta(hours=5, minutes=45)), "NPT-5:45"


def freshet(live, *words):
    """The exit status, and all that the program has said."""
    done = live.run("env", f"TZ={ZONE_NAME}", live.program, *words)
    return done.returncode, (done.stdout + done.stderr).decode()


def local(moment, form="%Y-%m-%d %H:%M:%S"):
    return datetime.datetime.fromtimestamp(moment, ZONE).strftime(form)


def gap_lines(said):
    return re.findall("^gap at .*", said, re.MULTILINE)


def picture_times(live, *names):
    times = []
    for name in names:
        done = live.run("ffprobe", *"-v error -select_streams v -show_entries packet=pts_time -of csv=p=0".split(), name)
        times += [float(word.strip(b",")) for word in done.stdout.split()]
    return [each - min(times) for each in sorted(times)]


def send(live, sender, seconds):
    count = len(sender.times) + seconds / GOP
    sender.start()
    live.wait("the stream", lambda: len(sender.times) >= count)
    sender.stop()


def show(live, name, seconds=20):
    """Its pictures differ from each other, and each second begins with a keyframe."""
    inputs = f"-f lavfi -i testsrc2=s=96x64:r={FRAME_RATE} -f lavfi -i sine=r=48000 -t {seconds} -vf noise=alls=20:allf=t"
    made = live.run("ffmpeg", *f"{inputs} -c:v mpeg2video -g {FRAME_RATE} -sc_threshold 1000000000 -c:a aac".split(), name)
    assert made.returncode == 0, made.stderr
    return checksums(live.folder / name)[0]


def a_programme_is_cut_by_the_clock(live):
    """The recording has an outage, and a restart. The pictures say when they were sent."""
    sender, silences = Sender(live), []
    for lengths in [(8, 6), (6,)]:
        recorder = live.start(live.program, "record", SOURCE, "tv/%05d.ts", "--segment", "4s", "--index", "tv/index.csv")
        live.wait("the recorder", lambda: ":138C " in pathlib.Path("/proc/net/udp").read_text())
        for seconds in lengths:
            send(live, sender, seconds)
            silences.append(time.time())
            time.sleep(4)
        recorder.send_signal(signal.SIGINT)
        assert recorder.wait(DEADLINE_SECONDS) == 0
    times = sender.times
    for path in "tv", "tv/index.csv":
        status, said = freshet(live, "check", path)
        assert status == 3 and len(gap_lines(said)) == 2, said
        assert any(f"covers {local(times[0] + error)} to" in said for error in (-1, 0, 1)), said
        causes = ["source was away", "recorder did not run"]
        for line, moment, cause in zip(gap_lines(said), silences, causes, strict=False):
            assert cause in line and any(local(moment + error) in line for error in (-1, 0, 1)), (line, local(moment))

    def cut(start, form, seconds, name):
        start = int(start)
        status, said = freshet(live, "record", "tv", name, "--start", local(start, form), "--duration", f"{seconds}s")
        seen = sent_times((live.folder / name).read_bytes())
        needed = [each for each in times if start + GOP <= each < start + seconds - 2 * GOP]
        assert set(needed) <= set(seen), (start, seen, times)
        assert start - 3 * GOP < seen[0] and seen[-1] < start + seconds + GOP, (start, seen)
        assert seen == sorted(set(seen))
        return status, said.splitlines()[-1]

    assert cut(times[0] + 2.5, "%Y-%m-%d %H:%M:%S", 4, "a.mkv") == (0, "freshet: a.mkv is whole")
    status, line = cut(silences[0] - 3, "%Y-%m-%dT%H:%M:%S", 10, "b.mp4")
    assert status == 3 and "incomplete: 1 gap" in line, line
    status, line = cut(silences[0] - 3, "%Y-%m-%dT%H:%M:%S+05:45", 21, "c.ts")
    assert status == 3 and "incomplete: 2 gaps" in line, line
    assert len(gap_lines(freshet(live, "check", "c.ts")[1])) == 2
    # So soon after midnight, a time of day could also be an offset.
    if local(times[0], "%H:%M") not in ("23:59", "00:00"):
        assert cut(times[-1] - 4, "%H:%M:%S", 3, "d.mkv")[0] == 0
    status, said = freshet(live, "record", "tv", "e.mkv", "--start", local(times[0] - 7200), "--duration", "1min")
    assert status == 2 and "which covers" in said and not (live.folder / "e.mkv").exists(), said


def a_part_is_copied_from_an_offset(live):
    pictures = show(live, "in.ts")
    for kind in "ts", "mkv", "mp4":
        options = ["--segment", "3s", "--index", f"{kind}/i.jsonl"]
        assert freshet(live, "record", "in.ts", f"{kind}/%03d.{kind}", *options)[0] == 0
        # A copy without extended attributes and without its index is one recording too.
        shutil.copytree(live.folder / kind, live.folder / f"{kind}-copy", copy_function=shutil.copyfile,
                        ignore=shutil.ignore_patterns("*.jsonl"))
        for number, source in enumerate([kind, f"{kind}/i.jsonl", f"{kind}-copy", "in.ts"]):
            name = f"{kind}{number}.mkv"
            status, said = freshet(live, "record", source, name, "--start", "7.5", "--duration", "6s")
            got = checksums(live.folder / name)[0]
            assert status == 0 and got == pictures[7 * FRAME_RATE:][:len(got)], (source, said)
            assert 6 * FRAME_RATE <= len(got) <= 7 * FRAME_RATE, (source, len(got))
        status, said = freshet(live, "record", kind, "late.mkv", "--start", "1h")
        assert status != 0 and len(said.splitlines()) == 1, said


def segments_are_joined_as_they_were(live):
    """The frame rate is constant, or varies from the second segment on, with audio and without."""
    trials = itertools.product(["", "-f lavfi -i sine=d=40"], [1, 0.5], ["mkv", "mp4"])
    for number, (audio, kept, kind) in enumerate(trials):
        made = live.run("ffmpeg", *f"-y -f lavfi -i testsrc2=s=96x64:r=30000/1001:d=40 {audio} -fps_mode passthrough -g 20 "
                                   f"-vf select=lt(random(0)\\,{kept})+lt(t\\,3) -c:v libx264 -c:a aac in.mkv".split())
        assert made.returncode == 0, made.stderr
        options = ["--segment", "2s", "--index", f"{number}/i.csv"]
        assert freshet(live, "record", "in.mkv", f"{number}/%03d.{kind}", *options)[0] == 0
        assert freshet(live, "record", str(number), "out.mkv", "--overwrite") == (0, "freshet: out.mkv is whole\n")
        pairs = zip(picture_times(live, "in.mkv"), picture_times(live, "out.mkv"), strict=True)
        error = max(abs(a - b) for a, b in pairs)
        assert error < 0.02, (audio, kept, kind, error)


def what_a_copy_lacks_is_a_gap_in_its_place(live):
    (live.folder / "films").mkdir()
    film = live.clip("films/1.mp4", "red", 6).read_bytes()
    for name, content in [("2.mp4", film[:3000]), ("3.mp4", film)]:
        (live.folder / "films" / name).write_bytes(content)
    status, said = freshet(live, "record", "films", "films.mkv")
    assert status == 3 and re.search("1 gap; at 0:00:0[56]", said), said

    # Only the first keyframe has its parameter sets. The others get a type that decoders ignore.
    stream = live.clip("once.ts", "red", 12).read_bytes()
    start = stream.index(b"\0\0\1\x65")
    (live.folder / "once.ts").write_bytes(stream[:start] + re.sub(b"\0\0\1[\x67\x68]", b"\0\0\1\x1f", stream[start:]))
    assert freshet(live, "record", "once.ts", "r/%03d.ts", "--segment", "2s", "--index", "r/i.csv")[0] == 0
    assert freshet(live, "record", "r", "all.mkv") == (0, "freshet: all.mkv is whole\n")
    status, said = freshet(live, "record", "r", "part.mkv", "--start", "6", "--duration", "3s")
    assert status == 3 and "1 gap" in said, said


def a_backup_is_an_outage_to_the_end(live):
    live.run("ffmpeg", *"-f lavfi -i color=blue:s=96x54 -frames:v 1 slate.png".split())
    sender = Sender(live)
    record = {"output": "show.ts", "index": "index.csv"}
    service = live.serve({"channels": {"c": {"source": SOURCE, "backup": "slate.png", "record": record}}})
    send(live, sender, 5)
    live.wait("the backup", lambda: "the backup plays" in log(live).rpartition("it replaces the backup")[2])
    time.sleep(4)
    service.terminate()
    assert service.wait(DEADLINE_SECONDS) == 0
    status, said = freshet(live, "check", "index.csv")
    length = re.search(r" for ([\d.]+) s: the source was away", gap_lines(said)[-1])
    assert status == 3 and length and float(length[1]) >= 4, said


def check_finds_the_gaps_of_any_file(live):
    show(live, "whole.ts")
    frames = frames_of((live.folder / "whole.ts").read_bytes())
    (live.folder / "hole.ts").write_bytes(b"".join(frames[:5 * FRAME_RATE] + frames[8 * FRAME_RATE:]))
    (live.folder / "short.ts").write_bytes(b"".join(frames)[:-1000])
    for kind in "mkv", "mp4":
        assert live.run("ffmpeg", "-i", "whole.ts", "-c", "copy", f"whole.{kind}").returncode == 0
    assert live.run("ffmpeg", *"-copyts -i hole.ts -c copy hole.mkv".split()).returncode == 0
    for name in "whole.ts", "whole.mkv", "whole.mp4":
        status, said = freshet(live, "check", name)
        assert status == 0 and said.endswith(f"{name} is whole\n"), said
    for name in "hole.ts", "hole.mkv":
        status, said = freshet(live, "check", name)
        assert status == 3 and len(gap_lines(said)) == 1, said
        assert re.search(r"at 0:00:0[45] for (2\.[89]|3\.[012]) s", said), said
    film = (live.folder / "whole.mkv").read_bytes()
    (live.folder / "zeros.mkv").write_bytes(film[:len(film) // 2].ljust(len(film), b"\0"))
    assert live.run("ffmpeg", *"-i whole.ts -c copy -movflags faststart front.mp4".split()).returncode == 0
    for name in "front.mp4", "whole.ts":
        film = (live.folder / name).read_bytes()
        (live.folder / name).with_stem("zeros").write_bytes(film[:len(film) // 376 * 188].ljust(len(film), b"\0"))
    for name in "short.ts", "zeros.mkv", "zeros.mp4", "zeros.ts":
        assert freshet(live, "check", name)[0] == 3, name
        assert freshet(live, "record", name, "copy.mkv", "--overwrite")[0] == 3, name

    assert freshet(live, "record", "whole.ts", "r/%03d.ts", "--segment", "3s", "--index", "r/i.csv")[0] == 0
    assert freshet(live, "check", "r")[0] == 0
    # Retention deletes from the oldest on, which is no gap.
    (live.folder / "r/001.ts").unlink()
    assert freshet(live, "check", "r")[0] == 0
    (live.folder / "r/004.ts").unlink()
    for _ in range(2):
        status, said = freshet(live, "check", "r")
        assert status == 3 and len(gap_lines(said)) == 1 and "005.ts" in gap_lines(said)[0], said
        (live.folder / "r/i.csv").unlink(missing_ok=True)


def damaged_segments_are_gaps(live):
    show(live, "in.ts", 30)

    def gaps_of(folder):
        status, said = freshet(live, "check", folder)
        assert status == 3 and freshet(live, "record", folder, f"{folder}.mkv")[0] == 3, said
        return gap_lines(said)

    for folder in "gone", "first":
        options = ["--segment", "6s", "--index", f"{folder}/i.csv"]
        assert freshet(live, "record", "in.ts", f"{folder}/%01d.ts", *options)[0] == 0
    (live.folder / "gone/5.ts").unlink()
    assert gaps_of("gone") == ["gap at 0:00:24 for 6.0 s: its files are gone (in gone/4.ts)"]
    (live.folder / "first").rename(live.folder / "short")
    for name in "short/2.ts", "short/5.ts":
        os.truncate(live.folder / name, (live.folder / name).stat().st_size // 376 * 188)
    causes = [line.split(": ")[1] for line in gaps_of("short")]
    assert causes == [f"the stream was cut short (in short/{number}.ts)" for number in (2, 5)], causes

    (live.folder / "other").mkdir()
    assert live.run("ffmpeg", *"-i in.ts -c copy -f segment -segment_time 4 other/%d.ts".split()).returncode == 0
    assert freshet(live, "check", "other")[0] == 0
    for number in range(2, 6):
        (live.folder / f"other/{number}.ts").unlink()
    status, said = freshet(live, "check", "other")
    assert status == 3 and len(gap_lines(said)) == 1 and "before other/6.ts" in said, said


def a_cut_between_segments_outlasts_the_next_run(live):
    """The name of the tenth segment is too long for the file system."""
    show(live, "in.ts", 12)
    options = ["--segment", "1s", "--index", "tv/i.csv"]
    assert freshet(live, "record", "in.ts", f"tv/{'a' * 251}%01d.ts", *options)[0] == 1
    assert freshet(live, "record", "in.ts", "tv/b%01d.ts", *options)[0] == 0
    status, said = freshet(live, "check", "tv")
    assert status == 3 and len(gap_lines(said)) == 1 and "at 0:00:09: the stream was cut short" in said, said


def a_time_names_one_moment(live):
    """Two days have files of the same name and size. On the second, summer time ends at 01:00 UTC."""
    show(live, "in.ts", 4)
    stream = (live.folder / "in.ts").read_bytes()
    rows = [("30/a.ts", "2027-10-30T00:30:00Z"), ("31/a.ts", "2027-10-31T00:30:00Z"), ("31/b.ts", "2027-10-31T01:30:00Z")]
    (live.folder / "r/31").mkdir(parents=True)
    for name, _ in rows[1:]:
        (live.folder / "r" / name).write_bytes(stream)
    lines = [f"r/{name},0.000,4.000,{len(stream)},{moment},0.000,\n" for name, moment in rows]
    (live.folder / "r/i.csv").write_text("".join(["file,start,duration,bytes,time,missing,gaps\n", *lines]))

    def cut(start):
        words = ["record", "r", "out.mkv", "--overwrite", "--duration", "2s", "--start", start]
        done = live.run("env", "TZ=CET-1CEST,M3.5.0,M10.5.0/3", live.program, *words)
        return done.returncode, done.stderr.decode()

    assert "which covers 2027-10-31" in cut("2027-10-30 02:30:01")[1]
    status, said = cut("2027-10-31 02:30:01")
    assert status == 2 and "more than once" in said, said
    for start in re.search("such as '(.*)'", said)[1], "2027-10-31T02:30:01+02:00":
        assert cut(start) == (0, "freshet: out.mkv is whole\n")


def segments_of_audio_have_their_lengths(live):
    show(live, "in.ts", 12)
    for kind in "mp3", "aac":
        options = ["--segment", "3s", "--index", f"{kind}/i.csv"]
        assert freshet(live, "record", "in.ts", f"{kind}/%02d.{kind}", *options)[0] == 0
        assert "plays for 0:00:12" in freshet(live, "check", kind)[1]


def a_channel_tells_its_gaps(live):
    """The index, the hook and the API have the same gaps. The segment that is open in a crash can be replayed."""
    hook = '[ $FRESHET_EVENT != segment ] || echo "$FRESHET_FILE,$FRESHET_TIME,$FRESHET_MISSING,$FRESHET_GAPS" >> hooked'
    record = RECORD | {"segment": "10min", "index": "index.csv"}
    channel = {"source": SOURCE, "rewind": "1h", "record": record, "hook": hook}
    sender = Sender(live)
    service = live.serve({"channels": {"c": channel}})
    send(live, sender, 4)
    assert live.channel("c")["gaps"] == {"count": 0, "missing": 0, "recent": []}
    left = time.time()
    time.sleep(5)
    send(live, sender, 6)
    gaps = live.channel("c")["gaps"]
    assert gaps["count"] == 1 and gaps["recent"][0]["cause"] == "outage" and gaps["missing"] > 4, gaps
    assert text(left - 2) < gaps["recent"][0]["time"] < text(left + 2), (gaps, text(left))
    live.wait("the disk", lambda: sender.times[-3] in sent_times(max(live.folder.glob("segments/*.ts")).read_bytes()))
    service.kill()
    service.wait()
    before = list(sender.times)
    (live.folder / "log").write_text("")
    service = live.serve({"channels": {"c": channel}})
    send(live, sender, 3)
    status, movie = clip(live, before[-8], before[-3])
    assert status == 200 and set(before[-7:-4]) <= set(sent_times(movie))
    assert [gap["cause"] for gap in live.channel("c")["gaps"]["recent"]] == ["restart"]
    service.terminate()
    assert service.wait(DEADLINE_SECONDS) == 0
    with open(live.folder / "index.csv") as file:
        rows = [",".join(row[name] for name in ("file", "time", "missing", "gaps")) for row in csv.DictReader(file)]
    assert sorted((live.folder / "hooked").read_text().splitlines()) == rows
    assert len(rows) == len(list(live.folder.glob("segments/*.ts")))
    status, said = freshet(live, "check", "segments")
    assert status == 3 and len(gap_lines(said)) == 2 and "keyframes" not in said, said


def a_new_limit_does_not_interrupt_the_recording(live):
    def channels(limits):
        record = {"output": "segments/%05d.mp4", "segment": "1s", "index": "index.csv"} | limits
        return {"c": {"source": SOURCE, "record": record}}

    def reload(limits):
        path = live.folder / "service.json5"
        path.write_text(json.dumps(json.loads(path.read_text()) | {"channels": channels(limits)}))
        assert freshet(live, "reload", "service.json5")[0] == 0

    def has(number):
        return (live.folder / f"segments/{number:05}.mp4").exists()

    def count():
        return len((live.folder / "index.csv").read_text().splitlines()) - 1

    show(live, "in.ts", 60)
    service = live.serve({"channels": channels({"keep": "7d"})})
    live.start(live.program, "send", "in.ts", "--to", SOURCE)
    live.wait("three files", lambda: has(3))
    reload({"keep": "8d"})
    reload({"keep-size": "1kB"})
    live.wait("retention", lambda: not has(1) and not has(2))
    reload({})
    kept = count() + 2
    live.wait("further files", lambda: count() > kept + 2)
    assert has(kept) and live.channel("c")["gaps"]["count"] == 0, log(live)
    service.terminate()
    assert service.wait(DEADLINE_SECONDS) == 0
    assert freshet(live, "check", "index.csv")[0] == 0 and "restart" not in (live.folder / "index.csv").read_text()


def an_unclear_limit_refuses_only_its_channel(live):
    old = live.folder / "segments/00001.ts"
    old.parent.mkdir()
    old.write_bytes(b"G" * 188)
    channels = {"a": {"source": SOURCE, "record": RECORD | {"keep": 7}}, "b": {"source": "udp://127.0.0.1:5006"}}
    live.serve({"channels": channels})
    assert "7d" in log(live) and old.exists()
    listed = json.loads(live.request("/api/channels", token=API_TOKEN)[1])["channels"]
    assert [channel["name"] for channel in listed if channel["state"] != "failed"] == ["b"], listed
    assert freshet(live, "check", "service.json5")[0] == 2


if __name__ == "__main__":
    sys.exit(main([a_programme_is_cut_by_the_clock, a_part_is_copied_from_an_offset, check_finds_the_gaps_of_any_file,
                   damaged_segments_are_gaps, a_time_names_one_moment, segments_of_audio_have_their_lengths,
                   a_channel_tells_its_gaps, a_new_limit_does_not_interrupt_the_recording,
                   an_unclear_limit_refuses_only_its_channel, segments_are_joined_as_they_were,
                   what_a_copy_lacks_is_a_gap_in_its_place, a_backup_is_an_outage_to_the_end,
                   a_cut_between_segments_outlasts_the_next_run]))
