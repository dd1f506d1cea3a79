"""Prepares a run, once its options are known to be valid.

To enter the ordinary host, the whole command is executed again: whatever comes before that call happens twice.
"""
import os
import subprocess
import sys

from .build import ROOT, c_program, compile_c, freshet_program, last_release_program, other_program

AWAKE_OPTION = "--awake"


def prepare(private_mounts: bool = False, needs_baseline: bool = False) -> None:
    """Builds the common programs, and continues as root under scripts/ordinary-host, in an empty network.

    With `needs_baseline`, the other program is the last release unless the user has named one.
    With --awake, no processor sleeps until this process ends, whatever it executes.
    """
    if "FRESHET_BENCH_PREPARED" in os.environ:
        return
    for name in ("send", "receive", "relay", "stamp", "account"):
        compile_c(name)
    environment = os.environ | {"FRESHET_BENCH_PREPARED": "1", "FRESHET_PROGRAM": os.path.abspath(freshet_program())}
    if other := other_program() or (last_release_program() if needs_baseline else ""):
        environment["FRESHET_OTHER"] = os.path.abspath(other)
    if AWAKE_OPTION in sys.argv:
        compile_c("awake")
        subprocess.Popen([c_program("awake")])
        environment["FRESHET_BENCH_AWAKE"] = "1"
    launcher = [os.path.join(ROOT, "scripts", "ordinary-host"), *(["unshare", "--mount"] if private_mounts else [])]
    os.execve(launcher[0], [*launcher, sys.executable, *sys.argv], environment)
