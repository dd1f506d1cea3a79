"""Programs side by side on one core: what a packet costs each, and how much more than a plain C loop.

  scripts/bench abreast                     senders at 8 Mbit/s, forty rounds of 2.5 s
  --role send|record|relay                  what they all do at once (default: send)
  --systems floor-sendto,freshet,multicat   which; the first is what the others are held against
  --other PROGRAM                           another build of freshet as well, called "other", in the same job
  --rate MBIT   --children N (of a relay, default 16)   --rounds N   --seconds S   --json FILE

In each round all of them send the same stream to the same group at once, or hear the same group and write it to files or pass
it on to the same children, from one core of one host (network namespace), begun in another order each time; what is at the
other end is a plain C loop on the other core. So a machine that changes its pace from one second to the next does so for all alike:
runs one after the other differ by half here, the ratios of a round by a tenth. CPU is user and system microseconds a datagram of
seven transport packets; the ratio is the median of the rounds', with its standard error by their quartiles.
"""
import json
import random
import statistics
import subprocess
import time

from harness.build import c_program
from harness.options import parse_options
from harness.processes import Process, cpu_seconds, on_core
from harness.report import conditions, print_conditions
from harness.startup import prepare
from harness.systems import record_commands, relay_commands, send_commands
from harness.testbed import GROUP, PORT, Testbed

DEFAULTS = {"role": "send", "systems": "", "other": "", "rate": 8.0, "children": 16, "rounds": 40, "seconds": 2.5, "json": ""}
SYSTEMS = {"send": "floor-sendto,freshet,multicat", "record": "floor-recv,freshet,multicat",
           "relay": "floor-sendmmsg,freshet,gstreamer"}


class Senders:
    """All send a file at its pace to a group."""

    def __init__(self, bench, chosen):
        self.path, self.rate = bench.stream(f"bench-{chosen['rate']:g}.ts"), chosen["rate"]
        self.host = bench.source
        bench.relay.receive_on("v1", 1)
        self.ends = [bench.receive(bench.relay, "sink", "-g", GROUP, "-i", "10.77.0.2", "-p", PORT)]

    def commands(self, _):
        return {name: [words] for name, words in send_commands(self.path, self.rate).items()}

    def close(self):
        for end in self.ends:
            end.stop()


class Listeners(Senders):
    """All hear one group, which a plain loop on the other core feeds, and write what comes or pass it on."""

    def __init__(self, bench, chosen):
        self.bench, self.host = bench, bench.relay
        self.children = chosen["children"] if chosen["role"] == "relay" else 0
        media = bench.stream("bench-8.ts" if chosen["rate"] < 50 else "bench-50.ts")
        words = ["-m", "sendto", "-f", media, "-d", GROUP, "-p", PORT, "-b", chosen["rate"], "-n", 1 << 30]
        self.ends = [Process(bench.source, [on_core(1) + [c_program("send"), *words]])]
        if self.children:
            self.ends.append(bench.receive(bench.sink, "children", "-p", 6000, "-n", self.children, "-s", 2))

    def commands(self, name):
        if self.children:
            return relay_commands(self.children)
        return {name: [words] for name, words in record_commands(self.bench.file("recorded-" + name)).items()}


def begin(role, system, chosen):
    """A system's programs on the first core."""
    likeness = next((name for name in chosen["systems"].split(",") if name.startswith("freshet")), "freshet")
    commands = role.commands(system)[likeness if system == "other" else system]
    if system == "other":
        commands = [[chosen["other"], *words[1:]] for words in commands]
    return [subprocess.Popen(role.host.enter + on_core(0) + [str(word) for word in words], stdin=subprocess.DEVNULL,
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for words in commands]


def run(role, systems, chosen):
    """One round: microseconds a packet of each system."""
    running = {}
    try:
        for system in random.sample(systems, len(systems)):
            running[system] = begin(role, system, chosen)
            time.sleep(0.0137)
        time.sleep(1)
        began = time.monotonic()
        before = {system: sum(cpu_seconds(one.pid) for one in parts) for system, parts in running.items()}
        time.sleep(chosen["seconds"])
        packets = (time.monotonic() - began) * chosen["rate"] * 125000 / 1316
        return {system: (sum(cpu_seconds(one.pid) for one in parts) - before[system]) * 1e6 / packets
                for system, parts in running.items()}
    finally:
        for one in [one for parts in running.values() for one in parts]:
            one.kill()
            one.wait()


def spread(values):
    """What a median of one such value would err by, were they normal: a round in which the host was away does not count for more."""
    if len(values) < 2:
        return 0
    low, _, high = statistics.quantiles(values, n=4)
    return 1.253 * (high - low) / 1.349


def main(words):
    chosen = parse_options("abreast", DEFAULTS, words, __doc__.strip())
    if chosen["role"] not in SYSTEMS:
        raise SystemExit(f"bench abreast: there is no role {chosen['role']}; see scripts/bench abreast --help")
    prepare()
    systems = (chosen["systems"] or SYSTEMS[chosen["role"]]).split(",") + (["other"] if chosen["other"] else [])
    bench = Testbed()
    try:
        role = (Senders if chosen["role"] == "send" else Listeners)(bench, chosen)
        about = conditions(chosen["rounds"])
        rounds = [run(role, systems, chosen) for _ in range(chosen["rounds"])]
        role.close()
    finally:
        bench.close()
    print_conditions(about)
    print("\n| system | µs a packet, median | ratio | ± |\n|---|---|---|---|")
    ratios = {}
    for system in systems:
        found = [row[system] / row[systems[0]] for row in rounds]
        ratios[system] = statistics.median(found)
        error = spread(found) / len(found) ** 0.5
        print(f"| {system} | {statistics.median(row[system] for row in rounds):.1f} | {ratios[system]:.3f} | {error:.3f} |")
    if chosen["json"]:
        with open(chosen["json"], "w") as file:
            json.dump({"conditions": about, "rounds": rounds}, file, indent=1)
    return 0
