"""Measures how bursty a sent video file is, beside the last release, VLC, ffmpeg -re and the offline optimum.

  scripts/bench bursts
  --clips NAME,... (default lecture,film,screen; '' for none)   --files PATH,... (further videos)
  --seconds S (of each of those files, default 60)   --repeats N (default 3)   --again N (default 1)
  --plot FILE (an SVG of the first clip's rate over 100 ms)   --json FILE

The senders of a clip run at the same time, and send RTP over the loopback to receivers that note the kernel's timestamps.
A repeat in which the machine stood still for 5 ms is tried --again, and the try that stood still for the least time counts.
Rates are in Mbit/s of transport stream, without the headers of RTP, UDP and IP. "x mean" is by the sender's own mean.

  10 ms, 100 ms   the peak in a sliding window. One datagram in 10 ms is 1.05 Mbit/s, so that peak has coarse steps.
  by PCR          the peak over 10 ms if each datagram had come when the stream's clock says, which no standstill changes
  link            the slowest link that loses nothing, if it drops a datagram that would wait over 50 ms for its turn.
                  A datagram's own transmission does not count, so an idle link takes one however slow it is.
  bytes           for each second of video, relative to the last release. VLC ends without sending its last 1.6 s.
  keyframe        the mean time from a join until a PAT, a PMT and then a whole keyframe have come
  picture         the mean time from a join until that keyframe's PTS by the PCR, without a buffer of the player's own
  CPU             the sender's user and system milliseconds for each second of video, with its start

The optimum has the packets of the last release. It is the shortest path between each frame being whole at its deadline,
and no byte of it leaving over 700 ms before that; audio and tables count at their own times in both bounds.
freshet-other is the last release, or else $FRESHET_OTHER. Exit status 1 when a limit of scripts/thresholds.json is missed.
For the delay from a publisher to the page, see scripts/bench browser --help.
"""
import json
import os
import statistics
import tempfile
import time
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from burst_capture import Capture
from burst_clips import CLIPS, generated_clip, write_excerpt
from burst_optimum import optimal_arrivals
from burst_plot import plot
from burst_rates import Arrivals, peak_rate, rate_series, slowest_link
from harness.analysis import read_index
from harness.build import c_program, freshet_program, other_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import Options, parse_options, usage_error
from harness.processes import TUNED, Process
from harness.report import Results, Row, conditions, package_version, print_conditions, print_tables, progress, rounded
from harness.startup import prepare
from harness.thresholds import check_thresholds, read_limits
from standstills import Standstills

DEFAULTS = {"clips": ",".join(CLIPS), "files": "", "seconds": 60.0, "repeats": 3, "again": 1, "plot": "", "json": ""}
WINDOW = 0.7
QUEUE = 0.05
PLOT_STEP = 0.1
FIRST_PORT = 6000
BASELINE = "freshet-other"
# The senders start in this order, so that the costly starts of the peers do not fall into Freshet's streams.
SENDERS = ["vlc", "ffmpeg", BASELINE, "freshet"]
START_INTERVAL = 0.5
# The systems in the order of the tables, with their titles in the plot.
SYSTEMS = {"freshet": "Freshet", "optimum": "Offline optimum", BASELINE: "Freshet's last release", "vlc": "VLC",
           "ffmpeg": "ffmpeg -re"}
COLUMNS = [("mean", "mean", 2), ("peak10", "10 ms", 2), ("peak10/mean", "x mean", 1), ("scheduled10", "by PCR", 2),
           ("peak100", "100 ms", 2), ("peak100/mean", "x mean", 1), ("link", "link", 2), ("link/mean", "x mean", 1),
           ("bytes", "bytes", 3), ("keyframe", "keyframe ms", 0), ("picture", "picture ms", 0), ("cpu", "CPU ms/s", 1),
           ("stood", "standstills ms", 0)]


@dataclass
class Trial:
    """One run of all senders: the figures and the datagrams by system, and how many seconds the machine stood still."""

    rows: dict[str, Row]
    arrivals: dict[str, Arrivals]
    stood: float


def send_command(system: str, clip: str, port: int, folder: str) -> list[str]:
    """How a system sends a clip to a port of the loopback."""
    url = f"rtp://127.0.0.1:{port}"
    if system == "vlc":
        # VLC refuses to run as root.
        return ["env", f"HOME={folder}", "unshare", "-U", "--map-user=1000", "--map-group=1000", "cvlc", "-q", "--no-dbus",
                clip, "--sout", f"#rtp{{dst=127.0.0.1,port={port},mux=ts}}", "vlc://quit"]
    if system == "ffmpeg":
        return [*FFMPEG, "-re", "-i", clip, "-c", "copy", "-f", "rtp_mpegts", url]
    return [other_program() if system == BASELINE else freshet_program(), "send", clip, "--to", url, "--quiet"]


def rate_figures(arrivals: Arrivals, duration: float) -> Row:
    """The figures that the captures and the optimum have in common."""
    mean = 8 * sum(size for _, size in arrivals) / duration
    rates = {"peak10": peak_rate(arrivals, 0.01), "peak100": peak_rate(arrivals, 0.1),
             "link": slowest_link(arrivals, QUEUE)}
    row = {"mean": mean / 1e6}
    for name, rate in rates.items():
        row[name] = rate / 1e6
        row[f"{name}/mean"] = rate / mean
    return row


def capture_figures(capture: Capture, sender: Process) -> Row:
    """The figures of a sender."""
    row = rate_figures(capture.arrivals, capture.duration)
    row["scheduled10"] = peak_rate(capture.scheduled_arrivals(), 0.01) / 1e6
    row["cpu"] = 1000 * sender.cpu() / capture.duration
    if delays := capture.join_delays():
        row["keyframe"] = 1000 * statistics.mean(whole for whole, _ in delays)
        row["picture"] = 1000 * statistics.mean(shown for _, shown in delays)
    return row | {"out": f"{len(capture.frames)} frames"}


def read_capture(path: str) -> Capture:
    """What a receiver has written, with times from its first datagram."""
    index = read_index(path + ".times")
    arrivals = sorted(((arrival - index[0][0]) / 1e9, size) for arrival, size in index)
    return Capture(Path(path + ".ts").read_bytes(), arrivals)


def run_trial(host: Host, clip: str, timeout: float, standstills: Standstills) -> Trial:
    """Lets all senders send the clip, and judges what has arrived."""
    with tempfile.TemporaryDirectory(prefix="freshet-bench-") as folder:
        ports = {system: FIRST_PORT + 2 * number for number, system in enumerate(SENDERS)}
        receivers = {}
        for system, port in ports.items():
            path = os.path.join(folder, system)
            command = [*TUNED, c_program("receive"), "-p", str(port), "-o", path + ".ts", "-x", path + ".times"]
            receivers[system] = Process(host, [command], path + ".json")
            host.wait_for_udp(port)
        senders = {}
        for system, port in ports.items():
            time.sleep(START_INTERVAL)
            senders[system] = Process(host, [send_command(system, clip, port, folder)])
        for sender in senders.values():
            sender.wait(timeout)
        began = senders[SENDERS[0]].began
        spans = standstills.spans(since=began, margin=0)
        trial = Trial({}, {}, time.monotonic() - began if spans is None else sum(end - start for start, end in spans))
        for receiver in receivers.values():
            receiver.stop()
        for system, sender in senders.items():
            capture = read_capture(os.path.join(folder, system))
            lost = receivers[system].result()["lost"]
            if sender.statuses != [0] or lost or not capture.has_video:
                trial.rows[system] = {"out": f"exit status {sender.statuses[0]}, {len(capture.frames)} frames, {lost} lost"}
                continue
            trial.arrivals[system] = capture.arrivals
            trial.rows[system] = capture_figures(capture, sender) | {"stood": 1000 * trial.stood}
            if system == BASELINE:
                trial.arrivals["optimum"] = optimal_arrivals(capture.spans(WINDOW))
                trial.rows["optimum"] = rate_figures(trial.arrivals["optimum"], capture.duration) | {"out": "computed"}
    if BASELINE in trial.arrivals:
        for system in trial.arrivals:
            trial.rows[system]["bytes"] = trial.rows[system]["mean"] / trial.rows[BASELINE]["mean"]
    return trial


def calmest_trial(host: Host, clip: str, options: Options, standstills: Standstills) -> Trial:
    """The try in which the machine stood still least. The first in which it did not ends the tries."""
    trials = []
    for _ in range(1 + options["again"]):
        trials.append(run_trial(host, clip, options["seconds"] + 60, standstills))
        if not trials[-1].stood:
            break
    return min(trials, key=lambda trial: trial.stood)


def measure(clips: dict[str, str], options: Options) -> dict[str, list[Trial]]:
    """The interleaved repeats of each case. After Ctrl-C, returns what it has."""
    trials: dict[str, list[Trial]] = {}
    with closing(Standstills()) as standstills, closing(Host()) as host:
        try:
            for repeat in range(options["repeats"]):
                for case, clip in clips.items():
                    trial = calmest_trial(host, clip, options, standstills)
                    trials.setdefault(case, []).append(trial)
                    for system, row in trial.rows.items():
                        progress(f"{repeat + 1}/{options['repeats']} {case} {system} {rounded(row)}")
        except KeyboardInterrupt:
            progress("bench: ended early")
    return trials


def write_plot(trials: list[Trial], path: str) -> None:
    """Plots the repeat in which the machine stood still least."""
    arrivals = min(trials, key=lambda trial: trial.stood).arrivals
    panels = {title: [rate / 1e6 for rate in rate_series(arrivals[system], PLOT_STEP)]
              for system, title in SYSTEMS.items() if system in arrivals}
    if panels:
        Path(path).write_text(plot(panels, PLOT_STEP))


def main(words: list[str]) -> int:
    """Measures and reports. Returns 1 if a threshold is missed."""
    options = parse_options("bursts", DEFAULTS, words, __doc__)
    names = [name for name in options["clips"].split(",") if name]
    files = [os.path.abspath(path) for path in options["files"].split(",") if path]
    if not set(names) <= set(CLIPS) or not (names or files):
        usage_error(f"bench bursts: name --files, or --clips from {', '.join(CLIPS)}")
    if options["repeats"] < 1 or options["again"] < 0 or options["seconds"] <= 0:
        usage_error("bench bursts: --repeats and --seconds must be positive, and --again cannot be negative")
    for path in files:
        if not os.path.isfile(path):
            usage_error(f"bench bursts: there is no file {path}")
    limits = read_limits()
    prepare(needs_baseline=True)
    clips = {f"bursts-{name}": generated_clip(name) for name in names}
    with tempfile.TemporaryDirectory(prefix="freshet-bench-") as folder:
        for number, path in enumerate(files, 1):
            excerpt = os.path.join(folder, f"{number}.mp4")
            write_excerpt(path, options["seconds"], excerpt)
            clips[f"bursts-{number}-{Path(path).stem}"] = excerpt
        about = conditions(options["repeats"]) | {"vlc": package_version("vlc-bin")}
        trials = measure(clips, options)
    results: Results = {case: {system: [trial.rows.get(system, {"out": "nothing"}) for trial in repeats]
                               for system in SYSTEMS} for case, repeats in trials.items()}
    print_conditions(about)
    print_tables(results, COLUMNS)
    missed = check_thresholds(limits, results, SYSTEMS)
    if options["json"]:
        Path(options["json"]).write_text(json.dumps({"conditions": about, "results": results}, indent=1))
    if options["plot"] and trials:
        write_plot(next(iter(trials.values())), options["plot"])
    return 1 if missed or not trials else 0
