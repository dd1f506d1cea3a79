"""Measures Freshet on links that are slower than the stream.

  scripts/bench congestion
  --rate MBIT (default 4)   --seconds S (of the full link, default 20)   --viewers N (default 8)   --only link|tree

link: packets lost on a link with 90 % of the stream's rate, a round trip of 50 ms and a queue of 50 ms, at a latency of
500 ms: without repair, with Freshet's, with Freshet's and --congestion off, and with SRT's.
tree: seconds from the moment at which the uplinks of the source's two children fall to half of a stream of 1 Mbit/s
until the last second in which a viewer loses a packet.
"""
import json
import os
import re
import subprocess
import tempfile
import time

from harness.build import freshet_program
from harness.media import FFMPEG
from harness.options import parse_options
from harness.startup import prepare
from lanes import FAR, FAR_PORT, OUT_PORT, Lane, last_figures
from repair import IN_PORT, commands

LATENCY = 500
WATCHED_SECONDS = 25


def full_link(work: str, rate: float, seconds: int) -> None:
    """All systems side by side, each on a link of its own."""
    systems = {"no repair": None, "Freshet": commands("freshet", LATENCY), "SRT": commands("srt", LATENCY)}
    sender, receiver = commands("freshet", LATENCY)
    systems["Freshet, --congestion off"] = (sender, receiver + ["--congestion", "off"])
    lanes = [Lane(work, f"link{number}") for number in range(len(systems))]
    try:
        counters = []
        for lane, pair in zip(lanes, systems.values(), strict=True):
            lane.up([(f"delay=25 queue=50ms rate={round(rate * 900)}k", ""), ("delay=25", "")], 1)
            counters.append(lane.account())
            if pair:
                lane.start(1, [pair[1]])
                time.sleep(0.5)
                lane.start(0, [pair[0]])
        time.sleep(2.5)
        count = round(rate * 1e6 * seconds / 1316 / 8)
        sources = [lane.stamp(*(("127.0.0.1", IN_PORT) if pair else (FAR, OUT_PORT)), rate, count, 0)
                   for lane, pair in zip(lanes, systems.values(), strict=True)]
        for source in sources:
            source.wait(seconds + 30)
        time.sleep(1.5)
        for name, lane, counter, source in zip(systems, lanes, counters, sources, strict=True):
            counter.stop()
            lane.down()
            got, sent = counter.result(), source.result()
            offered = lane.figures()["ports"][0]["up"]["bytesIn"] / sent["bytes"]
            print(f"{name:26} lost {100 - 100 * got['unique'] / sent['counted']:5.1f} %, offered {offered:.2f} streams")
    finally:
        for lane in lanes:
            lane.close()


def slow_uplinks(work: str, viewers: int) -> None:
    lane = Lane(work, "tree", hosts=viewers + 1)
    try:
        subprocess.run([*FFMPEG, "-f", "lavfi", "-i", "testsrc2=s=160x90:r=25:d=60", "-c:v", "mpeg2video",
                        "-b:v", "300k", "-muxrate", "1000k", lane.file("in.ts")], check=True)
        lane.up([("delay=5", "delay=5")] * (viewers + 1), 1)
        send = [freshet_program(), "send", lane.file("in.ts"), "--name", "show", "--listen", f"10.7.0.1:{FAR_PORT}",
                "--children", "2"]
        lane.start(0, [["sh", "-c", 'exec "$@" 2>&1', "send", *send]], "source")
        time.sleep(2)
        with open(lane.file("source")) as file:
            url = re.findall(r"freshet://\S+", file.read())[0]
        for host in range(1, viewers + 1):
            lane.start(host, [[freshet_program(), "watch", url, "--latency", "800", "--stats", lane.file(f"{host}.json")]])
            time.sleep(0.3)
        time.sleep(8)
        top_command = [freshet_program(), "top", url, "--once", "--json"]
        page = json.loads(subprocess.check_output(lane.hosts[0].enter + top_command))
        for member in page["tree"]:
            if member["places"] and member["places"][0].get("depth") == 1:
                top = int(member["address"].split(":")[0].split(".")[3]) - 1
                lane.hosts[top].run(*"tc qdisc add dev t0 root tbf rate 500kbit burst 3k latency 100ms".split())
        began, whole = time.monotonic(), 0.0
        former = [(0, 0)] * viewers
        while time.monotonic() - began < WATCHED_SECONDS:
            rows = [last_figures(lane.file(f"{host}.json")) for host in range(1, viewers + 1)]
            counts = [(row.get("lost", 0), row["received"]) for row in rows]
            if any(new[0] > old[0] or new[1] == old[1] for old, new in zip(former, counts, strict=True)):
                whole = time.monotonic() - began
            former = counts
            time.sleep(1.1)
        print(f"tree of {viewers} viewers: whole {whole:.0f} s after its top uplinks slowed down, of {WATCHED_SECONDS} s")
    finally:
        lane.close()


def main(words: list[str]) -> int:
    options = parse_options("congestion", {"rate": 4.0, "seconds": 20, "viewers": 8, "only": ""}, words, __doc__)
    prepare()
    with tempfile.TemporaryDirectory(prefix="freshet-congestion-") as work:
        os.environ["XDG_STATE_HOME"] = work
        if options["only"] != "tree":
            full_link(work, options["rate"], options["seconds"])
        if options["only"] != "link":
            slow_uplinks(work, options["viewers"])
    return 0
