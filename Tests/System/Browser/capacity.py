#!/usr/bin/env python3
"""Checks that viewers without peers get the capacity that is there. Run it by `unshare -Urnm`.

  capacity.py PROGRAM CASE

The network is that of company.py, and the exit status is as that of forwarding.py.
"""
import json
import re
import signal
import socket
import ssl
import sys
import threading
from contextlib import suppress

sys.dont_write_bytecode = True
from company import Company, on, shell  # noqa: E402
from office import COPY_KILOBITS, open_window, playing_count, settings  # noqa: E402

SITES = {"oslo": {"subnets": ["10.1.0.0/16"], "peers": False}}


def shape(host, copies, queue):
    """Limits the line to `host`. The queue is in the router, because a sender keeps those of its own host short."""
    rate = round(copies * COPY_KILOBITS)
    shell("ip link set up1 gso_max_segs 1; "
          f"ip netns exec r1 tc qdisc add dev {host} root tbf rate {rate}kbit burst 16k latency {queue}")


def waiting_count(company):
    return company.audience()["sites"][0]["states"].get("waiting", 0)


class Download(threading.Thread):
    """Moves `byte_count` bytes from the data centre to `host`, as fast as TCP lets it."""

    def __init__(self, host, byte_count):
        super().__init__(daemon=True)
        self.left = byte_count
        with socket.create_server(("10.0.0.1", 0)) as server:
            with on(host):
                self.receiver = socket.create_connection(server.getsockname(), timeout=60)
            sender, _ = server.accept()
        threading.Thread(target=sender.sendall, args=(bytes(byte_count),), daemon=True).start()
        self.start()

    def run(self):
        while self.left > 0 and (block := self.receiver.recv(1 << 16)):
            self.left -= len(block)


def download(company):
    """Six pages need 6 of 14 copies. They play on while a download fills a queue of half a second. All TCP is CUBIC."""
    shell("ip route replace 10.1.0.0/16 via 10.0.1.2 congctl lock cubic")
    shape("a1", 14, "500ms")
    company.serve(settings(company, sites=SITES))
    window = open_window(company)
    window.evaluate("add(6)")
    company.wait("all to play", lambda: playing_count(window) == 6)
    transfer = Download("a1", 25_000_000)
    backlogs = []
    waiting_counts = []

    def is_nearly_done():
        backlogs.append(json.loads(shell("ip netns exec r1 tc -s -j qdisc show dev a1"))[0]["backlog"])
        waiting_counts.append(waiting_count(company))
        return transfer.left < 10_000_000

    company.wait("most of the download", is_nearly_done)
    assert max(backlogs) > 300_000, f"the download has queued only {max(backlogs)} bytes"
    company.wait("all to play beside the download", lambda: playing_count(window) == 6)
    company.expect_timing(transfer.left > 0, "not all pages have played before the download ended")
    company.expect_timing(max(waiting_counts) == 0, f"{max(waiting_counts)} pages have waited")
    company.expect_timing("is full" not in company.log(), company.log())


def homes(company):
    """The first two viewers have lines of their own that are too slow. Those who come later play, and nobody waits."""
    company.serve(settings(company, sites=SITES))
    slow = [open_window(company, host) for host in ("a1", "b1")]
    for host, window in zip(("a1", "b1"), slow, strict=True):
        shape(host, 0.6, "100ms")
        window.evaluate("add(1)")
    # Each has then been behind for longer than the gateway takes to judge it.
    stood = "pages()[0].stood > 12000"
    company.wait("the slow pages to stall", lambda: all(window.evaluate(stood) for window in slow))
    fast = open_window(company, "c1")
    fast.evaluate("add(4)")
    company.wait("the fast pages to play", lambda: playing_count(fast) == 4)
    company.expect_timing(waiting_count(company) == 0 and "is full" not in company.log(), company.log())


def request(company, path, *headers):
    """Returns a connection from the site that has had the first bytes of the answer, and those bytes."""
    with on("a1"):
        plain = socket.create_connection(("10.0.0.1", 8443), timeout=30)
    link = company.enter_context(ssl._create_unverified_context().wrap_socket(plain))
    link.sendall("\r\n".join([f"GET {path} HTTP/1.1", "Host: 10.0.0.1:8443", *headers, "", ""]).encode())
    return link, link.recv(1 << 16).decode("latin-1")


def bbr(company):
    """The sockets that carry media use BBR where the host allows it, although the route says CUBIC. Others do not."""
    shell("ip route replace 10.1.0.0/16 via 10.0.1.2 congctl cubic")
    company.serve(settings(company))
    with open("/proc/sys/net/ipv4/tcp_allowed_congestion_control") as file:
        of_media = "bbr" if "bbr" in file.read().split() else "cubic"
    segments = []

    def has_segment():
        with suppress(OSError):
            segments.extend(re.findall(r"^segment-\S+", company.get("/show/index.m3u8"), re.MULTILINE))
        return segments

    company.wait("a segment", has_segment)
    upgrade = ("Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", f"Sec-WebSocket-Key: {'A' * 22}==")
    for path, headers, expected in (
        ("/healthz", (), "cubic"),
        ("/show/live", upgrade, of_media),
        ("/show/stream.ts", (), of_media),
        ("/show/stream.mp4", (), of_media),
        (f"/show/{segments[-1]}", (), of_media),
    ):
        link, answer = request(company, path, *headers)
        assert answer.split()[1] in ("101", "200"), f"{path}: {answer[:200]}"
        state = shell(f"ss -tinH sport = :8443 dport = :{link.getsockname()[1]}")
        assert expected in state.split(), f"{path} does not use {expected}: {state}"


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    case = {each.__name__: each for each in (download, homes, bbr)}[sys.argv[2]]
    with Company(sys.argv[1], 1) as opened:
        case(opened)
        opened.stop()
