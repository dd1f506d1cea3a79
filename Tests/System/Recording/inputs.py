#!/usr/bin/env python3
"""Records inputs whose segments fail, whose connections die, and whose picture stands still. usage: inputs.py PROGRAM [CASE...]"""

import functools
import http.server
import pathlib
import queue
import signal
import socket
import sys
import threading
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Protection"))
from gaps import checksums  # noqa: E402
from live import DEADLINE_SECONDS, main  # type: ignore[import]  # noqa: E402
from rewind import log  # type: ignore[attr-defined]  # noqa: E402
from sources import FRAME_RATE, frames_of  # noqa: E402
from stored import freshet, show  # type: ignore[attr-defined]  # noqa: E402

TCP_REPAIR = 19


def ffmpeg(live, line):
    made = live.run("ffmpeg", *line.split())
    assert made.returncode == 0, made.stderr


def picture_times(live, *names):
    times = []
    for name in names:
        done = live.run("ffprobe", *"-v error -select_streams v -show_entries packet=pts_time -of csv=p=0".split(), name)
        times += [float(word.strip(b",")) for word in done.stdout.split()]
    return [each - min(times) for each in sorted(times)]


def a_segment_is_tried_again_and_then_is_a_gap(live):
    failures = {}

    class Handler(http.server.SimpleHTTPRequestHandler):
        def log_message(self, *_):
            pass

        def do_GET(self):
            left = failures.get(self.path, [])
            failure = left.pop() if left else None
            if failure is None:
                super().do_GET()
            elif failure != "closed":
                self.send_error(failure)

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 8099), functools.partial(Handler, directory=live.folder))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    ffmpeg(live, f"-f lavfi -i testsrc2=s=96x64:r={FRAME_RATE} -f lavfi -i sine=r=48000 -t 12 -c:v libx264 -g {FRAME_RATE} "
                 "-preset ultrafast -c:a aac in.mp4")
    ffmpeg(live, "-i in.mp4 -c copy -seg_duration 2 -media_seg_name $RepresentationID$-$Number$.m4s show.mpd")
    ffmpeg(live, "-i in.mp4 -c copy -hls_time 2 -hls_list_size 0 -hls_segment_type fmp4 -hls_segment_filename %d.m4s show.m3u8")
    for name, segment in [("show.mpd", "/0-3.m4s"), ("show.m3u8", "/2.m4s")]:
        for answers, lost in [([503, 404], 0), (["closed"], 0), ([404] * 100, 2)]:
            failures[segment] = list(answers)
            status, said = freshet(live, "record", f"http://127.0.0.1:8099/{name}", "out.mkv", "--overwrite")
            assert len(picture_times(live, "out.mkv")) == (12 - lost) * FRAME_RATE, (name, answers[:2], said)
            assert status == 3 * bool(lost) and ("incomplete: 1 gap" if lost else "is whole") in said.splitlines()[-1], (name, said)


class Camera:
    """Sends `stream` to each client, and then nothing. The kernel forgets the first connection if `dies`, as in a power cut."""

    def __init__(self, live, port, stream, dies):
        self.listener = live.enter_context(socket.create_server(("127.0.0.1", port)))
        self.clients = queue.Queue()
        threading.Thread(target=self.serve, args=[stream, dies], daemon=True).start()

    def serve(self, stream, dies):
        for _ in range(2):
            client = self.listener.accept()[0]
            client.recv(4096)
            client.sendall(b"HTTP/1.0 200 OK\r\nContent-Type: video/mp2t\r\n\r\n" + stream)
            self.clients.put(client)
            if dies:
                time.sleep(1)
                client.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
                client.close()


def a_dead_connection_is_opened_again(live):
    """A still screen is as silent as a dead camera, and keeps its connection."""
    show(live, "both.ts", 8)
    ffmpeg(live, "-i both.ts -an -c copy video.ts")
    jobs = [("both.ts", True, ["record", "a.ts", "--stay"]), ("video.ts", True, ["record", "b.ts", "--stay"]),
            ("both.ts", True, ["send", "--to", "udp://127.0.0.1:5004", "--reconnect"]),
            ("both.ts", True, ["send", "--to", "udp://127.0.0.1:5006", "--backup", "both.ts"]),
            ("video.ts", False, ["record", "c.ts", "--stay"])]
    cameras = [Camera(live, 8100 + number, (live.folder / job[0]).read_bytes(), job[1]) for number, job in enumerate(jobs)]
    for number, (_, _, words) in reversed(list(enumerate(jobs))):
        live.start(live.program, words[0], f"http://127.0.0.1:{8100 + number}/live.ts", *words[1:])
        live.enter_context(cameras[number].clients.get(timeout=DEADLINE_SECONDS))
    for camera in cameras[:-1]:
        camera.clients.get(timeout=DEADLINE_SECONDS)
    assert cameras[-1].clients.empty(), log(live)


def a_still_screen_keeps_its_length(live):
    """Nothing is written for 20 s, as by a screen recorder that leaves out equal pictures."""
    ffmpeg(live, f"-f lavfi -i testsrc2=s=96x64:r={FRAME_RATE} -t 24 -vf select=lt(t\\,2)+gte(t\\,22) -fps_mode passthrough "
                 f"-c:v libx264 -preset ultrafast -g {FRAME_RATE} in.mkv")
    ffmpeg(live, "-i in.mkv -c copy in.ts")
    times = picture_times(live, "in.mkv")

    def compare(name):
        got = picture_times(live, name)
        assert len(got) == len(times) and all(abs(a - b) < 0.1 for a, b in zip(got, times, strict=True)), (name, len(got), got[-1])

    for source in "in.mkv", "in.ts":
        for name in "out.ts", "out.mkv", "out.mp4":
            status, said = freshet(live, "record", source, name, "--overwrite")
            assert status == 0 and "is whole" in said, (source, name, said)
            compare(name)
        assert freshet(live, "check", source)[0] == 0
    assert freshet(live, "record", "in.ts", "r/%d.ts", "--segment", "1s", "--index", "r/i.csv")[0] == 0
    assert "plays for 0:00:24" in freshet(live, "check", "r")[1]

    # The same in real time, from Freshet's sender and from another one.
    recorders = [live.start(live.program, "record", url, name) for url, name in
                 [("rtp://127.0.0.1:5004", "sent.mkv"), ("rtp://127.0.0.1:5006", "passed.mp4"), ("udp://127.0.0.1:5008", "raw.mkv")]]
    live.wait("the recorders", lambda: all(f":{port:04X} " in pathlib.Path("/proc/net/udp").read_text() for port in (5004, 5006, 5008)))
    for source, port in ("in.mkv", 5004), ("in.ts", 5006):
        live.start(live.program, "send", source, "--to", f"rtp://127.0.0.1:{port}")
    start = time.monotonic()
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        for frame, due in zip(frames_of((live.folder / "in.ts").read_bytes()), times, strict=True):
            time.sleep(max(0, start + due - time.monotonic()))
            for offset in range(0, len(frame), 1316):
                link.sendto(frame[offset:offset + 1316], ("127.0.0.1", 5008))
    live.wait("the end", lambda: len(checksums(live.folder / "raw.mkv")[0]) >= len(times) - FRAME_RATE)
    recorders[2].send_signal(signal.SIGINT)
    assert [recorder.wait(DEADLINE_SECONDS) for recorder in recorders] == [0, 0, 0]
    for name in "sent.mkv", "passed.mp4", "raw.mkv":
        assert f"{name} is whole" in log(live)
        compare(name)


if __name__ == "__main__":
    sys.exit(main([a_segment_is_tried_again_and_then_is_a_gap, a_dead_connection_is_opened_again, a_still_screen_keeps_its_length]))
