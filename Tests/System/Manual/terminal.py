"""One command line that runs on one machine, in a process group of its own."""
import contextlib
import os
import re
import shlex
import subprocess
import tempfile
from pathlib import Path

import machines
from markdown_blocks import Command, Failure


class Terminal:
    def __init__(self, command: Command) -> None:
        self.command = command
        self.words = shlex.split(command.line)
        self.log = tempfile.NamedTemporaryFile()
        # With a trap the shell outlives Ctrl-C and reports the command's own status.
        self.process = subprocess.Popen(
            machines.on(command.machine, "bash", "-o", "pipefail", "-c", "trap : INT\n" + command.line),
            stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, start_new_session=True)

    def runs(self, *commands: str) -> bool:
        return any(self.words[:2] == ["freshet", command] for command in commands)

    def said(self) -> str:
        return Path(self.log.name).read_text(errors="replace")

    def has_ended(self) -> bool:
        return self.process.poll() is not None

    def has_socket(self) -> bool:
        for owner in re.findall(r"pid=(\d+)", machines.sockets(self.command.machine)):
            with contextlib.suppress(ProcessLookupError):
                if os.getpgid(int(owner)) == self.process.pid:
                    return True
        return False

    def is_ready(self) -> bool:
        """Whether a reader would go on to the next command."""
        if self.has_ended():
            return True
        if self.runs("serve"):
            return "serving at" in self.said()
        return not self.is_brief() and self.has_socket()

    def is_brief(self) -> bool:
        return self.words[0] in ("curl", "ffmpeg") or self.runs("check", "doctor", "token")

    def signal(self, number: int) -> None:
        if not self.has_ended():
            os.killpg(self.process.pid, number)

    def failure(self, what: str) -> Failure:
        return Failure(f"`{self.command.line}` {what}; it said:\n{self.said()[-2000:]}")
