"""A company's network in namespaces, for a process that is root in user, mount and network namespaces of its own.

The process's own namespace is the data centre, at 10.0.0.1. Site N has the router `rN` (10.N.1.1 and 10.N.2.1) behind the
link `upN`, the hosts `aN` and `bN` in 10.N.1.0/24, and `cN` in 10.N.2.0/24. Multicast crosses no router.
"""
import ctypes
import json
import os
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any

from browsers import Chromium, Firefox

GATEWAY = "https://10.0.0.1:8443"
API_TOKEN = "api-token"
# The exit status when only timing checks have failed: EX_TEMPFAIL of sysexits.h.
TIMING_STATUS = 75
SITE = """
ip netns add rN; ip -n rN link set lo up; ip netns exec rN sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'
ip link add upN type veth peer name wan netns rN; ip addr add 10.0.N.1/24 dev upN; ip link set upN up
ip -n rN addr add 10.0.N.2/24 dev wan; ip -n rN link set wan up; ip -n rN route add default via 10.0.N.1
ip route add 10.N.0.0/16 via 10.0.N.2
for lan in 1 2; do
    ip -n rN link add lan$lan type bridge mcast_snooping 0; ip -n rN addr add 10.N.$lan.1/24 dev lan$lan
    ip -n rN link set lan$lan up
done
host() {
    ip netns add $1; ip -n $1 link set lo up; ip -n rN link add name $1 type veth peer name e0 netns $1
    ip -n rN link set dev $1 master lan$2 up; ip -n $1 addr add 10.N.$2.$3/24 dev e0; ip -n $1 link set e0 up
    ip -n $1 route add default via 10.N.$2.1
}
host aN 1 2; host bN 1 3; host cN 2 2
nft add counter inet t httpN; nft add rule inet t out oifname upN tcp sport 8443 counter name httpN
"""


def shell(script: str) -> str:
    variables = os.environ | {"PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
    return subprocess.run(["sh", "-ec", script], check=True, env=variables, stdout=subprocess.PIPE, text=True).stdout


@contextmanager
def on(host: str | None) -> Iterator[None]:
    """Sockets and processes that are made inside belong to `host`; without one, to the data centre."""
    def enter(namespace: Any) -> None:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
            raise OSError(ctypes.get_errno(), f"cannot enter {namespace.name}")

    own = "/proc/thread-self/ns/net"
    with open(own) as before, open(f"/run/netns/{host}" if host else own) as target:
        enter(target)
        try:
            yield
        finally:
            enter(before)


class Page:
    """One window of a browser. `id` is its number at the gateway."""

    def __init__(self, browser: Any, window: str) -> None:
        self.browser, self.window, self.id = browser, window, 0

    def select(self) -> Any:
        self.browser.page = self.window
        return self.browser

    def evaluate(self, expression: str) -> Any:
        return self.select().evaluate(expression)


class Company(ExitStack):
    """Ends the processes that it has started when it is left."""

    def __init__(self, program: str, site_count: int) -> None:
        super().__init__()
        self.program = program
        self.folder = self.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        self.browsers: dict[tuple[str, str], Any] = {}
        self.processes: list[subprocess.Popen[bytes]] = []
        self.has_timing_failure = False
        self.pem = os.path.join(self.folder, "tls.pem")
        shell("mount -t tmpfs none /run; ip link set lo up; ip addr add 10.0.0.1/32 dev lo\n"
              "echo 1 > /proc/sys/net/ipv4/ip_forward; nft add table inet t\n"
              "nft 'add chain inet t out { type filter hook postrouting priority 0; }'\n"
              "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=gateway "
              f"-keyout '{self.pem}' -out '{self.pem}' 2>/dev/null"
              + "".join(SITE.replace("N", str(number)) for number in range(1, site_count + 1)))
        # Chromium aborts its requests when the host gets an address, as it does when duplicate address detection ends.
        unsettled = "ip -all netns exec sh -c 'ip -6 address show tentative; ip link show type veth | grep NO-CARRIER || :'"
        self.wait("the hosts' addresses", lambda: "mtu" not in shell(unsettled))

    def start(self, words: list[str], host: str | None = None, log: str = "log") -> subprocess.Popen[bytes]:
        with on(host), open(os.path.join(self.folder, log), "a") as file:
            process = subprocess.Popen([self.program, *words], stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                                       env=os.environ | {"XDG_STATE_HOME": os.path.join(self.folder, host or "")})
        self.callback(process.wait)
        self.callback(process.kill)
        self.processes.append(process)
        return process

    def expect_timing(self, holds: object, message: str) -> None:
        """A check that a stall of the host can fail. The case goes on, so that its other checks still count."""
        if not holds:
            print(f"timing: {message}", file=sys.stderr, flush=True)
            self.has_timing_failure = True

    def expect_consecutive(self, page: Page, numbers: list[int]) -> None:
        """A stall can make a page skip fragments, but not repeat or reorder them."""
        assert numbers == sorted(set(numbers)), f"page {page.id}: {numbers}"
        self.expect_timing(numbers[-1] - numbers[0] + 1 == len(numbers), f"page {page.id} has skipped fragments: {numbers}")

    def stop(self) -> None:
        """Stops the programs that still run. Fails if one has crashed, now or before, or if a timing check has failed."""
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            status = process.wait(90)
            if status < 0 and -status not in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL):
                raise SystemExit(f"{process.args!r} died of signal {-status}\n{self.log()}")
        if self.has_timing_failure:
            raise SystemExit(TIMING_STATUS)

    def write(self, settings: dict[str, Any], host: str | None = None) -> str:
        """Writes the service file of `host`, with HTTPS on port 8443."""
        with open(os.path.join(self.folder, f"{host}.json5"), "w") as file:
            tls = {"certificate": self.pem, "key": self.pem}
            json.dump({"listen": "*:8443", "tls": tls, "api": {"token": API_TOKEN}} | settings, file)
        return file.name

    def serve(self, settings: dict[str, Any], host: str | None = None) -> subprocess.Popen[bytes]:
        count = self.log().count("serving at")
        process = self.start(["serve", self.write(settings, host)], host)
        self.wait("the service", lambda: self.log().count("serving at") > count or process.poll() is not None)
        if process.poll() is not None:
            raise SystemExit(self.log())
        return process

    def log(self, name: str = "log") -> str:
        with open(os.path.join(self.folder, name), "a+") as file:
            file.seek(0)
            return file.read()

    def get(self, path: str, gateway: str = GATEWAY) -> str:
        unchecked = urllib.request.HTTPSHandler(context=ssl._create_unverified_context())
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), unchecked)
        with opener.open(f"{gateway}{path}?token={API_TOKEN}", timeout=30) as response:
            return str(response.read().decode())

    def audience(self, gateway: str = GATEWAY) -> Any:
        return json.loads(self.get("/api/channels/show/sites", gateway))

    def positions(self) -> dict[int, Any]:
        return {page["id"]: page for page in self.audience()["pages"]}

    def window(self, host: str, name: str = "chromium", size: tuple[int, int] = (480, 270)) -> Page:
        """A new window of the browser on `host`. Firefox has only one."""
        if browser := self.browsers.get((host, name)):
            return Page(browser, browser.add_page())
        with on(host):
            browser = (Firefox if name == "firefox" else Chromium)(tempfile.mkdtemp(dir=self.folder), size)
        self.browsers[host, name] = browser
        self.callback(browser.close)
        return Page(browser, getattr(browser, "page", ""))

    def join(self, action: Callable[[], object]) -> int:
        """Takes `action`, and returns the number of the page that it brings to the gateway."""
        last = max(self.positions(), default=0)
        action()
        self.wait("a page at the gateway", lambda: max(self.positions(), default=0) > last)
        return max(self.positions())

    def open(self, host: str, name: str = "chromium", query: str = "") -> Page:
        page = self.window(host, name)
        page.id = self.join(lambda: page.select().open(f"{GATEWAY}/show/{query}"))
        return page

    def wait(self, what: str, condition: Callable[[], object], seconds: float = 90) -> None:
        deadline = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > deadline:
                print(self.log(), flush=True)
                with suppress(OSError):
                    what += f"\n{self.audience()}"
                raise SystemExit(f"not within {seconds} s: {what}")
            time.sleep(0.2)


def block_udp(host: str) -> None:
    shell(f"ip netns exec {host} nft 'add table inet t; add chain inet t c {{ type filter hook input priority 0; }}; "
          "add rule inet t c meta l4proto udp drop'")


def uplink_bytes(site: int) -> int:
    return int(json.loads(shell(f"ip -s -j link show up{site}"))[0]["stats64"]["tx"]["bytes"])


def http_bytes(site: int) -> int:
    return int(json.loads(shell(f"nft -j list counter inet t http{site}"))["nftables"][1]["counter"]["bytes"])
