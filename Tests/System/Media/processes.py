"""The processes of one seed, which has a network namespace of its own."""

import pathlib
import subprocess
import time

# Seconds after which something that is awaited has failed.
TIMEOUT = 60


def wait_until(condition, what):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.01)


def wait_for_port(protocol, port, count=1):
    table = pathlib.Path("/proc/net", protocol)
    wait_until(lambda: table.read_text().count(f":{port:04X} 00000000:0000") >= count, f"{protocol} port {port}")


def wait_until_idle(process):
    """Waits until all threads of `process` sleep, twice in a row."""

    def is_idle():
        try:
            return all(") S " in task.read_text() for task in pathlib.Path(f"/proc/{process.pid}/task").glob("*/stat"))
        except OSError:
            # A thread has just ended.
            return False

    wait_until(lambda: is_idle() and is_idle(), "the program to catch up")


class Processes:
    """Starts programs in `folder`, each with a log, and ends those that are left."""

    def __init__(self, folder):
        self.folder = folder
        self.started = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.started:
            process.kill()
            process.wait()

    def start(self, name, program, words, stdin=subprocess.DEVNULL, stdout=None):
        with open(self.folder / f"{name}.log", "wb") as log:
            process = subprocess.Popen(
                [program, *words.split()], cwd=self.folder, stdin=stdin, stdout=stdout or log, stderr=log
            )
        self.started.append(process)
        return process

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()
