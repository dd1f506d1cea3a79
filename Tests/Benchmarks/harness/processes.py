"""Runs programs, and measures their CPU time and memory."""
import atexit
import json
import os
import resource
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, ClassVar, TypeVar

from .network import Host

Command = Sequence[str | float]
Value = TypeVar("Value")
# The prefix that gives a command large socket buffers, which an ordinary host refuses. Instruments must lose nothing.
TUNED = ["env", "FRESHET_TUNED=buffers"]


def on_core(number: int) -> list[str]:
    """The prefix that pins a command to a core, so that it pays for no migration. What is measured gets core 0."""
    return ["taskset", "-c", str(number)] if (os.cpu_count() or 1) > 1 else []


def raise_file_limit() -> None:
    """Lets this process and its children open as many files as the hard limit allows."""
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))


def cpu_seconds(pid: int) -> float:
    """The user and system time of a process so far."""
    # The clock that clock_getcpuclockid(3) returns.
    return time.clock_gettime(~pid << 3 | 2)


def thread_seconds(pid: int) -> dict[str, float]:
    """The CPU time of each thread of a process so far."""
    return {task.name: int((task / "schedstat").read_text().split()[0]) / 1e9
            for task in Path(f"/proc/{pid}/task").iterdir()}


def peak_kilobytes(pid: int) -> int | None:
    """The peak resident set of a process; None for a zombie."""
    return memory_kilobytes(pid).get("VmHWM")


def memory_kilobytes(pid: int) -> dict[str, int]:
    """The peak resident set and the anonymous memory of a process, by their names in its status; empty for a zombie."""
    with open(f"/proc/{pid}/status") as file:
        return {line.partition(":")[0]: int(line.split()[1]) for line in file if line.startswith(("VmHWM", "RssAnon"))}


def run_measured(benchmark: str, words: list[str]) -> tuple[float, float]:
    """Runs a command, which must succeed, and returns its CPU seconds and its peak memory in MB."""
    process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise SystemExit(f"bench {benchmark}: {words[0]} failed")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def poll(condition: Callable[[], Value | None], failure: str, timeout: float, interval: float = 0.05) -> Value:
    """The first true value of the condition. After the timeout, exits with the message `failure`."""
    deadline = time.monotonic() + timeout
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise SystemExit(failure)
        time.sleep(interval)
    return value


class Process:
    """One or more running commands, whose CPU time and memory a thread samples and adds up."""

    # In seconds; a tenth of it during the first two. Hundreds of processes need a longer one, as sampling costs CPU too.
    sample_interval: ClassVar[float] = 0.1

    def __init__(self, host: Host | None, commands: Iterable[Command], output: str | None = None) -> None:
        """Starts the commands on a host, or in this process's network. Their standard output goes to the file `output`."""
        self.children: list[subprocess.Popen[bytes]] = []
        self.statuses: list[int] = []
        self._output = output or os.devnull
        self._samples: list[tuple[float, float]] = []
        self._kilobytes: dict[int, int] = {}
        self._anonymous_kilobytes: dict[int, int] = {}
        self._seconds: dict[int, float] = {}
        with open(self._output, "w") as file:
            for command in commands:
                words = (host.enter if host else []) + [str(word) for word in command]
                child = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.DEVNULL)
                self.children.append(child)
        self.began = time.monotonic()
        self.ended = self.began
        self._sampler = threading.Thread(target=self._sample_until_exit, daemon=True)
        self._sampler.start()
        atexit.register(self.send_signal, signal.SIGKILL)

    def wait(self, timeout: float) -> None:
        """Waits for the commands to end, and kills them after the timeout."""
        self._sampler.join(timeout)
        if self._sampler.is_alive():
            self.stop(signal.SIGKILL)

    def send_signal(self, number: int) -> None:
        """Signals the commands that still run."""
        for child in self.children:
            if child.returncode is None:
                with suppress(ProcessLookupError):
                    os.kill(child.pid, number)

    def stop(self, number: int = signal.SIGINT, timeout: float = 8) -> None:
        """Signals the commands, waits for them to end, and kills them after the timeout."""
        self.send_signal(number)
        self._sampler.join(timeout)
        if self._sampler.is_alive() and number != signal.SIGKILL:
            self.stop(signal.SIGKILL)

    def cpu(self, start: float = 0, end: float = float("inf")) -> float:
        """CPU seconds between two times of the monotonic clock; by default, all."""
        return self._cpu_until(end) - self._cpu_until(start)

    def megabytes(self) -> float:
        """The sum of the peak resident sets."""
        return sum(self._kilobytes.values()) / 1024

    def own_megabytes(self) -> float:
        """The sum of the most anonymous memory that was seen. It leaves out mapped files, which processes share."""
        return sum(self._anonymous_kilobytes.values()) / 1024

    def result(self) -> Any:
        """The output, parsed as JSON; None if it is not JSON."""
        try:
            return json.loads(Path(self._output).read_text())
        except (OSError, ValueError):
            return None

    def _cpu_until(self, moment: float) -> float:
        """Interpolates between the samples."""
        last_time = self.began
        last_cpu = 0.0
        for sample_time, cpu in self._samples:
            if sample_time >= moment:
                return last_cpu + (cpu - last_cpu) * max(0.0, moment - last_time) / max(1e-9, sample_time - last_time)
            last_time = sample_time
            last_cpu = cpu
        return last_cpu

    def _sample_until_exit(self) -> None:
        """The work of the sampling thread."""
        while running := [child for child in self.children if child.returncode is None]:
            for child in running:
                self._sample(child)
            self.ended = time.monotonic()
            self._samples.append((self.ended, sum(self._seconds.values())))
            time.sleep(self.sample_interval if self.ended - self.began > 2 else self.sample_interval / 10)

    def _sample(self, child: subprocess.Popen[bytes]) -> None:
        """Notes what a child has used, and reaps it if it has ended."""
        with suppress(OSError):
            self._seconds[child.pid] = cpu_seconds(child.pid)
            sizes = memory_kilobytes(child.pid)
            if kilobytes := sizes.get("VmHWM"):
                self._kilobytes[child.pid] = kilobytes
            anonymous = sizes.get("RssAnon", 0)
            self._anonymous_kilobytes[child.pid] = max(anonymous, self._anonymous_kilobytes.get(child.pid, 0))
        pid, status, usage = os.wait4(child.pid, os.WNOHANG)
        if pid:
            child.returncode = os.waitstatus_to_exitcode(status)
            self._seconds[pid] = usage.ru_utime + usage.ru_stime
            self.statuses.append(child.returncode)
