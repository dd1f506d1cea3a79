"""Measures renditions: what they cost beside ffmpeg, and how viewers change between them.

  scripts/bench renditions
  --rounds N (of a link that slows and recovers, default 3)   --steady S (on a link between two renditions, default 600)

The source is 720p25 H.264 at 4 Mbit/s with a keyframe each second, and the renditions are 540p:2M and 360p:600k. One
viewer is in the tree and one on multicast. A slow link has 1.2 Mbit/s, and the steady one 3.2 Mbit/s.

Exit status 1 above 3 s down, 20 s up, 1 s of frozen picture, two switches on the steady link, or 1.1 times ffmpeg's CPU.
"""
import functools
import os
import re
import runpy
import signal
import statistics
import time
from itertools import pairwise
from typing import Any

from company import Company, shell
from harness.build import ROOT, freshet_program
from harness.options import Options, parse_options
from harness.processes import run_measured
from harness.startup import prepare

LADDER = {540: 2000, 360: 600}
RENDITIONS = ",".join(f"{height}p:{rate}k" for height, rate in LADDER.items())
LINKS = ("up1", "port2")


@functools.cache
def system_test() -> dict[str, Any]:
    """The definitions of the system test of renditions. It has this module's name, so it cannot be imported."""
    return runpy.run_path(os.path.join(ROOT, "Tests", "System", "Browser", "renditions.py"))


def make_clip(folder: str) -> str:
    path = os.path.join(folder, "show.ts")
    shell(f"""ffmpeg -v error -nostdin -f lavfi -i testsrc2=s=1280x720:r=25,noise=alls=4:allf=t -f lavfi -i sine=r=48000 \
        -t 20 -c:v libx264 -preset veryfast -g 25 -sc_threshold 0 -b:v 4M -maxrate 4M -bufsize 2M \
        -c:a aac -b:a 64k '{path}'""")
    return path


def cost(words: list[str]) -> tuple[float, float]:
    """CPU-seconds a second, and peak memory in MB, of a process that runs for 20 s."""
    cpu, memory = run_measured("renditions", words)
    return cpu / 20, memory


def compare(program: str, clip: str) -> bool:
    """Both send the source and two renditions to groups. The first second, in which Freshet encodes none, is left out."""
    ffmpeg = ["ffmpeg", "-re", "-threads", "1", "-i", clip, "-c", "copy", "-f", "rtp_mpegts", "rtp://239.77.2.1:5004"]
    for index, (height, rate) in enumerate(LADDER.items()):
        ffmpeg += ["-ss", "1", "-vf", f"scale=-2:{height}", "-c:v", "libx264", "-preset", "veryfast",
                   "-tune", "zerolatency", "-maxrate", f"{rate}k", "-bufsize", f"{rate // 2}k", "-sc_threshold", "0",
                   "-force_key_frames", "source", "-c:a", "copy", "-f", "rtp_mpegts", f"rtp://239.77.2.{index + 2}:5004"]
    freshet = [program, "send", clip, "--name", "cost", "--to", "rtp://239.77.2.1:5004", "--renditions", RENDITIONS]
    costs = {"freshet": cost(freshet), "ffmpeg": cost(ffmpeg)}
    for name, (cpu, memory) in costs.items():
        print(f"{name}: {cpu:.2f} CPU-s/s, {memory:.0f} MB", flush=True)
    return costs["freshet"][0] > 1.1 * costs["ffmpeg"][0]


def times_until(company: Company, viewers: list[Any], rate: str | None, is_done: Any) -> list[float]:
    """Sets the links to `rate`, and returns the seconds until the rendition of each viewer `is_done`."""
    for link in LINKS:
        system_test()["limit"](link, rate)
    start, ends = time.monotonic(), dict[int, float]()

    def look() -> bool:
        for index, viewer in enumerate(viewers):
            if is_done((["source"] + re.findall(r"changing from \S+ to (\S+)", viewer.log()))[-1]):
                ends.setdefault(index, time.monotonic() - start)
        return len(ends) == len(viewers)

    company.wait("the change", look, 200)
    return [ends[index] for index in range(len(viewers))]


def switches(company: Company, clip: str, options: Options) -> bool:
    company.start(["send", clip, "--loop", "--name", "show", "--listen", "10.0.0.1:7400", "--renditions", RENDITIONS,
                   "--to", "rtp://239.77.1.1:5004?interface=switch"])
    company.wait("the join URL", lambda: "join with" in company.log())
    url = re.findall(r"join with (\S+)", company.log())[0]
    viewers = [system_test()["Viewer"](company, host, "watch", url, "--no-forward") for host in ("a1", "m2")]
    down, up = list[list[float]](), list[list[float]]()
    for _ in range(options["rounds"]):
        # A step up that has lasted a minute has no penalty.
        time.sleep(62 if down else 15)
        down.append(times_until(company, viewers, "1200kbit", lambda name: name != "source"))
        time.sleep(15)
        up.append(times_until(company, viewers, None, lambda name: name == "source"))

    def counts() -> list[int]:
        return [viewer.stats()["switchesDown"] + viewer.stats()["switchesUp"] for viewer in viewers]

    time.sleep(5)
    before = counts()
    times_until(company, viewers, "3200kbit", lambda name: name != "source")
    time.sleep(options["steady"])
    steady, is_missed = [end - start for start, end in zip(before, counts(), strict=True)], False
    for index, viewer in enumerate(viewers):
        viewer.process.send_signal(signal.SIGINT)
        viewer.process.wait(30)
        gaps = [(b[1] - a[1], (b[0] - a[0]) / 90000 - 0.04) for a, b in pairwise(system_test()["frames"](viewer.path))]
        figures = {"down": ([each[index] for each in down], 3), "up to the source": ([each[index] for each in up], 20),
                   "frozen down": ([gap for step, gap in gaps if step < 0], 1.01),
                   "frozen up": ([gap for step, gap in gaps if step > 0], 0.01)}
        print(("tree", "multicast")[index], f"({steady[index]} switches on the steady link, "
              f"{sum(gap for step, gap in gaps if step == 0 and gap > 0.1):.1f} s frozen without a switch):")
        for name, (values, most) in figures.items():
            print(f"  {name}: {' '.join(f'{value:.2f}' for value in values)} s")
            is_missed |= statistics.median(values) > most or steady[index] > 2
    return is_missed


def main(words: list[str]) -> int:
    options = parse_options("renditions", {"rounds": 3, "steady": 600.0}, words, __doc__)
    prepare(private_mounts=True)
    with Company(freshet_program(), 1) as company:
        shell(system_test()["SWITCH"] + "ip route add 239.77.2.0/24 dev switch")
        os.environ["XDG_STATE_HOME"] = company.folder
        clip = make_clip(company.folder)
        is_missed = compare(freshet_program(), clip) | switches(company, clip, options)
    return int(is_missed)
