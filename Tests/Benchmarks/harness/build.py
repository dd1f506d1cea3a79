"""Builds and finds the programs that are measured."""
import functools
import os
import shutil
import subprocess
from pathlib import Path

ROOT = str(Path(__file__).parents[3])
BUILD_FOLDER = os.path.join(ROOT, ".build", "bench")


def c_program(name: str) -> str:
    """The path that `compile_c` gives a program."""
    return os.path.join(BUILD_FOLDER, name)


def compile_c(name: str, *libraries: str) -> None:
    """Compiles a program of Tests/Benchmarks/c."""
    os.makedirs(BUILD_FOLDER, exist_ok=True)
    source = os.path.join(ROOT, "Tests", "Benchmarks", "c", name + ".c")
    subprocess.run(["gcc", "-O2", "-Wall", "-Wextra", "-Werror", "-o", c_program(name), source, *libraries], check=True)


def build_product(name: str) -> str:
    """Builds an optimised program of the package, and returns its path."""
    return subprocess.check_output([os.path.join(ROOT, "scripts", "build"), name], text=True).strip()


@functools.cache
def freshet_program() -> str:
    """The path of Freshet. The first call builds it, unless $FRESHET_PROGRAM names one."""
    return os.environ.get("FRESHET_PROGRAM") or build_product("freshet")


def other_program() -> str:
    """The path of a second build of Freshet to compare with; empty without one."""
    return os.environ.get("FRESHET_OTHER", "")


def uses_other_program(system: str) -> bool:
    """True if a system of this name, such as freshet-other-5ms, runs the second build."""
    return "other" in system


def last_release_program() -> str:
    """The path of an optimised build of the last release. The first call in a checkout builds it."""
    version = Path(ROOT, "scripts", "releases.txt").read_text().splitlines()[-1].split()[0]
    command = [os.path.join(ROOT, "scripts", "test-releases"), "--build", "--optimised", version]
    built = subprocess.run(command, stdout=subprocess.PIPE, text=True)
    if built.returncode != 0:
        raise SystemExit(f"bench: the release {version} cannot be built; name another program in FRESHET_OTHER")
    return built.stdout.strip()


def mediamtx_program() -> str:
    """The path of MediaMTX; empty without one."""
    return os.environ.get("MEDIAMTX") or shutil.which("mediamtx") or ""
