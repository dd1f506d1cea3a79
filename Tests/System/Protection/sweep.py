#!/usr/bin/env python3
"""Compares a real service with a model of who may watch and publish, after each step of seeded sequences.

The steps are edits of the service file, API requests, reloads, crashes, changes of an imported list, and a full or
broken disk.
usage: sweep.py PROGRAM FIRST LAST"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

import clients
from sequence import GROUPS, IMPORTED, Sequence
from service import API_TOKEN, RTMP_PORT, SRT_PORT, Service

STEP_COUNT = 14
SHOWN_FAILURE_LIMIT = 3
VIEWER_PATHS = ["", "live?status=1", "stream.ts", "stream.mp4", "index.m3u8", "master.m3u8", "segment-1.ts",
                "90p/stream.ts"]


def check_viewers(sequence, name, lists):
    """Checks HTTP for a viewer without a token, and returns whether the channel is closed."""
    service, channel = sequence.service, sequence.channels[name]
    accesses = {"token"} if name == IMPORTED and "closed list" in sequence.flags else channel.values("access")
    page = service.status(f"/{name}/")
    is_closed = page == 401
    assert is_closed in map(sequence.is_closed, accesses), f"the page of {name} gives {page}"
    if not is_closed:
        assert (page == 404) in [value is False for value in channel.values("http")], f"the page of {name} gives {page}"
    for path in VIEWER_PATHS if page != 200 else ["live?status=1"]:
        assert service.status(f"/{name}/{path}") == page, f"/{name}/{path} differs from the page's {page}"
    if "closed" not in sequence.flags:
        assert (service.status(f"/api/channels/{name}") == 401) == is_closed, f"the API's {name} differs from its page"
        assert (f"/{name}/stream.ts" in lists["/channels.m3u"]) == (page == 200), f"the playlist is wrong about {name}"
        assert (f'"name":"{name}"' in lists["/api/overview"]) != is_closed, f"the overview is wrong about {name}"
    return is_closed


def check_publishers(sequence, name, status):
    key = sequence.channels[name].value("publish-key")
    own = (sequence.channels[name].file or {}).get("publish-key")
    for other in {own, *sequence.secrets[name, "publish-key"][-2:]} - {key, None}:
        assert not clients.publishes(RTMP_PORT, name, other), f"{other} publishes to {name}"
    if status and status["source"] == "publish":
        assert key and clients.publishes(RTMP_PORT, name, key), f"{key} does not publish to {name}"


def check_tree(sequence, name):
    """The API's page of a tree takes the tree's token. A tree restarts in the background."""
    service, token = sequence.service, sequence.channels[name].value("token")
    own = (sequence.channels[name].file or {}).get("token")
    wanted = {None: "refused", own: "refused", token: "admitted"}

    def outcome(token):
        response = service.request("GET", f"/api/channels/{name}/tree", token=token)
        return "refused" if response.status == 401 else "absent" if "with a tree" in response.text else "admitted"

    deadline = time.monotonic() + clients.DEADLINE_SECONDS
    while (seen := {each: outcome(each) for each in wanted}) != wanted:
        assert time.monotonic() < deadline, f"the tree of {name} answers {seen}"
        time.sleep(0.005)


def check_outputs(sequence, name, status, is_closed, srt):
    service, channel = sequence.service, sequence.channels[name]
    assert status["http"] in [value is not False for value in channel.values("http")], f"http of {name} is wrong"
    if is_closed and status["source"] != "publish":
        assert service.status(f"/rtp/{GROUPS[name]}") == 401, f"the group of {name} plays at its udpxy path"
    if name == IMPORTED:
        return
    assert status["to"] == [channel.value("to")] * bool(channel.value("to")), f"{name} sends to {status['to']}"
    has_tree = json.loads(service.request("GET", f"/api/channels/{name}/settings", token=API_TOKEN).text).get("tree", False)
    assert has_tree == bool(channel.value("tree")), f"the tree of {name} is {'on' if has_tree else 'off'}"
    has_key = (service.disk / "freshet/coordinator.pem").exists()
    if has_tree and has_key and not is_closed and "closed" not in sequence.flags:
        check_tree(sequence, name)
    if sequence.has_srt and status["http"] and status["state"] != "failed":
        passphrase = channel.value("srt-passphrase")
        for each in {None, passphrase, (channel.file or {}).get("srt-passphrase")}:
            connects = srt.connects(SRT_PORT, f"read:{name}:{API_TOKEN}", each)
            assert connects == (each == passphrase), f"SRT with {each} {'reads' if connects else 'does not read'} {name}"


def check(sequence, srt):
    service = sequence.service
    lists = {path: service.request("GET", path).text for path in ["/channels.m3u", "/api/overview"]}
    for name, channel in sequence.channels.items():
        must_run = channel.file is not None and not channel.is_removed
        status = None
        if "api" in sequence.flags:
            response = service.request("GET", f"/api/channels/{name}", token=API_TOKEN)
            status = json.loads(response.text) if response.status == 200 else None
            assert status or not must_run, f"{name} does not run"
            assert not (status and channel.is_removed), f"{name} runs, and was removed"
        if not status and not must_run:
            continue
        is_closed = check_viewers(sequence, name, lists)
        if name != IMPORTED:
            check_publishers(sequence, name, status)
        if status:
            check_outputs(sequence, name, status, is_closed, srt)


def run(seed, program, folder, srt):
    """Returns a description of the failure, if there is one."""
    service = Service(program, folder)
    sequence = Sequence(seed, service)
    try:
        service.start()
        for _ in range(STEP_COUNT):
            sequence.step()
            check(sequence, srt)
    except (AssertionError, OSError) as error:
        lines = sequence.steps + [(folder / "service.json5").read_text()] + service.log.decode().splitlines()[-4:]
        return "\n    ".join([f"seed {seed}: {error!r}"] + lines)
    finally:
        service.kill()
        for path in folder.glob("*.ts"):
            path.unlink()
    return None


def work(program, seeds):
    """Runs in namespaces of its own. Returns the number of failures."""
    subprocess.run("ip link set lo up multicast on && ip route add 224.0.0.0/4 dev lo", shell=True, check=True)
    srt = clients.SRT()
    failure_count = 0
    with tempfile.TemporaryDirectory() as path:
        folder = pathlib.Path(path)
        (folder / "disk").mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k,mode=700", "none", folder / "disk"], check=True)
        for name, group in GROUPS.items():
            host, port = group.split(":")
            lines = ["v=0", "o=- 0 0 IN IP4 127.0.0.1", "s=-", f"c=IN IP4 {host}/1", "t=0 0", f"m=video {port} RTP/AVP 33"]
            (folder / f"{name}.sdp").write_text("\r\n".join(lines) + "\r\n")
        for seed in seeds:
            if failure := run(seed, program, folder, srt):
                failure_count += 1
                print(failure if failure_count <= SHOWN_FAILURE_LIMIT else failure.split("\n")[0], flush=True)
        subprocess.run(["umount", "--lazy", folder / "disk"], check=True)
    return failure_count


def main():
    if len(sys.argv) == 5:
        return min(1, work(sys.argv[1], range(*map(int, sys.argv[2:]))))
    if len(sys.argv) != 4:
        print(__doc__.splitlines()[-1], file=sys.stderr)
        return 2
    first, last = map(int, sys.argv[2:])
    count = len(os.sched_getaffinity(0)) + 1
    command = ["unshare", "-Urnm", sys.executable, "-B", __file__, os.path.abspath(sys.argv[1])]
    workers = [subprocess.Popen(command + [str(first + index), str(last + 1), str(count)]) for index in range(count)]
    has_failed = any([worker.wait() for worker in workers])
    print(f"protection sweep: seeds {first} to {last} {'have failures' if has_failed else 'passed'}")
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
