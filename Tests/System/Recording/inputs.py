#!/usr/bin/env python3
"""Records inputs whose segments fail, whose connections die, or that stand still. usage: inputs.py PROGRAM [CASE...]"""

import functools
import http.server
import pathlib
import queue
import re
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
from stored import freshet, picture_times, show  # type: ignore[attr-defined]  # noqa: E402

TCP_REPAIR = 19


def ffmpeg(live, line):
    made = live.run("ffmpeg", *line.split())
    assert made.returncode == 0, made.stderr


class Origin(http.server.SimpleHTTPRequestHandler):
    """Serves a folder. `faults` has the answers that a path gets first: a status, or the name of a fault."""

    protocol_version = "HTTP/1.1"
    faults: dict[str, list[int | str | None]] = {}
    needs_cookie = False

    @classmethod
    def start(cls, live):
        cls.faults, cls.needs_cookie = {}, False
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(cls, directory=live.folder))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"http://127.0.0.1:{server.server_port}"

    def log_message(self, *_):
        pass

    def end_headers(self):
        if self.path == "/init.mp4":
            self.send_header("Set-Cookie", "pass=1; path=/")
        super().end_headers()

    def do_GET(self):
        self.close_connection = True
        left = self.faults.get(self.path, [])
        fault = left.pop() if left else None
        if self.needs_cookie and self.path.endswith(".m4s") and "pass=1" not in self.headers.get("Cookie", ""):
            fault = 403
        if fault is None:
            return super().do_GET()
        if isinstance(fault, int):
            return self.send_error(fault)
        if fault == "closed":
            return
        whole = pathlib.Path(self.translate_path(self.path)).read_bytes()
        page = b"<html><body>Please come back later.</body></html>"
        body = {"empty": b"", "page": page}.get(fault, whole[:len(whole) // 2])
        self.send_response(200)
        length = len(whole if fault == "broken" else body)
        self.send_header(*("Transfer-Encoding", "chunked") if fault == "chunks" else ("Content-Length", length))
        self.end_headers()
        self.wfile.write(b"%x\r\n%s\r\n" % (len(body), body) if fault == "chunks" else body)


def make_manifests(live):
    """Twelve seconds, in segments of two."""
    ffmpeg(live, f"-f lavfi -i testsrc2=s=96x64:r={FRAME_RATE} -f lavfi -i sine=r=48000 -t 12 -c:v libx264 -g {FRAME_RATE} "
                 "-preset ultrafast -c:a aac in.mp4")
    ffmpeg(live, "-i in.mp4 -c copy -seg_duration 2 -media_seg_name $RepresentationID$-$Number$.m4s show.mpd")
    ffmpeg(live, "-i in.mp4 -c copy -seg_duration 2 -use_timeline 0 -media_seg_name n$RepresentationID$-$Number$.m4s n.mpd")
    hls = "-i in.mp4 -c copy -hls_time 2 -hls_list_size 0"
    ffmpeg(live, f"{hls} -hls_segment_type fmp4 -hls_segment_filename %d.m4s show.m3u8")
    ffmpeg(live, f"{hls} -hls_segment_filename %d.ts ts.m3u8")


def record(live, url, *options):
    """The exit status, the last line, and how many seconds of pictures were written."""
    status, said = freshet(live, "record", url, "out.mkv", "--overwrite", *options)
    return status, said.splitlines()[-1], len(picture_times(live, "out.mkv")) / FRAME_RATE


def a_segment_is_tried_again_and_then_is_a_gap(live):
    origin = Origin.start(live)
    make_manifests(live)
    usual = [([503, 404], 0), (["closed"], 0), ([404] * 100, 2)]
    more = [(["empty", "page"], 0), (["chunks"], 0), (["page"] * 100, 2)]
    for name, segment, trials in [("show.mpd", "/0-3.m4s", usual), ("show.m3u8", "/2.m4s", usual + more),
                                  ("ts.m3u8", "/5.ts", more)]:
        for answers, lost in trials:
            Origin.faults = {segment: list(answers)}
            status, line, seconds = record(live, f"{origin}/{name}")
            assert (status, seconds) == (3 * bool(lost), 12 - lost), (name, answers[:2], line, seconds)
            assert ("incomplete: 1 gap" if lost else "is whole") in line, (name, answers[:2], line)


def a_manifest_is_whole_only_with_all_of_it(live):
    origin = Origin.start(live)
    make_manifests(live)
    assert record(live, f"{origin}/n.mpd") == (0, "freshet: out.mkv is whole", 12)
    assert record(live, f"{origin}/show.m3u8", "--start", "6") == (0, "freshet: out.mkv is whole", 6)
    # The rest is recorded after a segment that is damaged for good.
    for name, segment, fault in [("show.m3u8", "/2.m4s", "half"), ("show.mpd", "/0-3.m4s", "empty"),
                                 ("show.mpd", "/0-3.m4s", "page")]:
        Origin.faults = {segment: [fault] * 100}
        status, line, seconds = record(live, f"{origin}/{name}")
        assert status == 3 and "1 gap" in line and 10 <= seconds < 12, (name, line, seconds)
    Origin.faults = {"/2.m4s": ["half"]}
    assert record(live, f"{origin}/show.m3u8") == (0, "freshet: out.mkv is whole", 12)
    manifest = (live.folder / "show.mpd").read_text()
    (live.folder / "two.mpd").write_text(re.sub("(?s)<Period.*</Period>", r"\g<0>\g<0>", manifest))
    Origin.faults = {}
    status, said = freshet(live, "record", f"{origin}/two.mpd", "two.mkv")
    assert status == 1 and "several periods" in said and not (live.folder / "two.mkv").exists(), said
    # The audio goes on while the video lacks a segment.
    Origin.faults = {"/0-3.m4s": [404] * 100}
    status, line, _ = record(live, f"{origin}/show.mpd", "--duration", "10s")
    assert status == 3 and re.search(r"1 gap.* at 0:00:0[34] for (1\.9|2\.[01]) s", line), line
    ffmpeg(live, "-i in.mp4 -c copy -seg_duration 2 -hls_playlist 1 -init_seg_name i$RepresentationID$.m4s apart.mpd")
    Origin.faults = {}
    assert record(live, f"{origin}/master.m3u8") == (0, "freshet: out.mkv is whole", 12)
    Origin.faults = {"/media_1.m3u8": [404] * 100}
    assert record(live, f"{origin}/master.m3u8")[0] == 3
    Origin.faults = {"/media_1.m3u8": ["broken"]}
    status, said = freshet(live, "record", f"{origin}/master.m3u8", "broken.mkv")
    assert status == 1 and "a playlist is cut short" in said, said
    Origin.faults, Origin.needs_cookie = {}, True
    assert record(live, f"{origin}/show.m3u8") == (0, "freshet: out.mkv is whole", 12)


def a_playlist_may_be_spliced_or_start_again(live):
    origin = Origin.start(live)
    make_manifests(live)

    def publish(name, first, entries):
        lines = [each if isinstance(each, str) else f"#EXTINF:2,\n{each}.ts" for each in entries]
        head = f"#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:{first}\n"
        (live.folder / "next").write_text(head + "\n".join(lines) + "\n")
        (live.folder / "next").rename(live.folder / name)

    publish("spliced.m3u8", 0, [0, 1, "#EXT-X-DISCONTINUITY", 4, 5, "#EXT-X-ENDLIST"])
    assert record(live, f"{origin}/spliced.m3u8") == (0, "freshet: out.mkv is whole", 8)
    publish("hole.m3u8", 0, [0, 1, 4, 5, "#EXT-X-ENDLIST"])
    assert record(live, f"{origin}/hole.m3u8")[0] == 3

    def restart(name, former, later, status):
        notices = log(live).count("has started again")
        publish("live.m3u8", 100, former)
        recorder = live.start(live.program, "record", f"{origin}/live.m3u8", name, "--timeout", "10min")
        live.wait("the recording", lambda: checksums(live.folder / name)[0])
        publish("live.m3u8", 0, later)
        count = 2 * FRAME_RATE * len(former + later)
        live.wait("the new segments", lambda: len(checksums(live.folder / name)[0]) > count - 4 * FRAME_RATE)
        publish("live.m3u8", 0, [*later, "#EXT-X-ENDLIST"])
        assert recorder.wait(DEADLINE_SECONDS) == status and log(live).count("has started again") > notices, log(live)
        assert f"{name} is {'incomplete: 1 gap' if status else 'whole'}" in log(live), log(live)
        assert len(picture_times(live, name)) == count

    # A live playlist is otherwise joined three segments before its end.
    restart("on.ts", [0, 1], [2, 3, 4, 5], 0)
    restart("on.mkv", [0, 1], [2, 3, 4, 5], 0)
    restart("skipped.ts", [0, 1], [3, 4, 5], 3)
    restart("again.ts", [3, 4, 5], [0, 1, 2], 3)


def live_dash_repeats_nothing(live):
    origin = Origin.start(live)
    ffmpeg(live, f"-f lavfi -i testsrc2=s=96x64:r={FRAME_RATE} -f lavfi -i sine=r=48000 -t 40 -c:v libx264 -g {FRAME_RATE} "
                 "-preset ultrafast -c:a aac in.mp4")
    live.start("ffmpeg", *"-v quiet -re -i in.mp4 -c copy -seg_duration 2 -window_size 5 -use_timeline 0 live.mpd".split())
    live.wait("some segments", (live.folder / "chunk-stream1-00004.m4s").exists)
    status, line, seconds = record(live, f"{origin}/live.mpd", "--duration", "10s")
    pictures = checksums(live.folder / "out.mkv")[0]
    assert len(set(pictures)) == len(pictures) and (status, round(seconds)) == (0, 10), (line, seconds)


def an_end_in_order_is_told_from_a_break(live):
    origin = Origin.start(live)
    make_manifests(live)
    ffmpeg(live, "-i in.mp4 -c copy in.ts")
    # It breaks between two packets.
    stream = (live.folder / "in.ts").read_bytes()
    (live.folder / "in.ts").write_bytes(stream[:len(stream) // 376 * 376])
    Origin.faults = {"/in.ts": ["chunks"]}
    status, said = freshet(live, "record", f"{origin}/in.ts", "chunks.ts")
    assert status == 3 and "last chunk" in said, said

    # A live playlist stays on its server when it has ended.
    ended = (live.folder / "ts.m3u8").read_text()
    (live.folder / "live.m3u8").write_text(ended[:ended.rindex("#EXTINF")])
    recorder = live.start(live.program, "record", f"{origin}/live.m3u8", "stay.ts", "--stay")
    live.wait("the recording", lambda: (live.folder / "stay.ts").exists() and (live.folder / "stay.ts").stat().st_size)
    (live.folder / "ts.m3u8").rename(live.folder / "live.m3u8")
    live.wait("the end", lambda: "has ended" in log(live))
    later = Origin.faults["/live.m3u8"] = [None] * 6
    live.wait("further requests", lambda: not later)
    recorder.send_signal(signal.SIGINT)
    assert recorder.wait(DEADLINE_SECONDS) == 0 and "stay.ts is whole" in log(live), log(live)
    assert len(picture_times(live, "stay.ts")) == 8 * FRAME_RATE

    def by_srt(port, options, sign, verdict):
        name = f"{port}.ts"
        recorder = live.start(live.program, "record", f"srt://127.0.0.1:{port}?mode=listener", name, *options)
        live.wait("the listener", lambda: f":{port:04X} " in pathlib.Path("/proc/net/udp").read_text())
        endings = log(live).count("has ended")
        sender = live.start("ffmpeg", *f"-v quiet -re -i in.mp4 -c copy -f mpegts srt://127.0.0.1:{port}?linger=2".split())
        live.wait("the stream", lambda: (live.folder / name).exists() and (live.folder / name).stat().st_size)
        sender.send_signal(sign)
        if options:
            live.wait("the end", lambda: log(live).count("has ended") > endings)
            time.sleep(2)
            recorder.send_signal(signal.SIGINT)
        assert recorder.wait(DEADLINE_SECONDS) == (0 if options else 3) and f"{name} {verdict}" in log(live), log(live)

    by_srt(9000, ["--stay"], signal.SIGINT, "is whole")
    by_srt(9002, [], signal.SIGKILL, "is incomplete")


def a_relay_tells_a_pause_from_an_outage(live):
    """Each relay has a recorder. The source ends in order and starts again, and later it is killed and starts again."""
    show(live, "short.ts", 3)
    show(live, "long.ts", 30)
    group = "rtp://239.1.1.1:5004"
    live.run("ip", "link", "set", "lo", "multicast", "on")
    live.run("ip", "route", "add", "224.0.0.0/4", "dev", "lo")
    relays = [["relay", "--stay"], ["relay", "--stay", "--transcode", "all"], ["send", "--reconnect"]]
    ports = [6000 + 10 * number for number in range(len(relays))]
    files = [live.folder / f"{port}.ts" for port in ports]
    recorders = [live.start(live.program, "record", f"rtp://127.0.0.1:{port}", f"{port}.ts") for port in ports]
    for (command, *options), port in zip(relays, ports, strict=True):
        live.start(live.program, command, group, "--to", f"rtp://127.0.0.1:{port}", *options)
    sockets = pathlib.Path("/proc/net/udp")
    live.wait("the relays", lambda: sockets.read_text().count(":138C ") >= len(relays))
    live.wait("the recorders", lambda: all(f":{port:04X} " in sockets.read_text() for port in ports))

    def send_some():
        time.sleep(3)
        counts = [len(each) for each in checksums(*files)]
        sender = live.start(live.program, "send", "long.ts", "--to", group)
        live.wait("the stream", lambda: all(len(now) > count + 4 * FRAME_RATE
                                            for now, count in zip(checksums(*files), counts, strict=True)))
        return sender

    assert freshet(live, "send", "short.ts", "--to", group)[0] == 0
    send_some().kill()
    send_some()
    for recorder, file in zip(recorders, files, strict=True):
        recorder.send_signal(signal.SIGINT)
        assert recorder.wait(DEADLINE_SECONDS) == 0
        said = freshet(live, "check", file.name)[1]
        assert re.findall("^(pause|gap) at .* for [2-9]", said, re.MULTILINE) == ["pause", "gap"], said
        assert "incomplete: 1 gap" in said, said


class Camera:
    """Sends `stream` to each client, and then nothing. If it `dies`, the kernel forgets the first connection."""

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
    ffmpeg(live, f"-f lavfi -i testsrc2=s=96x64:r={FRAME_RATE} -t 24 -vf select=lt(t\\,2)+gte(t\\,22) "
                 f"-fps_mode passthrough -c:v libx264 -preset ultrafast -g {FRAME_RATE} in.mkv")
    ffmpeg(live, "-i in.mkv -c copy in.ts")
    times = picture_times(live, "in.mkv")

    def compare(name):
        got = picture_times(live, name)
        assert len(got) == len(times), (name, len(got))
        assert all(abs(a - b) < 0.1 for a, b in zip(got, times, strict=True)), (name, got[-1])

    for source in "in.mkv", "in.ts":
        for name in "out.ts", "out.mkv", "out.mp4":
            status, said = freshet(live, "record", source, name, "--overwrite")
            assert status == 0 and "is whole" in said, (source, name, said)
            compare(name)
        assert freshet(live, "check", source)[0] == 0
    for number, (source, kind) in enumerate([("in.ts", "ts"), ("in.mkv", "ts"), ("in.mkv", "mkv"), ("in.mkv", "mp4")]):
        folder = f"r{number}"
        options = ["--segment", "1s", "--index", f"{folder}/i.csv"]
        assert freshet(live, "record", source, f"{folder}/%02d.{kind}", *options)[0] == 0
        assert "plays for 0:00:24" in freshet(live, "check", folder)[1], (source, kind)
        assert freshet(live, "record", folder, "joined.mkv", "--overwrite") == (0, "freshet: joined.mkv is whole\n")
        compare("joined.mkv")
    ffmpeg(live, "-i in.mkv -f lavfi -i sine=d=24 -c:v copy talk.ts")
    status, said = freshet(live, "record", "talk.ts", "late.mkv", "--start", "23")
    assert status == 0 and len(picture_times(live, "late.mkv")) == FRAME_RATE, said

    # The same in real time, from Freshet's sender and from another one.
    outputs = {"rtp://127.0.0.1:5004": "sent.mkv", "rtp://127.0.0.1:5006": "passed.mp4", "udp://127.0.0.1:5008": "raw.mkv"}
    recorders = [live.start(live.program, "record", url, name) for url, name in outputs.items()]
    sockets = pathlib.Path("/proc/net/udp")
    live.wait("the recorders", lambda: all(f":{port:04X} " in sockets.read_text() for port in (5004, 5006, 5008)))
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
    sys.exit(main([a_segment_is_tried_again_and_then_is_a_gap, a_manifest_is_whole_only_with_all_of_it,
                   a_playlist_may_be_spliced_or_start_again, live_dash_repeats_nothing,
                   an_end_in_order_is_told_from_a_break, a_relay_tells_a_pause_from_an_outage,
                   a_dead_connection_is_opened_again, a_still_screen_keeps_its_length]))
