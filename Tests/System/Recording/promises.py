#!/usr/bin/env python3
"""Checks a channel's clips, spans and segments while its clock, its settings and its source change.

usage: promises.py PROGRAM [CASE...]"""

import contextlib
import json
import pathlib
import signal
import socket
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Protection"))
from clocks import Clocks, compile_clocks  # noqa: E402
from live import DEADLINE_SECONDS, main  # type: ignore[import]  # noqa: E402
from rewind import RECORD, decode, log, record, serve  # type: ignore[attr-defined]  # noqa: E402
from service import API_TOKEN  # type: ignore[import]  # noqa: E402
from timeshift import Replay, Sender, clip, sent_times, spans, text  # type: ignore[import]  # noqa: E402


class Download:
    """A clip whose client has read only its first bytes. With HTTP/1.0, only a reset tells that it is cut short."""

    def __init__(self, query, version):
        self.link = socket.socket()
        self.link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.link.settimeout(DEADLINE_SECONDS)
        self.link.connect(("127.0.0.1", 8080))
        self.link.sendall(f"GET /c/clip.mp4?{query} HTTP/{version}\r\nHost: a\r\nConnection: close\r\n\r\n".encode())
        self.is_chunked = version == "1.1"
        self.data = self.link.recv(1024)
        assert b" 200 " in self.data[:15], self.data

    def looks_whole(self):
        with self.link, contextlib.suppress(ConnectionResetError):
            while more := self.link.recv(1 << 20):
                self.data += more
            return not self.is_chunked or self.data.endswith(b"\r\n0\r\n\r\n")
        return False


def a_clip_is_whole_or_looks_broken(live):
    made = live.run("ffmpeg", *"-f lavfi -i testsrc2=s=64x36:r=10 -t 8 -c:v libx264 -preset ultrafast -g 5 -b:v 16M "
                    "-minrate 16M -maxrate 16M -bufsize 2M -x264-params nal-hrd=cbr big.ts".split())
    assert made.returncode == 0
    clocks = Clocks(live, compile_clocks(live.folder))
    channel = {"source": "big.ts", "rewind": "1h", "record": RECORD | {"keep": "1h"}}
    service = serve(live, **channel)
    live.wait("the end", lambda: live.channel("c")["state"] == "ended")
    whole = clip(live, 0)[1]
    query = f"from={text(0)}"
    size = json.loads(live.request(f"/api/channels/c/spans?{query}")[1])["bytes"]
    assert 0.9 < len(whole) / size < 1

    for change, version in [({"access": "token"}, "1.0"), ({"access": "token"}, "1.1"), ({"http": False}, "1.0")]:
        download = Download(query, version)
        live.change("c", change)
        assert not download.looks_whole(), (change, version)
        live.change("c", dict.fromkeys(change))

    download = Download(query, "1.0")
    live.write({"channels": {"c": channel | {"rewind": "2h"}}})
    assert live.run(live.program, "reload", "service.json5").returncode == 0
    assert download.looks_whole() and download.data.endswith(whole)

    service.kill()
    service.wait()
    serve(live, **channel | {"source": "udp://127.0.0.1:5004", "access": "token"})
    made = live.run(live.program, *"token --service service.json5 --stream c --since 1h --expires 10min".split())
    downloads = [Download(f"{query}&token={made.stdout.decode().strip()}", "1.1") for _ in range(2)]
    # The token expires, and the segments leave the window and are due for deletion.
    clocks.skip(3700)
    live.wait("the window to move", lambda: not spans(live, API_TOKEN))
    time.sleep(4)
    assert downloads[0].looks_whole() and len(downloads[0].data) > len(whole)
    for path in live.folder.glob("segments/*.ts"):
        path.unlink()
    assert not downloads[1].looks_whole()


def the_api_deletes_before_a_time(live):
    def delete(query, token=API_TOKEN):
        status, body = live.request(f"/api/channels/c/recordings?{query}", "DELETE", token=token)
        return status, json.loads(body)

    service = serve(live, rewind="10min")
    sender = record(live, 3, Sender(live))
    live.write({"channels": {"c": {"source": "udp://127.0.0.1:5004", "rewind": "10min", "record": RECORD}}})
    service.send_signal(signal.SIGHUP)
    live.wait("segments", (live.folder / "segments/00005.ts").exists)
    foreign = live.folder / "segments/00000.ts"
    foreign.write_text("mine")
    live.run("touch", "-d", "yesterday", foreign)
    moment = sent_times((live.folder / "segments/00003.ts").read_bytes())[2]
    assert delete(f"before={text(moment)}", token=None)[0] == 401
    assert [delete(query)[0] for query in ["", "before=yesterday"]] == [400, 400]
    status, outcome = delete(f"before={text(moment)}")
    assert status == 200 and outcome["files"] == 3 and len(outcome["problems"]) == 2, outcome
    assert "00003.ts reaches beyond that time" in outcome["problems"][1]
    assert not list(live.folder.glob("freshet/rewind.*/c/*.ts*")) and not list(live.folder.glob("segments/0000[12].ts*"))
    assert foreign.exists() and moment in sent_times(clip(live, 0)[1]) and sender.times[0] < spans(live)[0][0] - 3
    live.wait("the log", lambda: "the API has deleted 3 files" in log(live))
    assert "viewers skip" not in log(live)


def the_clock_is_set_back(live):
    """What was recorded before stays before, also for a link that is made afterwards, and after a restart."""
    clocks = Clocks(live, compile_clocks(live.folder), host_lead=7200)
    service = serve(live, access="token")
    sender = Sender(live).start()
    live.wait("the recording", lambda: any(end - start > 4 for start, end in spans(live, API_TOKEN)))
    clocks.set(host_lead=0, server_lead=0)
    step = time.time()
    live.wait("the log", lambda: "the clock was set back by 2 h" in log(live))
    token = live.run(live.program, *"token --service service.json5 --stream c".split()).stdout.decode().strip()
    for _ in range(2):
        live.wait("a new span", lambda: spans(live, API_TOKEN)[-1][1] > step + 12)
        earlier, later, *_ = spans(live, API_TOKEN)
        assert earlier[1] < later[0] < step + 3 and earlier[1] - earlier[0] > 4
        seen = Replay(0, API_TOKEN).read_all()
        assert seen == sorted(seen) and seen[0] < step - 3
        assert min(sent_times(clip(live, 0, token=token)[1])) > step - 1
        seen = sent_times(clip(live, step + 6, step + 8, API_TOKEN)[1])
        assert step + 4 < min(seen) < max(seen) < step + 8.5
        service.terminate()
        service.wait()
        service = serve(live, access="token")
        live.wait("the index", lambda: spans(live, API_TOKEN))
    sender.stop()


def a_header_describes_all_video(live):
    """An encoder changes its size without a pause and without a new PMT."""
    for name, size in [("1.ts", "64x36"), ("2.ts", "128x72")]:
        live.run("ffmpeg", *f"-f lavfi -i testsrc2=s={size}:r=10:d=5 -c:v libx264 -preset ultrafast -g 5".split(),
                 "-output_ts_offset", str(5 * int(name[0])), name)
    (live.folder / "both.ts").write_bytes(b"".join((live.folder / name).read_bytes() for name in ["1.ts", "2.ts"]))
    serve(live)
    assert live.run(live.program, "send", "both.ts", "--to", "udp://127.0.0.1:5004").returncode == 0
    start, _ = live.wait("the recording", lambda: next((each for each in spans(live) if each[1] - each[0] > 8), None))
    for end, entry, heights in [(start + 3, b"avc1", {36}), (None, b"avc3", {36, 72})]:
        movie = clip(live, start, end)[1]
        assert movie[movie.index(b"stsd") + 16:][:4] == entry
        assert {frame["height"] for frame in decode(live, movie)[0]} == heights


def a_slate_is_recorded_for_three_minutes(live):
    """The channel with a `record` keeps all of it."""
    def kinds(name="c"):
        return [span.get("backup", False) for span in json.loads(live.request(f"/api/channels/{name}/spans")[1])["spans"]]

    live.run("ffmpeg", *"-f lavfi -i color=blue:s=96x54 -frames:v 1 slate.png".split())
    sender = Sender(live)
    channel = {"source": "udp://127.0.0.1:5004", "rewind": "1h", "backup": "slate.png"}
    live.serve({"channels": {"c": channel, "d": channel | {"source": "udp://127.0.0.1:5010", "record": RECORD}}})
    live.wait("the slate", lambda: kinds() == [True])
    record(live, 6, sender).stop()
    live.wait("the slate again", lambda: kinds() == [True, False, True])
    assert sender.times[-1] < spans(live)[1][1]
    time.sleep(170)
    live.wait("the pause", lambda: "waits for the source" in log(live))
    time.sleep(15)
    assert 170 < spans(live)[2][1] - spans(live)[2][0] < 190 and kinds("d") == [True]
    assert live.channel("c")["trouble"].endswith("the backup plays") and "nothing is written" not in log(live)
    count = len(sender.times)
    record(live, 8, sender)
    assert kinds() == [True, False, True, False]
    assert set(sender.times[count + 4:count + 10]) <= set(sent_times(clip(live, spans(live)[3][0])[1]))


if __name__ == "__main__":
    sys.exit(main([
        a_clip_is_whole_or_looks_broken, the_api_deletes_before_a_time, the_clock_is_set_back, a_header_describes_all_video,
        a_slate_is_recorded_for_three_minutes,
    ]))
