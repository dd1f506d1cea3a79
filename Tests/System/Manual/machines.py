"""The guides' network, for a process that is root in user, mount and network namespaces of its own.

Each machine is a network namespace that is named after the address of its eth0. Each /24 is a bridge. The process's own
namespace routes unicast between the bridges, and no multicast. All machines share one directory.
"""
import subprocess
from pathlib import Path

SERVER = "192.0.2.10"
SERVER_NAME = "live.example.com"
SERVER_ETH1 = "198.51.100.10"
VIEWER = "192.0.2.20"
# The IPTV head-end and the camera.
EQUIPMENT = "198.51.100.50"
ADDRESSES = (SERVER, VIEWER, EQUIPMENT, "203.0.113.10", "203.0.113.20")


def on(machine: str, *words: str) -> list[str]:
    """The command that runs `words` on the machine."""
    return ["nsenter", f"--net=/run/netns/{machine}", *words]


def sockets(machine: str) -> str:
    return subprocess.check_output(on(machine, "ss", "-Htuanp"), text=True)


def subnet(address: str) -> str:
    return address.rpartition(".")[0]


def cable(machine: str, interface: str, address: str) -> str:
    return f"""
        ip link add v{address} up master b{subnet(address)} type veth peer name {interface} netns {machine}
        ip -n {machine} address add {address}/24 dev {interface}
        ip -n {machine} link set {interface} up"""


def build(is_connected: bool) -> None:
    """Unless it is connected, the server is alone with its loopback interface, to which no multicast route leads."""
    Path("hosts").write_text(f"127.0.0.1 localhost\n{SERVER} {SERVER_NAME}\n")
    script = ["mount -n -t tmpfs none /run", "mount -n --bind hosts /etc/hosts"]
    for machine in ADDRESSES if is_connected else (SERVER,):
        script.append(f"ip netns add {machine}; ip -n {machine} link set lo up")
    if is_connected:
        script.append("echo 1 >/proc/sys/net/ipv4/ip_forward")
        for lan in sorted({subnet(machine) for machine in ADDRESSES}):
            script.append(f"ip link add b{lan} up type bridge mcast_snooping 0; ip address add {lan}.1/24 dev b{lan}")
        for machine in ADDRESSES:
            script += [cable(machine, "eth0", machine), f"ip -n {machine} route add default via {subnet(machine)}.1"]
        script.append(cable(SERVER, "eth1", SERVER_ETH1))
    subprocess.run(["sh", "-ec", "\n".join(script)], check=True)
