#!/usr/bin/env python3
"""Checks a channel's replays and clips with real media, bad input, damage and load. usage: rewind.py PROGRAM [CASE...]"""

import json
import pathlib
import signal
import socket
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Protection"))
from live import main  # type: ignore[import]  # noqa: E402
from service import API_TOKEN  # type: ignore[import]  # noqa: E402
from timeshift import GOP, RATE, SOURCE, Replay, Sender, clip, sent_times, spans, text  # type: ignore[import]  # noqa: E402

RECORD = {"output": "segments/%05d.ts", "segment": "2s"}
REPLAY_LIMIT, CLIP_LIMIT = 500, 8


def serve(live, **settings):
    (live.folder / "log").write_text("")
    return live.serve({"channels": {"c": {"source": SOURCE, "rewind": "1h"} | settings}})


def record(live, seconds, sender):
    """Sends until so many seconds are recorded."""
    start = time.time()
    sender.start()
    live.wait("the recording", lambda: any(end >= start + seconds for _, end in spans(live)))
    return sender


def log(live):
    return (live.folder / "log").read_text()


def decode(live, movie):
    """The frames of each kind in the MP4 `movie`, which must decode without an error."""
    (live.folder / "clip.mp4").write_bytes(movie)
    done = live.run("ffprobe", *"-v error -show_entries frame=media_type,pts_time,height -of json clip.mp4".split())
    assert done.returncode == 0 and not done.stderr, done.stderr
    frames = json.loads(done.stdout)["frames"]
    return [[frame for frame in frames if frame["media_type"] == kind] for kind in ("video", "audio")]


def a_clip_and_a_replay_have_the_span(live):
    """They cross segments and reach into the open file. The hook of a channel's own recording does not run."""
    serve(live, rewind="30s", hook="echo $FRESHET_EVENT >> events")
    times = record(live, 14, Sender(live)).times
    status, movie = clip(live, times[4] + GOP * 0.9, times[20] + GOP * 0.9)
    # A keyframe has the time at which it has reached the recorder, which is a little later.
    seen = sent_times(movie)
    first = times.index(seen[0])
    assert status == 200 and 2 <= first <= 4 and seen[-1] in times[18:21], (seen, times)
    assert seen == times[first:][:len(seen)]
    video, audio = decode(live, movie)
    assert 0 <= len(video) / RATE - (seen[-1] - seen[0]) < 3 * GOP
    assert abs(float(audio[-1]["pts_time"]) - float(video[-1]["pts_time"])) < 0.3

    replay = Replay(times[2] + GOP * 0.9)
    replay.until(lambda: replay.chunks and replay.chunks[-1][0] > times[2] + 7)
    replay.send(type="time", id=1)
    replay.until(lambda: replay.messages[-1]["type"] == "time")
    assert replay.chunks[-1][0] < times[2] + 10, "the replay does not wait for its viewer"
    seen = replay.read_all()
    assert seen[0] <= times[2] and seen == times[times.index(seen[0]):][:len(seen)]
    assert seen[-1] > times[24] and replay.outcome["state"] == "ended"
    for given, body in replay.chunks:
        assert all(abs(given - sent) < 2 for sent in sent_times(body)), given
    assert "segment" not in (live.folder / "events").read_text()


def outages_and_track_changes(live):
    serve(live, record=RECORD)
    senders = [Sender(live), Sender(live, size="128x72"), Sender(live, sound="-f lavfi -i sine=r=22050")]
    for count, sender in enumerate(senders):
        record(live, 4, sender).stop()
        last = sender.times[-1]
        live.wait("the outage", lambda last=last: spans(live)[-1][1] > last and time.time() > last + 4)
        assert len(spans(live)) == count + 1
    first, second, third = (sender.times for sender in senders)
    replay = Replay(first[0])
    assert set(first[1:] + second[1:] + third[1:]) <= set(replay.read_all())
    assert sum(message["type"] == "run" for message in replay.messages) >= 3

    status, movie = clip(live, first[1], second[-1])
    video, _ = decode(live, movie)
    assert status == 200 and {frame["height"] for frame in video} == {36, 72}
    assert float(video[-1]["pts_time"]) < len(video) / RATE + 1, "the outage is in the clip"
    status, sentence = clip(live, first[1])
    assert status == 409 and b"the tracks change at " in sentence, sentence
    change = sentence.decode().split("change at ")[1].split(",")[0]
    assert live.request(f"/c/clip.mp4?from={change[:19]}Z")[0] == 200
    assert live.request(f"/c/clip.mp4?from={text(first[1])}&to={change}")[0] == 200


def a_short_gap_is_left_out_of_a_clip(live):
    """A channel that is given a record keeps what it has recorded by itself."""
    service = serve(live)
    times = record(live, 3, Sender(live)).times
    live.change("c", {"access": "token"})
    time.sleep(3)
    live.change("c", {"access": None})
    live.wait("the gap's end", lambda: len(spans(live)) == 2)
    live.write({"channels": {"c": {"source": SOURCE, "rewind": "1h", "record": RECORD}}})
    service.send_signal(signal.SIGHUP)
    live.wait("the record", (live.folder / "segments/00003.ts").exists)
    movie = clip(live, times[0])[1]
    video, audio = decode(live, movie)
    assert {times[1], sent_times((live.folder / "segments/00002.ts").read_bytes())[0]} <= set(sent_times(movie))
    assert float(video[-1]["pts_time"]) < len(video) / RATE + 1
    assert abs(float(audio[-1]["pts_time"]) - float(video[-1]["pts_time"])) < 0.5


def a_slate_is_recorded_too(live):
    live.run("ffmpeg", *"-f lavfi -i color=blue:s=96x54 -frames:v 1 slate.png".split())
    sender = Sender(live)
    serve(live, backup="slate.png", **{"backup-after": "1s"})
    record(live, 5, sender).stop()
    live.wait("the slate", lambda: spans(live)[-1][1] > sender.times[-1] + 6)
    count = len(sender.times)
    record(live, 6, sender)
    replay = Replay(sender.times[0])
    seen = replay.read_all()
    assert seen[0] < sender.times[count - 1] < sender.times[count] < seen[-1]
    assert any(sender.times[count - 1] + 3 < given < sender.times[count] for given, _ in replay.chunks)
    video, audio = decode(live, clip(live, sender.times[2])[1])
    assert {36, 54} == {frame["height"] for frame in video}
    assert abs(float(audio[-1]["pts_time"]) - float(video[-1]["pts_time"])) < 1


def bad_times_get_an_answer(live):
    serve(live)
    start = record(live, 3, Sender(live)).times[0]
    for query in ["", "from=yesterday", "from=2030-02-30T10:00:00Z", "from=2030-01-01T10:00:00",
                  f"from={text(start)}&to={text(start - 1)}"]:
        status, sentence = live.request(f"/c/clip.mp4?{query}")
        assert status == 400 and sentence.count(b"\n") == 1, (query, status, sentence)
    extent = text(spans(live)[0][0]).removesuffix("+00:00").encode()
    for span in [(start - 100, start - 50), (start + 3600,)]:
        status, sentence = clip(live, *span)
        assert status == 404 and extent in sentence, (status, sentence)
    replay = Replay(start + 3600)
    assert replay.read_all() == [] and replay.outcome["status"] == 404 and extent.decode() in replay.outcome["reason"]
    live.change("c", {"access": "token"})
    released = live.run(live.program, "token", "--stream", "c").stdout.decode().strip()
    assert clip(live, start, token=released)[0] == 403 and clip(live, start, token=API_TOKEN)[0] == 200
    live.change("c", {"rewind": False})
    assert clip(live, start, token=API_TOKEN) == (404, b"channel c has no rewind\n")


def damage_is_skipped_and_told(live):
    service = serve(live, record=RECORD)
    times = record(live, 15, Sender(live)).times
    folder = live.folder / "segments"
    (folder / "00002.ts").unlink()
    (folder / "00004.ts").write_bytes(bytes((folder / "00004.ts").stat().st_size))
    (folder / "00005.ts.keyframes").write_bytes(b"\0garbage")
    (folder / "00006.ts.keyframes").unlink()
    whole = {sent for number in (1, 3, 5, 6) for sent in sent_times((folder / f"{number:05d}.ts").read_bytes())}
    replay = Replay(times[0])
    assert whole <= set(replay.read_all())
    assert any(message.get("state") == "skipped" for message in replay.messages)
    live.wait("the log", lambda: "viewers skip a part of segments/00004.ts" in log(live))
    live.wait("the deletion", lambda: "00002.ts, which has been deleted" in log(live))
    assert not (folder / "00002.ts.keyframes").exists()
    service.kill()
    service.wait()
    serve(live, record=RECORD)
    movie = clip(live, times[0])[1]
    assert whole <= set(sent_times(movie)) and all(decode(live, movie))


def a_crash_and_a_lost_sidecar_lose_no_segment(live):
    settings = {"record": RECORD | {"segment": "1h"}}
    service = serve(live, **settings)
    times = record(live, 3, Sender(live)).times
    service.kill()
    service.wait()
    (live.folder / "segments/00001.ts.keyframes").unlink()
    serve(live, **settings)
    live.wait("the segment", lambda: set(times[1:3]) <= set(Replay(0, API_TOKEN).read_all()))


def an_earlier_recording_can_be_rewound(live):
    """A segment without its mark may be from a time when the channel was closed."""
    settings = {"record": RECORD | {"index": "index.csv"}}
    service = serve(live, rewind=False, **settings)
    sender = Sender(live).start()
    live.wait("segments", (live.folder / "segments/00005.ts").exists)
    service.terminate()
    service.wait()
    assert not list(live.folder.glob("segments/*.keyframes"))
    first, second = (live.folder / f"segments/0000{number}.ts" for number in (1, 2))
    first.rename(live.folder / "moved")
    first.write_bytes((live.folder / "moved").read_bytes())
    serve(live, **settings)
    live.wait("the second segment", lambda: set(sent_times(second.read_bytes())) <= set(Replay(0).read_all()))
    assert not set(sent_times(first.read_bytes())) & set(Replay(0).read_all())
    live.wait("the log", lambda: "needs a token" in log(live))
    assert set(sender.times[1:3]) <= set(Replay(0, API_TOKEN).read_all())


def old_segments_expire(live):
    """A channel's own recording also expires after its setting has gone."""
    live.serve({"channels": {"c": {"source": SOURCE, "rewind": "6s", "to": "udp://127.0.0.1:5010"},
                             "d": {"source": "udp://127.0.0.1:5010", "rewind": "6s", "record": RECORD | {"keep": "6s"}}}})
    times = record(live, 3, Sender(live)).times
    (own,) = live.folder.glob("freshet/rewind.*/c")
    assert own.stat().st_mode & 0o077 == 0
    for first in (own / "000000001.ts", live.folder / "segments/00001.ts"):
        live.wait(f"{first} to go", lambda first=first: not list(first.parent.glob(f"{first.name}*")))
    now = time.time()
    assert now - 6.1 < min(Replay(times[0]).read_all()) + GOP and now - 6.1 < spans(live)[0][0]
    assert "viewers skip" not in log(live)
    live.change("c", {"rewind": False})
    live.wait("all to go", lambda: not list(own.glob("*.ts*")))


def limits_give_503(live):
    """Those who wait for a place do not hold up the live stream."""
    sender = Sender(live)
    made = live.run("ffmpeg", *"-f lavfi -i testsrc2=s=64x36:r=10 -t 120 -c:v libx264 -preset ultrafast -g 5 -b:v 8M "
                    "-minrate 8M -maxrate 8M -bufsize 1M -x264-params nal-hrd=cbr big.ts".split())
    assert made.returncode == 0
    live.serve({"channels": {"c": {"source": SOURCE, "rewind": "1h"}, "big": {"source": "big.ts", "rewind": "1h"}}})
    times = record(live, 16, sender).times
    replays = []
    for _ in range(REPLAY_LIMIT + 1):
        replays.append(Replay(times[0]))
        replays[-1].until(lambda: replays[-1].chunks or replays[-1].outcome)
    assert [replay.outcome["status"] for replay in replays if replay.outcome] == [503]
    downloads = []
    for _ in range(CLIP_LIMIT):
        link = socket.create_connection(("127.0.0.1", 8080), timeout=60)
        downloads.append(link)
        link.sendall(f"GET /big/clip.mp4?from={text(0)} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
        assert (head := link.recv(1024)).startswith(b"HTTP/1.1 200"), head
    assert clip(live, times[0])[0] == 503
    for each in replays + downloads:
        each.close()
    live.wait("a place", lambda: clip(live, times[0])[0] == 200)
    seen = Replay(times[1] + GOP * 0.9).read_all()
    assert len(seen) > 25 and seen == times[times.index(seen[0]):][:len(seen)], "the recording has a gap"


if __name__ == "__main__":
    sys.exit(main([
        a_clip_and_a_replay_have_the_span, outages_and_track_changes, a_short_gap_is_left_out_of_a_clip,
        a_slate_is_recorded_too, bad_times_get_an_answer, damage_is_skipped_and_told,
        a_crash_and_a_lost_sidecar_lose_no_segment, an_earlier_recording_can_be_rewound, old_segments_expire,
        limits_give_503,
    ]))
