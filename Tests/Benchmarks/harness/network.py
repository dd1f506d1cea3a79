"""Hosts, which are network namespaces, and the links between them."""
import os
import subprocess
import time
from pathlib import Path
from typing import ClassVar


class Host:
    """A network namespace that lasts as long as the process `keeper`. A command that begins with `enter` runs in it."""

    # Whether the kernel has let `receive_on` choose a core.
    has_packet_steering: ClassVar[bool] = False

    def __init__(self) -> None:
        self.keeper = subprocess.Popen(["unshare", "-n", "sleep", "100000"])
        own = os.readlink("/proc/self/ns/net")
        while os.readlink(f"/proc/{self.keeper.pid}/ns/net") == own:
            time.sleep(0.005)
        self.enter = ["nsenter", "-t", str(self.keeper.pid), "-n"]
        self.run("ip", "link", "set", "lo", "up")
        for devices in ("all", "default"):
            self.run("sysctl", "-qw", f"net.ipv4.conf.{devices}.rp_filter=0")
            self.run("sysctl", "-qw", f"net.ipv6.conf.{devices}.disable_ipv6=1")

    def run(self, *words: str) -> None:
        """Runs a command, which must succeed."""
        subprocess.run([*self.enter, *words], check=True)

    def link(self, other: "Host", name: str, peer: str, subnet: int) -> None:
        """Adds a veth pair: `name` with 10.77.SUBNET.1 here, and `peer` with 10.77.SUBNET.2 on the other host."""
        self.run("ip", "link", "add", name, "type", "veth", "peer", "name", peer, "netns", str(other.keeper.pid))
        for host, device, number in ((self, name, 1), (other, peer, 2)):
            host.run("ip", "addr", "add", f"10.77.{subnet}.{number}/24", "dev", device)
            host.run("ip", "link", "set", device, "up")

    def receive_on(self, device: str, core: int | None) -> None:
        """Has a core process the device's incoming packets (RPS). With None, the sender pays for both network stacks."""
        if os.cpu_count() == 1:
            return
        mask = 0 if core is None else 1 << core
        script = f"mount -t sysfs none /sys && echo {mask:x} > /sys/class/net/{device}/queues/rx-0/rps_cpus"
        status = subprocess.call([*self.enter, "unshare", "-m", "sh", "-c", script], stderr=subprocess.DEVNULL)
        if core is not None:
            Host.has_packet_steering = status == 0

    def route(self, device: str) -> None:
        """Routes multicast through the device."""
        self.run("ip", "route", "add", "239.0.0.0/8", "dev", device)

    def wait_for_udp(self, port: int, sockets: int = 1) -> None:
        """Returns shortly after that many sockets use the port, or after about ten seconds."""
        for _ in range(1000):
            table = "".join(Path(f"/proc/{self.keeper.pid}/net/{kind}").read_text() for kind in ("udp", "udp6"))
            if table.count(f":{port:04X} ") >= sockets:
                time.sleep(0.3)
                return
            time.sleep(0.01)

    def close(self) -> None:
        """Releases the namespace."""
        self.keeper.kill()
        self.keeper.wait()
