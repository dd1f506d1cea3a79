"""Runs one block as a reader would, and judges it.

The commands start from top to bottom, as if each had a terminal. Every file that they or their service file name must
get data, recordings must decode, and every HTTP URL of the server in the text after the block must answer. Finite streams
run to their end, and the other commands then get Ctrl-C. Every command must end with status 0.
"""
import dataclasses
import re
import signal
import time
from collections.abc import Callable
from pathlib import Path

import machines
import outcomes
import stand_ins
from markdown_blocks import Block, Command, Failure
from terminal import Terminal

PLACEHOLDER = re.compile(r"(pin|token)=…")


def wait_for(condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + outcomes.TIMEOUT_SECONDS
    pause = 0.05
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
        # Most conditions start a process.
        pause = min(pause * 1.5, 0.5)
    return True


class BlockRun:
    def __init__(self, block: Block) -> None:
        self.block = block
        self.terminals: list[Terminal] = []
        self.equipment: list[Terminal] = []
        # Glob patterns, each with the command that names it first.
        self.outputs: dict[str, Terminal] = {}

    def is_over(self) -> bool:
        """True when all commands have ended. Raises as soon as one has failed."""
        statuses = [terminal.process.poll() for terminal in self.terminals]
        for terminal, status in zip(self.terminals, statuses, strict=True):
            if status:
                raise terminal.failure(f"ended with status {status}")
        return None not in statuses

    def reaches(self, condition: Callable[[], object]) -> bool:
        """Waits for `condition`, but no longer than a command runs that could bring it about."""
        return wait_for(lambda: self.is_over() or condition()) and (not self.is_over() or bool(condition()))

    def said(self) -> str:
        return "".join(terminal.said() for terminal in self.terminals + self.equipment)

    def filled(self, text: str) -> str:
        """Puts in what the reader copies from an earlier command's output, or from the file api-token."""
        if "API_TOKEN" in text:
            text = text.replace("API_TOKEN", Path("api-token").read_text().strip())
        if placeholder := PLACEHOLDER.search(text):
            printed = re.compile(rf"{placeholder[1]}=[\w%.~-]+")
            if not self.reaches(lambda: printed.search(self.said())):
                raise Failure(f"no command before `{text}` prints a {placeholder[1]}")
            text = text.replace(placeholder[0], printed.findall(self.said())[0])
        return text

    def switch_on(self, command: Command) -> None:
        terminal = Terminal(command)
        self.equipment.append(terminal)
        if not wait_for(lambda: terminal.has_ended() or terminal.has_socket()) or terminal.has_ended():
            raise terminal.failure("does not start")

    def start(self, command: Command) -> None:
        line = stand_ins.adapted(self.filled(command.line), len(self.terminals))
        service_file = self.block.files.get(line.removeprefix("freshet serve "), "")
        outputs = outcomes.missing_files(f"{line}\n{service_file}")
        terminal = Terminal(dataclasses.replace(command, line=line))
        self.terminals.append(terminal)
        self.outputs = dict.fromkeys(outputs, terminal) | self.outputs
        if not self.reaches(terminal.is_ready):
            raise terminal.failure("neither ends nor opens a socket")

    def publish(self, command: Command) -> None:
        if not self.reaches(lambda: re.search(r"accepting \w+ publishers", self.said())):
            raise Failure("no command accepts publishers")
        self.switch_on(command)
        if not self.reaches(lambda: re.search(r"publisher at \S+ has connected", self.said())):
            raise Failure(f"`{command.line}` is not admitted:\n{self.said()[-2000:]}")

    def check_url(self, url: str) -> None:
        if not self.reaches(lambda: outcomes.is_served(url)):
            raise Failure(f"nothing is served at {url}; the commands said:\n{self.said()[-2000:]}")

    def check_command(self, terminal: Terminal) -> None:
        is_finite = any(other.runs("send") and "--loop" not in other.words for other in self.terminals)
        if "--duration" in terminal.words or (is_finite and terminal.runs("send", "watch", "record", "relay", "run")):
            if not self.reaches(terminal.has_ended):
                raise terminal.failure("does not end by itself")
        expected = "MEMBER" if terminal.runs("top") else terminal.command.prints
        self.reaches(lambda: terminal.has_ended() or expected in terminal.said())
        if expected not in terminal.said():
            raise terminal.failure(f"does not print {expected}")

    def await_recording(self, pattern: str) -> None:
        # The first few packets of MPEG-TS can pass for audio alone, long before a keyframe has come.
        self.reaches(lambda: self.outputs[pattern].has_ended() or outcomes.is_written(pattern, frame_count=40))

    def stop(self) -> None:
        # Receivers first: to them a source that stops can be an error.
        for terminal in sorted(self.terminals, key=lambda terminal: terminal.runs("send", "coordinate", "serve")):
            terminal.signal(signal.SIGINT)
            if not self.reaches(terminal.has_ended):
                raise terminal.failure("does not end on Ctrl-C")

    def run(self) -> None:
        machines.build(is_connected=not self.block.is_in_checkout)
        stand_ins.write_files(self.block)
        try:
            for command in stand_ins.sources(self.block):
                self.switch_on(command)
            for command in self.block.commands:
                self.start(command)
            for command in stand_ins.publishers(self.block):
                self.publish(command)
            for url in self.block.urls("https?"):
                self.check_url(self.filled(url))
            for terminal in self.terminals:
                self.check_command(terminal)
            for pattern in self.outputs:
                if pattern.endswith(outcomes.MEDIA):
                    self.await_recording(pattern)
            self.stop()
        finally:
            for terminal in self.terminals + self.equipment:
                terminal.signal(signal.SIGKILL)
        for pattern, terminal in self.outputs.items():
            if not outcomes.is_written(pattern):
                raise terminal.failure(f"left nothing in {pattern} that can be read")
