#!/usr/bin/env python3
"""The media sweep: makes an input from each seed, runs it to every output, and compares with FFmpeg's reading of it.
Each seed also sends a list of further inputs, and plays another one in VLC and mpv, and at times GStreamer or the page.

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
import excuses  # noqa: E402
import files  # noqa: E402
import inputs  # noqa: E402
import playout  # noqa: E402
import recipe  # noqa: E402
import steady  # noqa: E402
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
# How a seed reports an excuse that it has used.
EXCUSE_PREFIX = "  excused: "
# The parts of a seed, and how many run at once on a core. The first spends half of its time waiting. Players run in real
# time, and must not be kept waiting.
PARTS = {"outputs": 2, "players": 3}


def seed_range(text):
    match = re.fullmatch(r"(\d+)(?:\.\.(\d+))?", text)
    if not match or int(match[2] or match[1]) < int(match[1]):
        raise argparse.ArgumentTypeError("write a number, or FIRST..LAST")
    return range(int(match[1]), int(match[2] or match[1]) + 1)


def check(program, seed, path, part, folder):
    """Prints the faults of `seed`, or of the file at `path`. It must run in a network namespace of its own."""
    with Processes(folder) as processes:
        if part == "players":
            for sentence in steady.faults(program, seed, processes):
                print(f"  players: {sentence}", flush=True)
            return
        if path:
            checks = files.FileChecks(program, path, seed, processes)
        else:
            chosen = recipe.choose(seed)
            checks = Checks(program, chosen, inputs.make(chosen, folder), processes)
        for output, sentence in checks.faults():
            print(f"  {output}: {sentence}", flush=True)
        for sentence in [] if path else playout.faults(program, seed, processes):
            print(f"  playout: {sentence}", flush=True)
        for name in sorted(checks.excuses.used):
            print(EXCUSE_PREFIX + name)


def run(arguments, seed, path, part):
    """Runs a part of `seed` or the file at `path`, and reports it if it fails. Returns its excuses, or None if it fails."""
    seeds = [] if seed is None else [str(seed)]
    with tempfile.TemporaryDirectory() as scratch:
        name = "-".join([path.name if path else "seed", *seeds, ""])
        folder = tempfile.mkdtemp(prefix=name, dir=arguments.keep) if arguments.keep else scratch
        command = [sys.argv[0], arguments.program, *seeds, *(["--inputs", str(path)] if path else ["--only", part])]
        environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        done = subprocess.run(
            [*ISOLATION, sys.executable, *command, "--inside", folder],
            env=environment | {"XDG_STATE_HOME": scratch},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
    lines = done.stdout.splitlines()
    if done.returncode == 0 and all(line.startswith(EXCUSE_PREFIX) for line in lines):
        return {line.removeprefix(EXCUSE_PREFIX) for line in lines}
    title = f"{' '.join([path.name if path else 'seed', *seeds])} FAILED"
    details = f": {recipe.choose(seed)}" if part == "outputs" and not path else ""
    print(f"{title}{details}\n{done.stdout}  repeat: {shlex.join(command)} --keep .", flush=True)
    return None


def report(outcomes):
    """Prints the verdict on the outcome of each seed, which is its excuses or None, and returns the exit status."""
    passed = {seed: used for seed, used in outcomes.items() if used is not None}
    print(f"media sweep: {len(passed)} of {len(outcomes)} seeds passed")
    status = int(len(passed) < len(outcomes))
    for name in sorted(set().union(*passed.values())):
        seeds = [seed for seed, used in passed.items() if name in used]
        limit = excuses.limit(name, len(outcomes))
        verdict = "FAILED, too many are excused" if len(seeds) > limit else "excused"
        print(f"media sweep: {verdict}: {name}: {len(seeds)} of at most {limit} seeds, such as {seeds[:5]}")
        status |= len(seeds) > limit
    return status


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of freshet")
    parser.add_argument("seeds", nargs="*", type=seed_range, help="a number, or FIRST..LAST")
    parser.add_argument("--inputs", metavar="PATH", type=pathlib.Path, help="a media file, or a folder with some")
    parser.add_argument("--keep", metavar="DIR", help="keep each seed's input, outputs and logs in a new folder there")
    parser.add_argument("--only", choices=PARTS, help="run only that part of each seed")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    arguments = parser.parse_intermixed_args()
    seeds = [seed for each in arguments.seeds for seed in each]
    if not os.access(arguments.program, os.X_OK):
        parser.error(f"{arguments.program} is no program")
    if arguments.keep and not os.path.isdir(arguments.keep):
        parser.error(f"{arguments.keep} is no folder")
    if arguments.inside:
        path = arguments.inputs and arguments.inputs.absolute()
        folder = pathlib.Path(arguments.inside).absolute()
        return check(os.path.abspath(arguments.program), seeds[0] if seeds else None, path, arguments.only, folder)
    runs = {seed: (seed, None) for seed in seeds}
    if arguments.inputs:
        paths = [path for path in [arguments.inputs, *sorted(arguments.inputs.rglob("*"))] if path.suffix in files.ENDINGS]
        runs = {f"{path} {seed}": (seed, path) for path in paths for seed in [None, *seeds]}
    if not runs:
        parser.error("give seeds, or --inputs with media files")
    outcomes = {name: set() for name in runs}
    for part in ["outputs"] if arguments.inputs else [arguments.only] if arguments.only else PARTS:
        # A heavy seed would keep the players of other seeds waiting.
        alone = {name for name in runs if part == "players" and steady.choose(name).is_heavy}
        with concurrent.futures.ThreadPoolExecutor(PARTS[part] * len(os.sched_getaffinity(0))) as pool:
            futures = {name: pool.submit(run, arguments, *each, part) for name, each in runs.items() if name not in alone}
        for name, each in runs.items():
            used = run(arguments, *each, part) if name in alone else futures[name].result()
            outcomes[name] = None if None in (used, outcomes[name]) else used | outcomes[name]
    return report(outcomes)


if __name__ == "__main__":
    sys.exit(main())
