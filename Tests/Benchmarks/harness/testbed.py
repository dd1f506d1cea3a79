"""Three hosts in a row: source (v0) - (v1) relay (v2) - (v3) sink."""
import os
import shutil
import tempfile

from .build import BUILD_FOLDER, c_program
from .media import write_stream
from .network import Host
from .processes import TUNED, Process, on_core

# The source sends to this group.
GROUP = "239.77.9.1"
PORT = 5004
RELAY_ADDRESS = "10.77.0.2"
# The relay's children have every second port from this one on.
SINK_PORT = 6000
SINK_ADDRESS = "10.77.1.2"
# The options with which a C program on the relay's host joins the group.
JOIN_GROUP = ["-g", GROUP, "-i", RELAY_ADDRESS, "-p", str(PORT)]


class Testbed:
    """The hosts and their temporary files."""

    def __init__(self) -> None:
        self._folder = tempfile.mkdtemp(prefix="freshet-bench-", dir="/dev/shm" if os.path.isdir("/dev/shm") else None)
        # Media is on a disk, and in its cache: tmpfs has small pages, which slow down a program that maps the file.
        self._media_folder = tempfile.mkdtemp(prefix="media-", dir=BUILD_FOLDER)
        self.source = Host()
        self.relay = Host()
        self.sink = Host()
        self.source.link(self.relay, "v0", "v1", 0)
        self.relay.link(self.sink, "v2", "v3", 1)
        self.sink.receive_on("v3", 1)
        self.source.route("v0")
        self.relay.route("v1")

    def file(self, name: str) -> str:
        """The path of a temporary file."""
        return os.path.join(self._folder, name)

    def stream(self, name: str, copies: int = 1) -> str:
        """The path of a stream of scripts/make-test-media, repeated that many times."""
        path = os.path.join(self._media_folder, f"{copies}-{name}")
        if not os.path.exists(path):
            write_stream(name, copies, path)
        return path

    def receive(self, host: Host, name: str, *options: str | float) -> Process:
        """Starts c/receive.c on the second core, and returns when it listens."""
        process = Process(host, [[*TUNED, *on_core(1), c_program("receive"), *options]], self.file(name + ".json"))
        host.wait_for_udp(PORT if "-g" in options else SINK_PORT)
        return process

    def close(self) -> None:
        """Removes the hosts and the files."""
        for host in (self.source, self.relay, self.sink):
            host.close()
        for folder in (self._folder, self._media_folder):
            shutil.rmtree(folder, ignore_errors=True)
