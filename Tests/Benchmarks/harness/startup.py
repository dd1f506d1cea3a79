"""Prepares a run, once its options are known to be valid.

To enter a user namespace, the whole command is executed again: whatever comes before that call happens twice.
"""
import os
import subprocess
import sys
from typing import NoReturn

from .build import c_program, compile_c, freshet_program

AWAKE_OPTION = "--awake"


def prepare() -> None:
    """Builds the common programs. With --awake, no processor sleeps until this process ends, whatever it executes."""
    for name in ("send", "receive", "relay", "stamp", "account"):
        compile_c(name)
    freshet_program()
    if AWAKE_OPTION in sys.argv:
        compile_c("awake")
        subprocess.Popen([c_program("awake")])
        os.environ["FRESHET_BENCH_AWAKE"] = "1"


def prepare_as_root() -> None:
    """Prepares, and continues as root of a user namespace unless this process is root."""
    prepare()
    if os.geteuid() != 0:
        _restart("-Ur")


def prepare_isolated(private_mounts: bool = False) -> None:
    """Prepares, and continues as root of a user namespace with an empty network."""
    prepare()
    if "FRESHET_BENCH_NETWORK" not in os.environ:
        os.environ["FRESHET_BENCH_NETWORK"] = "1"
        _restart("-Urnm" if private_mounts else "-Urn")


def _restart(flags: str) -> NoReturn:
    """Executes the command again under unshare(1), without building Freshet or starting `awake` a second time."""
    words = [word for word in sys.argv if word != AWAKE_OPTION]
    os.execvpe("unshare", ["unshare", flags, sys.executable, *words], os.environ | {"FRESHET_PROGRAM": freshet_program()})
