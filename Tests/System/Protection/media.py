#!/usr/bin/env python3
"""Checks with real media what a closed channel gives away, and what its operator is told. usage: media.py PROGRAM [CASE...]

The private meeting is red and has a tone. The public talk is blue and silent."""

import array
import contextlib
import pathlib
import re
import socket
import sys
import threading
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Media"))
from browser_feed import BrowserFeed  # type: ignore[import]  # noqa: E402
from live import DEADLINE_SECONDS, URL, main  # noqa: E402
from service import API_TOKEN  # noqa: E402

TONE = "sine=r=48000"
OUTPUTS = {"access": "token", "peers": True, "renditions": ["48p:50k"], "tree": True, "listen": "127.0.0.1:7400",
           "cache": "cache", "serve": "127.0.0.1:7410"}
PORTS = {"rtmp": 1935, "srt": 8890}


class Audience:
    """A viewer on each output of the channel c, who writes files whose names begin with `prefix`."""

    def __init__(self, live, prefix, token=""):
        self.live = live
        self.prefix = prefix
        self.segments = []
        self.query = f"?token={token}" if token else ""
        for path in ["stream.ts", "stream.mp4", "48p/stream.ts"]:
            self.fetch(path)
        for path in ["index.m3u8", "48p/index.m3u8"]:
            threading.Thread(target=self.follow, args=[path], daemon=True).start()
        url = "srt://127.0.0.1:8890?streamid=read:c" + (f":{token}" if token else "")
        live.start("srt-live-transmit", "-q", url, "file://con", output=f"{prefix}-srt")
        self.feed = BrowserFeed("off", self.query)
        self.feed.wants_start = token in ("", API_TOKEN)
        threading.Thread(target=self.feed.read, daemon=True).start()

    def name(self, path):
        return f"{self.prefix}-{path.replace('/', '-')}".removesuffix(".m3u8")

    def fetch(self, path):
        url = f"{URL}/c/{path}{self.query}"
        self.live.start("curl", "-sfN", "--retry", "5", "--retry-all-errors", url, output=self.name(path))

    def follow(self, path):
        seen = set()
        with open(self.live.folder / self.name(path), "wb", 0) as file, contextlib.suppress(OSError):
            for _ in range(200):
                playlist = self.live.request(f"/c/{path}{self.query}")[1].decode()
                for segment in [name for name in re.findall(r"segment-\S+", playlist) if name not in seen]:
                    seen.add(segment)
                    url = f"/c/{path.removesuffix('index.m3u8')}{segment}"
                    self.segments.append(url.partition("?")[0])
                    file.write(self.live.run("curl", "-sf", URL + url).stdout)
                time.sleep(0.5)

    def join_tree(self, token="", publish=lambda: None):
        url = self.live.wait("the tree", lambda: self.live.channel("c").get("join"))
        url = re.sub(r"&token=[^&]*", "", url) + f"&token={token}" if token else url
        self.live.start(self.live.program, "watch", url, "--stay", output=f"{self.prefix}-tree")
        self.live.start(self.live.program, "watch", url, "--stay", "--quality", "48p", output=f"{self.prefix}-tree-48p")
        publish()
        self.live.wait("the cache", lambda: self.size("tree") > 50_000)
        if token:
            return
        self.live.start(self.live.program, "watch", url, "--from", "start", output=f"{self.prefix}-cache")

    def size(self, name):
        return (self.live.folder / f"{self.prefix}-{name}").stat().st_size

    def files(self):
        for index, tracks in enumerate(list(self.feed.runs)):
            for kind, data in zip(["video", "audio"], tracks, strict=True):
                (self.live.folder / f"{self.prefix}-feed-{index}-{kind}").write_bytes(bytes(data))
        return sorted(self.live.folder.glob(f"{self.prefix}-*"))

    def await_media(self):
        self.live.wait(f"media for {self.prefix}", lambda: self.feed.runs and all(
            path.stat().st_size > 10_000 for path in self.files() if "-feed-" not in path.name))

    def check_is_public(self):
        self.await_media()
        for path in self.files():
            pixels = self.live.run("ffmpeg", "-i", path, *"-an -vf scale=1:1 -f rawvideo -pix_fmt rgb24 -".split()).stdout
            colours = {"red" if red > blue + 50 else "blue" for red, blue in zip(pixels[::3], pixels[2::3], strict=True)}
            assert colours == (set() if path.name.endswith("audio") else {"blue"}), f"{path.name} shows {colours}"
            samples = array.array("h", self.live.run("ffmpeg", "-i", path, *"-vn -f s16le -".split()).stdout)
            assert max(samples, default=0) < 500, f"{path.name} has the meeting's sound"


def publish(live, clip):
    return live.start("ffmpeg", "-v", "error", "-re", "-i", clip, "-c", "copy", "-f", "flv", "rtmp://127.0.0.1/c/key")


def opening_after_a_meeting(live):
    meeting, talk = live.clip("meeting.flv", "red", 11, TONE), live.clip("talk.flv", "blue", 90)
    live.serve({"publish": PORTS, "channels": {"c": {"source": "publish", "publish-key": "key"} | OUTPUTS}})
    publisher = publish(live, meeting)
    invited = Audience(live, "invited", API_TOKEN)
    publisher.wait()
    invited.await_media()
    segments = list(invited.segments)
    live.change("c", {"access": "open"})
    assert {live.request(path)[0] for path in segments} == {404}, "a segment of the meeting is served"
    public = Audience(live, "public")
    sizes = {name: invited.size(name) for name in ["stream.ts", "stream.mp4", "srt"]}
    publish(live, talk)
    public.join_tree()
    public.check_is_public()
    assert all(invited.size(name) > size for name, size in sizes.items()), "an invited viewer was disconnected"


def a_new_link_after_a_meeting(live):
    """Its viewers come between the two meetings, and get only the second."""
    meeting, talk = live.clip("meeting.flv", "red", 11, TONE), live.clip("talk.flv", "blue", 90)
    live.serve({"publish": PORTS, "channels": {"c": {"source": "publish", "publish-key": "key"} | OUTPUTS}})
    publisher = publish(live, meeting)
    invited = Audience(live, "invited", API_TOKEN)
    publisher.wait()
    invited.await_media()
    segments = list(invited.segments)
    # A token's time has whole seconds.
    time.sleep(2)
    token = live.run(live.program, *"token --service service.json5 --stream c".split()).stdout.decode().strip()
    assert {live.request(f"{path}?token={token}")[0] for path in segments} == {404}, "a segment of the meeting is served"
    later = Audience(live, "later", token)
    live.wait("the end of the meeting", lambda: live.channel("c")["state"] == "waiting")
    # A tree gives each new member what it has of the last 4 s.
    time.sleep(3)
    later.join_tree(token, publish=lambda: publish(live, talk))
    later.check_is_public()
    assert "can fetch all that its cache keeps" in (live.folder / "log").read_text()


def send(datagrams, seconds, port=5004, host="127.0.0.1"):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
        start = time.monotonic()
        for index, datagram in enumerate(datagrams):
            time.sleep(max(0, start + seconds * index / len(datagrams) - time.monotonic()))
            sender.sendto(datagram, (host, port))


def datagrams_of(data):
    return [data[start:start + 1316] for start in range(0, len(data), 1316)]


def opening_while_live(live):
    meeting, talk = live.clip("meeting.ts", "red", 10, TONE), live.clip("talk.ts", "blue", 90)
    live.clip("slate.ts", "blue", 5)
    channel = {"source": "udp://127.0.0.1:5004", "latency": "2s", "backup": "slate.ts"} | OUTPUTS
    del channel["renditions"]
    api = {"token": API_TOKEN, "folders": str(live.folder)}
    live.serve({"api": api, "publish": PORTS, "channels": {"c": channel}})
    send(datagrams_of(meeting.read_bytes()), 10)
    live.change("c", {"access": "open", "renditions": OUTPUTS["renditions"]})
    threading.Thread(target=send, args=[datagrams_of(talk.read_bytes()), 90], daemon=True).start()
    public = Audience(live, "public")
    public.join_tree()
    public.check_is_public()


def opening_while_a_new_source_is_held(live):
    """A receiver holds the first packets of a source until it has enough of them."""
    meeting, talk = live.clip("meeting.ts", "red", 1), live.clip("talk.ts", "blue", 30)
    live.serve({"channels": {"c": {"source": "udp://127.0.0.1:5004", "access": "token"}}})
    with socket.socket(type=socket.SOCK_DGRAM) as sender:
        for datagram in datagrams_of(meeting.read_bytes())[:3]:
            sender.sendto(datagram, ("127.0.0.1", 5004))
        live.change("c", {"access": "open"})
        live.start("curl", "-sfN", f"{URL}/c/stream.ts", output="public")
        for datagram in datagrams_of(talk.read_bytes())[:100]:
            time.sleep(0.3 if (live.folder / "public").stat().st_size == 0 else 0)
            sender.sendto(datagram, ("127.0.0.1", 5004))
    seen = live.wait("the talk", (live.folder / "public").read_bytes)
    assert meeting.read_bytes()[2632:2820] not in seen


def opening_with_another_source(live):
    live.clip("meeting.ts", "red", 30, TONE)
    talk = live.clip("talk.ts", "blue", 90)
    api = {"token": API_TOKEN, "folders": str(live.folder)}
    live.serve({"api": api, "publish": PORTS, "channels": {"c": {"source": "meeting.ts", "loop": True} | OUTPUTS}})
    Audience(live, "invited", API_TOKEN).await_media()
    live.change("c", {"access": "open", "source": str(talk)})
    public = Audience(live, "public")
    public.join_tree()
    public.check_is_public()


def turning_the_only_output_off_and_on(live):
    live.clip("show.ts", "red", 10)
    live.serve({"channels": {"c": {"source": "show.ts", "loop": True}}})
    for name in ["before", "after"]:
        viewer = live.start("curl", "-sfN", f"{URL}/c/stream.ts", output=name)
        live.wait(f"the stream {name}", lambda name=name: (live.folder / name).stat().st_size > 10_000)
        live.change("c", {"http": False})
        viewer.wait(DEADLINE_SECONDS)
        assert live.request("/c/stream.ts")[0] == 404
        live.change("c", {"http": None})


def groups_that_no_setting_names(live):
    clip = live.clip("show.ts", "red", 10)
    urls = [f"rtp://239.77.1.{number}:5004" for number in range(4)]
    live.start(live.program, "send", clip, "--loop", "--to", urls[0], "--sdp", "open.sdp")
    live.start(live.program, "send", clip, "--loop", "--to", urls[1], "--sdp", "without-suffix")
    live.start(live.program, "send", clip, "--loop", "--to", urls[2])
    (live.folder / "list.m3u").write_text(f"#EXTM3U\n{urls[2]}\n")
    live.start(live.program, "send", clip, "--loop", "--to", urls[3], "--name", "tree")
    join = live.wait("the tree", lambda: re.search(r"freshet://\S+", (live.folder / "log").read_text()))[0]
    live.wait("the SDP files", lambda: all((live.folder / name).exists() for name in ["open.sdp", "without-suffix"]))
    sources = {"open": "open.sdp", "described": "without-suffix", "listed": "list.m3u", "member": join}
    live.serve({"udpxy": {"groups": "239.77.0.0/16"}, "channels": sources})
    paths = [url.replace("rtp://", "/rtp/") for url in urls]
    for name, path in zip(sources, paths, strict=True):
        live.wait(name, lambda name=name: live.channel(name)["state"] == "running")
        if name == "member":
            live.wait("multicast", lambda: live.channel("member")["statistics"].get("receivedByGroup"))
        assert live.request(path)[0] == 200, path
        if name != "open":
            live.change(name, {"access": "token"})
            assert live.request(path)[0] == 401, path
            assert live.request(paths[0])[0] == 200, "the group of an open channel is refused"
            live.change(name, {"access": "open"})


def scrambled(data, pids):
    packets = [bytearray(data[start:start + 188]) for start in range(0, len(data), 188)]
    for packet in packets:
        if (packet[1] & 0x1F) << 8 | packet[2] in pids and packet[3] & 0x10:
            start = 5 + packet[4] if packet[3] & 0x20 else 4
            packet[3] |= 0x80
            packet[start:] = bytes(byte ^ 0x5A for byte in packet[start:])
    return b"".join(packets)


def a_scrambled_source_is_trouble(live):
    data = live.clip("show.ts", "red", 90).read_bytes()
    live.clip("slate.ts", "blue", 5)
    part = len(data) // 188 // 18 * 188
    cases = [(pids, backup) for pids in [(0x100, 0x101), (0x100,)] for backup in [False, "slate.ts"]]
    channels = {f"c{index}": {"source": f"udp://127.0.0.1:{5004 + 10 * index}", "backup": backup}
                for index, (_, backup) in enumerate(cases)}
    live.serve({"channels": channels})
    for index, (pids, _) in enumerate(cases):
        stream = data[:part] + scrambled(data[part:5 * part], pids) + data[5 * part:]
        threading.Thread(target=send, args=[datagrams_of(stream), 90, 5004 + 10 * index], daemon=True).start()
    for name in channels:
        live.wait(f"trouble in {name}", lambda name=name: "scrambled" in live.channel(name)["trouble"])
    for name in ["c1", "c3"]:
        live.wait(f"the backup of {name}", lambda name=name: "backup plays" in live.channel(name)["trouble"])
    for name in channels:
        live.wait(f"the end of it in {name}", lambda name=name: live.channel(name)["trouble"] == "")


def only_an_unexpected_end_is_trouble(live):
    clip = live.clip("show.flv", "red", 60)
    live.serve({"publish": PORTS, "channels": {"c": {"source": "publish", "publish-key": "key"}}})
    for is_orderly in [True, False]:
        publisher = publish(live, clip)
        live.wait("the stream", lambda: live.channel("c")["state"] == "running")
        publisher.terminate() if is_orderly else publisher.kill()
        live.wait("its end", lambda: live.channel("c")["state"] == "waiting")
        channel = live.channel("c")
        assert (channel["trouble"], channel["error"]) == ("" if is_orderly else "the source is lost", ""), channel


def check_names_what_needs_a_restart(live):
    def warnings():
        said = live.run(live.program, "check", "service.json5").stderr.decode()
        return re.findall(r"(\S+) differs from the running", said)

    service = live.serve({"channels": {}})
    live.write({"channels": {"a": "udp://127.0.0.1:5004"}, "clients": 5, "listen": 8081})
    assert warnings() == []
    live.write({"threads": 3, "api": {"state-file": False}})
    assert warnings() == ["threads", "api.state-file"]
    service.kill()
    service.wait()
    assert warnings() == []


if __name__ == "__main__":
    sys.exit(main([
        opening_after_a_meeting, a_new_link_after_a_meeting, opening_while_live, opening_while_a_new_source_is_held,
        opening_with_another_source, turning_the_only_output_off_and_on, groups_that_no_setting_names,
        a_scrambled_source_is_trouble, only_an_unexpected_end_is_trouble, check_names_what_needs_a_restart,
    ]))
