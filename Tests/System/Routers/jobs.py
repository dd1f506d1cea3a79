#!/usr/bin/env python3
"""Sends, relays and records across FRR's PIM-SM and SSM, IPv6 routers and igmpproxy, and through what else networks have.

    jobs.py PROGRAM [TEST...]

It needs root, and what scripts/setup has unpacked.
"""

import itertools
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import traceback

from campus import UNPACKED, Campus, wait_until

# Emulated routers stall when the machine is busy.
LATENCY = ["--latency", "800"]
NUMBERS = itertools.count(1)
# Writes each datagram of the group argv[1] to the file argv[2], without a header of argv[3] bytes.
PLAIN_PLAYER = """
import socket, sys
link = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
link.bind((sys.argv[1], 5004))
link.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton(sys.argv[1]) + bytes(4))
link.settimeout(60)
with open(sys.argv[2], "wb", buffering=0) as file:
    while True:
        file.write(link.recv(2000)[int(sys.argv[3]):])
"""


def new_group(first="239"):
    return f"{first}.77.1.{next(NUMBERS)}"


def wait_for_route(campus, group):
    """Waits until the rendezvous point, or for SSM the source's router, has a member's join."""
    router = "r1" if group.startswith("232.") else "r2"
    wait_until(lambda: f",{group})" in campus.routers.run(f"on {router} /bin/ip mroute"), f"the join of {group}")


def record(host, url, name, *options):
    recorder = host.freshet("record", url, name, *LATENCY, *options)
    host.wait_for_sockets(5004)
    return recorder


def send(host, url, *options):
    return host.freshet("send", "in.ts", "--to", url, "--ttl", "8", *options)


def expect_whole(campus, program, name):
    assert program.end() == 0, program.log
    assert (campus.folder / name).read_bytes() == (campus.folder / "in.ts").read_bytes(), f"{name} differs: {program.log}"
    (campus.folder / name).unlink()


def doctor(host, url):
    program = host.freshet("doctor", url)
    program.end()
    return program.log


def three_jobs(campus, lan, group, is_specific=False):
    """A recorder, and a relay that feeds another, each lose 2 % three routers away."""
    source, near, far = campus.host("studio"), campus.host(lan), campus.host(lan)
    address = f"rtp://[{group}]:5004" if ":" in group else f"rtp://{group}:5004"
    url = address + (f"?source={source.address}" if is_specific else "")
    near.lose()
    far.filter("input", "iifname eth0 meta l4proto udp numgen random mod 50 0 drop")
    recorder = record(near, url, "near.ts")
    relayed = far.freshet("record", "rtp://127.0.0.1:6000", "far.ts", "--latency", "1500")
    far.wait_for_sockets(6000)
    relay = far.freshet("relay", url, "--to", "rtp://127.0.0.1:6000", *LATENCY)
    far.wait_for_sockets(5004)
    if ":" not in group:
        wait_for_route(campus, group)
    assert send(source, address).end() == 0
    expect_whole(campus, recorder, "near.ts")
    expect_whole(campus, relayed, "far.ts")
    assert relay.end() == 0 and recorder.count("recovered") + relay.count("recovered") > 0


def pim_sm(campus):
    three_jobs(campus, "office", new_group())


def ssm(campus):
    three_jobs(campus, "office", new_group("232"), is_specific=True)


def ipv6(campus):
    three_jobs(campus, "office", "ff15::77")


def igmp_proxy(campus):
    three_jobs(campus, "home", new_group())


def twelve_viewers_add_no_state(campus):
    source, group = campus.host("studio"), new_group()
    recorders = []
    for number in range(12):
        host = campus.host("office")
        host.lose()
        recorders.append(record(host, f"rtp://{group}:5004", f"{number}.ts"))
    wait_for_route(campus, group)
    assert send(source, f"rtp://{group}:5004").end() == 0
    for number, recorder in enumerate(recorders):
        expect_whole(campus, recorder, f"{number}.ts")
    assert campus.routers.sources(group) == {source.address}


def plain_players_get_the_first_keyframe(campus):
    wanted = (campus.folder / "in.ts").read_bytes()[:20_000]
    for url, header in (("rtp://{}:5004", "12"), ("udp://{}:5004?control=off", "0")):
        source, host, group = campus.host("studio"), campus.host("office"), new_group()
        host.start("python3", "-c", PLAIN_PLAYER, group, f"{group}.ts", header)
        wait_for_route(campus, group)
        assert send(source, url.format(group), "--duration", "1").end() == 0
        # The router that first forwards a source may also deliver a packet twice, or after the next.
        got = (campus.folder / f"{group}.ts").read_bytes()
        assert all(wanted[at:at + 188] in got for at in range(0, len(wanted) - 188, 188)), url


def the_group_is_the_fallback(campus):
    source, host, group = campus.host("studio"), campus.host("office"), new_group()
    host.lose()
    source.filter("input", f"ip daddr {source.address} drop")
    recorder = record(host, f"rtp://{group}:5004", "got.ts")
    wait_for_route(campus, group)
    assert send(source, f"rtp://{group}:5004").end() == 0
    expect_whole(campus, recorder, "got.ts")
    send(source, f"rtp://{group}:5004", "--loop")
    assert "answers NACKs that are sent to the group" in (said := doctor(host, f"rtp://{group}:5004")), said


def no_return_path_names_fec(campus):
    source, host, url = campus.host("studio"), campus.host("home"), f"rtp://{new_group()}:5004"
    host.lose()
    source.filter("input", f"ip daddr {source.address} drop")
    recorder = record(host, url, "lossy.ts")
    send(source, url, "--loop")
    recorder.wait_for("--fec")
    said = doctor(host, url)
    assert "--fec" in said and "source=" not in said and "--latency" not in said, said
    assert recorder.log.count("answers no NACK") == 1 and "set latency" not in recorder.log, recorder.log


def tunnel(campus, mtu):
    """Gives the links between the routers this MTU, and returns a host that drops fragments."""
    campus.routers.run(f"on r2 /bin/ip link set r3 mtu {mtu}; on r3 /bin/ip link set up0 mtu {mtu}")
    host = campus.host("office")
    host.filter("prerouting", "ip frag-off & 0x3fff != 0 drop")
    return host


def a_stream_that_just_fits_is_repaired(campus):
    source, host, group = campus.host("studio"), tunnel(campus, 1360), new_group()
    host.lose()
    recorder = record(host, f"rtp://{group}:5004", "got.ts")
    wait_for_route(campus, group)
    assert send(source, f"rtp://{group}:5004", "--fec", "rlc:20%").end() == 0
    expect_whole(campus, recorder, "got.ts")
    assert re.search("its longer FEC does not.*MTU.*--ts-packets 6", recorder.log), recorder.log
    send(source, f"rtp://{group}:5004", "--loop")
    assert re.search("MTU is only just enough.*\n.*--ts-packets 6", said := doctor(host, f"rtp://{group}:5004")), said


def a_stream_that_does_not_fit_is_told(campus):
    source, host, url = campus.host("studio"), tunnel(campus, 1280), f"rtp://{new_group()}:5004"
    host.lose()
    sender = send(source, url, "--loop", "--name", "show", "--listen", f"{source.address}:7400")
    sender.wait_for("freshet://")
    join = re.findall(r"freshet://\S+", sender.log)[0]
    for each in (url, join):
        recorder = host.freshet("record", each, "none.ts", "--timeout", "60", *(["--multicast", "off"] * (each == join)))
        recorder.wait_for("MTU")
        assert "--ts-packets 6" in recorder.log, recorder.log
        recorder.stop()
        said = doctor(host, each)
        assert re.search(r"problem:.*MTU.*\n.*--ts-packets 6\b", said) and "firewall blocks" not in said, said
    sender.stop()
    recorder = record(host, url, "got.ts")
    assert send(source, url, "--ts-packets", "6").end() == 0
    expect_whole(campus, recorder, "got.ts")


def a_blocked_media_port_is_no_mtu(campus):
    source, host, url = campus.host("studio"), campus.host("office"), f"rtp://{new_group()}:5004"
    source.filter("postrouting", "udp dport 5004 drop")
    send(source, url, "--loop")
    said = doctor(host, url)
    assert "a firewall blocks port 5004" in said and "--ts-packets" not in said, said


def an_echo_is_named(campus):
    source, host, looping = campus.host("studio"), campus.host("studio"), campus.host("studio")
    here, there = f"rtp://{new_group()}:5004", f"rtp://{new_group()}:5004"
    for destination in (here, f"{here}?interface=eth0", f"{here}?interface={looping.address}"):
        refused = looping.freshet("relay", here, "--to", destination)
        assert refused.end() == 2 and "its own source" in refused.log, refused.log
    relays = [looping.freshet("relay", here, "--to", there), looping.freshet("relay", there, "--to", here)]
    looping.wait_for_sockets(5004, 2)
    recorder = record(host, here, "got.ts")
    sender = source.freshet("send", "in.ts", "--to", here)
    recorder.wait_for(f"{looping.address}:")
    assert f"stop the relay at {looping.address}" in (said := doctor(host, here)), said
    assert sender.end() == 0 and "echo" in recorder.log and "echo" in relays[0].log, recorder.log
    expect_whole(campus, recorder, "got.ts")


def a_second_sender_is_named(campus):
    for scheme in ("rtp", "udp"):
        first, second, url = campus.host("studio"), campus.host("studio"), f"{scheme}://{new_group()}:5004"
        earlier = first.freshet("send", "in.ts", "--loop", "--to", url)
        wait_until(lambda earlier=earlier: earlier.path.with_suffix(".json").exists(), "the first sender")
        assert "another sender" not in earlier.log
        second.freshet("send", "in.ts", "--loop", "--to", url).wait_for(f"another sender, {first.address}")
        if scheme == "rtp":
            earlier.wait_for(f"another sender, {second.address}")


def a_vpn_takes_the_default_route(campus):
    source, host, group = campus.host("studio"), campus.host("home"), new_group()
    host.lose()
    recorder = record(host, f"rtp://{group}:5004", "got.ts")
    host.shell("""
        ip link add vpn0 up type veth peer name vpn1; ip link set vpn1 up; ip address add 10.99.0.2/24 dev vpn0
        ip route add 0.0.0.0/1 via 10.99.0.1; ip route add 128.0.0.0/1 via 10.99.0.1""")
    wait_until(lambda: group in host.shell("ip maddress show vpn0"), "the recorder to notice the new route")
    assert send(source, f"rtp://{group}:5004").end() == 0
    expect_whole(campus, recorder, "got.ts")


def a_silent_group_moves_to_where_it_arrives(campus):
    source, host, url = campus.host("studio"), campus.host("studio"), f"rtp://{new_group()}:5004"
    host.shell("""
        ip link add old0 up type veth peer name old1; ip link set old1 up; ip address add 10.99.0.2/24 dev old0
        ip route replace default via 10.99.0.1""")
    record(host, url, "moved.ts")
    host.shell(f"ip route replace default via {host.router}")
    source.freshet("send", "in.ts", "--loop", "--to", url)
    file = campus.folder / "moved.ts"
    wait_until(lambda: file.exists() and file.stat().st_size > 0, "the stream on the new interface")


def dscp_marks_repair_and_the_tree(campus):
    source, member, viewer = campus.host("studio"), campus.host("office"), campus.host("office")
    url = f"rtp://{new_group()}:5004?dscp=34"
    for host in (source, member, viewer):
        # The probe of the route to the coordinator has a socket of its own.
        host.filter("postrouting", "udp dport != 33435-33442 ip dscp != 34 counter; meta l4proto udp ip dscp 34 counter")
    member.lose()
    viewer.lose()
    sender = send(source, url, "--loop", "--name", "show", "--listen", f"{source.address}:7400")
    sender.wait_for("freshet://")
    join = re.findall(r"freshet://\S+", sender.log)[0]
    recorders = [
        member.freshet("record", url, "member.ts", "--duration", "4"),
        viewer.freshet("record", f"{join}&dscp=34", "viewer.ts", "--duration", "4", "--multicast", "off"),
    ]
    assert [recorder.end() for recorder in recorders] == [0, 0]
    counts = [list(map(int, re.findall(r"packets (\d+)", host.shell("nft list ruleset")))) for host in campus.hosts]
    # The reflectors belong to the coordinator, and send a few answers.
    assert counts[0][0] * 10 < counts[0][1] and all(unmarked == 0 < marked for unmarked, marked in counts[1:]), counts


TESTS = [
    pim_sm, ssm, ipv6, igmp_proxy, twelve_viewers_add_no_state, plain_players_get_the_first_keyframe,
    the_group_is_the_fallback, no_return_path_names_fec, a_stream_that_just_fits_is_repaired,
    a_stream_that_does_not_fit_is_told, a_blocked_media_port_is_no_mtu, an_echo_is_named, a_second_sender_is_named,
    a_vpn_takes_the_default_route, a_silent_group_moves_to_where_it_arrives, dscp_marks_repair_and_the_tree,
]


def run(test, campus):
    start = time.monotonic()
    try:
        test(campus)
        print(f"ok      {test.__name__}, {time.monotonic() - start:.0f} s", flush=True)
        return True
    except (AssertionError, OSError, subprocess.SubprocessError):
        print(f"FAILED  {test.__name__}\n{traceback.format_exc()}", flush=True)
        for program in campus.programs:
            print(f"--- {program.process.args[2:]}\n{program.log}")
        return False
    finally:
        campus.clear()
        campus.routers.run("on r2 /bin/ip link set r3 mtu 1500; on r3 /bin/ip link set up0 mtu 1500")


def main():
    names = sys.argv[2:]
    if len(sys.argv) < 2 or not set(names) <= {test.__name__ for test in TESTS}:
        sys.exit(__doc__)
    if not (UNPACKED / "vmlinuz").exists():
        sys.exit("jobs.py: the routers are not unpacked; run scripts/setup")
    if "FRESHET_ROUTERS" not in os.environ:
        environment = {**os.environ, "FRESHET_ROUTERS": "1", "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, "-B", *sys.argv], environment)
    with tempfile.TemporaryDirectory() as folder:
        os.environ["XDG_STATE_HOME"] = folder
        clip = "-f lavfi -i testsrc2=s=320x180:r=25:d=6 -c:v libx264 -preset ultrafast -b:v 500k -g 25 -muxrate 900k in.ts"
        subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *clip.split()], cwd=folder, check=True)
        campus = Campus(pathlib.Path(folder), os.path.abspath(sys.argv[1]))
        try:
            results = [run(test, campus) for test in TESTS if not names or test.__name__ in names]
        finally:
            campus.routers.close()
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
