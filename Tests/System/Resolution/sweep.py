#!/usr/bin/env python3
"""Resolves generated command lines and channels with the newest release and with PROGRAM, and compares the stages,
the refusals and the help. Both programs also get the release's own pipeline files, and files that include its parts.

A seed begins with a source, and adds one option after the other. It mostly drops an option that the release refuses, so
that long valid combinations occur.
usage: sweep.py PROGRAM FIRST LAST"""

import collections
import concurrent.futures
import difflib
import json
import pathlib
import random
import re
import subprocess
import sys
import tempfile

import intended
import values
from programs import COMMANDS, ROOT, Case, Program

STEP_COUNT = 16
SHOWN_FAILURE_LIMIT = 12
# Beside these parts, any other finds the options that it refers to.
SURROUNDINGS = ["sources/any", "processing/convert", "processing/unpadded", "processing/sign", "outputs/send",
                "channel/options"]


def output_of(*arguments):
    return subprocess.run(arguments, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def write_part_files(commit, programs):
    """Writes a pipeline file for each part of the release, and returns their paths."""
    listing = output_of("git", "grep", "-P", r'^  "?[\w-]+"?: \{', commit, "--", "Pipelines/parts")
    paths = []
    for file, name in re.findall(r'(\w+)\.json5:  "?([\w-]+)', listing):
        part = {"include": f"{file}/{name}", "with": {"rendition": "", "coordinator": ""}, "without": ["fec"]}
        if file == "sources" or f"{file}/{name}" in ["channel/media", "channel/relay", "channel/restream"]:
            stages = [part] + ["packetize ! depacketize ! stdout"] * (file == "sources")
        else:
            stages = ["udp-receive url=rtp://127.0.0.1:5004 detect=true", part]
            stages += ["packetize ! depacketize ! stdout"] * (file == "processing")
        unreached = {"when": {"anyOf": []}, "stages": [{"include": other, "without": ["fec"]} for other in SURROUNDINGS]}
        # A declaration with `needs` lifts the rules of the unreached parts.
        free = {option: {"needs": [], "default": ""} for option in ["source", "to", "name", "backup", "sign", "cache"]}
        paths.append(f"{file}-{name}.json5")
        for program in programs:
            (program.folder / paths[-1]).write_text(json.dumps({"parameters": free, "stages": [unreached] + stages}))
    return paths


class Comparison:
    def __init__(self, release, program):
        self.release = release
        self.program = program
        self.pool = concurrent.futures.ThreadPoolExecutor(1)
        self.counts = collections.Counter()
        self.differences = collections.Counter()
        self.stage_names = set()
        self.failures = []
        self.options = {"channel": values.SETTINGS}
        self.operands = {"channel": ["source"]}

    def judge(self, reason, report):
        if reason:
            self.differences[reason] += 1
        else:
            self.failures.append(report)

    def compare_help(self, subject):
        """Compares the help, and learns the release's options from it."""
        for option in ["-h", "--help"]:
            old = self.release.help(subject, option)
            new = self.program.help(subject, option)
            assert old.status == 0, f"{subject}: {old}"
            # An entry's further lines are indented deeper than its name.
            entries = [[" ".join(entry.split()) for entry in re.split(r"\n(?! {5})", outcome.output + outcome.errors)]
                       for outcome in (old, new)]
            for line in difflib.ndiff(*entries):
                if line[0] in "+-":
                    self.judge(intended.in_help(subject, line), f"{subject} {option}\n  {line}")
        names = [name for name in re.findall(r"^  --([\w.-]+)", old.output, re.MULTILINE) if name not in values.GENERAL]
        unknown = [name for name in names if name not in values.OPTIONS]
        assert not unknown or subject not in COMMANDS, f"values.py has no values for {unknown}"
        self.options[subject] = {name: values.OPTIONS[name] for name in names if name not in unknown}
        self.operands[subject] = [name.lower() for name in re.findall(r"\b(SOURCE|INPUT|OUTPUT|DIR|URL)\b",
                                                                      re.findall(r"(?i)usage:\s+(.*)", old.output)[0])]

    def compare(self, case):
        """Returns whether the release accepts `case`."""
        future = self.pool.submit(self.release.resolve, case)
        new = self.program.resolve(case)
        old = future.result()
        self.counts["refused" if old.status else "accepted"] += 1
        self.stage_names.update(re.findall(r"(?:^|[!\[] )([a-z-]+)\b", old.output))
        if old != new:
            self.judge(intended.in_case(case, old, new), f"{case}\n  was {old}\n  is  {new}")
        return old.status == 0

    def first_options(self, subject, generator):
        operands = {
            "source": values.STREAMS + values.MEDIA + (values.MEDIA + ["publish"]) * (subject == "channel"),
            "input": values.STREAMS + values.MEDIA * 6 + ["-"], "output": ["a.ts", "%05d.ts", "a.mkv"] * 5 + [":8080"],
            "dir": ["cache"], "url": [values.TREE],
        }
        names = [name for name in self.operands[subject] if name != "url" or generator.random() < 0.5]
        options = [(name, generator.choice(operands[name])) for name in names]
        if ("source", "publish") in options:
            options.append(("publish-key", "0123456789abcdef"))
        if "to" in self.options[subject] and subject != "channel":
            # Without the option, `check` would make up a destination.
            options.append(("to", generator.choice(values.DESTINATIONS + ["", ""])))
        return options

    def walk(self, subject, seed):
        generator = random.Random(f"{subject} {seed}")
        known = self.options[subject]
        names = list(known) + [name for name in values.DECISIVE if name in known] * 4
        options = self.first_options(subject, generator)
        self.compare(Case(subject, tuple(options)))
        for _ in range(STEP_COUNT):
            longer = list(options)
            # Some options are valid only in pairs.
            for name in generator.choices(names, k=generator.choice([1, 1, 2])):
                longer = [option for option in longer if option[0] != name or name in values.LISTS]
                longer.append((name, generator.choice(known[name])))
            if self.compare(Case(subject, tuple(longer))) or generator.random() < 0.03:
                options = longer
        if subject in COMMANDS:
            self.check_dry_run(Case(subject, tuple(options)))

    def check_dry_run(self, case):
        """What a dry run prints must resolve to the same again."""
        first = self.program.run(case.subject, *case.words(), "--dry-run")
        if first.status != 0 or "***" in first.output:
            return
        second = self.program.run("run", first.output, "--dry-run")
        if second.output != first.output:
            self.failures.append(f"{case}\n  prints {first}\n  which runs as {second}")


def main(path, seeds, folder):
    version, commit = (ROOT / "scripts/releases.txt").read_text().split()[-2:]
    released = output_of("scripts/test-releases", "--optimised", "--build", commit).strip()
    programs = [Program(released, folder / "release", version), Program(path, folder / "program", version)]
    comparison = Comparison(*programs)
    stored = [f"pipelines/{command}.json5" for command in COMMANDS]
    # Some parts need the options of one command, so the release itself refuses their files.
    parts = [path for path in write_part_files(commit, programs) if programs[0].help(path, "-h").status == 0]
    for subject in COMMANDS + stored + parts:
        comparison.compare_help(subject)
    for seed in seeds:
        subjects = ["send", "relay", "watch", "record", "channel", stored[seed % len(stored)], parts[seed % len(parts)]]
        for subject in subjects + ["seed"] * (seed % 20 == 0):
            comparison.walk(subject, seed)
        comparison.walk("channel", -seed)
    for failure in sorted(comparison.failures, key=len)[:SHOWN_FAILURE_LIMIT]:
        print(f"FAILED: {failure}")
    for reason, count in sorted(comparison.differences.items()):
        print(f"intended, {count} times: {reason}")
    counts = comparison.counts
    print(f"{version} accepted {counts['accepted']} cases, with {len(comparison.stage_names)} kinds of stages, and refused "
          f"{counts['refused']}; {len(comparison.failures)} differences are not intended")
    assert counts["accepted"] > counts.total() / 4, "the release refuses too many cases; see values.py"
    return 1 if comparison.failures else 0


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch:
        sys.exit(main(sys.argv[1], range(int(sys.argv[2]), int(sys.argv[3]) + 1), pathlib.Path(scratch)))
