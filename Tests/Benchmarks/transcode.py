"""Measures transcoding beside ffmpeg with the same encoder settings: 720p25 VP9 and Opus to H.264 and AAC in MPEG-TS.

  scripts/bench transcode
  --seconds S (length of the input, default 20)   --repeats N (default 3)

Both run unpaced on all cores and write to a file. CPU is user and system seconds for each second of media, memory the peak
resident set, and speed a multiple of real time. Exit status 1 when Freshet needs over 1.3 times as much of either
as ffmpeg.
"""
import os
import statistics
import subprocess
import tempfile
import time

from harness.build import freshet_program
from harness.media import FFMPEG
from harness.options import parse_options
from harness.processes import run_measured
from harness.startup import prepare

MOST = 1.3
# What Freshet chooses for this input.
SETTINGS = ["-c:v", "libx264", "-preset", "veryfast", "-tune", "zerolatency", "-g", "25", "-bf", "0", "-maxrate", "3456000",
            "-bufsize", "3456000", "-c:a", "aac", "-b:a", "128k"]


def measure(words: list[str], seconds: int) -> tuple[float, float, float]:
    """CPU, memory in MB and speed of one run."""
    began = time.monotonic()
    cpu, memory = run_measured("transcode", words)
    return cpu / seconds, memory, seconds / (time.monotonic() - began)


def main(words: list[str]) -> int:
    options = parse_options("transcode", {"seconds": 20, "repeats": 3}, words, __doc__)
    prepare()
    seconds = options["seconds"]
    with tempfile.TemporaryDirectory() as folder:
        source, output = os.path.join(folder, "in.webm"), os.path.join(folder, "out.ts")
        subprocess.run(FFMPEG + ["-f", "lavfi", "-i", "testsrc2=s=1280x720:r=25", "-f", "lavfi", "-i", "sine=r=48000",
                                 "-t", str(seconds), "-c:v", "libvpx-vp9", "-deadline", "realtime", "-cpu-used", "8",
                                 "-b:v", "2M", "-c:a", "libopus", "-ac", "2", source], check=True)
        pipeline = f"demux input={source} ! transcode ! packetize ! depacketize ! file path={output}"
        commands = {"freshet": [freshet_program(), "run", pipeline],
                    "ffmpeg": FFMPEG + ["-i", source] + SETTINGS + [output]}
        runs: dict[str, list[tuple[float, float, float]]] = {name: [] for name in commands}
        for _ in range(options["repeats"]):
            for name, command in commands.items():
                runs[name].append(measure(command, seconds))
    medians = {name: [statistics.median(row[column] for row in rows) for column in range(3)] for name, rows in runs.items()}
    print("| system | CPU-s/s | MB | speed |\n|---|---|---|---|")
    for name, (cpu, memory, speed) in medians.items():
        print(f"| {name} | {cpu:.3f} | {memory:.0f} | {speed:.1f} |")
    return int(any(medians["freshet"][column] > MOST * medians["ffmpeg"][column] for column in (0, 1)))
