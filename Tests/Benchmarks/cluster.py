"""Measures several coordinators on a real etcd: takeover, the spread of streams, and writes to etcd.

  scripts/bench cluster
  --repeats N (of each takeover, default 3)   --streams N (default 30)   --viewers N (default 1000)

A newcomer starts at the moment of the fault, with the failed coordinator first in its URL; its time ends with the first
byte of its recording. Writes are etcd's revisions while that many members of control-load join one stream and report.
With CONTROL_LOAD=PROGRAM, control-load is not built.
"""
import collections
import json
import os
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from harness.build import ROOT, build_product, freshet_program
from harness.network import Host
from harness.options import parse_options
from harness.processes import poll
from harness.startup import prepare

ETCD = "http://127.0.0.1:2379"


def wait_for(what: str, condition: Callable[[], object]) -> None:
    poll(condition, f"bench cluster: waited in vain for {what}", timeout=60)


class Cluster:
    """One etcd member and some coordinators, in a namespace."""

    def __init__(self, count: int) -> None:
        self.host = Host()
        self.folder = tempfile.TemporaryDirectory()
        self.processes: list[subprocess.Popen[str]] = []
        self.start("etcd", "--data-dir", self.file("etcd"))
        wait_for("etcd", lambda: self.get(f"{ETCD}/health").get("health") == "true")
        self.coordinators: dict[str, subprocess.Popen[str]] = {}
        for index in range(count):
            address = f"127.0.0.1:{7400 + 10 * index}"
            process = self.start(freshet_program(), "coordinate", "--listen", address, "--etcd", ETCD,
                                 "--per-address", "2000")
            assert process.stdout is not None
            self.query, self.source_query = (process.stdout.readline().strip().partition("?")[2] for _ in range(2))
            self.coordinators[address] = process

    def file(self, name: str) -> str:
        return os.path.join(self.folder.name, name)

    def start(self, *words: str) -> subprocess.Popen[str]:
        self.processes.append(subprocess.Popen(
            self.host.enter + list(words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
            text=True, env=dict(os.environ, XDG_STATE_HOME=self.folder.name)))
        return self.processes[-1]

    def get(self, url: str, *more: str) -> Any:
        return json.loads(self.start("curl", "-sk", "--noproxy", "*", url, *more).communicate()[0] or "{}")

    def url(self, name: str, first: str = "", is_source: bool = False) -> str:
        hosts = ",".join(sorted(self.coordinators, key=lambda address: address != first))
        return f"freshet://{hosts}/{name}?{self.source_query if is_source else self.query}"

    def owners(self) -> dict[str, str]:
        page = self.get("https://127.0.0.1:7400/streams")
        return {name: entry["address"] for entry in page["coordinators"] for name in entry["streams"]}

    def play(self, name: str, first: str = "") -> None:
        path = self.file(name)
        self.start(freshet_program(), "record", self.url("show", first), path, "--latency", "800")
        wait_for("a recording", lambda: os.path.exists(path) and os.path.getsize(path) > 0)

    def revision(self) -> int:
        return int(self.get(f"{ETCD}/v3/maintenance/status", "-d", "{}")["header"]["revision"])

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        self.host.close()
        self.folder.cleanup()


def takeover(fault: signal.Signals) -> float:
    with Cluster(3) as cluster:
        clip = os.path.join(ROOT, "media", "clip.ts")
        cluster.start(freshet_program(), "send", clip, "--loop", "--to", cluster.url("show", is_source=True))
        for number in range(3):
            cluster.play(f"{number}.ts")
        owner = cluster.owners()["show"]
        began = time.monotonic()
        cluster.coordinators[owner].send_signal(fault)
        cluster.play("new.ts", first=owner)
        return time.monotonic() - began


def spread(count: int) -> list[int]:
    with Cluster(3) as cluster:
        for number in range(count):
            cluster.start(freshet_program(), "relay", cluster.url(f"s{number}"))
        wait_for("all streams", lambda: len(cluster.owners()) == count)
        return sorted(collections.Counter(cluster.owners().values()).values())


def writes(program: str, viewers: int) -> int:
    with Cluster(1) as cluster:
        before = cluster.revision()
        load = cluster.start(program, cluster.url("show", is_source=True), "--clients", str(viewers + 1), "--seconds", "5")
        load.communicate()
        if load.returncode != 0:
            raise SystemExit("bench cluster: control-load failed")
        return cluster.revision() - before


def main(words: list[str]) -> int:
    options = parse_options("cluster", {"repeats": 3, "streams": 30, "viewers": 1000}, words, __doc__)
    prepare()
    program = os.environ.get("CONTROL_LOAD") or build_product("control-load")
    for fault in (signal.SIGKILL, signal.SIGSTOP):
        times = [takeover(fault) for _ in range(options["repeats"])]
        print(f"newcomer after {fault.name}: median {statistics.median(times):.1f} s, at most {max(times):.1f} s")
    print(f"{options['streams']} streams over three coordinators: {spread(options['streams'])}")
    for viewers in (10, options["viewers"]):
        print(f"writes to etcd with {viewers} viewers: {writes(program, viewers)}")
    return 0
