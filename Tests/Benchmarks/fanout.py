"""Measures one relay of a tree, which forwards to many children, beside plain C loops and other relays.

  scripts/bench fanout                         1, 4, 16 and 64 children at 8 Mbit/s, then 1000 children
  scripts/bench fanout --children 1,16 --rate 8    only: these numbers of children, Mbit/s for each
  scripts/bench fanout --most 1000             only: how fast may the stream be with so many children?
  scripts/bench fanout --half 16,64            only: how long a packet takes at half of what plain C sends at most
  scripts/bench fanout --wire 6                only: how long each relay keeps a packet, on the wire with one child, in 6 s
  --systems freshet,c-gso   --seconds S (default 4)   --repeats N (default 3)   --json FILE

The relay has the first core and a host (network namespace) of its own. On the other core one program, tree-load, is the source,
the coordinator and the children: they shake hands, report and ask as members do. Other relays are sent the same stream as
plain RTP by the same program, and their children are the same sockets. CPU is the relay's user and system seconds while the
stream flows, by the gigabits of media that its children got. Delays are from the source's sending to the kernel's stamp at
the child: to the first child that has a packet, and to all of them. The most is the highest rate at which 99.5 % of what all
children should have comes, sought by halving. srt-live-transmit needs a process for every child.
"""
import json
import os
import re
import statistics
import subprocess
import sys
import time

from harness.build import build_product, c_program, freshet_program, other_program, uses_other_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import parse_options
from harness.processes import TUNED, Process, on_core
from harness.report import conditions, print_tables, progress, rounded
from harness.startup import prepare
from harness.systems import GSTREAMER
from harness.testbed import GROUP, PORT, Testbed
from harness.thresholds import check_thresholds, in_turns, read_limits, repeat_until_settled

ARGUMENTS = {"children": "1,4,16,64", "rate": 8.0, "seconds": 4, "repeats": 3, "systems": "", "most": "", "half": "", "json": "", "wire": 0.0}
SYSTEMS = ["c-sendmmsg", "c-gso", "c-gso-5ms", "freshet", "freshet-other", "freshet-5ms", "freshet-other-5ms",
           "gstreamer", "ffmpeg", "srt"]
# The system that decides, and the one it is held against.
OWN, PLAIN = "freshet", "c-sendmmsg"
LOAD = None


def build():
    """Path of tree-load, built."""
    if os.environ.get("TREE_LOAD"):
        return os.environ["TREE_LOAD"]
    return build_product("tree-load")


class Fanout:
    def __init__(self, options):
        self.options = options
        self.relay, self.load = Host(), Host()
        self.relay.link(self.load, "v2", "v3", 1)
        self.load.receive_on("v3", 1)
        self.relay.route("v2")
        self.load.route("v3")
        self.bench = None
        self.folder = "/dev/shm" if os.path.isdir("/dev/shm") else "/tmp"
        self.out = os.path.join(self.folder, f"freshet-fanout-{os.getpid()}")

    def close(self):
        for host in (self.relay, self.load):
            host.close()
        if os.path.exists(self.out):
            os.unlink(self.out)

    def commands(self, system, children, url):
        group = f"{GROUP}:{PORT}"
        if system.startswith("freshet"):
            program = other_program() if uses_other_program(system) else freshet_program()
            words = [program, "relay", url, "--children", str(max(children, 1)), "--quiet"]
            return [words + (["--batch", "5ms"] if system.endswith("-5ms") else [])]
        if system.startswith("c-"):
            mode, _, rest = system[2:].partition("-")
            return [[c_program("relay"), "-m", mode, "-a", rest.removesuffix("ms") or 0, "-g", GROUP, "-i", "10.77.1.1", "-p", PORT, "-d",
                     "10.77.1.2", "-P", 6000, "-n", children, "-s", 1]]
        ports = [6000 + number for number in range(children)]
        if system == "gstreamer":
            clients = ",".join(f"10.77.1.2:{port}" for port in ports)
            return [GSTREAMER + ["udpsrc", f"address={GROUP}", f"port={PORT}", "multicast-iface=v2",
                                 "buffer-size=4194304", "!", "multiudpsink", f"clients={clients}", "sync=false", "async=false"]]
        if system == "ffmpeg":
            outputs = "|".join(f"[f=rtp_mpegts]rtp://10.77.1.2:{port}" for port in ports)
            return [FFMPEG + ["-i", f"rtp://{group}?localaddr=10.77.1.1&buffer_size=4194304", "-map", "0", "-c", "copy",
                              "-f", "tee", outputs]]
        return [["srt-live-transmit", "-q", "-chunk:1456", f"udp://{group}?adapter=10.77.1.1",
                 f"srt://10.77.1.2:{port + 2000}?latency=200"] for port in ports]

    def receivers(self, system, children):
        """What must run at the children for `system`, before their ports."""
        if system != "srt":
            return []
        return [["srt-live-transmit", "-q", "-chunk:1456", f"srt://:{8000 + number}?mode=listener&latency=200",
                 f"udp://10.77.1.2:{6000 + number}"] for number in range(children)]

    def line(self, pattern, seconds):
        """The first line of tree-load's that fits `pattern`."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            with open(self.out) as file:
                found = re.search(pattern, file.read(), re.MULTILINE)
            if found:
                return found.group(0)
            time.sleep(0.02)
        return None

    def run(self, system, children, rate):
        seconds = self.options["seconds"]
        own = system.startswith("freshet")
        words = [*TUNED, LOAD, "--address", "10.77.1.2", "--children", children, "--rate", rate, "--seconds", seconds]
        if not own:
            # tree-load sends to the group, and its children are ports.
            words += ["--to", f"{GROUP}:{PORT}", "--interface", "10.77.1.2", "--first-port", 6000]
            if system in ("ffmpeg", "gstreamer", "srt"):
                words += ["--media", self.media()]
        parts = []
        try:
            receivers = self.receivers(system, children)
            if receivers:
                parts.append(Process(self.load, [on_core(1) + one for one in receivers]))
                time.sleep(0.5)
            relay = None
            if not own:
                relay = Process(self.relay, [on_core(0) + one for one in self.commands(system, children, None)])
                parts.append(relay)
                self.relay.wait_for_udp(PORT)
            load = Process(self.load, [on_core(1) + words], self.out)
            parts.append(load)
            if own:
                url = self.line(r"^freshet://\S+$", 20)
                if not url:
                    return {"out": "no coordinator"}
                relay = Process(self.relay, [on_core(0) + one for one in self.commands(system, children, url)])
                parts.append(relay)
            figures = self.line(r"^\{.*\}$", 120 + seconds)
            if not figures:
                with open(self.out) as file:
                    return {"out": "nothing: " + file.read()[-300:].replace("\n", " ")}
            figures = json.loads(figures)
        finally:
            for part in reversed(parts):
                part.stop()
        bits = figures["bytes"] * 8e-9
        if not bits:
            return {"out": "nothing"}
        span = figures["to"] - figures["from"]
        cpu = relay.cpu(figures["from"], figures["to"])
        row = {"cpu": cpu / bits, "core": 100 * cpu / span, "rss": relay.megabytes(),
               "share": figures["bytes"] / (figures["wanted"] * 1316)}
        row["out"] = f"{100 * row['share']:.1f} % delivered"
        if system[:2] in ("c-", "fr"):
            row["share"] = figures["delivered"] / figures["wanted"]
            row["out"] = f"{100 * row['share']:.2f} % delivered"
            for key in ("first50", "first99", "p50", "p99"):
                row[key] = figures[key] / 1000
            if figures["repaired"] or figures["duplicates"]:
                row["out"] += f", {figures['repaired']} repaired, {figures['duplicates']} twice"
        return row

    def media(self):
        if not self.bench:
            self.bench = Testbed()
            self.bench_path = self.bench.stream("bench-8.ts")
        return self.bench_path

    def most(self, system, children, guess):
        """The highest rate, Mbit/s, that arrives whole, and its row."""
        low, high, best = 0.0, None, None
        rate = guess
        for _ in range(7):
            row = self.run(system, children, round(rate, 3))
            share = row.get("share", 0)
            progress(f"{system} {children} children at {rate:.2f} Mbit/s: {row}")
            if share >= 0.995:
                low, best = rate, row
            else:
                high = rate
            if high and low and high / low < 1.04:
                break
            rate = (low + high) / 2 if high else rate * 1.4
            if not low and high:
                rate = high / 1.5
        return low, best


def watch_wire(fan, systems, results):
    """What each relay of plain RTP adds, whoever the child is: with one child, on the wire of the relay's host."""
    for system in systems:
        if system.startswith("freshet"):
            continue
        seen = subprocess.Popen(
            fan.relay.enter + [sys.executable, os.path.join(os.path.dirname(__file__), "wire.py"), "v2",
                               str(fan.options["wire"] or 6)], stdout=subprocess.PIPE, text=True)
        fan.run(system, 1, fan.options["rate"])
        seen = json.loads(seen.communicate()[0])
        kept = sorted(seen["kept"])
        row = {"out": f"{len(kept)} of {seen['out']} known again, {seen['close']:.0f} % in trains"}
        if kept:
            row |= {"p50": kept[len(kept) // 2], "p99": kept[len(kept) * 99 // 100]}
        results.setdefault("wire-1", {})[system] = [row]
        progress(f"wire {system} {rounded(row)}")


def compare(fan, options, counts, systems, results):
    for repeat in range(options["repeats"]):
        for count in counts:
            for system in in_turns(systems, repeat):
                # A process and a handshake a child: more of them than the other core can feed.
                if system == "srt" and count > 16:
                    continue
                row = fan.run(system, count, options["rate"])
                results.setdefault(f"fanout-{count}", {}).setdefault(system, []).append(row)
                progress(f"{repeat + 1}/{options['repeats']} {count} children {system} {rounded(row)}")


def main(words):
    global LOAD
    given = list(words)
    options = parse_options("fanout", ARGUMENTS, words, __doc__)
    systems = options["systems"].split(",") if options["systems"] else SYSTEMS
    limits = read_limits()
    prepare(needs_baseline=any(map(uses_other_program, systems)))
    LOAD = build()
    fan = Fanout(options)
    results, most = {}, {}
    if os.cpu_count() > 1:
        # The first core is the relay's alone: who looks at its figures now and then would be in its way.
        os.sched_setaffinity(0, {1})
    is_whole = not {"--most", "--half", "--children", "--wire"} & set(given)
    try:
        if is_whole or "--children" in given:
            compare(fan, options, [int(word) for word in options["children"].split(",")], systems, results)
        if is_whole or options["wire"]:
            watch_wire(fan, systems, results)
        for word in (options["most"] or ("1000" if is_whole else "")).split(","):
            if word:
                search(fan, int(word), [system for system in systems if system in (OWN, PLAIN)], most, results)
        for word in (options["half"] or ("16,64" if is_whole else "")).split(","):
            if word:
                halve(fan, int(word), systems, most, results)
        repeat_until_settled(limits, results, lambda case, system: run_case(fan, case, system, most))
    except KeyboardInterrupt:
        progress("bench: ended early")
    finally:
        fan.close()
        if fan.bench:
            fan.bench.close()
    columns = [("cpu", "CPU-s/Gbit", 3), ("core", "% of the core", 1), ("rss", "MB", 1), ("most", "most Mbit/s", 2),
               ("first50", "first child p50 ms", 3), ("first99", "p99 ms", 3), ("p50", "all p50 ms", 3),
               ("p99", "p99 ms", 3)]
    print_tables(results, columns)
    missed = check_thresholds(limits, results, systems)
    if options["json"]:
        with open(options["json"], "w") as file:
            json.dump({"conditions": conditions(options["repeats"]), "results": results, "most": most}, file, indent=1)
    return 1 if missed else 0


def search(fan, children, systems, most, results):
    """The highest rate with so many children, system by system."""
    guess = 2400 / children
    for system in systems:
        rate, row = fan.most(system, children, guess)
        if not row:
            continue
        guess = rate
        row = dict(row, most=rate, cost=1 / max(rate, 1e-9))
        most[f"{system}-{children}"] = rate
        results.setdefault(f"most-{children}", {})[system] = [row]


def run_case(fan, case, system, most):
    """One repeat of a case fanout-N, or of half-N at half of the plain loop's highest rate."""
    kind, children = case.split("-")
    rate = round(most[f"{PLAIN}-{children}"] / 2, 3) if kind == "half" else fan.options["rate"]
    return fan.run(system, int(children), rate)


def halve(fan, children, systems, most, results):
    """Delays at half of the plain loop's highest rate."""
    if f"{PLAIN}-{children}" not in most:
        search(fan, children, [PLAIN], most, results)
    rate = most.get(f"{PLAIN}-{children}", 0) / 2
    baseline = ["freshet-other"] if "freshet-other" in systems else []
    for system in (PLAIN, OWN, *baseline) if rate else ():
        row = run_case(fan, f"half-{children}", system, most)
        results.setdefault(f"half-{children}", {})[system] = [row]
        progress(f"half load, {children} children at {rate:.1f} Mbit/s, {system}: {rounded(row)}")
