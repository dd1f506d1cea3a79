#!/usr/bin/env python3
"""The media sweep: makes an input from each seed, runs it to every output, and compares with FFmpeg's reading of it.
Each seed also sends a list of further inputs.

With --inputs, it takes the files of a folder instead: each as it is, and once more for each seed, repacked by it."""

import argparse
import concurrent.futures
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
import files  # noqa: E402
import inputs  # noqa: E402
import playout  # noqa: E402
import recipe  # noqa: E402
from checks import Checks  # noqa: E402
from processes import Processes  # noqa: E402

# The PID namespace ends every process of a seed with it.
ISOLATION = [
    "unshare",
    "-Urnp",
    "--kill-child",
    "--mount-proc",
    "sh",
    "-c",
    'ip link set lo up multicast on && ip route add 224.0.0.0/4 dev lo && "$@"',
    "sh",
]
SKIP_LINE = "  the renditions are not compared: the program was too slow to encode them\n"
# The share of the seeds that may skip that comparison. With more, the sweep would say little about renditions.
SKIP_LIMIT = 0.1


def seed_range(text):
    match = re.fullmatch(r"(\d+)(?:\.\.(\d+))?", text)
    if not match or int(match[2] or match[1]) < int(match[1]):
        raise argparse.ArgumentTypeError("write a number, or FIRST..LAST")
    return range(int(match[1]), int(match[2] or match[1]) + 1)


def check(program, seed, path, folder):
    """Prints the faults of `seed`, or of the file at `path`. It must run in a network namespace of its own."""
    with Processes(folder) as processes:
        if path:
            checks = files.FileChecks(program, path, seed, processes)
        else:
            chosen = recipe.choose(seed)
            checks = Checks(program, chosen, inputs.make(chosen, folder), processes)
        for output, sentence in checks.faults():
            print(f"  {output}: {sentence}", flush=True)
        for sentence in [] if path else playout.faults(program, seed, processes):
            print(f"  playout: {sentence}", flush=True)
        if not path and checks.skips_renditions:
            print(SKIP_LINE, end="")


def run(arguments, seed, path):
    """Runs `seed` or the file at `path`, and reports it if it fails; returns "passed", "skipped" or "failed"."""
    seeds = [] if seed is None else [str(seed)]
    with tempfile.TemporaryDirectory() as scratch:
        name = "-".join([path.name if path else "seed", *seeds, ""])
        folder = tempfile.mkdtemp(prefix=name, dir=arguments.keep) if arguments.keep else scratch
        command = [sys.argv[0], arguments.program, *seeds, *(["--inputs", str(path)] if path else [])]
        environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        done = subprocess.run(
            [*ISOLATION, sys.executable, *command, "--inside", folder],
            env=environment | {"XDG_STATE_HOME": scratch},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
    if done.returncode == 0 and done.stdout in ("", SKIP_LINE):
        return "skipped" if done.stdout else "passed"
    title = f"{' '.join([path.name, *seeds])} FAILED" if path else f"seed {seed} FAILED: {recipe.choose(seed)}"
    print(f"{title}\n{done.stdout}  repeat: {shlex.join(command)} --keep .", flush=True)
    return "failed"


def report(outcomes):
    """Prints the verdict on the outcome of each seed, and returns the exit status."""
    passed = [seed for seed, outcome in outcomes.items() if outcome != "failed"]
    skipped = [seed for seed, outcome in outcomes.items() if outcome == "skipped"]
    print(f"media sweep: {len(passed)} of {len(outcomes)} seeds passed")
    if skipped:
        print(f"media sweep: the program was too slow to encode the renditions of the seeds {skipped}")
    skips_too_many = len(skipped) > SKIP_LIMIT * len(outcomes)
    if skips_too_many:
        print(f"media sweep: FAILED, since over {SKIP_LIMIT:.0%} of the seeds have not compared their renditions")
    return int(skips_too_many or len(passed) < len(outcomes))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of freshet")
    parser.add_argument("seeds", nargs="*", type=seed_range, help="a number, or FIRST..LAST")
    parser.add_argument("--inputs", metavar="PATH", type=pathlib.Path, help="a media file, or a folder with some")
    parser.add_argument("--keep", metavar="DIR", help="keep each seed's input, outputs and logs in a new folder there")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    seeds = [seed for each in arguments.seeds for seed in each]
    if not os.access(arguments.program, os.X_OK):
        parser.error(f"{arguments.program} is no program")
    if arguments.keep and not os.path.isdir(arguments.keep):
        parser.error(f"{arguments.keep} is no folder")
    if arguments.inside:
        path = arguments.inputs and arguments.inputs.absolute()
        folder = pathlib.Path(arguments.inside).absolute()
        return check(os.path.abspath(arguments.program), seeds[0] if seeds else None, path, folder)
    runs = {seed: (seed, None) for seed in seeds}
    if arguments.inputs:
        paths = [path for path in [arguments.inputs, *sorted(arguments.inputs.rglob("*"))] if path.suffix in files.ENDINGS]
        runs = {f"{path} {seed}": (seed, path) for path in paths for seed in [None, *seeds]}
    if not runs:
        parser.error("give seeds, or --inputs with media files")
    # A seed spends about half of its time waiting.
    with concurrent.futures.ThreadPoolExecutor(2 * len(os.sched_getaffinity(0))) as pool:
        return report(dict(zip(runs, pool.map(lambda each: run(arguments, *each), runs.values()), strict=True)))


if __name__ == "__main__":
    sys.exit(main())
