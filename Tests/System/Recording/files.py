#!/usr/bin/env python3
"""Checks where `freshet record` begins its files and how it syncs them. usage: files.py PROGRAM [CASE...]"""

import json
import os
import pathlib
import sys

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Protection"))
from live import DEADLINE_SECONDS, main  # type: ignore[import]  # noqa: E402
from power_cut import compile_disk  # noqa: E402

GROUP = "rtp://239.77.1.1:5004"


def make(live, name, seconds, size="160x96", rate=48000, options="-preset ultrafast -g 15"):
    inputs = f"-f lavfi -i testsrc2=s={size}:r=15:d={seconds} -f lavfi -i sine=r={rate}:d={seconds}"
    made = live.run("ffmpeg", *f"{inputs} -c:v libx264 -b:v 400k -sc_threshold 0 {options} -c:a aac {name}".split())
    assert made.returncode == 0, made.stderr


def packets(live, path, kind):
    done = live.run("ffprobe", *f"-v error -select_streams {kind} -show_entries packet=flags -of json".split(), path)
    return [packet["flags"] for packet in json.loads(done.stdout)["packets"]]


def receive(live, inputs, *words):
    """Runs the recorder of `words` while `inputs` are sent, and returns the log."""
    recorder = live.start(*words)
    live.wait("the recorder", lambda: b":5004" in live.run("ss", "-Hlun").stdout)
    assert live.run(live.program, "send", *inputs, "--to", GROUP).returncode == 0
    assert recorder.wait(DEADLINE_SECONDS) == 0
    return (live.folder / "log").read_text()


def picture_and_sound_change_together(live):
    make(live, "1.mp4", 2, options="-preset superfast")
    make(live, "2.mp4", 5, "320x180", 44100, "-preset superfast")
    for ending in ["mp4", "mkv"]:
        # By default, the sender would resample the second file's audio to the rate of the first.
        receive(live, ["1.mp4", "2.mp4", "--transcode", "off"], live.program, "record", GROUP, f"got.{ending}")
        assert sorted(path.name for path in live.folder.glob(f"got*.{ending}")) == [f"got-2.{ending}", f"got.{ending}"]
        for name, original in [(f"got.{ending}", "1.mp4"), (f"got-2.{ending}", "2.mp4")]:
            assert len(packets(live, name, "v")) == len(packets(live, original, "v"))
            assert abs(len(packets(live, name, "a")) - len(packets(live, original, "a"))) < 5


def a_size_limit_starts_a_new_file(live):
    """With one keyframe, the files end between two."""
    for gop in [15, 900]:
        make(live, f"{gop}.ts", 40, options=f"-preset ultrafast -g {gop}")
        for ending in ["ts", "mkv", "mp4", "mov"] if gop == 15 else ["ts"]:
            done = live.run("prlimit", "--fsize=600000", live.program, "record", f"{gop}.ts", f"got{gop}.{ending}")
            assert done.returncode == 0 and b"at most 600 kB here; the recording continues in" in done.stderr, done.stderr
            paths = list(live.folder.glob(f"got{gop}*.{ending}"))
            assert 4 <= len(paths) <= 8
            if gop == 15:
                frames = [packets(live, path, "v") for path in paths]
                assert sum(map(len, frames)) == 600 and all("K" in each[0] for each in frames)
            else:
                assert sum(path.stat().st_size for path in paths) >= (live.folder / "900.ts").stat().st_size


def aligned_segments_begin_by_the_local_clock(live):
    """The zone is 1 s off UTC, and a keyframe comes five times a second."""
    make(live, "in.ts", 14, options="-preset ultrafast -g 3")
    for ending in ["ts", "mkv"]:
        receive(live, ["in.ts"], "env", "TZ=ODD-0:00:01", live.program, "record", GROUP, f"%H%M%S.{ending}",
                "--segment", "4s", "--segment-align")
        paths = sorted(live.folder.glob(f"[0-9]*.{ending}"), key=os.path.getmtime)
        assert len(paths) >= 3 and sum(len(packets(live, path, "v")) for path in paths) == 210
        assert all(int(path.stem[-2:]) % 4 == 0 for path in paths[1:]), paths
    refused = live.run(live.program, "record", GROUP, "a.ts", "--segment-align")
    assert refused.returncode == 2 and b"--segment" in refused.stderr


def a_bucket_gets_only_finished_files(live):
    """The mount of bindfs claims to be one of s3fs, or is known to sync like a disk."""
    make(live, "in.ts", 8)
    library = compile_disk(live.folder)
    (live.folder / "disk").mkdir()
    for kind in ["s3fs", "bindfs"]:
        mount, journal = live.folder / kind, live.folder / f"{kind}.journal"
        mount.mkdir()
        script = (f"bindfs --no-allow-other -o subtype={kind} disk {kind} && trap 'umount {kind}' EXIT && "
                  f"DISK_ROOT={mount} DISK_JOURNAL={journal} LD_PRELOAD={library} "
                  f"{live.program} record {GROUP} {kind}/a.ts")
        (live.folder / "log").write_text("")
        log = receive(live, ["in.ts"], "unshare", "-m", "sh", "-c", script)
        count = sum(line.startswith("sync") and line.endswith("a.ts") for line in journal.read_text().splitlines())
        assert (count == 1) == (log.count("only finished files are synced") == 1) == (kind == "s3fs"), (count, log)


if __name__ == "__main__":
    sys.exit(main([
        picture_and_sound_change_together, a_size_limit_starts_a_new_file, aligned_segments_begin_by_the_local_clock,
        a_bucket_gets_only_finished_files,
    ]))
