"""The default benchmark: sending, recording, relaying and playout, beside other systems. See scripts/bench --help.

Rates are in Mbit/s. A case returns None for a system that cannot do its job.
"""
import json
import os
import signal
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from harness.analysis import compare_recording, pcr_jitter, transit_delay
from harness.build import freshet_program, uses_other_program
from harness.media import DATAGRAM_SIZE, datagram_count
from harness.options import usage_error
from harness.processes import TUNED, Process, on_core
from harness.report import Results, Row, conditions, print_conditions, print_tables, progress, rounded
from harness.startup import prepare
from harness.systems import GROUP_URL, floor_sender, playout_commands, record_commands, relay_commands, send_commands
from harness.testbed import JOIN_GROUP, PORT, SINK_PORT, Testbed
from harness.thresholds import Limit, check_thresholds, in_turns, read_limits, repeat_until_settled

# Each variant of Freshet runs next to its baseline.
QUICK_SYSTEMS = ["floor-sendto", "floor-recv", "floor-sendmmsg", "multicat", "freshet", "freshet-other", "freshet-5ms",
                 "freshet-other-5ms"]
SYSTEMS = [*QUICK_SYSTEMS, "floor-recvmmsg", "floor-gso", "floor-gro", "floor-gso-5ms", "gstreamer", "ffmpeg"]
COLUMNS = [("cpu", "CPU-s/Gbit", 3), ("rss", "MB", 1), ("p50", "evenness p50 ms", 3), ("p99", "p99 ms", 3),
           ("delay50", "delay p50 ms", 3), ("delay99", "p99 ms", 3)]
GIGABITS_PER_BYTE = 8e-9


def stream_for(testbed: Testbed, rate: int) -> str:
    """The path of the stream that is sent at this rate."""
    return testbed.stream("bench-8.ts" if rate < 50 else "bench-50.ts")


def tuning_for(rate: int) -> list[str]:
    """The prefix for a receiver of this rate. From 100 Mbit/s, an ordinary host's buffer holds under 20 ms."""
    return TUNED if rate >= 100 else []


def received_bytes(sink: Process) -> int:
    """What a C receiver that has ended has counted."""
    return (sink.result() or {}).get("bytes", 0)


def feed(testbed: Testbed, command: list[str]) -> tuple[float, float]:
    """Runs a source, and gives its receivers a second more. Returns when the source started and ended."""
    start = time.monotonic()
    Process(testbed.source, [command]).wait(60)
    end = time.monotonic()
    time.sleep(1)
    return start, end


def send(testbed: Testbed, system: str, rate: int) -> Row | None:
    """Sends a file at its own pace."""
    path = stream_for(testbed, rate)
    command = send_commands(path, rate).get(system)
    if not command:
        return None
    output = testbed.file("out")
    index = testbed.file("times")
    testbed.relay.receive_on("v1", 1)
    sink = testbed.receive(testbed.relay, "sink", *JOIN_GROUP, "-q", 2.5, "-o", output, "-x", index)
    sender = Process(testbed.source, [on_core(0) + command])
    sender.wait(60)
    sink.wait(30)
    if not received_bytes(sink):
        return {"out": "nothing"}
    start = sender.began + 2
    end = sender.ended - 1
    p50, p99 = pcr_jitter(output, index)
    return {"rss": sender.megabytes(), "lost": sink.result()["lost"],
            "out": compare_recording(Path(path).read_bytes(), output),
            "cpu": sender.cpu(start, end) / ((end - start) * rate / 1000), "p50": p50, "p99": p99}


def send_unpaced(testbed: Testbed, system: str) -> Row | None:
    """Sends a file as fast as possible. The sink cannot always keep up, so CPU is divided by what was sent."""
    # Long enough (4 Gbit) that the start of a process, some 30 ms, does not decide.
    path = testbed.stream("bench-50.ts", copies=10)
    command = send_commands(path, None).get(system)
    if not command:
        return None
    testbed.relay.receive_on("v1", None)
    sink = testbed.receive(testbed.relay, "sink", *JOIN_GROUP, "-q", 1)
    sender = Process(testbed.source, [on_core(0) + command])
    sender.wait(60)
    sink.wait(30)
    if not (received := received_bytes(sink)):
        return {"out": "nothing"}
    size = os.path.getsize(path)
    return {"rss": sender.megabytes(), "lost": sink.result()["lost"],
            "out": f"{100 * received / size:.1f} % taken by the sink", "cpu": sender.cpu() / (size * GIGABITS_PER_BYTE)}


def record(testbed: Testbed, system: str, rate: int, seconds: int) -> Row | None:
    """Records what a C loop sends."""
    path = stream_for(testbed, rate)
    output = testbed.file("recorded")
    command = record_commands(output).get(system)
    if not command:
        return None
    testbed.relay.receive_on("v1", None)
    count = datagram_count(rate, seconds)
    Path(output).unlink(missing_ok=True)
    recorder = Process(testbed.relay, [tuning_for(rate) + command])
    testbed.relay.wait_for_udp(PORT)
    time.sleep(0.5)
    start, end = feed(testbed, floor_sender("sendto", path, "-b", rate, "-n", count))
    recorder.stop()
    if not os.path.exists(output) or not (size := os.path.getsize(output)):
        return {"out": "nothing"}
    data = Path(path).read_bytes()
    loops, rest = divmod(count * DATAGRAM_SIZE, len(data))
    outcome = compare_recording(data * loops + data[:rest], output)
    os.unlink(output)
    return {"cpu": recorder.cpu(start, end + 0.8) / (size * GIGABITS_PER_BYTE), "rss": recorder.megabytes(), "out": outcome}


def relay(testbed: Testbed, system: str, rate: int, children: int, seconds: int) -> Row | None:
    """Forwards what a C loop sends."""
    path = stream_for(testbed, rate)
    commands = relay_commands(children).get(system)
    if not commands:
        return None
    testbed.relay.receive_on("v1", None)
    count = datagram_count(rate, seconds)
    sink = testbed.receive(testbed.sink, "sink", "-p", SINK_PORT, "-n", children, "-s", 2, "-o", testbed.file("out"),
                           "-x", testbed.file("after"))
    tap = testbed.receive(testbed.relay, "tap", *JOIN_GROUP, "-x", testbed.file("before"))
    forwarder = Process(testbed.relay, [tuning_for(rate) + on_core(0) + command for command in commands])
    testbed.relay.wait_for_udp(PORT, 1 + len(commands))
    time.sleep(0.5)
    start, end = feed(testbed, on_core(1) + floor_sender("sendto", path, "-b", rate, "-n", count))
    for process in (forwarder, tap, sink):
        process.stop()
    if not (received := received_bytes(sink)):
        return {"out": "nothing"}
    p50, p99 = transit_delay(testbed.file("before"), testbed.file("after"))
    return {"cpu": forwarder.cpu(start, end + 0.8) / (received * GIGABITS_PER_BYTE), "rss": forwarder.megabytes(),
            "out": f"{100 * received / (count * DATAGRAM_SIZE * children):.2f} % delivered", "delay50": p50, "delay99": p99}


def playout(testbed: Testbed, system: str, rate: int) -> Row | None:
    """Plays a stream with up to 20 ms of network jitter, 200 ms later."""
    path = stream_for(testbed, rate)
    command = playout_commands().get(system)
    if not command:
        return None
    output = testbed.file("out")
    index = testbed.file("times")
    testbed.relay.receive_on("v1", None)
    sink = testbed.receive(testbed.sink, "sink", "-p", SINK_PORT, "-o", output, "-x", index)
    player = Process(testbed.relay, [command])
    testbed.relay.wait_for_udp(PORT)
    pipeline = (f"demux input={path} ! packetize ! pace ! impair jitter=20ms seed=1 ! "
                f"udp-send to={GROUP_URL}?interface=v0&ttl=4")
    start, end = feed(testbed, [freshet_program(), "run", pipeline, "--quiet"])
    player.stop()
    sink.stop()
    if not received_bytes(sink):
        return {"out": "nothing"}
    p50, p99 = pcr_jitter(output, index)
    return {"cpu": player.cpu(start + 2, end - 1) / ((end - start - 3) * rate / 1000), "rss": player.megabytes(),
            "out": compare_recording(Path(path).read_bytes(), output), "p50": p50, "p99": p99}


CASES: dict[str, Callable[[Testbed, str], Row | None]] = {
    "send-8": partial(send, rate=8),
    "send-50": partial(send, rate=50),
    "unpaced": send_unpaced,
    "record-8": partial(record, rate=8, seconds=8),
    "record-50": partial(record, rate=50, seconds=3),
    "record-100": partial(record, rate=100, seconds=3),
    "record-400": partial(record, rate=400, seconds=3),
    "relay-8x1": partial(relay, rate=8, children=1, seconds=6),
    "relay-8x4": partial(relay, rate=8, children=4, seconds=6),
    "relay-8x16": partial(relay, rate=8, children=16, seconds=6),
    "relay-8x64": partial(relay, rate=8, children=64, seconds=6),
    "relay-100x4": partial(relay, rate=100, children=4, seconds=3),
    "playout-8": partial(playout, rate=8),
}
QUICK_CASES = ["send-8", "send-50", "unpaced", "record-8", "record-400", "relay-8x16", "playout-8"]


@dataclass
class Plan:
    """What the command line asks for."""

    cases: list[str]
    systems: list[str]
    repeats: int = 5
    json_path: str = ""


def parse(words: list[str]) -> Plan:
    """Parses the command line. Exits after --list."""
    plan = Plan(list(CASES), [])
    default_systems = SYSTEMS
    remaining = list(words)
    while remaining:
        word = remaining.pop(0)
        if word == "--list":
            print("\n".join(CASES))
            sys.exit(0)
        elif word == "--quick":
            plan.cases = QUICK_CASES
            plan.repeats = 3
            default_systems = QUICK_SYSTEMS
        elif word == "--only" and remaining:
            plan.cases = remaining.pop(0).split(",")
        elif word == "--systems" and remaining:
            plan.systems = remaining.pop(0).split(",")
        elif word == "--repeats" and remaining:
            plan.repeats = int(remaining.pop(0))
        elif word == "--json" and remaining:
            plan.json_path = remaining.pop(0)
        else:
            usage_error(f"bench: unknown option '{word}'; see scripts/bench --help")
    for case in plan.cases:
        if case not in CASES:
            usage_error(f"bench: there is no case '{case}'; see scripts/bench --list")
    plan.systems = plan.systems or default_systems
    for system in plan.systems:
        if system not in SYSTEMS:
            usage_error(f"bench: there is no system '{system}'; the systems are {', '.join(SYSTEMS)}")
    return plan


def measure(testbed: Testbed, plan: Plan, limits: list[Limit]) -> Results:
    """Runs the interleaved repeats, and more for limits that are close. After SIGINT or SIGTERM, returns what it has."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results: Results = {case: {} for case in plan.cases}
    try:
        for repeat in range(plan.repeats):
            for case in plan.cases:
                for system in in_turns(plan.systems, repeat):
                    if row := CASES[case](testbed, system):
                        results[case].setdefault(system, []).append(row)
                        progress(f"{repeat + 1}/{plan.repeats} {case} {system} {rounded(row)}")
        repeat_until_settled(limits, results, lambda case, system: CASES[case](testbed, system))
    except KeyboardInterrupt:
        progress("bench: ended early")
    return results


def main(words: list[str]) -> int:
    """Measures and reports. Returns 1 if a threshold is missed."""
    plan = parse(words)
    limits = read_limits()
    prepare(needs_baseline=any(map(uses_other_program, plan.systems)))
    testbed = Testbed()
    try:
        about = conditions(plan.repeats)
        results = measure(testbed, plan, limits)
    finally:
        testbed.close()
    about["load at end"] = os.getloadavg()[0]
    print_conditions(about)
    print_tables(results, COLUMNS)
    missed = check_thresholds(limits, results, plan.systems)
    if plan.json_path:
        Path(plan.json_path).write_text(json.dumps({"conditions": about, "results": results}, indent=1))
    return 1 if missed else 0
