"""Asks a program what a command line or a channel resolves to. `freshet check` does that, and opens nothing."""

import dataclasses
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

from values import SIGNER

ROOT = pathlib.Path(__file__).resolve().parents[3]
FIXTURES = ROOT / "Tests/Support/Fixtures/releases"
COMMANDS = ["send", "relay", "watch", "record", "seed"]


@dataclasses.dataclass(frozen=True)
class Case:
    # A command, "channel", or the path of a pipeline file that both programs get.
    subject: str
    options: tuple

    def values(self, name):
        return [value for other, value in self.options if other == name]

    def words(self):
        return [f"--{name}={value}" for name, value in self.options]

    def settings(self):
        return {name: value if len(self.values(name)) == 1 else self.values(name) for name, value in self.options}

    def __str__(self):
        return f"{self.subject} {json.dumps(self.settings()) if self.subject == 'channel' else shlex.join(self.words())}"


@dataclasses.dataclass(frozen=True)
class Outcome:
    status: int
    output: str
    errors: str

    def __str__(self):
        stages = self.output.split("\n\n")[0]
        return f"status {self.status}: {stages.strip()} {self.errors.strip()}"


class Program:
    def __init__(self, path, folder, version):
        """The program works in a copy of the stored files of the release `version`."""
        self.path = os.path.realpath(path)
        self.folder = folder
        shutil.copytree(FIXTURES / version, folder)
        shutil.copy(FIXTURES / "clip.ts", folder)
        shutil.copy(folder / "state/freshet/coordinator.pem", folder / "certificate.pem")
        for name in ["show.key", "show.secret", "api-token"]:
            (folder / name).chmod(0o600)
        self.signer = (folder / "expected/signer.txt").read_text().strip()
        for command in COMMANDS:
            (folder / f"{command}.json5").write_text(self.run(command, "--show-pipeline").output)

    def run(self, *words):
        arguments = [self.path] + [word.replace(SIGNER, self.signer) for word in words]
        result = subprocess.run(arguments, cwd=self.folder, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                timeout=60)
        assert result.returncode in (0, 1, 2), f"{shlex.join(arguments)} crashed: {result.stderr}"
        # A command names no position in its own file.
        errors = re.sub(rf"(?<= )({'|'.join(COMMANDS)})\.json5:\d+:\d+: ", "", result.stderr)
        return Outcome(result.returncode, result.stdout, errors)

    def help(self, subject, option="--help"):
        return self.run(subject, option) if subject in COMMANDS else self.run("run", subject, option)

    def resolve(self, case):
        if case.subject != "channel":
            return self.run("check", case.subject + ".json5" * (case.subject in COMMANDS), *case.words())
        service = {"publish": {"rtmp": "127.0.0.1:1935"}, "channels": {"a": case.settings()}}
        (self.folder / "channel.json5").write_text(json.dumps(service).replace(SIGNER, self.signer))
        return self.run("check", "channel.json5")
