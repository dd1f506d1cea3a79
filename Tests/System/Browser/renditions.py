#!/usr/bin/env python3
"""Checks one case of renditions, on links that `tc tbf` slows in the network of company.py. Run it by `unshare -Urnm`.

  renditions.py PROGRAM CASE

Ends with status 1, and says what it has waited for, when a condition stays false. Ends with status 75 when only timing
checks have failed.
"""
import json
import os
import re
import signal
import subprocess
import sys
from itertools import pairwise

sys.dont_write_bytecode = True
from company import API_TOKEN, GATEWAY, Company, shell  # noqa: E402

RENDITIONS = "120p:500k,90p:150k"
# A switch in the data centre that sends a group only to the ports that have joined it.
SWITCH = """
ip link add switch type bridge mcast_snooping 1 mcast_querier 1 mcast_query_response_interval 100
ip addr add 10.9.0.1/24 dev switch; ip link set switch up
for host in 2 3; do
    ip netns add m$host; ip link add port$host type veth peer name e0 netns m$host
    ip link set port$host master switch up; bridge link set dev port$host fastleave on mcast_flood off
    ip -n m$host link set lo up; ip -n m$host addr add 10.9.0.$host/24 dev e0; ip -n m$host link set e0 up
    ip -n m$host route add default via 10.9.0.1
done
"""


def clip(company):
    """Numbered pictures of 320x180 with noise and B-frames, at 1.2 Mbit/s; and a tone. It lasts 300 seconds."""
    part, path = (os.path.join(company.folder, name) for name in ("part.mkv", "show.ts"))
    bars = "color=s=16x2:r=25,format=gray,geq=lum='255*mod(floor(N/pow(2,X)),2)',scale=320:88:flags=neighbor,setsar=1"
    shell(f"""ffmpeg -v error -nostdin -f lavfi -i "{bars}[a];color=gray:s=320x92:r=25,format=gray,noise=c0s=40:c0f=t[b];\
        [a][b]vstack,format=yuv420p" -f lavfi -i sine=r=48000 -t 100 -c:v libx264 -preset ultrafast -bf 2 -g 25 -b:v 1200k \
        -maxrate 1200k -bufsize 600k -c:a aac -aac_coder fast -ac 1 -b:a 32k '{part}'
        ffmpeg -v error -nostdin -stream_loop 2 -i '{part}' -c copy -pes_payload_size 0 '{path}'""")
    return path


def limit(link, rate):
    """Slows `link` to `rate`; without one, lifts the limit."""
    shell(f"tc qdisc replace dev {link} root tbf rate {rate} burst 8k latency 150ms" if rate else
          f"tc qdisc del dev {link} root")


class Viewer:
    """A process that writes a recording and statistics."""

    def __init__(self, company, host, command, url, *options):
        self.company, self.host = company, host or "local"
        self.path = os.path.join(company.folder, f"{self.host}.ts")
        output = [self.path] if command == "record" else ["--out", self.path]
        self.process = company.start([command, url, *output, "--stats", self.path + ".json", *options], host, log=self.host)

    def log(self):
        return self.company.log(self.host)

    def stats(self):
        with open(self.path + ".json", "a+") as file:
            file.seek(0)
            return json.loads(([line for line in file if line.endswith("\n")] or ["{}"])[-1])

    def takes(self, rendition, path):
        """Waits until it has had some seconds of `rendition` by `path`."""
        name = f"{self.host} on {rendition} by {path}"
        self.company.wait(name, lambda: (self.stats().get("rendition"), self.stats().get("fed")) == (rendition, path))
        count = self.stats()["received"]
        self.company.wait(name, lambda: self.stats()["received"] > count + 100)


def frames(path):
    """The time and the height of each picture. All of the file must decode, and the times of each track rise."""
    with open(path, "r+b") as file:
        # A signal has ended the source in the middle of a frame.
        file.truncate(max(found.start() for found in re.finditer(b"\x47\x41\x00", file.read()) if found.start() % 188 == 0))
    entries = "frame=media_type,pts,height,key_frame:packet=codec_type,dts"
    probe = subprocess.run(["ffprobe", "-v", "warning", "-of", "json", "-show_entries", entries, path],
                           capture_output=True, text=True, check=True)
    assert probe.stderr == "", f"{path}: {probe.stderr}"
    found = json.loads(probe.stdout)["packets_and_frames"]
    for kind in ("video", "audio"):
        for key, field in (("media_type", "pts"), ("codec_type", "dts")):
            times = [each[field] for each in found if each.get(key) == kind]
            assert times and all(a < b for a, b in pairwise(times)), f"{path}: {kind} {field} {times}"
    return [(each["pts"], each["height"]) for each in found if each.get("media_type") == "video"]


def pieces(recorded, sent):
    """The first ranges of TS packets of `sent` that `recorded` consists of. A packet that was not sent has the place -1."""
    ranges = []
    for start in range(0, len(recorded), 188):
        packet = recorded[start:start + 188]
        if ranges and sent.startswith(packet, ranges[-1][1] * 188):
            ranges[-1][1] += 1
        elif len(ranges) < 20:
            place = max(sent.find(recorded[start:start + 1880]), -1) // 188
            ranges.append([place, place + 1])
    return ranges


def went_down_and_up(viewer):
    pictures = frames(viewer.path)
    steps = [(a[1], b[1], (b[0] - a[0]) / 90000) for a, b in pairwise(pictures) if a[1] != b[1]]
    print(viewer.host, "changes from, to, after seconds:", steps, flush=True)
    assert steps[0][:2] in ((180, 90), (180, 120)) and pictures[-1][1] == 180, steps
    is_seamless = any(low < high and gap < 0.05 for low, high, gap in steps)
    viewer.company.expect_timing(is_seamless, f"{viewer.host} has a gap at each change upwards: {steps}")
    assert viewer.stats()["switchesDown"] + viewer.stats()["switchesUp"] >= len(steps)


def members(company):
    """Links slow down and recover: of a parent in the tree, and of a viewer on multicast. The stream is encrypted, and
    their token has expired by then."""
    shell(SWITCH)
    source, key = clip(company), os.path.join(company.folder, "show")
    company.start(["keys", key]).wait()
    sender = company.start(["send", source, "--name", "show", "--listen", "10.0.0.1:7400", "--renditions", RENDITIONS,
                            "--to", "rtp://239.77.1.1:5004?interface=switch", "--sign", key + ".key", "--encrypt",
                            key + ".secret", "--require-token", "--children", "4", "--wait-viewers", "4",
                            "--history", "12s"])
    company.wait("the join URL", lambda: "join with" in company.log(), 30)
    join = re.search(r"join with (\S+)", company.log())[1]

    def url(role, seconds):
        return join + "&token=" + shell(f"XDG_STATE_HOME='{company.folder}' '{company.program}' token --stream show "
                                        f"--role {role} --expires {seconds}s 2>/dev/null").strip()

    def top(*options):
        return shell(f"'{company.program}' top '{url('inspect', 60)}' --once {' '.join(options)}")

    # The history and the latency cover the time in which the parent notices its slow link and hands its child over.
    secret, patient = ["--secret", key + ".secret"], ["--latency", "12000", "--no-forward"]
    parent = Viewer(company, "a1", "watch", url("viewer", 8), *secret)
    grouped = Viewer(company, "m2", "watch", url("viewer", 8), *secret, "--no-forward")
    others = [Viewer(company, host, "record", url("viewer", 60), *secret, *patient) for host in ("a2", "m3")]
    parent.takes("source", "tree")
    others.append(Viewer(company, "b2", "record", url("viewer", 60), *secret, *patient))
    pinned = Viewer(company, "c2", "record", url("viewer", 60), *secret, "--quality", "120p")

    def parent_of(address):
        tree = {each["member"]: each for each in json.loads(top("--json"))["tree"]}
        places = [each["places"] for each in tree.values() if each["address"].startswith(address)]
        return tree[places[0][0]["parent"]]["address"] if places and places[0] else ""

    company.wait("a child", lambda: parent_of("10.2.1.3").startswith("10.1.1.2"))
    grouped.takes("source", "group")
    for link in ("up1", "port2"):
        limit(link, "500kbit")
    parent.takes("90p", "tree")
    grouped.takes("90p", "group")
    assert re.search(r"viewers: 3 on source, 1 on 120p, 2 on 90p; \d switches", top()), top()
    for link in ("up1", "port2"):
        limit(link, None)
    parent.takes("source", "tree")
    grouped.takes("source", "group")
    sender.send_signal(signal.SIGINT)
    for process in [sender] + [each.process for each in [pinned, *others]]:
        assert process.wait(60) == 0, company.log()
    # A link that becomes slow can lose packets before its viewer has changed.
    for slowed in parent, grouped:
        assert slowed.process.wait(60) == (3 if "packets lost" in slowed.log() else 0), slowed.log()
    went_down_and_up(parent)
    went_down_and_up(grouped)
    assert {height for _, height in frames(pinned.path)} == {120}
    with open(source, "rb") as file:
        sent = file.read()
    for other in others:
        with open(other.path, "rb") as file:
            recorded = file.read()
        assert len(recorded) > 2_000_000 and recorded in sent, f"{other.host}: {pieces(recorded, sent)}\n{other.log()}"


def fallback(company):
    """A viewer changes to its fallback, and returns."""
    source, low = clip(company), os.path.join(company.folder, "low.ts")
    shell(f"ffmpeg -v error -nostdin -i '{source}' -t 100 -s 160x90 "
          f"-c:v libx264 -preset ultrafast -b:v 200k -c:a copy '{low}'")
    for path, name, port in ((source, "show", 7400), (low, "low", 7410)):
        company.start(["send", path, "--loop", "--name", name, "--listen", f"10.0.0.1:{port}"])
    company.wait("the join URLs", lambda: company.log().count("join with") == 2)
    first, second = (re.search(rf"join with (\S+/{name}\S+)", company.log())[1] for name in ("show", "low"))
    viewer = Viewer(company, "a1", "watch", first, "--fallback", second)
    company.wait("the stream", lambda: viewer.stats().get("received", 0) > 300)
    limit("up1", "500kbit")
    company.wait("the fallback", lambda: viewer.stats()["switchesDown"] == 1)
    limit("up1", None)
    company.wait("the return", lambda: viewer.stats()["switchesUp"] == 1 and viewer.stats()["bitsPerSecond"] > 1_000_000)


def cluster(company):
    """By IPv6, a viewer that stays keeps its rendition when its coordinator is killed, and when the source restarts.
    It fails when a source comes without that rendition."""
    etcd = company.enter_context(subprocess.Popen(
        ["etcd", "--data-dir", os.path.join(company.folder, "etcd")], stderr=subprocess.DEVNULL))
    company.callback(etcd.kill)
    source, coordinators = clip(company), {}
    for port in ("7400", "7410"):
        coordinators[port] = company.start(
            ["coordinate", "--listen", f"[::1]:{port}", "--advertise", f"[::1]:{port}", "--etcd", "http://127.0.0.1:2379",
             "--certificate", company.pem, "--key", company.pem], log=port)
        company.wait("a coordinator", lambda port=port: "coordinating" in company.log(port))
    queries = re.findall(r"\?pin=\S+", company.log("7400"))
    join, sending = ("freshet://[::1]:7400,[::1]:7410/show" + query for query in queries)
    words = ["send", source, "--to", sending, "--renditions", RENDITIONS]
    sender = company.start(words)
    viewer = Viewer(company, None, "watch", join, "--quality", "90p", "--stay")
    viewer.takes("90p", "tree")
    coordinators[next(port for port in coordinators if "is coordinated here" in company.log(port))].kill()
    company.wait("the takeover", lambda: all("is coordinated here" in company.log(port) for port in coordinators))
    sender.send_signal(signal.SIGINT)
    assert sender.wait(60) == 0
    company.wait("the end", lambda: "waiting for the next" in viewer.log())
    sender = company.start(words)
    count = viewer.stats()["received"]
    company.wait("the next stream", lambda: viewer.stats()["received"] > count + 50)
    assert viewer.stats()["rendition"] == "90p"
    sender.kill()
    company.start(words[:-1] + ["120p:500k"])
    assert viewer.process.wait(90) == 3 and "--quality takes auto, source, 120p" in viewer.log()


def channel(company):
    return json.loads(company.get("/api/channels/show"))


def page(company):
    """A page's link slows down and recovers, beside another site's. Then its viewer uses the menu."""
    company.serve({"channels": {"show": {"source": clip(company), "renditions": RENDITIONS.split(","), "peers": True}}})
    company.wait("the renditions", lambda: len(channel(company).get("renditions", [])) == 3)
    slow, other = company.open("a1"), company.open("a2")
    height, menu = "document.querySelector('video').videoHeight", "document.querySelector('.quality')"

    def shows(lines, name):
        company.wait(f"{lines} lines", lambda: slow.evaluate(f"{height} == {lines}"))
        count = slow.evaluate("probe.frames.length")
        company.wait("pictures", lambda: slow.evaluate("probe.frames.length") > count + 10)
        assert slow.evaluate(f"{menu}.selectedOptions[0].text") == name

    company.wait("the probe", lambda: slow.evaluate("window.probe && (probe.interval = 100)"))
    shows(180, "Auto (Original)")
    slow.evaluate("probe.source = document.querySelector('video').src")
    limit("up1", "500kbit")
    shows(90, "Auto (90p)")
    counts = [each["pages"] for each in channel(company)["renditions"]]
    assert sum(counts) == 2, counts
    company.expect_timing(counts == [1, 0, 1], f"the renditions have {counts} pages")
    assert company.positions()[slow.id]["rendition"] == "90p"
    assert 'freshet_rendition_viewers{channel="show",rendition="90p",kind="page"} 1\n' in company.get("/metrics")
    limit("up1", None)
    shows(180, "Auto (Original)")
    slow.evaluate(f"({menu}.value = '120p', {menu}.dispatchEvent(new Event('change')))")
    shows(120, "120p")
    assert slow.evaluate("probe.isRising() && probe.source == document.querySelector('video').src")
    company.expect_consecutive(other, [number for number, _ in other.evaluate("probe.fragments")])
    company.expect_timing(other.evaluate(height) == 180, "the page on the fast link has changed its rendition")
    assert channel(company)["switches"] >= 4
    other.select().open(f"{GATEWAY}/?token={API_TOKEN}")
    company.wait("the dashboard", lambda: other.evaluate("/120p\\t.*\\t1 page\\t/.test(document.body.innerText)"))


def hls(company):
    """FFmpeg plays each variant of the master playlist of a closed channel, which also has a tree. Then a reload
    removes one."""
    settings = {"source": clip(company), "renditions": "240p:900k," + RENDITIONS, "tree": True, "access": "token"}
    service = company.serve({"channels": {"show": settings}})
    master = company.get("/show/master.m3u8")
    variants = re.findall(r'BANDWIDTH=(\d+),AVERAGE-BANDWIDTH=\d+,RESOLUTION=(\S+),CODECS="(.*)"\n(.*)\?token=', master)
    assert [(size, uri) for _, size, _, uri in variants] == [
        ("320x180", "index.m3u8"), ("214x120", "120p/index.m3u8"), ("160x90", "90p/index.m3u8")], master
    assert "240p is left out: the source has only 180 lines" in company.log()
    players = [company.enter_context(subprocess.Popen(
        ["ffmpeg", "-v", "error", "-nostdin", "-live_start_index", "0",
         "-i", f"{GATEWAY}/show/master.m3u8?token={API_TOKEN}", "-map", f"0:p:{index}",
         "-c", "copy", "-copyts", "-frames:v", "150", f"{company.folder}/{index}.ts"],
        env={"PATH": os.environ["PATH"]})) for index in range(3)]
    keyframes = []
    for index, (bandwidth, size, codecs, uri) in enumerate(variants):
        assert players[index].wait(90) == 0
        path = f"{company.folder}/{index}.ts"
        probe = json.loads(shell(f"ffprobe -v error -of json -select_streams v -show_streams -show_packets '{path}'"))
        video, pictures = probe["streams"][0], frames(path)
        profile = {"Constrained Baseline": 66, "Main": 77, "High": 100}[video["profile"]]
        assert size == f"{video['width']}x{video['height']}"
        assert codecs == f"avc1.{profile:02x}00{video['level']:02x},mp4a.40.2"
        rate = os.path.getsize(path) * 8 * 25 / len(pictures)
        assert 0.5 * int(bandwidth) < rate < 1.1 * int(bandwidth), (uri, bandwidth, rate)
        keyframes.append({each["pts"] for each in probe["packets"] if each["flags"].startswith("K")})
    first, last = max(map(min, keyframes)), min(map(max, keyframes))
    common = [sorted(time for time in times if first <= time <= last) for times in keyframes]
    assert len(common[0]) >= 2 and common[0] == common[1] == common[2], keyframes
    sequences = {int(re.search(r"DISCONTINUITY-SEQUENCE:(\d+)", text)[1]) + text.count("#EXT-X-DISCONTINUITY\n")
                 for text in (company.get(f"/show/{uri}") for *_, uri in variants)}
    assert len(sequences) == 1, sequences
    company.write({"channels": {"show": settings | {"renditions": "90p:150k"}}})
    service.send_signal(signal.SIGHUP)
    company.wait("the reload",
                 lambda: [each["name"] for each in channel(company).get("renditions", [])] == ["source", "90p"])
    answer = shell(f"curl -ks --noproxy '*' -m 20 '{GATEWAY}/show/120p/stream.ts?token={API_TOKEN}'")
    assert "has no rendition 120p" in answer


def master(company):
    """Chromium's own HLS player opens the master playlist, as the first viewer and as a later one, and changes variants."""
    company.serve({"channels": {"show": {"source": clip(company), "renditions": RENDITIONS.split(",")}}})
    for site in (1, 2):
        limit(f"up{site}", "600kbit")
        player = company.window(f"a{site}")
        player.select().open(f"{GATEWAY}/healthz")
        company.wait("the page", lambda player=player: player.evaluate("!!document.body?.innerText"))
        player.evaluate("""window.video = document.body.appendChild(document.createElement('video'));
            video.muted = true; video.src = '/show/master.m3u8'; void video.play()""")
        wait_for_video(company, player, "video.currentTime > 1 && video.videoHeight < 180")
        limit(f"up{site}", None)
        wait_for_video(company, player, "video.videoHeight == 180")
        wait_for_video(company, player, f"video.currentTime > {player.evaluate('video.currentTime')} + 2")


def wait_for_video(company, player, condition):
    company.wait(condition, lambda: player.evaluate(f"!!video.error || {condition}"))
    assert not player.evaluate("video.error?.message"), player.evaluate("video.error.message")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    case = {each.__name__: each for each in (members, fallback, cluster, page, hls, master)}[sys.argv[2]]
    with Company(sys.argv[1], 2) as opened:
        try:
            case(opened)
            opened.stop()
        finally:
            for name in ("log", "a1", "m2", "local"):
                print(opened.log(name))
