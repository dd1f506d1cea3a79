"""Prints progress, results and the conditions of a run."""
import os
import platform
import statistics
import subprocess
import sys
import time
from collections.abc import Sequence
from typing import Any

from .analysis import percentile
from .build import ROOT, other_program
from .network import Host

# One measurement: figures by metric, and under "out" a few words on what arrived.
Row = dict[str, Any]
# The rows of all repeats, by case and then by system.
Results = dict[str, dict[str, list[Row]]]
# A metric, its title, and its decimal places.
Column = tuple[str, str, int]


def progress(message: str) -> None:
    """Prints a line to standard error, apart from the results."""
    print(message, file=sys.stderr, flush=True)


def rounded(row: Row) -> Row:
    """The row with three decimal places."""
    return {key: round(value, 3) if isinstance(value, float) else value for key, value in row.items()}


def metric_values(rows: list[Row], metric: str) -> list[float]:
    """The metric of each row that has it."""
    return [row[metric] for row in rows if row.get(metric) is not None]


def describe_delays(milliseconds: Sequence[float]) -> str:
    """The median, the 95th percentile and the maximum, in words."""
    return (f"median {statistics.median(milliseconds):.0f} ms, 95th percentile {percentile(milliseconds, 0.95):.0f} ms, "
            f"most {max(milliseconds):.0f} ms")


def print_tables(results: Results, columns: Sequence[Column]) -> None:
    """Prints a Markdown table for each case, with those of the columns that it has."""
    for case, systems in results.items():
        metrics = {metric for rows in systems.values() for row in rows for metric in row}
        used = [column for column in columns if column[0] in metrics]
        print(f"\n### {case}\n")
        print("| system | " + " | ".join(title for _, title, _ in used) + " | what arrived |")
        print("|---" * (len(used) + 2) + "|")
        for system, rows in systems.items():
            cells = " | ".join(_cell(metric_values(rows, metric), places) for metric, _, places in used)
            outcomes = "; ".join(sorted({row["out"] for row in rows}))
            print(f"| {system} | {cells} | {outcomes} |")


def package_version(package: str) -> str:
    """The version of a Debian package."""
    return _first_line("dpkg-query", "-W", "-f", "${Version}", package)


def conditions(repeats: int) -> dict[str, object]:
    """The machine, its load, and the versions of the programs."""
    with open("/proc/cpuinfo") as file:
        model = next((line.split(":")[1].strip() for line in file if line.startswith("model name")), "?")
    return {
        "cpu": model,
        "cores": os.cpu_count(),
        "kernel": platform.release(),
        "host": "as scripts/ordinary-host makes it",
        "what receivers cost": "is theirs" if Host.has_packet_steering else "is the sender's",
        "processors": "kept awake" if os.environ.get("FRESHET_BENCH_AWAKE") else "as they like",
        "load at start": os.getloadavg()[0],
        "repeats": repeats,
        "date": time.strftime("%Y-%m-%d"),
        "swift": _first_line("swift", "--version"),
        "ffmpeg": _first_line("ffmpeg", "-version"),
        "gstreamer": _first_line("gst-launch-1.0", "--version"),
        "multicat": package_version("multicat"),
        "freshet": _first_line("git", "-C", ROOT, "rev-parse", "--short", "HEAD"),
        "freshet-other": other_program() or "none",
    }


def print_conditions(about: dict[str, object]) -> None:
    """Prints the conditions as a Markdown list."""
    print("## Conditions\n")
    for key, value in about.items():
        print(f"- {key}: {value}")


def _cell(values: list[float], places: int) -> str:
    """The median, and the range if there are several values."""
    if not values:
        return "–"
    median = f"{statistics.median(values):.{places}f}"
    return f"{median} ({min(values):.{places}f}–{max(values):.{places}f})" if len(values) > 1 else median


def _first_line(*words: str) -> str:
    """The first line that a command prints."""
    try:
        output = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout
    except OSError:
        return "not there"
    return (output.strip().splitlines() or ["?"])[0]
