"""Three LANs that real multicast routers connect; routers.sh draws them. The hosts are network namespaces of this machine.

The routers run on this machine's kernel if that routes multicast, and otherwise on Debian's, under QEMU.
"""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import time

HERE = pathlib.Path(__file__).resolve().parent
UNPACKED = HERE.parents[2] / ".build" / "routers"
LANS = ["studio", "office", "home"]
# Seconds after which something that is awaited has failed.
TIMEOUT = 120


def wait_until(condition, what):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.05)


def shell(script, prefix=()):
    return subprocess.run([*prefix, "sh", "-ec", script], check=True, stdout=subprocess.PIPE, text=True).stdout


class Routers:
    """The routers' machine. The bridges of the LANs must exist."""

    def __init__(self, folder):
        root = folder / "root"
        shutil.copytree(UNPACKED / "tree", root)
        (root / "init").write_text("#!/bin/busybox sh\n" + (HERE / "routers.sh").read_text())
        (root / "init").chmod(0o755)
        self.log = folder / "routers.log"
        is_native = all(pathlib.Path("/proc/net", name).exists() for name in ("ip_mr_vif", "ip6_mr_vif"))
        command = self.native(root) if is_native else self.emulated(root)
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log, text=True)
        if is_native:
            own = os.readlink("/proc/self/ns/net")
            wait_until(lambda: os.readlink(f"/proc/{self.process.pid}/ns/net") != own, "the routers' namespace")
            for number, lan in enumerate(LANS):
                shell(f"ip link add to-{lan} up master {lan} type veth peer name eth{number} netns {self.process.pid}")
        try:
            wait_until(lambda: "routers are built" in self.output() or self.process.poll() is not None, "the routers")
        finally:
            if "routers are built" not in self.output():
                self.close()
                raise OSError(f"the routers have not started:\n{self.output()}")

    @staticmethod
    def native(root):
        (root / "run" / "native").touch()
        return ["unshare", "--net", "--mount", "--pid", "--kill-child", "chroot", root, "/init"]

    @staticmethod
    def emulated(root):
        shell(f"cd '{root}'; find . | bin/busybox cpio -o -H newc >../initrd 2>/dev/null")
        command = "qemu-system-x86_64 -accel tcg -m 512 -nodefaults -display none -no-reboot -serial stdio".split()
        for number, lan in enumerate(LANS):
            shell(f"ip tuntap add to-{lan} mode tap; ip link set to-{lan} up master {lan}")
            command += ["-netdev", f"tap,id={lan},ifname=to-{lan},script=no,downscript=no,vnet_hdr=off"]
            command += ["-device", f"virtio-net-pci,netdev={lan},mac=02:00:00:00:00:0{number + 1},romfile="]
        arguments = "console=ttyS0 quiet panic=-1 mitigations=off"
        return [*command, "-kernel", UNPACKED / "vmlinuz", "-initrd", root.parent / "initrd", "-append", arguments]

    def output(self):
        return self.log.read_text(errors="replace")

    def run(self, line):
        """Returns the output of a command line of routers.sh."""
        start = len(self.output())
        print(line, file=self.process.stdin, flush=True)
        wait_until(lambda: "end of output" in self.output()[start:], line)
        return self.output()[start:]

    def sources(self, group):
        """The sources of `group` for which a PIM router has (S,G) state."""
        lines = self.run("for router in r1 r2 r3; do on $router /bin/ip mroute; done").splitlines()
        return {line[1:].split(",")[0] for line in lines if f",{group})" in line} - {"0.0.0.0"}

    def close(self):
        self.process.kill()
        self.process.wait()


class Program:
    """A program on a host, with a log of its own."""

    def __init__(self, command, path):
        self.path = path
        with open(path.with_suffix(".log"), "wb") as log:
            self.process = subprocess.Popen(command, cwd=path.parent, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    @property
    def log(self):
        return self.path.with_suffix(".log").read_text()

    def count(self, key):
        """A counter of its last statistics."""
        return json.loads(self.path.with_suffix(".json").read_text().splitlines()[-1])[key]

    def wait_for(self, words):
        wait_until(lambda: words in self.log or self.process.poll() is not None, f"'{words}' of {self.path.name}")
        assert words in self.log, self.log

    def end(self):
        return self.process.wait(TIMEOUT)

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.end()


class Host:
    """A host with the addresses 10.LAN.0.NUMBER and fd00:LAN::NUMBER on its device eth0."""

    def __init__(self, campus, lan, number):
        self.campus = campus
        self.name = f"h{number}"
        self.enter = ["nsenter", f"--net=/run/netns/{self.name}"]
        network = LANS.index(lan) + 1
        self.address = f"10.{network}.0.{number}"
        self.router = f"10.{network}.0.1"
        shell(f"ip netns add {self.name}")
        shell(f"ip link add {self.name} up master {lan} type veth peer name eth0 netns {self.name}")
        self.shell(f"""
            sysctl -qw net.ipv6.conf.eth0.accept_dad=0; ip link set lo up; ip link set eth0 gso_max_segs 1 up
            ip address add {self.address}/24 dev eth0; ip route add default via {self.router}
            ip address add fd00:{network}::{number}/64 dev eth0 nodad; ip route add default via fd00:{network}::1""")

    def shell(self, script):
        return shell(script, self.enter)

    def filter(self, hook, rule):
        """Adds an nftables rule. The hook prerouting sees fragments before they are reassembled."""
        self.shell(f"nft 'table inet test {{ chain {hook} {{ type filter hook {hook} priority -450; {rule}; }}; }}'")

    def lose(self):
        """Loses 2 % of the UDP that comes, at random."""
        self.filter("input", "meta l4proto udp numgen random mod 50 0 drop")

    def start(self, *command):
        campus = self.campus
        path = campus.folder / f"{self.name}-{len(campus.programs)}"
        has_statistics = command[0] == campus.freshet and command[1] in ("send", "record", "relay", "watch")
        statistics = ["--stats", path.with_suffix(".json")] if has_statistics else []
        campus.programs.append(Program([*self.enter, *command, *statistics], path))
        return campus.programs[-1]

    def freshet(self, *words):
        return self.start(self.campus.freshet, *words)

    def wait_for_sockets(self, port, count=1):
        wait_until(lambda: self.shell(f"ss -Huan sport = :{port}").count("\n") >= count, f"port {port} of {self.name}")


class Campus:
    """The LANs, their routers, and what runs on their hosts. It needs network and mount namespaces of its own."""

    def __init__(self, folder, freshet):
        self.folder = folder
        self.freshet = freshet
        self.programs = []
        self.hosts = []
        self.host_count = 0
        shell("mount -t tmpfs none /run; ip link set lo up")
        for lan in LANS:
            shell(f"ip link add name {lan} up type bridge mcast_snooping 0")
        self.routers = Routers(folder)

    def host(self, lan):
        self.host_count += 1
        self.hosts.append(Host(self, lan, 9 + self.host_count))
        return self.hosts[-1]

    def clear(self):
        """Ends all programs, and removes the hosts."""
        for program in self.programs:
            program.process.kill()
            program.process.wait()
        for host in self.hosts:
            shell(f"ip link delete {host.name}; ip netns delete {host.name}")
        self.programs = []
        self.hosts = []
