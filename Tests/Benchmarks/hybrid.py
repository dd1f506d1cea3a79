"""Measures multicast and a tree at once, with real processes in network namespaces. Takes about a minute.

  scripts/bench hybrid
  --nodes N (viewers, default 20)   --rate MBIT (default 2)   --rtt MS (default 50)   --latency MS (default 800)
  --seconds S (of each steady measurement, default 10)

Time to park counts from a viewer's start, and is read from its statistics, which have one line a second. Time to fall
back is what the viewers report when multicast is cut for all. The source's unicast is what its device sends beyond one
stream, with 1 % of the group's packets lost at each viewer. CPU and memory are those of two viewers without children,
one of them with --multicast off. Takeover is the longest pause on the island's group when its bridge is killed; all
hosts are one island then.
"""
import json
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import tree
from harness.build import freshet_program
from harness.options import Options, parse_options
from harness.processes import poll, thread_seconds
from harness.startup import prepare

GROUP, ISLAND = "239.77.9.1", "239.255.9.1"
# Prints the longest pause between two datagrams of the island's group within three seconds.
LISTENER = f"""
import socket, time
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("{ISLAND}", 5004))
s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("{ISLAND}") + bytes(4))
s.settimeout(10)
s.recv(1)
print(flush=True)
times = [time.monotonic()]
while times[-1] - times[0] < 3:
    s.recv(1)
    times.append(time.monotonic())
print(max(b - a for a, b in zip(times, times[1:])))
"""


def wait_for(what: str, condition: Callable[[], Any]) -> Any:
    return poll(condition, f"bench hybrid: waited in vain for {what}", timeout=30, interval=0.1)


def lines(node: tree.Node) -> list[dict[str, Any]]:
    path = Path(f"{node.log}.stats")
    return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []


def state(node: tree.Node, key: str) -> Any:
    return (lines(node) or [{}])[-1].get(key)


def set_filter(nodes: list[tree.Node], rule: str, hook: str = "input") -> None:
    for node in nodes:
        chain = f"type filter hook {hook} priority 0; {rule};"
        node.host.run("nft", f"flush ruleset; table ip bench {{ chain rules {{ {chain} }}; }}")


def cpu_seconds(node: tree.Node) -> float:
    return sum(thread_seconds(node.process.pid).values())


def measure(options: Options, hosts: tree.Tree, folder: str) -> None:
    source, *viewers, late = hosts.nodes
    seconds, latency = options["seconds"], str(options["latency"])
    for node in hosts.nodes:
        node.host.run("ip", "route", "add", "224.0.0.0/4", "dev", "eth0")
    source.start([freshet_program(), "send", tree.media(options["rate"], 10, folder), "--loop", "--name", "show",
                  "--listen", f"{source.address}:7400", "--children", "4", "--latency", latency,
                  "--to", f"rtp://{GROUP}:5004", "--island", f"rtp://{ISLAND}:5004"], hosts.path("source"))
    url = wait_for("the join URL", lambda: re.search(r"(freshet://\S+)\n", Path(source.log).read_text()))[1]

    def start(node: tree.Node, *words: str) -> None:
        log = hosts.path(str(node.number))
        command = [freshet_program(), "record", url, f"{log}.ts", "--latency", latency, "--stats", f"{log}.stats"]
        node.start(command + list(words), log)

    def all_on_group() -> bool:
        return all(state(node, "fed") == "group" for node in viewers)

    for node in viewers[:-1]:
        start(node, "--children", "4", "--bridge")
    start(viewers[-1], "--no-forward")
    wait_for("all to park", all_on_group)
    parking = [next(line["seconds"] for line in lines(node) if line.get("fed") == "group") for node in viewers]
    print(f"time to park: median {statistics.median(parking):.0f} s, longest {max(parking):.0f} s")

    set_filter(viewers, f"ip daddr {GROUP} numgen random mod 100 0 drop")
    before = source.sent()[0]
    time.sleep(seconds)
    # Ethernet, IP, UDP and RTP add 54 bytes to each 1316.
    stream = options["rate"] * 1e6 / 8 * seconds * 1370 / 1316
    print(f"the source's unicast at 1 % loss: {(source.sent()[0] - before) / stream - 1:.2f} streams")

    set_filter(viewers, "accept")
    start(late, "--no-forward", "--multicast", "off")
    wait_for("the tree-only viewer", lambda: state(late, "receivedByTree"))
    pair = [viewers[-1], late]
    used = [cpu_seconds(node) for node in pair]
    time.sleep(seconds)
    for name, node, former in zip(("multicast", "tree-only"), pair, used, strict=True):
        share = (cpu_seconds(node) - former) / seconds
        print(f"a {name} viewer: {share * 100:.2f} % of a core, {node.figures()[1]:.0f} MB")

    set_filter([source], f"ip daddr {GROUP} drop", hook="output")
    wait_for("all to fall back", lambda: all(state(node, "fed") != "group" for node in viewers))
    pattern = rf"{GROUP}:5004 fell silent: the stream went on after (\d+) ms"
    times = [int(re.findall(pattern, Path(node.log).read_text())[-1]) for node in viewers]
    print(f"time to fall back: median {statistics.median(times):.0f} ms, longest {max(times)} ms")

    time.sleep(3)
    bridge = wait_for("a bridge", lambda: [node for node in viewers if state(node, "bridge")])[0]
    listen = late.host.enter + [sys.executable, "-c", LISTENER]
    with subprocess.Popen(listen, stdout=subprocess.PIPE, text=True) as listener:
        assert listener.stdout
        listener.stdout.readline()
        bridge.process.kill()
        print(f"bridge takeover: {float(listener.stdout.readline()) * 1000:.0f} ms")
    print(f"packets lost by all viewers: {sum(state(node, 'lost') for node in viewers)}")


def main(words: list[str]) -> int:
    defaults = {"nodes": 20, "rate": 2.0, "rtt": 50.0, "latency": 800, "seconds": 10}
    options = parse_options("hybrid", defaults, words, __doc__)
    if options["nodes"] < 3:
        raise SystemExit("bench hybrid: --nodes must be 3 or more: a bridge, a standby and a viewer without children")
    prepare()
    with tempfile.TemporaryDirectory() as folder:
        hosts = tree.Tree({**options, "nodes": options["nodes"] + 1, "seed": 1, "loss": 0}, folder)
        try:
            measure(options, hosts, folder)
        finally:
            hosts.close()
    return 0
