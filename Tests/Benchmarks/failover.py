"""Fails a fifth of a large real relay tree at once, and compares the outcome with the simulator's.

  scripts/bench failover                 1,000 members; about four minutes, on an otherwise idle machine
  --members N (default 1000; a multiple of 5, at most 1250)   --packets N   a second, of 188 bytes (default 27)
  --signal STOP|KILL   STOP (default) is silent, as the simulator's crash is; KILL also resets connections and closes ports
  --join S   seconds in which the members join (default 100)   --settle S   from then to the failure (default 45)
  --after S   measured after it (default 15)   --seeds N   simulated runs (default 9)   --seed N   --keep DIR   for the logs

The members are channels that only forward, in five freshet serve processes, each on a host of its own. They join in random
order, with four children and 1 s of latency, and one process gets the signal. The links have no delay, loss or rate limit.

The kernel notes the time and the headers of what arrives at the surviving hosts. Depth comes from the coordinator. A pause
is over 150 ms without a new packet; a move is media from a member that had sent none for a second; a packet is lost unless
it comes within the latency after the first member had it. The simulated figures are the median and the range of the seeds.
Exit status 1 when a survivor loses a packet or is not in the tree at the end.
"""
import ctypes
import json
import mmap
import random
import re
import shutil
import signal
import socket
import statistics
import struct
import subprocess
import tempfile
import time
import urllib.request
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import tree
from harness.analysis import percentile
from harness.build import freshet_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import Options, parse_options
from harness.processes import cpu_seconds, poll
from harness.report import progress
from harness.startup import prepare

ARGUMENTS = {"members": 1000, "packets": 27, "signal": "STOP", "join": 100, "settle": 45, "after": 15, "seeds": 9,
             "seed": 1, "keep": ""}
PROCESSES, CHILDREN, LATENCY_MS, PAYLOAD, TOKEN = 5, 4, 1000, 188, "failover-benchmark"
# Seconds that are measured before the failure. They show whether the machine keeps up.
BEFORE = 5
# The simulator's definitions, in seconds: a pause, and how soon after the failure one begins that is due to it.
PAUSE, AFTERMATH = 0.15, 1
Figures = dict[str, float]
# Time, sender, sequence number, and whether it is a retransmission.
Arrival = tuple[float, bytes, int, bool]


def enter(node: tree.Node) -> None:
    """Moves this process to the node's network namespace."""
    with open(f"/proc/{node.host.keeper.pid}/ns/net") as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), 0):
            raise OSError(ctypes.get_errno(), "setns")


def wait_for(condition: Callable[[], Any], what: str) -> Any:
    return poll(condition, f"bench failover: {what}; --keep DIR keeps the logs", timeout=20)


def sleep_until(moment: float) -> None:
    time.sleep(max(0.0, moment - time.time()))


class Capture:
    """The headers of the IP packets that arrive in this namespace. The kernel writes them to a ring (packet(7)) that holds
    the whole run, so no reader competes with the members."""
    SOL_PACKET, RX_RING, STATISTICS, VERSION, TPACKET_V2, FRAME, BLOCK = 263, 5, 6, 10, 1, 128, 1 << 16

    def __init__(self, frames: int) -> None:
        blocks = frames * self.FRAME // self.BLOCK + 1
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800))
        self.socket.setsockopt(self.SOL_PACKET, self.VERSION, self.TPACKET_V2)
        self.socket.setsockopt(self.SOL_PACKET, self.RX_RING,
                               struct.pack("4I", self.BLOCK, blocks, self.FRAME, blocks * self.BLOCK // self.FRAME))
        self.ring = mmap.mmap(self.socket.fileno(), blocks * self.BLOCK)
        # Those before the ring existed do not count.
        self.take_drops()

    def take_drops(self) -> int:
        return struct.unpack("2I", self.socket.getsockopt(self.SOL_PACKET, self.STATISTICS, 8))[1]

    def media(self, address: str) -> Iterator[tuple[bytes, Arrival]]:
        """The RTP packets for `address`, each with its receiver."""
        if self.take_drops():
            raise SystemExit("bench failover: the capture overflowed; the members sent several times the stream")
        own = socket.inet_aton(address)
        for place in range(0, len(self.ring), self.FRAME):
            status, _, _, _, start, seconds, nanoseconds = struct.unpack_from("3I2H2I", self.ring, place)
            if not status:
                return
            head = self.ring[place + start:place + start + 40]
            if head[9] == socket.IPPROTO_UDP and head[16:20] == own and head[28] >> 6 == 2 and head[29] & 0x7F == 33:
                yield own + head[22:24], (seconds + nanoseconds / 1e9, head[12:16] + head[20:22], head[30] << 8 | head[31],
                                          bool(head[39] & 1))


class RealTree:
    """The source with its coordinator, and the processes of the members. The last of them is the one that fails."""

    def __init__(self, options: Options, folder: Path) -> None:
        self.options, self.folder, self.url = options, folder, ""
        self.hub = Host()
        self.hub.run("ip", "link", "add", "br0", "up", "type", "bridge", "forward_delay", "0")
        # The members need the time that the bridge would spend in netfilter.
        self.hub.run("sysctl", "-qe", "net.bridge.bridge-nf-call-iptables=0")
        self.nodes = [tree.Node(self.hub, number) for number in range(PROCESSES + 1)]
        self.source, self.survivors, self.victim = self.nodes[0], self.nodes[1:-1], self.nodes[-1]
        self.http = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def start(self) -> None:
        for node in self.nodes:
            node.plug()
            node.number_it()
            node.know(self.nodes)
            # A capture would show a segmentation offload's datagrams as one.
            for device in ("lo", "eth0"):
                node.host.run("ip", "link", "set", device, "gso_max_segs", "1")
        enter(self.source)
        freshet, service, media = freshet_program(), self.folder / "service.json5", self.folder / "sent.ts"
        rate = self.options["packets"] * PAYLOAD * 8
        seconds = sum(self.options[key] for key in ("join", "settle", "after")) + 60
        subprocess.run(FFMPEG + ["-f", "lavfi", "-i", f"color=s=16x16:r=2:d={seconds}", "-c:v", "mpeg2video",
                                 "-g", "2", "-pcr_period", "200", "-pat_period", "1", "-sdt_period", "60",
                                 "-muxrate", str(rate), str(media)], check=True)
        service.write_text(json.dumps({"listen": "*:8080", "threads": 1, "api": {"token": TOKEN, "state-file": False},
                                       "channels": {}}))
        for node in self.nodes[1:]:
            node.start([freshet, "serve", str(service)], self.folder / f"{node.number}.log")
        self.source.start(["nice", "-n", "-20", freshet, "send", str(media), "--name", "show",
                           "--listen", f"{self.source.address}:7400",
                           "--children", str(CHILDREN), "--ts-packets", "1"], self.folder / "source.log")
        self.url = wait_for(lambda: re.search(r"(freshet://\S+)\n", self.source.log.read_text()), "there is no source")[1]
        wait_for(lambda: all("8080" in node.log.read_text() for node in self.nodes[1:]), "a service does not start")
        wait_for(lambda: self.top()["highest"], "the stream does not begin")

    def api(self, node: tree.Node, path: str = "", settings: Options | None = None) -> Any:
        request = urllib.request.Request(f"http://{node.address}:8080/api/channels{path}",
                                         method="PUT" if settings else "GET",
                                         data=json.dumps(settings).encode() if settings else None,
                                         headers={"Authorization": f"Bearer {TOKEN}"})
        with self.http.open(request, timeout=20) as answer:
            return json.load(answer)

    def join(self) -> None:
        order = self.nodes[1:] * (self.options["members"] // PROCESSES)
        random.Random(self.options["seed"]).shuffle(order)
        began, settings = time.time(), {"source": self.url, "children": CHILDREN, "latency": LATENCY_MS, "http": False}

        def add(number: int) -> None:
            sleep_until(began + number * self.options["join"] / len(order))
            self.api(order[number], f"/m{number}", settings)

        with ThreadPoolExecutor(20) as pool:
            list(pool.map(add, range(len(order))))
        progress(f"{len(order)} members started in {time.time() - began:.1f} s")

    def top(self) -> Options:
        words = [freshet_program(), "top", self.url, "--json", "--once"]
        return json.loads(subprocess.run(words, stdout=subprocess.PIPE, timeout=20, check=True).stdout)

    def viewers(self) -> list[Options]:
        """The coordinator's records of the viewers that have a way to the source."""
        return [member for member in self.top()["tree"] if any(place.get("depth") for place in member["places"])]

    def statistics(self) -> list[Options]:
        return [channel["statistics"] for node in self.survivors for channel in self.api(node)["channels"]]

    def capture(self) -> list[Capture]:
        seconds = BEFORE + self.options["after"] + 10
        captures = []
        for node in self.survivors:
            enter(node)
            captures.append(Capture(self.options["members"] // PROCESSES * (2 * self.options["packets"] + 50) * seconds))
        enter(self.source)
        return captures

    def cpu(self) -> float:
        return sum(cpu_seconds(node.process.pid) for node in self.nodes)

    def close(self) -> None:
        for node in self.nodes:
            node.close()
        self.hub.close()


def traffic(arrivals: dict[bytes, list[Arrival]], failure: float, end: float) -> Figures:
    """What the survivors' arrivals show, from `BEFORE` seconds before the failure to `end`."""
    pauses: list[float] = []
    counts: Figures = defaultdict(float)
    for packets in arrivals.values():
        seen: set[int] = set()
        senders: dict[bytes, float] = {}
        packets.sort()
        last = packets[0][0]
        for moment, sender, number, is_repair in packets:
            if moment > end:
                break
            phase = "" if moment >= failure else "Before"
            if not is_repair:
                counts["moves" + phase] += moment >= failure - BEFORE and moment - senders.get(sender, 0) > 1
                senders[sender] = moment
            if number in seen:
                counts["duplicates" + phase] += 1
                continue
            seen.add(number)
            if moment - last > PAUSE:
                counts["pauses" + phase] += 1
                if moment >= failure:
                    pauses.append(1000 * (moment - last))
                    if last - failure < AFTERMATH:
                        counts["healedAfterMs"] = max(counts["healedAfterMs"], 1000 * (moment - failure))
            last = moment
    return counts | {"outageP50Ms": percentile(pauses, 0.5), "outageP99Ms": percentile(pauses, 0.99),
                     "outageMaxMs": percentile(pauses, 1)}


def losses(arrivals: dict[bytes, list[Arrival]], failure: float, end: float) -> list[int]:
    """For each survivor, how many packets from a second before the failure on did not come within the latency."""
    latency = LATENCY_MS / 1000
    earliest: dict[int, float] = {}
    for packets in arrivals.values():
        for moment, _, number, _ in packets:
            earliest[number] = min(moment, earliest.get(number, moment))
    due = {number for number, moment in earliest.items() if failure - 1 <= moment <= end - latency}
    return [len(due - {number for moment, _, number, _ in packets if moment <= earliest[number] + latency})
            for packets in arrivals.values()]


def depths(viewers: list[Options], suffix: str = "") -> Figures:
    found = [member["places"][0]["depth"] for member in viewers]
    return {"attached" + suffix: len(found), "depthP50" + suffix: percentile(found, 0.5),
            "depthMax" + suffix: percentile(found, 1)}


def measure(real: RealTree, options: Options) -> Figures:
    real.start()
    real.join()
    failure = time.time() + options["settle"]
    sleep_until(failure - BEFORE - 4)
    before, counters = real.viewers(), real.statistics()
    captures = real.capture()
    sleep_until(failure - BEFORE)
    cpu = real.cpu()
    sleep_until(failure)
    cpu = (real.cpu() - cpu) / BEFORE
    offsets = [node.log.stat().st_size for node in real.survivors]
    failure = time.time()
    real.victim.process.send_signal(signal.Signals["SIG" + options["signal"]])
    sleep_until(failure + options["after"])
    logs = b"".join(node.log.read_bytes()[offset:] for node, offset in zip(real.survivors, offsets, strict=True))
    after = real.viewers()
    memory = sum(node.figures()[1] for node in real.survivors)
    for node in real.nodes:
        node.process.kill()
    arrivals: dict[bytes, list[Arrival]] = defaultdict(list)
    for node, capture in zip(real.survivors, captures, strict=True):
        for receiver, arrival in capture.media(node.address):
            arrivals[receiver].append(arrival)
    lost = losses(arrivals, failure, failure + options["after"])
    # A survivor that has received nothing at all.
    lost += [options["packets"] * options["after"]] * (len(counters) - len(lost))
    failed = {member["member"] for member in before if member["address"].startswith(real.victim.address + ":")}
    after = [member for member in after if member["member"] not in failed]
    replaced = [int(text) for text in re.findall(rb"replaced after (\d+) ms", logs)]
    first = [member["firstPacketMs"] for member in counters if "firstPacketMs" in member]
    return traffic(arrivals, failure, failure + options["after"]) | depths(before, "Before") | depths(after) | {
        "crashes": len(failed), "late": sum(lost), "broken": sum(count > 0 for count in lost), "cpu": cpu,
        "orphans": sum(member["member"] not in failed and member["places"][0]["parent"] in failed for member in before),
        "replaced": len(replaced), "replacedP50": percentile(replaced, 0.5), "replacedMax": percentile(replaced, 1),
        "firstPacketP50Ms": percentile(first, 0.5), "firstPacketP99Ms": percentile(first, 0.99),
        "memory": memory / len(lost)}


def simulate(freshet: str, options: Options, folder: Path, seed: int) -> Figures:
    """The simulator's figures. Its counters run from the start, so shorter runs of the same seed are subtracted."""
    failure, path = options["join"] + options["settle"], folder / f"scenario-{seed}.json5"
    # The rate only sets the speed of the uplinks, which the real hosts do not limit. Without any loss it would not repair.
    plan = {"nodes": options["members"], "joins-within": f"{options['join']}s", "measure-from": f"{failure}s",
            "rate": "1000M", "packets": options["packets"], "children": CHILDREN, "source-children": CHILDREN,
            "round-trip": "100us", "loss": "0.0001%",
            "strike": "crash", "at": f"{failure}s", "share": f"{100 // PROCESSES}%"}
    path.write_text(json.dumps({"latency": f"{LATENCY_MS}ms", "tree": plan, "limits": {"depth": 64, "split": "60s"}}))

    def run(seconds: float) -> Figures:
        done = subprocess.run([freshet, "simulate", str(path), "--seed", str(seed), "--duration", str(seconds), "--json"],
                              capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"bench failover: the simulation fails: {done.stderr}")
        return json.loads(done.stdout)

    early, before, after = run(failure - BEFORE), run(failure - 0.001), run(failure + options["after"])
    survivors = options["members"] - after["crashes"]
    return after | {"depthP50Before": before["depthP50"], "depthMaxBefore": before["depthMax"],
                    "movesBefore": before["moves"] - early["moves"], "moves": after["moves"] - before["moves"],
                    "broken": round((1 - after["wholeShare"]) * survivors),
                    "duplicates": round(after["duplicates"] * survivors * options["packets"] * options["after"])}


ROWS = {
    "attachedBefore": "before: members in the tree",
    "depthP50Before": "before: depth, p50", "depthMaxBefore": "before: depth, most",
    "firstPacketP50Ms": "before: first packet after connecting, ms, p50", "firstPacketP99Ms": "before: the same, p99",
    "movesBefore": f"before: moves in {BEFORE} s (real: of the survivors)", "pausesBefore": "before: pauses",
    "cpu": "before: cores in use", "memory": "MB a member",
    "crashes": "members that fail", "orphans": "survivors whose parent fails", "replaced": "parents replaced for silence",
    "replacedP50": "from the old parent's last packet, ms, p50", "replacedMax": "the same, most",
    "pauses": "pauses", "outageP50Ms": "pause, ms, p50", "outageP99Ms": "pause, ms, p99", "outageMaxMs": "pause, ms, most",
    "healedAfterMs": "all have packets again after, ms", "late": "packets lost", "broken": "members that lose any",
    "duplicates": "duplicates", "moves": "moves", "attached": "at the end: survivors in the tree",
    "depthP50": "at the end: depth, p50", "depthMax": "at the end: depth, most"}


def show(real: Figures, simulated: list[Figures]) -> None:
    print("| | real | simulated | real ÷ simulated |\n|---|---|---|---|")
    for key, title in ROWS.items():
        found, values = real.get(key, 0), [run[key] for run in simulated if key in run]
        middle = statistics.median(values) if values else 0
        model = f"{middle:g} ({min(values):g}–{max(values):g})" if values else "–"
        ratio = f"{found / middle:.2f}" if middle else "–"
        print(f"| {title} | {round(found, 2 if found < 10 else 0):g} | {model} | {ratio} |")


def main(words: list[str]) -> int:
    options = parse_options("failover", ARGUMENTS, words, __doc__)
    # A coordinator takes 256 connections from one address.
    if options["members"] % PROCESSES or not 0 < options["members"] <= 250 * PROCESSES:
        raise SystemExit(f"bench failover: --members is a multiple of {PROCESSES}, at most {250 * PROCESSES}")
    if options["signal"] not in ("STOP", "KILL"):
        raise SystemExit("bench failover: --signal is STOP or KILL")
    if options["settle"] < 2 * BEFORE:
        raise SystemExit(f"bench failover: --settle is at least {2 * BEFORE}")
    prepare()
    folder = Path(options["keep"] or tempfile.mkdtemp(prefix="freshet-failover-"))
    folder.mkdir(parents=True, exist_ok=True)
    real = RealTree(options, folder)
    try:
        found = measure(real, options)
        seeds = range(options["seed"], options["seed"] + options["seeds"])
        with ThreadPoolExecutor(2) as pool:
            show(found, list(pool.map(lambda seed: simulate(freshet_program(), options, folder, seed), seeds)))
    finally:
        real.close()
        if not options["keep"]:
            shutil.rmtree(folder, ignore_errors=True)
    return 1 if found["late"] or found["attached"] != options["members"] - options["members"] // PROCESSES else 0
