#!/usr/bin/env python3
"""Checks that a reload makes a service what a fresh start would, or is refused and changes nothing.

Each case has two service files. It starts the service with each, reloads it with the other, and compares what can be
seen from outside. A NAME is "service", "channel" or "refusals" for these settings one by one, a setting such as "listen"
or "a.ttl", or seeds such as 1..40 for combinations.
usage: sweep.py PROGRAM NAME..."""

import contextlib
import http.client
import os
import pathlib
import random
import re
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import time

import changes
import probes
from changes import Change
from world import DEADLINE_SECONDS, Service, World, make_files, wait

TAKEN_PORT = 8099
# A fresh start fails with each of these second values.
REFUSALS = [
    Change("listen", None, f"*:{TAKEN_PORT}"),
    Change("listen", "*:8080", "192.0.2.99:8080"),
    Change("listen", None, "127.0.0.1:1935", changes.PORTS),
    Change("publish.rtmp", "127.0.0.1:1935", f"*:{TAKEN_PORT}", changes.PORTS),
    Change("publish.srt", "127.0.0.1:8890", f"*:{TAKEN_PORT}", changes.PORTS),
    Change("publish.srt", "*:8890", "192.0.2.99:8890", changes.PORTS),
    Change("tls.key", "first.pem", "second.pem", changes.TLS),
    Change("a.ttl", 5, 500, changes.SENT),
]
# These come with each refusal, and must not take effect either.
COMPANIONS = [Change("access", None, "token"), Change("log", None, "json"), Change("a.title", None, "7")]


def settled(service, srt, expected=None):
    """What is seen twice in a row, or as soon as that is `expected`."""
    deadline, last, problem = time.monotonic() + DEADLINE_SECONDS, None, None
    while time.monotonic() < deadline:
        assert service.process.poll() is None, "the service has ended"
        try:
            seen = probes.look(service, srt)
        except (probes.Unsettled, OSError, http.client.HTTPException, struct.error) as error:
            problem = error
            time.sleep(0.1)
            continue
        if seen == (expected or last):
            return seen
        last = seen
        time.sleep(0.1 if expected else 1.2)
    assert expected and last, f"the service does not settle: {problem!r}"
    return last


def differences(seen, expected):
    names = [name for name in seen | expected if seen.get(name) != expected.get(name)]
    return [f"{name}: {seen.get(name)}\n      not: {expected.get(name)}" for name in names]


def reload(service, srt, settings, fresh, is_needed, by_signal):
    """Reloads `service`, of which a fresh start with `settings` gives `fresh`. Returns whether it was applied."""
    before = settled(service, srt) if not is_needed else None
    endpoint = probes.endpoints(service)[0]
    with contextlib.closing(endpoint.send("/b/stream.ts", endpoint.token)) as viewer:
        stream = viewer.getresponse()
        is_applied, said = service.reload(settings, by_signal=by_signal)
        assert is_applied == is_needed, f"the service says: {said}"
        expected = fresh["look"] if is_applied else before
        servers = {(address, certificate is not None): token for address, certificate, token in expected["servers"]}
        is_admitted = expected["without a token"][2] == 200 or endpoint.token == servers.get(endpoint.key)
        if stream.status == 200:
            stays = endpoint.key in servers and is_admitted
            assert keeps_playing(stream, until_end=not stays) == stays, f"a viewer {'is lost' if stays else 'stays'}"
    problems = differences(settled(service, srt, expected), expected)
    if is_applied and not problems:
        problems = differences(probes.provoke(service), fresh["provoked"])
    assert not problems, "\n    ".join(["after the reload"] + problems)
    return said


def keeps_playing(stream, until_end):
    """Reads until nothing is left from before, and for another half second of the stream."""
    end = time.monotonic() + (DEADLINE_SECONDS if until_end else 0.5)
    with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
        while stream.read1(1 << 20):
            if time.monotonic() > end:
                return True
    return False


def run(world, srt, source, picked, sides):
    files = [changes.service_file(source, picked, [side == is_first for side in sides]) for is_first in (False, True)]
    fresh = [None, None]
    can_reload = changes.restart_settings(files[0]) == changes.restart_settings(files[1])
    for index in (1, 0, 1):
        with Service(world, files[index]) as service:
            if not service.has_started:
                assert len(picked) > 1, service.log
                continue
            seen = settled(service, srt, fresh[index] and fresh[index]["look"])
            if not fresh[index]:
                fresh[index] = {"look": seen, "provoked": probes.provoke(service)}
                if index == 1 and not fresh[0]:
                    continue
                settled(service, srt, seen)
            other = fresh[1 - index]
            log_start = len(service.log)
            said = reload(service, srt, files[1 - index], other, can_reload and other is not None, by_signal=index == 0)
            assert len(picked) > 1 or "control channel" not in service.log[log_start:], "a tree has found its port taken"
    if len(picked) == 1:
        is_seen = any(name != "settings" and fresh[0][kind].get(name) != fresh[1][kind].get(name)
                      for kind in fresh[0] for name in fresh[0][kind] | fresh[1][kind])
        if picked[0].path in changes.UNSEEN:
            assert "1 changed" in said, said
        else:
            assert is_seen or picked[0].path in changes.UNSEEN_LIMITS, "no probe sees the setting"


def drawn(seed):
    """A source, and changes of different settings, with the side at which each begins."""
    chance = random.Random(seed)
    source = chance.choice([*changes.SOURCES, "file"])
    fitting = [change for change in changes.CHANNEL if change.source in (source, "file") and change.path != "a.pipeline"
               and "a.source" not in {change.path, *change.needs}]
    picked = chance.sample(changes.SERVICE, chance.randint(1, 4))
    # Of two trees with one port, a fresh start runs whichever comes first.
    if any(change.path == "channels.c" for change in picked):
        fitting = [change for change in fitting if "a.tree" not in {change.path, *change.needs, *change.beside}]
    picked += chance.sample(fitting, chance.randint(1, 3))
    if source == "publish":
        picked.insert(0, Change("log", None, None, changes.PORTS))
    return source, picked, [chance.random() < 0.5 for _ in picked]


def cases(names):
    alone = {"service": changes.SERVICE, "channel": changes.CHANNEL}
    for name in names:
        if seeds := re.fullmatch(r"(\d+)\.\.(\d+)", name):
            yield from ((f"seed {seed}", *drawn(seed)) for seed in range(int(seeds[1]), int(seeds[2]) + 1))
        elif name == "refusals":
            yield from ((f"refusal of {each}", "file", [each, *COMPANIONS], [True] * 4) for each in REFUSALS)
        else:
            named = alone.get(name) or [each for each in changes.SERVICE + changes.CHANNEL if each.path == name]
            assert named, f"there is no setting {name}"
            yield from ((str(each), each.source, [each], [True]) for each in named)


def signed_token(world, srt):
    """The public key of another service, and a token that it has signed for the channel "b"."""
    settings = {"access": "token", "api": {"token": changes.TOKENS[0]}, "channels": {"b": "clip.ts"},
                "sites": {"x": {"subnets": "127.0.0.1", "gateway": "http://127.0.0.1:1/"}}}
    with Service(world, settings) as service:
        signer = wait("the key", lambda: re.search(r'"token-signer": "(.*)"', service.log))[1]
        with contextlib.closing(probes.open_page(probes.endpoints(service)[0], "b")) as page:
            received = b""
            while not (token := re.search(rb'"token":"([^"]*)"', received)):
                received += page.sock.recv(4096)
    return signer, token[1].decode()


def work(program, files, first, step, names):
    """Runs in a network namespace of its own. Returns the number of failures."""
    srt = probes.clients.SRT()
    failure_count = 0
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())) / "world"
        shutil.copytree(files, folder)
        world = stack.enter_context(World(program, folder))
        stack.enter_context(socket.create_server(("127.0.0.1", TAKEN_PORT)))
        stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("0.0.0.0", TAKEN_PORT))
        world.words["$signer"], world.signed_token = signed_token(world, srt)
        for name, source, picked, sides in list(cases(names))[first::step]:
            try:
                run(world, srt, source, picked, sides)
            except (AssertionError, probes.Unsettled, OSError, http.client.HTTPException) as error:
                failure_count += 1
                lines = [f"{name}: {error}", *(map(str, picked) if len(picked) > 1 else [])]
                print(*lines, *(folder / "log").read_text().splitlines()[-4:], sep="\n    ", flush=True)
    return failure_count


def main():
    if len(sys.argv) < 3:
        print(__doc__.splitlines()[-1], file=sys.stderr)
        return 2
    if sys.argv[1] == "--inside":
        return min(1, work(sys.argv[2], sys.argv[3], int(sys.argv[4]), int(sys.argv[5]), sys.argv[6:]))
    if missing := changes.uncovered():
        print("changes.py lacks these settings:", *missing)
        return 1
    program, names = os.path.abspath(sys.argv[1]), sys.argv[2:]
    case_count = len(list(cases(names)))
    # A worker mostly waits.
    count = min(case_count, 4 * len(os.sched_getaffinity(0)))
    with tempfile.TemporaryDirectory() as files:
        make_files(program, pathlib.Path(files))
        command = ["unshare", "-Urn", sys.executable, "-B", __file__, "--inside", program, files]
        workers = [subprocess.Popen([*command, str(index), str(count), *names]) for index in range(count)]
        has_failed = any([worker.wait() for worker in workers])
    print(f"reload sweep: {case_count} cases {'have failures' if has_failed else 'passed'}")
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
