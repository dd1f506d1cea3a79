"""Measures three screens on one multicast group: freshet watch --play, beside VLC, mpv and ffplay on their own.

  scripts/bench screens
  --repeats N (default 3)   --seconds N (watched in each, default 10)   --loss LIST (default 0%,5%)   --systems LIST

The screens join 1.37 s apart, at the same times of the stream for each system. The clip has 1 Mbit/s and a keyframe each
second. The first picture is the first that is whole. The other figures are of the time from 5 s after the last join on.
Delay is when a frame is shown, less its time in the clip, from the first packet on. So it includes the head start that
the sender takes for smoothing. Each figure is the median of the screens and repeats.
"""
import pathlib
import statistics
import sys
import tempfile
import time

from harness.analysis import percentile
from harness.build import freshet_program, other_program
from harness.options import parse_options
from harness.report import progress
from harness.startup import prepare

sys.path.append(str(pathlib.Path(__file__).parents[1] / "System" / "Screens"))
from clips import FRAME_RATE  # noqa: E402
from lab import GROUP, Lab, wait_until  # noqa: E402

SCREEN_COUNT = 3
JOIN_INTERVAL = 1.37
GRACE = 5
# Prints when the group's first packet has come.
STOPWATCH = """
import socket, time
link = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
link.bind(("239.77.1.1", 5004))
link.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.77.1.1") + bytes(4))
print("ready", flush=True)
link.recv(2000)
print(time.monotonic())
"""
COLUMNS = {
    "First picture, s": ".2f", "Delay, s": ".2f", "Frames apart, 99 %": ".0f", "Frames shown whole, %": ".0f",
    "Damaged pictures": ".0f", "Sound apart, ms": ".1f"}


def systems() -> dict[str, str]:
    commands = {
        "freshet --play": f"{freshet_program()} watch {GROUP} --play",
        "freshet --player vlc": f"{freshet_program()} watch {GROUP} --player vlc",
        "freshet --player ffplay": f"{freshet_program()} watch {GROUP} --player ffplay",
        "vlc": f"vlc -I dummy --no-dbus --no-video-title-show {GROUP.replace('//', '//@')}",
        "mpv": f"mpv --quiet {GROUP}",
        "ffplay": f"ffplay -loglevel error {GROUP}",
    }
    return commands | ({"freshet-other": f"{other_program()} watch {GROUP} --play"} if other_program() else {})


def measure(lab: Lab, clip: pathlib.Path, command: str, seconds: int, phase: float) -> dict[str, list[float]]:
    stopwatch = lab.relays[0].start(sys.executable, "-c", STOPWATCH)
    wait_until(lambda: "ready" in stopwatch.log, "the stopwatch")
    lab.source.freshet(f"send {clip} --to {GROUP}")
    wait_until(lambda: stopwatch.process.poll() is not None, "the first packet")
    origin = float(stopwatch.log.split()[1])
    joins = []
    for screen in lab.screens:
        time.sleep(max(0, origin + 2 + phase + screen.number * JOIN_INTERVAL - time.monotonic()))
        joins.append(screen.start(*command.split()).start)
    start = joins[-1] + GRACE
    time.sleep(start + seconds + 0.5 - time.monotonic())
    figures: dict[str, list[float]] = {name: [] for name in COLUMNS}
    for screen, joined in zip(lab.screens, joins, strict=True):
        figures["First picture, s"].append((screen.first_picture(joined) or float("inf")) - joined)
        whole = [each for each in screen.display.history() if start <= each.time < start + seconds and each.number >= 0]
        delays = [each.time - origin - each.number / FRAME_RATE for each in whole]
        figures["Delay, s"] += [statistics.median(delays)] if delays else []
        figures["Frames shown whole, %"].append(100 * len({each.number for each in whole}) / (seconds * FRAME_RATE))
        figures["Damaged pictures"].append(screen.damaged(start))
    distances = [each for each in lab.distances(lab.screens, start, start + seconds) if each < float("inf")]
    figures["Frames apart, 99 %"] += [percentile(distances, 0.99)] if distances else []
    offsets = lab.speakers.offsets(list(range(SCREEN_COUNT)), start, start + seconds)
    figures["Sound apart, ms"] += [1000 * statistics.median(offsets)] if offsets else []
    return figures


def main(words: list[str]) -> int:
    options = parse_options("screens", {"repeats": 3, "seconds": 10, "loss": "0%,5%", "systems": ""}, words, __doc__ or "")
    prepare()
    wanted = options["systems"].split(",")
    commands = {name: command for name, command in systems().items() if wanted == [""] or name in wanted}
    print(f"| Loss | Viewer | {' | '.join(COLUMNS)} |\n|{'---|' * (2 + len(COLUMNS))}")
    for loss in options["loss"].split(","):
        results: dict[str, dict[str, list[float]]] = {name: {column: [] for column in COLUMNS} for name in commands}
        for repeat in range(options["repeats"]):
            for name, command in commands.items():
                progress(f"{loss} loss, repeat {repeat + 1}: {name}")
                links = [f"loss={loss}"] * SCREEN_COUNT
                with tempfile.TemporaryDirectory() as folder, Lab(pathlib.Path(folder), freshet_program(), links) as lab:
                    clip = lab.folder / lab.clip("clip.mp4", options["seconds"] + 15)
                    figures = measure(lab, clip, command, options["seconds"], repeat / options["repeats"])
                for column, values in figures.items():
                    results[name][column] += values
        for name, row in results.items():
            cells = [f"{statistics.median(row[column]):{form}}" if row[column] else "" for column, form in COLUMNS.items()]
            print(f"| {loss} | {name} | {' | '.join(cells)} |", flush=True)
    return 0
