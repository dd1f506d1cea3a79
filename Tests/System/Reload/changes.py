"""Two values for every setting of a service file, and the files that they make."""

import copy
import dataclasses
import pathlib
import re

MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/settings.md"
TOKENS = ["first-api-token", "second-api-token"]
PASSPHRASES = ["first-passphrase", "second-passphrase"]
STREAM_KEYS = ["first-key", "second-key"]
SINK = "rtp://239.77.2.1:6000"

# The channel "a" changes, and has one of these sources. The channel "b" stays as it is.
SOURCES: dict = {
    "file": {"source": "clip.mp4", "loop": True},
    "group": {"source": "rtp://239.77.1.1:5004"},
    "server": {"source": "http://127.0.0.1:9000/clip.ts"},
    "tree": {"source": "$tree"},
    "publish": {"source": "publish", "publish-key": STREAM_KEYS[0]},
}
TLS = {"tls.certificate": "first.crt", "tls.key": "first.pem"}
PORTS = {"publish.rtmp": "127.0.0.1:1935", "publish.srt": "127.0.0.1:8890"}
PROXY = {"udpxy.groups": "239.77.0.0/16"}
SITE = {"sites.x.subnets": "127.0.0.0/8", "a.peers": True}
SENT = {"a.to": SINK}
TREE = {"a.tree": True}
RECORDED = {"a.record.output": "made/%05d.ts"}
SEGMENTS = RECORDED | {"a.segment": 600}
ENCODED = {"a.transcode": "all"}
CACHED = TREE | {"a.cache": "made/cache", "a.serve": "127.0.0.1:7410"}
SECRET = {"a.source": "$encrypted", "a.secret": "stream.secret"}
HTTPS = {"a.source": "https://127.0.0.1:9443/clip.ts"}


@dataclasses.dataclass
class Change:
    """`None` leaves a setting out. A path that begins with "a." is in the channel that changes."""

    path: str
    first: object
    second: object
    needs: dict = dataclasses.field(default_factory=dict)
    source: str = "file"
    # What the second value needs beside itself.
    beside: dict = dataclasses.field(default_factory=dict)

    def __str__(self):
        return f"{self.path}: {self.first!r} <-> {self.second!r}"


SERVICE = [
    Change("listen", None, "*:8080"),
    Change("listen", "*:8080", "[::]:8080"),
    Change("listen", "[::]:8080", "192.0.2.10:8080"),
    Change("listen", None, "127.0.0.1:8081", {"a.peers": True}),
    Change("listen", None, "*:8080", {"a.peers": True}),
    Change("listen", None, "127.0.0.1:1935", PORTS, beside={"publish.rtmp": "*:8080"}),
    Change("tls", None, {"certificate": "first.crt", "key": "first.pem"}),
    Change("tls.certificate", "first.crt", "renewed.crt", TLS),
    Change("tls.key", "first.pem", "second.pem", TLS, beside={"tls.certificate": "second.crt"}),
    Change("public-url", None, "https://tv.example.com/"),
    Change("trusted-proxies", None, "127.0.0.1"),
    Change("access", None, "token"),
    Change("clients", None, 2),
    Change("threads", 1, 3),
    Change("browser-transcodes", None, 0, {"a.source": "mpeg2.ts"}),
    Change("channels.c", None, "rtp://239.77.1.9:5004"),
    Change("channels.c", SOURCES["file"] | {"tree": True}, None, beside={"channels.d": SOURCES["file"] | {"tree": True}}),
    Change("import", None, "first.m3u"),
    Change("import.file", "first.m3u", "second.m3u"),
    Change("publish", None, {"rtmp": "*:1935", "srt": "*:8890"}),
    Change("publish.rtmp", "127.0.0.1:1935", "*:1935", PORTS, "publish"),
    Change("publish.rtmp", None, "*:1936", PORTS, "publish"),
    Change("publish.srt", "127.0.0.1:8890", "*:8890", PORTS),
    Change("publish.srt", None, "127.0.0.1:8891", PORTS),
    Change("publish.srt", "127.0.0.1:8890", "127.0.0.1:8080", PORTS | {"a.peers": True}),
    Change("publish.srt-passphrase", None, PASSPHRASES[0], PORTS),
    Change("publish.srt-latency", None, "500ms", PORTS),
    Change("udpxy", None, {"groups": "239.77.0.0/16"}),
    Change("udpxy.groups", "239.77.0.0/16", "239.77.3.2", PROXY),
    Change("udpxy.interface", None, "lan", PROXY),
    Change("udpxy.limit", None, 1, PROXY),
    Change("api", None, {"token": TOKENS[1]}),
    Change("api.token", TOKENS[0], TOKENS[1]),
    Change("api.token-file", "first.token", "second.token", {"api.token": None}),
    Change("api.folders", None, "."),
    Change("api.state-file", None, "made/changes.json"),
    Change("sites", None, {"x": {"subnets": "127.0.0.0/8", "peers": False}}, {"a.peers": True}),
    Change("sites.x.subnets", "127.0.0.0/8", "10.0.0.0/8", SITE | {"sites.x.peers": False}),
    Change("sites.x.peers", None, False, SITE),
    Change("sites.x.uplink", None, "20M", SITE),
    Change("sites.x.gateway", None, "https://gateway.example.com/", SITE),
    Change("stun", None, "stun:127.0.0.1:3478", {"a.peers": True}),
    Change("token-signer", None, "$signer", {"access": "token"}),
    Change("log", None, "json"),
    Change("log-level", None, "error"),
    Change("hook", "echo first >>made/hooks", "echo second >>made/hooks"),
    Change("hook-timeout", None, "0.1s", {"hook": "echo begun >>made/hooks; sleep 0.5; echo ended >>made/hooks"}),
]

CHANNEL = [
    Change("a.source", "clip.mp4", "clip.ts"),
    Change("a.source", "clip.mp4", "rtp://239.77.1.1:5004", beside={"a.loop": None}),
    Change("a.to", None, SINK),
    Change("a.record", None, "made/show.ts"),
    Change("a.record.output", "made/show.ts", "made/other.mkv"),
    Change("a.tree", None, True),
    Change("a.http", None, False, SENT),
    Change("a.peers", None, True),
    Change("a.rewind", None, "1h"),
    Change("a.rewind-from", None, "2099-01-01T00:00:00Z", {"a.rewind": "1h"}),
    Change("a.on-demand", None, "1s"),
    Change("a.restart", "never", "always", {"a.source": "short.ts", "a.loop": None}),
    Change("a.access", None, "token"),
    Change("a.publish-key", STREAM_KEYS[0], STREAM_KEYS[1], PORTS, "publish"),
    Change("a.srt-passphrase", None, PASSPHRASES[1], PORTS),
    Change("a.clients", None, 1),
    Change("a.http-buffer", None, "4MiB"),
    Change("a.hook", None, "echo own >>made/hooks"),
    Change("a.pipeline", None, "demux input=clip.ts loop=true ! packetize ! pace ! depacketize ! channel-serve",
           beside={"a.source": None, "a.loop": None}),
    *[Change(f"a.{label}", None, "7") for label in ["title", "logo", "group", "number", "tvg-id", "tvg-name"]],
    Change("a.stay", None, False, source="group"),
    Change("a.reconnect", None, True, source="server"),
    Change("a.timeout", None, 20, source="server"),
    Change("a.latency", None, 600, source="group"),
    Change("a.batch", None, 2, source="group"),
    Change("a.fec", None, "2022-1:5x4", SENT),
    Change("a.keep", None, "1h", SEGMENTS),
    Change("a.interface", None, "lan", source="group"),
    Change("a.children", None, 3, TREE),
    Change("a.token-file", "tree.token", "second.token", TREE),
    Change("a.announce", None, True, SENT),
    Change("a.plain", None, True, SECRET, "group", beside=SENT),
    Change("a.backup", None, "clip.mp4", PORTS, "publish"),
    Change("a.backup-after", None, "2s", {"a.backup": "clip.ts"}, "group"),
    Change("a.format", None, "mp4"),
    Change("a.header", None, "X-Test: yes", source="server"),
    Change("a.input-options", None, "referer=here", source="server"),
    Change("a.live", None, "on", source="server"),
    Change("a.loop", None, True, {"a.source": "short.ts"}),
    Change("a.streams", None, "v:0"),
    Change("a.subtitles", None, "words.srt"),
    Change("a.subtitles-burn", None, "de", ENCODED | {"a.subtitles": "words.srt"}),
    Change("a.user-agent", None, "tester", source="server"),
    Change("a.audio-rate", None, "32k", ENCODED),
    Change("a.renditions", None, "48p:40k"),
    Change("a.size", None, "48p", ENCODED),
    Change("a.transcode", None, "all", {"a.source": "mpeg2.ts"}),
    Change("a.video-rate", None, "200k", ENCODED),
    Change("a.filter", None, "exec command=cat"),
    Change("a.duration", None, 900, RECORDED),
    Change("a.index", None, "made/index.csv", SEGMENTS),
    Change("a.keep-size", None, "1GB", SEGMENTS),
    Change("a.segment-align", None, True, SEGMENTS),
    Change("a.segment", None, 600, RECORDED),
    Change("a.mux-rate", None, "3M", SENT),
    Change("a.pace", None, "off", {"a.source": "short.ts", "a.loop": None}),
    Change("a.smoothing", None, 300, SENT),
    Change("a.speed", None, 1.1),
    Change("a.ts-packets", None, 3, SENT),
    Change("a.ca-file", "first.crt", "second.crt", HTTPS, "server"),
    Change("a.insecure", None, True, HTTPS, "server"),
    Change("a.encrypt", None, "stream.secret", SENT | {"a.sign": "stream.key"}),
    Change("a.secret", None, "stream.secret", {"a.source": "$encrypted"}, "group"),
    Change("a.sign", None, "stream.key", SENT),
    Change("a.bridge", None, True, source="tree"),
    Change("a.island", None, "rtp://239.77.200.1:5004", TREE | SENT),
    Change("a.listen", None, "127.0.0.1:7600", TREE),
    Change("a.multicast", None, "off", source="tree"),
    Change("a.name", "first", "second"),
    Change("a.no-forward", None, True, source="tree"),
    Change("a.parity", None, True, TREE | {"a.stripes": 2}),
    Change("a.quality", None, "auto", source="tree"),
    Change("a.require-token", None, True, TREE),
    Change("a.site", None, "north", source="tree"),
    Change("a.standby", None, True, source="tree"),
    Change("a.stripes", None, 2, TREE),
    Change("a.token", "first-tree-token", "second-tree-token", TREE),
    Change("a.uplink", None, "10M", source="tree"),
    Change("a.wait-viewers", None, 1, TREE),
    Change("a.cache", "made/cache", "made/store", CACHED),
    Change("a.cache-size", None, "100M", CACHED),
    Change("a.cache-keep", None, "1min", CACHED),
    Change("a.from", None, "-1s", source="tree"),
    Change("a.heal", None, True, source="tree"),
    Change("a.heal-for", None, 5, {"a.heal": True}, "tree"),
    Change("a.linger", None, 1, CACHED),
    Change("a.serve", "127.0.0.1:7410", "*:7411", CACHED),
    Change("a.serve-rate", None, "9M", CACHED),
    Change("a.transport", None, "tcp", source="tree"),
    Change("a.sdp", None, "made/a.sdp", SENT),
    Change("a.ttl", None, 5, SENT),
    Change("a.history", None, 2000, SENT),
    Change("a.repair", None, "off", source="group"),
    Change("a.congestion", None, "off", source="group"),
    Change("a.fallback", None, "rtp://239.77.1.8:5004", source="group"),
    Change("a.record.audio-rate", None, "32k", RECORDED | {"a.record.transcode": "all"}),
    Change("a.record.duration", None, 900, RECORDED),
    Change("a.record.format", None, "mkv", RECORDED),
    Change("a.record.index", None, "made/index.csv", SEGMENTS),
    Change("a.record.keep", None, "1h", SEGMENTS),
    Change("a.record.keep-size", None, "1GB", SEGMENTS),
    Change("a.record.segment-align", None, True, SEGMENTS),
    Change("a.record.segment", None, 600, RECORDED),
    Change("a.record.size", None, "48p", RECORDED | {"a.record.transcode": "all"}),
    Change("a.record.streams", None, "v:0", RECORDED),
    Change("a.record.transcode", None, "all", RECORDED),
    Change("a.record.video-rate", None, "200k", RECORDED | {"a.record.transcode": "all"}),
]

# No probe tells the two values of these apart. Most show only in timing, under loss, or over hours. So a reload must also
# count their channel as changed, which it does when it has replaced the stages.
UNSEEN = {"a." + name for name in """
    audio-rate backup-after batch bridge cache-keep cache-size children congestion duration fallback fec format from heal
    heal-for history island latency linger live multicast no-forward pace quality reconnect repair sdp segment serve-rate
    site smoothing speed standby stay timeout transport uplink record.audio-rate record.duration record.format
    record.segment segment-align record.segment-align record.size record.streams record.transcode
    record.video-rate""".split()}
# No probe sees these either, and they replace no stage.
UNSEEN_LIMITS = {"a.http-buffer", "a.rewind-from", "sites.x.uplink"}


def restart_settings(file):
    """A reload must apply a change of any other setting."""
    return file.get("threads"), (file.get("api") or {}).get("state-file")


def uncovered():
    """The settings of the manual's list, which is made from their declarations, that no change has."""
    prefixes = {"Service": "", "Channels": "a.", "sites": "sites.x.", "record as an object": "a.record."}
    declared, prefix = set(), ""
    for line in MANUAL.read_text().splitlines():
        if heading := re.match(r"#{2,3} (.*)", line):
            prefix = prefixes.get(heading[1], heading[1] + "." if heading[1].islower() else "a.")
        elif name := re.match(r"\| `([^`]+)` \|", line):
            declared.add(prefix + name[1])
    assert len(declared) > 100, "the list of settings cannot be read"
    return sorted(declared - {change.path.removesuffix(".c") for change in SERVICE + CHANNEL})


def service_file(source, changes, sides):
    """The file in which each of `changes` has its first value, or its second where its side is true."""
    paths = {"api.token": TOKENS[0], "channels.b": {"source": "clip.ts", "loop": True}}
    paths |= {f"a.{name}": value for name, value in SOURCES[source].items()}
    for change in changes:
        paths |= change.needs
    for change, side in zip(changes, sides, strict=True):
        paths |= {change.path: change.second} | change.beside if side else {change.path: change.first}
    root = {}
    for path, value in paths.items():
        *parents, name = re.sub(r"^a\.", "channels.a.", path).split(".")
        place = root
        for parent in parents:
            if not isinstance(place.get(parent), dict):
                place[parent] = {}
            place = place[parent]
        place[name] = copy.deepcopy(value)
    return root
