"""What the generated command lines and channels are made of. Nothing is sent to these addresses."""

SIGNER = "signer=KEY"
TREE = "freshet://127.0.0.1:7400/show"
GROUP = "rtp://239.77.1.1:5004"

STREAMS = [
    GROUP, GROUP, f"{GROUP}?latency=300&interface=lo", f"{GROUP}?{SIGNER}", "RTP://127.0.0.1:5004?timeout=5s",
    f"{GROUP},rtp://239.77.1.2:5004", "rist://0.0.0.0:5004", "udp://239.77.1.1:5004", "udp://127.0.0.1:5004",
    TREE, TREE, TREE, f"{TREE}?{SIGNER}",
]
MEDIA = ["clip.ts", "clip.ts", "http://127.0.0.1:8000/a.m3u8", "srt://127.0.0.1:9000", "rtsp://127.0.0.1/camera"]
DESTINATIONS = [
    "rtp://239.77.2.2:5004", "rtp://239.77.2.2:5004", "rtp://127.0.0.1:6000?pkt_size=940", "rist://127.0.0.1:6002",
    "udp://239.77.2.3:5000", "srt://127.0.0.1:9001", "rtmp://127.0.0.1/live/abc", "rtmps://127.0.0.1/live/abc",
    "freshet://127.0.0.1:7500/other", "ftp://127.0.0.1/a",
]
FLAGS = [
    "loop", "reconnect", "insecure", "stay", "bridge", "no-forward", "standby", "heal", "plain", "require-token", "parity",
    "play", "fullscreen", "segment-align", "peers", "no-overwrite", "overwrite",
]
OPTIONS = {name: ["true", "true", "true", "false"] for name in FLAGS} | {
    "to": DESTINATIONS,
    "out": DESTINATIONS + ["-", "a.ts", "b.mkv", "http://127.0.0.1:8080", "https://127.0.0.1:8443", ":8080"],
    "announce": ["true", "Title", "false"], "audio-rate": ["96k"], "backup": ["clip.ts", "srt://127.0.0.1:9002"],
    "backup-after": ["2s"], "batch": ["0", "5ms"], "ca-file": ["certificate.pem"], "cache": ["folder"],
    "cache-keep": ["5min"], "cache-size": ["100M"], "children": ["0", "3"], "clients": ["9"],
    "congestion": ["auto", "off"], "duration": ["10"], "encrypt": ["show.secret"], "fallback": ["rtp://239.77.1.9:5004"],
    "fec": ["auto", "on", "off", "none", "rlc:10%"], "filter": ["stats", "exec command=cat", "stats", "pace", "!"],
    "format": ["mpegts"], "from": ["-30s"], "header": ["A: b"], "heal-for": ["5"], "history": ["0", "2s"],
    "index": ["index.csv"], "input-options": ["probesize=9000"], "interface": ["lo"], "island": ["rtp://239.255.7.7:5004"],
    "keep": ["0", "7d"], "keep-size": ["1GB"], "latency": ["500", "auto"], "linger": ["3"], "listen": ["127.0.0.1:7600"],
    "live": ["auto", "on", "off"], "multicast": ["auto", "off"], "mux-rate": ["4M"], "name": ["show"],
    "pace": ["pcr", "off"], "player": ["cat"], "quality": ["auto", "auto", "source", "360p"],
    "receive-fec": ["auto", "on", "off"], "renditions": ["360p:600k", "720p:2M,360p:600k"],
    "repair": ["auto", "on", "off", "digest", "designated"], "sdp": ["show.sdp"], "secret": ["show.secret"],
    "segment": ["10"], "serve": [":7410"], "serve-rate": ["9M"], "sign": ["show.key"], "site": ["office"],
    "size": ["360p"], "smoothing": ["0", "300ms"], "speed": ["2"], "start": ["1"], "streams": ["all", "p:1", "p:1", "v:0"],
    "stripes": ["3"], "timeout": ["0", "7"], "tls-certificate": ["certificate.pem"], "tls-key": ["certificate.pem"],
    "token": ["abc"], "token-file": ["api-token"], "transcode": ["auto", "off", "all", "all"],
    "transport": ["auto", "udp", "tcp"], "ts-packets": ["4", "7"], "ttl": ["4"], "uplink": ["20M"],
    "user-agent": ["Player"], "video-rate": ["1M"], "wait-viewers": ["2"], "title": ["Talk"],
    "subtitles": ["auto", "off"], "subtitles-burn": ["de"], "tile": ["2x2:1"], "delay": ["100ms"],
}
# The options of every run that have no effect on its stages.
GENERAL = ["stats", "quiet", "verbose", "threads", "seed", "show-pipeline", "dry-run", "help"]
LISTS = ["to", "out", "streams", "filter"]
# These add or remove stages, so they are drawn more often.
DECISIVE = [
    "to", "out", "name", "backup", "filter", "transcode", "streams", "smoothing", "mux-rate", "sign", "encrypt", "secret",
    "plain", "quality", "cache", "renditions", "pace", "segment", "record", "http", "rewind", "fec", "ts-packets",
]

NOT_FOR_CHANNELS = ["out", "play", "player", "no-overwrite", "overwrite", "receive-fec", "start", "tls-certificate",
                    "tls-key", "fullscreen", "tile", "delay"]
SETTINGS: dict = {name: texts for name, texts in OPTIONS.items() if name not in NOT_FOR_CHANNELS}
SETTINGS.update({
    "http": [True, False], "tree": [True], "rewind": ["1h"],
    "record": ["a.ts", {"output": "%05d.ts", "segment": "10s", "keep": "7d"}, {"output": "a.mkv", "streams": "v:0"}],
})
