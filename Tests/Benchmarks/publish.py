"""Measures freshet serve with many publishers of 1 Mbit/s, each with one reader, beside MediaMTX.

  scripts/bench publish
  --publishers N (default 50)   --seconds S (measured, default 10)   --warm S (before that, default 12)
  --protocols NAME,... (default rtmp,srt)

SRT publishers have SRT readers. RTMP publishers have readers on TCP: stream.ts at Freshet, RTMP at MediaMTX. MediaMTX is
left out unless it is on the PATH or in $MEDIAMTX: micromamba create -p DIR -c conda-forge mediamtx.

The server runs on the first core, publishers and readers on the second. CPU is the share of one core. Memory for each
publisher is what the peak resident set grows by from 1 publisher to N. The delay is that of a single RTMP publisher, from
sending a video frame to its last byte in stream.ts. Exit status 1 when Freshet needs over 15 % more CPU than MediaMTX,
or 3 MB a publisher, delivers less than 95 %, or has a median delay of 100 ms.
"""
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
from typing import Any

import publishers
from harness.build import freshet_program, mediamtx_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import parse_options
from harness.processes import Process, on_core
from harness.report import describe_delays
from harness.startup import prepare
from publishers import HOST, HTTP_PORT, KEY, RTMP_PORT, SRT_PORT

Plan = dict[str, Any]
# Runs of one program differ by this much.
TIE_RATIO = 1.15


def settings(system: str, count: int) -> dict[str, object]:
    rtmp, srt = f"{HOST}:{RTMP_PORT}", f"{HOST}:{SRT_PORT}"
    if system == "mediamtx":
        return {"rtsp": False, "hls": False, "webrtc": False, "rtmpAddress": rtmp, "srtAddress": srt,
                "paths": {"all_others": {}}}
    return {"listen": HTTP_PORT, "publish": {"rtmp": rtmp, "srt": srt},
            "channels": {f"c{index}": {"source": "publish", "publish-key": KEY} for index in range(count)}}


def make_media(folder: str, seconds: float) -> dict[str, str]:
    """The same H.264 and AAC for each protocol. Noise fills the bit rate, and makes the frames' last bytes differ."""
    flv, ts = os.path.join(folder, "media.flv"), os.path.join(folder, "media.ts")
    subprocess.run(FFMPEG + [
        "-f", "lavfi", "-i", "testsrc2=s=320x180:r=25,noise=alls=30:allf=t", "-f", "lavfi", "-i", "sine=r=48000",
        "-t", str(seconds), "-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-g", "50",
        "-b:v", "936k", "-maxrate", "936k", "-bufsize", "300k", "-c:a", "aac", "-b:a", "64k", flv], check=True)
    subprocess.run(FFMPEG + ["-i", flv, "-c", "copy", ts], check=True)
    return {"rtmp": flv, "srt": ts}


def measure(command: list[str], plan: Plan) -> Plan:
    path = os.path.join(os.path.dirname(plan["media"]), "settings.yml")
    with open(path, "w") as file:
        json.dump(settings(plan["system"], plan["count"]), file)
    host = Host()
    server = Process(host, [on_core(0) + command + [path]])
    try:
        host.wait_for_udp(SRT_PORT)
        load = host.enter + on_core(1) + [sys.executable, publishers.__file__, json.dumps(plan)]
        result = json.loads(subprocess.run(load, stdout=subprocess.PIPE, check=True).stdout)
    finally:
        server.stop(signal.SIGTERM)
        host.close()
    seconds = result["end"] - result["start"]
    # Freshet's readers always get MPEG-TS, which is larger than FLV.
    served = plan["ts"] if plan["system"] == "freshet" else plan["media"]
    offered = plan["count"] * os.path.getsize(served) * seconds / plan["duration"]
    return {"cpu": server.cpu(result["start"], result["end"]) / seconds, "memory": server.megabytes(),
            "delivered": result["bytes"] / offered, "delays": sorted(1000 * delay for delay in result["delays"])}


def compare(commands: dict[str, list[str]], plan: Plan) -> tuple[list[str], bool]:
    """Prints the rows of one protocol. Returns its conclusions, and whether a target is missed."""
    rows, lines = {}, []
    for system, command in commands.items():
        one, row = (measure(command, plan | {"system": system, "count": count}) for count in (1, plan["count"]))
        rows[system] = row | {"each": (row["memory"] - one["memory"]) / (plan["count"] - 1), "delays": one["delays"]}
        print(f"| {plan['protocol']} | {system} | {row['cpu']:.1%} | {row['memory']:.0f} | {rows[system]['each']:.2f} | "
              f"{row['delivered']:.0%} |", flush=True)
    own = rows["freshet"]
    is_missed = own["each"] >= 3 or own["delivered"] < 0.95
    if "mediamtx" in rows:
        ratio = own["cpu"] / rows["mediamtx"]["cpu"]
        lines.append(f"{plan['protocol']}: Freshet needs {ratio:.2f} times the CPU of MediaMTX")
        is_missed |= ratio > TIE_RATIO
    if plan["protocol"] == "rtmp":
        delays = own["delays"]
        if not delays:
            return [*lines, "rtmp: no frame reached stream.ts"], True
        lines.append(f"rtmp: delay to stream.ts over {len(delays)} frames: {describe_delays(delays)}")
        is_missed |= statistics.median(delays) >= 100
    return lines, is_missed


def main(words: list[str]) -> int:
    defaults = {"publishers": 50, "seconds": 10.0, "warm": 12.0, "protocols": "rtmp,srt"}
    options = parse_options("publish", defaults, words, __doc__)
    protocols = options["protocols"].split(",")
    if options["publishers"] < 2 or options["warm"] < 4 or options["seconds"] < 1 or not set(protocols) <= {"rtmp", "srt"}:
        raise SystemExit("bench publish: the least is --publishers 2 --warm 4 --seconds 1; the protocols are rtmp and srt")
    prepare()
    commands = {"freshet": [freshet_program(), "serve"]}
    if mediamtx := mediamtx_program():
        commands["mediamtx"] = [mediamtx]
    plan = {"count": options["publishers"], "warm": options["warm"], "seconds": options["seconds"],
            "duration": options["warm"] + options["seconds"] + 1}
    print("| protocol | system | CPU | peak MB | MB a publisher | delivered |\n" + "|---" * 6 + "|")
    with tempfile.TemporaryDirectory() as folder:
        media = make_media(folder, plan["duration"])
        plan["ts"] = media["srt"]
        results = [compare(commands, plan | {"protocol": name, "media": media[name]}) for name in protocols]
    print("", *(line for lines, _ in results for line in lines), sep="\n")
    return int(any(is_missed for _, is_missed in results))
