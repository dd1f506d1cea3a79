"""Measures what signing and encryption cost: bytes, CPU, delay at a relay, and the highest rate on one core.

  scripts/bench trust
  --rate MBIT (default 5)   --seconds S (default 6)   --repeats N (default 3)

A source sends a constant-rate stream to a group on one host's loopback, where a viewer and a relay receive it. Bytes
are those of the media's IP packets, against the plain stream's. CPU is percent of one core. Delay is the median from a
packet's arrival before the relay to its arrival behind it. The highest rates are those of the stages, without sockets.
"""
import os
import statistics
import subprocess
import tempfile

from harness.analysis import transit_delay
from harness.build import ROOT, c_program, freshet_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import parse_options
from harness.processes import Process, on_core
from harness.startup import prepare
from lanes import last_figures

GROUP, PORT, OUT_PORT = "239.77.9.7", 5004, 6200
URL = f"rtp://{GROUP}:{PORT}?interface=lo"
# Bytes of IP, UDP and RTP headers.
HEADERS = {"plain": 40, "signed": 136, "encrypted": 136}


def stream(host: Host, mode: str, signer: str, seconds: int) -> list[float]:
    """Bytes sent, CPU of the source and the viewer, and the relay's delay, of one run in the current folder."""
    url = URL if mode == "plain" else f"{URL}&{signer}"
    sign = [] if mode == "plain" else ["--sign", "show.key"]
    encrypt, secret = (["--encrypt", "show.secret"], ["--secret", "show.secret"]) if mode == "encrypted" else ([], [])
    tap = [c_program("receive"), "-m", "recvmmsg", "-q", "1"]
    taps = Process(host, [tap + ["-p", str(PORT), "-g", GROUP, "-i", "127.0.0.1", "-x", "before"],
                          tap + ["-p", str(OUT_PORT), "-x", "after"]])
    relay = Process(host, [on_core(0) + [freshet_program(), "relay", url, "--to", f"rtp://127.0.0.1:{OUT_PORT}"]])
    viewer = Process(host, [on_core(1) + [
        freshet_program(), "watch", url, "--out", "/dev/null", "--stats", "stats"] + secret])
    host.wait_for_udp(PORT, 3)
    source = Process(host, [on_core(1) + [freshet_program(), "send", "in.ts", "--to", URL] + sign + encrypt])
    for process in (source, viewer, relay, taps):
        process.wait(seconds + 10)
    figures = last_figures("stats")
    delay = transit_delay("before", "after")[0]
    if delay is None or figures["lost"]:
        raise SystemExit(f"bench trust: the {mode} stream did not arrive whole")
    size = figures["bytes"] + figures["received"] * HEADERS[mode]
    return [size, 100 * source.cpu() / seconds, 100 * viewer.cpu() / seconds, delay]


def seconds_per_megabit(host: Host, stages: str) -> float:
    """CPU seconds that a pipeline with `stages` takes for a megabit."""
    loops = 10
    pipeline = f"demux input=in.ts loop={loops} ! packetize payload=6 ! {stages} depacketize ! file path=/dev/null"
    process = Process(host, [on_core(0) + [freshet_program(), "run", pipeline, "--threads", "inline"]])
    process.wait(120)
    if process.statuses != [0]:
        raise SystemExit(f"bench trust: '{pipeline}' failed")
    return process.cpu() / (loops * os.path.getsize("in.ts") * 8e-6)


def main(words: list[str]) -> int:
    chosen = parse_options("trust", {"rate": 5.0, "seconds": 6, "repeats": 3}, words, __doc__)
    prepare()
    runs: dict[str, list[list[float]]] = {mode: [] for mode in HEADERS}
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        clip, rate = os.path.join(ROOT, "media", "clip.mp4"), int(chosen["rate"] * 1e6)
        subprocess.run(FFMPEG + ["-stream_loop", "-1", "-i", clip, "-t", str(chosen["seconds"]), "-c", "copy",
                                 "-muxrate", str(rate), "-pcr_period", "40", "in.ts"], check=True)
        signer = subprocess.check_output([freshet_program(), "keys", "show"], text=True).strip()
        host = Host()
        try:
            for _ in range(chosen["repeats"]):
                for mode, rows in runs.items():
                    rows.append(stream(host, mode, signer, chosen["seconds"]))
            sign = "sign key-file=show.key"
            secret = "secret-file=show.secret"
            plain, signed, verified, encrypted = (seconds_per_megabit(host, stages) for stages in (
                "", f"{sign} !", f"{sign} ! verify {signer} !", f"{sign} {secret} ! decrypt {secret} !"))
        finally:
            host.close()
            os.chdir(ROOT)
    medians = {mode: [statistics.median(column) for column in zip(*rows, strict=True)] for mode, rows in runs.items()}
    print("| stream | extra bytes | source CPU | viewer CPU | relay delay |\n|---|---|---|---|---|")
    for mode, (size, source, viewer, delay) in medians.items():
        extra = 100 * (size / medians["plain"][0] - 1)
        print(f"| {mode} | {extra:.1f} % | {source:.1f} % | {viewer:.1f} % | {delay:.3f} ms |")
    print(f"\nOne core signs {1 / signed:.0f} Mbit/s, signs, encrypts and decrypts {1 / encrypted:.0f}, "
          f"and verifies {1 / max(verified - signed + plain, plain):.0f}.")
    return 0
