"""probe.py LISTEN TO: sends 100 numbered datagrams through a proxy on these loopback ports, and prints the lost numbers."""

import socket
import sys

COUNT = 100

with socket.socket(type=socket.SOCK_DGRAM) as sender, socket.socket(type=socket.SOCK_DGRAM) as receiver:
    receiver.bind(("127.0.0.1", int(sys.argv[2])))
    receiver.settimeout(30)
    # The link keeps the order, so any of the ten further datagrams marks the end.
    for number in range(COUNT + 10):
        sender.sendto(bytes([number]), ("127.0.0.1", int(sys.argv[1])))
    lost = set(range(COUNT))
    while (number := receiver.recv(1)[0]) < COUNT:
        lost.remove(number)
print(*sorted(lost))
