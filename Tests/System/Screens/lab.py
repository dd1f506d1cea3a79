"""Hosts on one emulated LAN, each with a link of its own, a display and a speaker. It needs root in a private network."""

import json
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Callable

import clips
from displays import DAMAGED, WHOLE, Camera, Display
from speakers import Speakers

GROUP = "rtp://239.77.1.1:5004"
# Seconds after which something that is awaited has failed.
TIMEOUT = 60
# The settings of a user whose machine has no GPU. Without a window manager, mpv would leave its window off the display.
SETTINGS = {
    "mpv/mpv.conf": f"vo=x11\nao=pulse\ngeometry={clips.WIDTH}x{clips.HEIGHT}+0+0\n",
    "vlc/vlcrc": "[core]\nvout=xcb_x11\n[avcodec]\navcodec-hw=none\n",
}
# VLC does not run as root.
AS_USER = ["unshare", "--map-user=1000", "--map-group=1000"]


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.02)


class Program:
    """A program in a process group of its own, with a log."""

    def __init__(self, words: list[str], path: pathlib.Path, environment: dict[str, str]) -> None:
        self.path = path
        self.start = time.monotonic()
        with open(path, "wb") as log:
            self.process = subprocess.Popen(
                words, cwd=path.parent, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0
            )

    @property
    def log(self) -> str:
        return self.path.read_text(errors="replace")

    def children(self) -> list[int]:
        tasks = pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/children")
        return [int(pid) for task in tasks for pid in task.read_text().split()]

    def stop(self) -> int:
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(TIMEOUT)

    def kill(self) -> None:
        if self.process.poll() is None:
            for group in [*self.children(), self.process.pid]:
                os.killpg(group, signal.SIGKILL)
        self.process.wait()


class Host:
    """A network namespace, which lasts as long as the process `keeper`."""

    def __init__(self, lab: "Lab", number: int) -> None:
        self.lab = lab
        self.address = f"10.1.0.{10 + number}"
        self.keeper = subprocess.Popen(["unshare", "--net", "sleep", "100000"])
        own = os.readlink("/proc/self/ns/net")
        wait_until(lambda: os.readlink(f"/proc/{self.keeper.pid}/ns/net") != own, "a namespace")
        self.enter = ["nsenter", "--target", str(self.keeper.pid), "--net"]
        self.environment = lab.environment.copy()

    def connect(self) -> None:
        wait_until(lambda: "eth0" in pathlib.Path(f"/proc/{self.keeper.pid}/net/dev").read_text(), "the switch")
        script = f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up"
        subprocess.run([*self.enter, "sh", "-ec", f"{script}; ip route add default dev eth0"], check=True)

    def start(self, *words: object, as_user: bool = True) -> Program:
        command = [*self.enter, *(AS_USER if as_user else []), *map(str, words)]
        self.lab.programs.append(Program(command, self.lab.folder / f"{len(self.lab.programs)}.log", self.environment))
        return self.lab.programs[-1]

    def freshet(self, words: str, *more: object) -> Program:
        return self.start(self.lab.freshet, *words.split(), *more)


class Screen(Host):
    """A host with a display and a speaker."""

    def __init__(self, lab: "Lab", number: int, display: Display) -> None:
        super().__init__(lab, 100 + number)
        self.number = number
        self.display = display
        self.environment |= {"DISPLAY": display.name} | lab.speakers.environment(number)

    def shown(self) -> int:
        changes = self.display.history()
        return changes[-1].number if changes else -1

    def first_picture(self, since: float) -> float | None:
        times = (change.time for change in self.display.history() if change.time >= since and change.number >= 0)
        return next(times, None)

    def wait_for_motion(self) -> None:
        """Waits until it shows two more pictures in their order."""
        start = len(self.display.history())

        def moves() -> bool:
            numbers = [change.number for change in self.display.history()[start:]]
            return any(0 <= first == second - 1 for first, second in zip(numbers, numbers[1:], strict=False))

        wait_until(moves, f"pictures on screen {self.number}")

    def damaged(self, since: float) -> int:
        """How often it has shown a damaged picture."""
        return sum(change.number == DAMAGED for change in self.display.history() if change.time >= since)

    def start_window_manager(self) -> None:
        """Windows then have a frame, so only one that fills the screen can be read."""
        ready = self.lab.folder / f"managed{self.number}"
        self.start("openbox", "--startup", f"touch {ready}")
        wait_until(ready.exists, "the window manager")

    def xdotool(self, *words: str) -> str:
        return subprocess.run(["xdotool", *words], env=self.environment, capture_output=True, text=True).stdout


class Lab:
    """`links` has each screen's link, as for freshet emulate. `parts` says what the screens show of the picture."""

    def __init__(
        self, folder: pathlib.Path, freshet: str, links: list[str], parts: list[tuple[range, range]] | None = None
    ) -> None:
        self.folder = folder
        self.freshet = freshet
        self.programs: list[Program] = []
        for name, text in SETTINGS.items():
            (folder / name).parent.mkdir()
            (folder / name).write_text(text)
        self.environment = {name: value for name, value in os.environ.items() if "DISPLAY" not in name}
        for name in "HOME", "XDG_CONFIG_HOME", "XDG_RUNTIME_DIR", "XDG_STATE_HOME":
            self.environment[name] = str(folder)
        displays = [Display(folder / f"display{index}", parts[index] if parts else WHOLE) for index in range(len(links))]
        self.camera = Camera(displays)
        self.speakers = Speakers(folder, len(links))
        self.source = Host(self, 0)
        self.relays = [Host(self, 1), Host(self, 2)]
        self.screens = [Screen(self, index, display) for index, display in enumerate(displays)]
        self.hosts = [self.source, *self.relays, *self.screens]
        ports = [
            {"tap": "eth0", "in": str(host.keeper.pid), "both": link or "delay=0"}
            for host, link in zip(self.hosts, ["", "", "", *links], strict=True)
        ]
        (folder / "lan.json").write_text(json.dumps({"ports": ports}))
        self.programs.append(Program([freshet, "emulate", "lan.json"], folder / "switch.log", self.environment))
        for host in self.hosts:
            host.connect()

    def send(self, words: str) -> tuple[Program, str]:
        """Starts a source for the group and a tree, which feeds two members itself. Returns it and the tree's URL."""
        tree = f"--name show --listen {self.source.address}:7400 --children 2"
        source = self.source.freshet(f"send {words} --to {GROUP} {tree}")
        pattern = re.compile(r"freshet://[^\s']+(?=[\s'])")
        wait_until(lambda: pattern.search(source.log), "the tree's URL")
        return source, pattern.findall(source.log)[0]

    def distances(self, screens: list[Screen], start: float, end: float, period: int = 1 << 12) -> list[float]:
        """For each 10 ms, by how many frames the screens are apart. Their numbers begin anew after `period` frames."""
        distances: list[float] = []
        for screen in screens:
            screen.display.history()
        for step in range(round((end - start) * 100)):
            numbers = [screen.display.shown(start + step / 100) for screen in screens]
            leads = [(number - numbers[0] + period // 2) % period for number in numbers]
            distances.append(max(leads) - min(leads) if min(numbers) >= 0 else float("inf"))
        return distances

    def clip(self, name: str, seconds: float, first: int = 0, gop: int = 25, tracks: str = "av", options: str = "") -> str:
        (self.folder / name).parent.mkdir(exist_ok=True)
        clips.make(self.folder / name, seconds, first, gop, tracks, options)
        return name

    def __enter__(self) -> "Lab":
        return self

    def __exit__(self, *_: object) -> None:
        for program in reversed(self.programs):
            program.kill()
        self.camera.close()
        self.speakers.close()
        for screen in self.screens:
            screen.display.close()
        for host in self.hosts:
            host.keeper.kill()
            host.keeper.wait()
