"""The commands with which each system does a job on the testbed, by the system's name. A floor is a plain C loop."""
from .build import c_program, freshet_program, other_program
from .media import DATAGRAM_SIZE, FFMPEG
from .testbed import GROUP, JOIN_GROUP, PORT, RELAY_ADDRESS, SINK_ADDRESS, SINK_PORT

GROUP_URL = f"rtp://{GROUP}:{PORT}"
GSTREAMER = ["gst-launch-1.0", "-q", "-e"]
_GSTREAMER_UDP = [*GSTREAMER, "udpsrc", f"address={GROUP}", f"port={PORT}", "multicast-iface=v1", "buffer-size=4194304"]
_GSTREAMER_RTP = [*_GSTREAMER_UDP, "caps=application/x-rtp,media=video,clock-rate=90000,encoding-name=MP2T,payload=33",
                  "!", "rtpjitterbuffer", "latency=200", "!", "rtpmp2tdepay"]
_FFMPEG_RTP = [*FFMPEG, "-i", f"{GROUP_URL}?localaddr={RELAY_ADDRESS}&buffer_size=4194304", "-map", "0", "-c", "copy"]


def floor_sender(mode: str, path: str, *options: str | float) -> list[str]:
    """The C loop that sends a file to the group."""
    return [c_program("send"), "-m", mode, "-f", path, "-d", GROUP, "-p", str(PORT), *map(str, options)]


def send_commands(path: str, rate: float | None) -> dict[str, list[str]]:
    """Send a file of `rate` Mbit/s to the group; with None, as fast as possible."""
    send = ["send", path, "--to", f"{GROUP_URL}?interface=v0&ttl=4", "--quiet"]
    if rate:
        pace = ["-b", str(rate)]
        parser = ["!", "tsparse", "set-timestamps=true", "alignment=7"]
        systems = _freshet_commands(send)
        systems["floor-gso-5ms"] = floor_sender("gso", path, "-a", 5, *pace)
    else:
        pace = []
        parser = [f"blocksize={DATAGRAM_SIZE}", "!", "video/mpegts,systemstream=true,packetsize=188"]
        systems = _freshet_commands([*send, "--pace", "off"])
        del systems["freshet-5ms"]
        del systems["freshet-other-5ms"]
        systems["floor-gso"] = floor_sender("gso", path)
    return systems | {
        "floor-sendto": floor_sender("sendto", path, *pace),
        "floor-sendmmsg": floor_sender("sendmmsg", path, *pace),
        "multicat": ["multicat", "-t", "4", *([] if rate else ["-f"]), "-p", "256", path, f"{GROUP}:{PORT}"],
        "gstreamer": [*GSTREAMER, "filesrc", f"location={path}", *parser, "!", "rtpmp2tpay", "!", "udpsink",
                      f"host={GROUP}", f"port={PORT}", "auto-multicast=true", "ttl-mc=4",
                      "sync=true" if rate else "sync=false"],
        "ffmpeg": [*FFMPEG, *(["-re"] if rate else []), "-i", path, "-map", "0", "-c", "copy", "-f", "rtp_mpegts",
                   f"{GROUP_URL}?ttl=4"],
    }


def record_commands(output: str) -> dict[str, list[str]]:
    """Write the group's stream to a file."""
    systems = _freshet_commands(["record", f"{GROUP_URL}?interface=v1", output, "--quiet"])
    for mode in ("recv", "recvmmsg", "gro"):
        systems[f"floor-{mode}"] = [c_program("receive"), "-m", mode, *JOIN_GROUP, "-o", output]
    return systems | {
        "multicat": ["multicat", f"@{GROUP}:{PORT}", output],
        "gstreamer": [*_GSTREAMER_RTP, "!", "filesink", f"location={output}"],
        "ffmpeg": [*_FFMPEG_RTP, "-f", "mpegts", output],
    }


def playout_commands() -> dict[str, list[str]]:
    """Play the group's stream to the sink through a jitter buffer."""
    watch = ["watch", f"{GROUP_URL}?interface=v1", "--out", f"udp://{SINK_ADDRESS}:{SINK_PORT}?control=off", "--quiet"]
    return {
        "freshet": [freshet_program(), *watch],
        "freshet-other": [other_program(), *watch],
        "gstreamer": [*_GSTREAMER_RTP, "!", "udpsink", f"host={SINK_ADDRESS}", f"port={SINK_PORT}", "sync=true"],
    }


def relay_commands(child_count: int) -> dict[str, list[list[str]]]:
    """Forward the group's stream to children on the sink. A system has a list of commands: multicat needs one a child."""
    children = [f"{SINK_ADDRESS}:{SINK_PORT + 2 * number}" for number in range(child_count)]
    relay = ["relay", f"{GROUP_URL}?interface=v1", "--quiet"]
    for child in children:
        relay += ["--to", f"rtp://{child}?control=off"]
    systems = {name: [command] for name, command in _freshet_commands(relay).items()}
    for mode in ("sendto", "sendmmsg", "gso"):
        systems[f"floor-{mode}"] = [[c_program("relay"), "-m", mode, *JOIN_GROUP, "-d", SINK_ADDRESS, "-P", str(SINK_PORT),
                                     "-n", str(child_count), "-s", "2"]]
    return systems | {
        "multicat": [["multicat", f"@{GROUP}:{PORT}", child] for child in children],
        "gstreamer": [[*_GSTREAMER_UDP, "!", "multiudpsink", "clients=" + ",".join(children), "sync=false", "async=false"]],
        "ffmpeg": [[*_FFMPEG_RTP, "-f", "tee", "|".join(f"[f=rtp_mpegts]rtp://{child}" for child in children)]],
    }


def _freshet_commands(words: list[str]) -> dict[str, list[str]]:
    """The variants of one command of Freshet."""
    return {
        "freshet": [freshet_program(), *words],
        "freshet-5ms": [freshet_program(), *words, "--batch", "5ms"],
        "freshet-other": [other_program(), *words],
        "freshet-other-5ms": [other_program(), *words, "--batch", "5ms"],
    }
