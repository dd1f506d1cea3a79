"""Sets the clocks of a service that runs with clock.c."""

import os
import pathlib
import struct
import subprocess


def compile_clocks(folder):
    """Builds the library for LD_PRELOAD, and returns its path."""
    source = pathlib.Path(__file__).with_name("clock.c")
    subprocess.run(["gcc", "-shared", "-fPIC", "-Wall", "-Werror", "-o", folder / "clock.so", source], check=True)
    return folder / "clock.so"


class Clocks:
    """Those of the processes that `live` starts from now on. Its folder is on the file server."""

    def __init__(self, live, library, host_lead=0, server_lead=None, refuses_times=False):
        self.file = live.enter_context(open(live.folder / "clocks", "wb", 0))
        self.skipped = 0
        self.refuses_times = refuses_times
        self.set(host_lead, host_lead if server_lead is None else server_lead)
        live.environment |= {"LD_PRELOAD": str(library), "CLOCK_FILE": self.file.name, "CLOCK_ROOT": str(live.folder)}

    def set(self, host_lead, server_lead):
        self.host_lead = host_lead
        self.server_lead = server_lead
        os.pwrite(self.file.fileno(), struct.pack("4q", self.skipped, host_lead, server_lead, self.refuses_times), 0)

    def skip(self, seconds):
        self.skipped += seconds
        self.set(self.host_lead, self.server_lead)
