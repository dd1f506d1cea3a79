#!/usr/bin/env python3
"""Runs one check against the server of HTTPServerTests, with requests that ordinary clients cannot be made to send.

Usage: client.py PORT http|https CHECK
"""

import contextlib
import http.client
import io
import os
import select
import socket
import ssl
import sys
import time

PORT, SCHEME, CHECK = int(sys.argv[1]), sys.argv[2], sys.argv[3]
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
LARGE = (bytes(range(251)) * 12600)[: 3 << 20]
KEY = "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="
UPGRADE = ("Connection: keep-alive, Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", KEY)


def expect(seen: object, right: object) -> None:
    if seen != right:
        raise AssertionError(f"saw {seen!r:.300}; right is {right!r:.300}")


def head(line: str, *headers: str) -> bytes:
    return "\r\n".join([f"{line} HTTP/1.1", "Host: a", *headers, "", ""]).encode()


def frame(opcode: int, payload: bytes, is_final: bool = True) -> bytes:
    size = bytes([0x80 | len(payload)]) if len(payload) < 126 else b"\xfe" + len(payload).to_bytes(2, "big")
    return bytes([is_final << 7 | opcode]) + size + b"\x55" * 4 + bytes(byte ^ 0x55 for byte in payload)


def tls_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


class Link:
    """A connection that begins by sending `data`."""

    def __init__(self, data: bytes, is_plain: bool = False, buffer_size: int = 0, host: str = "127.0.0.1") -> None:
        self.socket = socket.socket()
        self.socket.settimeout(20)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if buffer_size:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer_size)
        self.socket.bind((host, 0))
        self.socket.connect(("127.0.0.1", PORT))
        if SCHEME == "https" and not is_plain:
            self.socket = tls_context().wrap_socket(self.socket)
        self.input: io.BufferedReader = self.socket.makefile("rb")
        self.headers = http.client.HTTPMessage()
        self.send(data)

    def send(self, data: bytes) -> "Link":
        self.socket.sendall(data)
        return self

    def half_close(self) -> "Link":
        # An SSLSocket's own shutdown would also end its decryption.
        with socket.socket(fileno=os.dup(self.socket.fileno())) as plain:
            plain.shutdown(socket.SHUT_WR)
        return self

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def status(self) -> int:
        status = int(self.input.readline().split()[1])
        self.headers = http.client.parse_headers(self.input)
        return status

    def response(self) -> tuple[int, bytes]:
        return self.status(), self.input.read(int(self.headers["content-length"]))

    def chunk(self) -> bytes:
        return self.input.read(int(self.input.readline(), 16) + 2)[:-2]

    def frame(self) -> tuple[int, bytes]:
        first, size = self.input.read(2)
        if size > 125:
            size = int.from_bytes(self.input.read(2 if size == 126 else 8), "big")
        return first & 15, self.input.read(size)


def get(path: str) -> bytes:
    return Link(head(f"GET {path}")).response()[1]


def websocket(path: str, early: bytes = b"", buffer_size: int = 0) -> Link:
    link = Link(head(f"GET {path}", *UPGRADE) + early, buffer_size=buffer_size)
    expect((link.status(), link.headers["sec-websocket-accept"]), (101, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="))
    return link


def await_release() -> None:
    expect(get("/released"), b"yes")


def limits() -> None:
    expect(Link(head("GET /", "Cookie: " + "x" * 32700)).response(), (200, b"GET a / "))
    expect(Link(head("GET /" + "p" * 8000)).response(), (200, b"GET a /" + b"p" * 8000 + b" "))
    for request, status in [
        (head("GET /", "Cookie: " + "x" * 32800), 431),
        (head("GET /", *["A: b"] * 50000), 431),
        (head("GET /" + "p" * 8200), 414),
        (head("GET /?" + "q" * 100000), 414),
        (head("PUT /", "Content-Length: 65537", "Expect: 100-continue"), 413),
        (head("PUT /", "Transfer-Encoding: chunked") + (b"1000\r\n" + b"x" * 4096 + b"\r\n") * 17, 413),
    ]:
        link = Link(request)
        expect((link.response()[0], link.input.read()), (status, b""))


def mistakes() -> None:
    for request, status in [
        (b"\x01\x02\r\n\r\n", 400),
        (head("BREW /"), 501),
        (b"GET / HTTP/2.0\r\n\r\n", 505),
        (head("GET /a%00b"), 400),
        (head("GET /", "Host: b"), 400),
        (b"GET / HTTP/1.1\r\n\r\n", 400),
        (head("GET /", "A : b"), 400),
        (head("GET /", "Authorization: \0a"), 400),
        (head("PUT /", "Content-Length: -1"), 400),
        (head("PUT /", "Content-Length: 1", "Transfer-Encoding: chunked"), 400),
        (head("PUT /", "Transfer-Encoding: gzip, chunked"), 501),
        (head("PUT /", "Content-Length: 1", "Expect: more"), 417),
        (head("GET /echo"), 426),
        (head("GET /echo", *UPGRADE[:2], "Sec-WebSocket-Version: 8", KEY), 426),
        (head("GET /echo", *UPGRADE[:3]), 400),
        (head("GET /bad-header"), 500),
    ]:
        expect((request, Link(request).status()), (request, status))
    expect(Link(head("PUT /", "Content-Length: 9") + b"abc").half_close().status(), 400)
    expect(Link(head("GET /"), is_plain=True).status(), 400 if SCHEME == "https" else 200)


def bodies() -> None:
    link = Link(head("PUT /", "Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "Content-Length: 3") + b"abc")
    expect(link.response(), (200, b"PUT a / abc"))
    expect(link.send(head("PUT /", "Expect: 100-continue", "Content-Length: 65536")).status(), 100)
    expect(link.send(b"x" * 65536).response(), (200, b"PUT a / " + b"x" * 65536))
    for byte in head("PATCH /", "Transfer-Encoding: chunked") + b"2;a=b\r\nab\r\n1\r\nc\r\n0\r\nHost: b\r\n\r\n":
        link.send(bytes([byte]))
    expect(link.response(), (200, b"PATCH a / abc"))


def pipelining() -> None:
    paths = [f"/{number}" for number in range(300)]
    requests = [head("GET /large"), head("HEAD /stream"), head("GET /later"), head("GET http://b:1/c")]
    link = Link(b"\r\n".join([b"", *requests, *(head(f"GET {path}") for path in paths)])).half_close()
    expect(link.response(), (200, LARGE))
    expect(link.status(), 200)
    expect(link.response()[0], 404)
    expect(link.response(), (200, b"GET b:1 /c "))
    expect([link.response()[1] for _ in paths], [f"GET a {path} ".encode() for path in paths])
    expect(link.input.read(), b"")


def http10() -> None:
    link = Link(b"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
    expect((link.response(), link.headers["connection"]), ((200, b"GET  / "), "keep-alive"))
    expect(link.send(b"GET /stream HTTP/1.0\n\n").status(), 200)
    get("/wake")
    expect(link.input.read(), b"woken")


def halfclose() -> None:
    start = time.monotonic()
    links = [Link(head("GET /stream") + b"\r\n"), Link(head("GET /stream")).half_close(), Link(head("GET /stream"))]
    expect([link.status() for link in links], [200] * 3)
    links[2].half_close()
    # A server that spins would read the streams in each turn of its loop, and not twice a second.
    counts = [int(get("/reads")) for _ in range(30)]
    expect(counts[-1] < 15 + 6 * (time.monotonic() - start), True)
    get("/wake")
    expect([(link.chunk(), link.chunk()) for link in links], [(b"woken", b"")] * 3)


def departure() -> None:
    for request in [head("GET /stream"), b"GET /stream HTTP/1.0\r\n\r\n", head("GET /echo", *UPGRADE)]:
        link = Link(request)
        expect(link.status() in (101, 200), True)
        link.close()
    await_release()


def deadline() -> None:
    idle, silent = Link(head("GET /")), Link(b"", is_plain=True)
    handshake = Link(b"\x16\x03\x01" if SCHEME == "https" else b"\r\n", is_plain=True)
    slow = [Link(head("PUT /", "Content-Length: 60000")), Link(b"GET / HTTP/1.1\r\nSlow: ")]
    for link in slow:
        link.socket.setblocking(False)
    # Bytes keep coming until the server closes the silent connection.
    while not select.select([silent.socket], [], [], 0.2)[0]:
        for link in slow:
            link.send(b"x")
    for link in slow:
        link.socket.settimeout(20)
        expect(link.send(b"x").status(), 408)
    expect(idle.response()[0], 200)
    expect([link.input.read() for link in (silent, handshake)], [b""] * 2)
    # A connection that has had a response outlasts them, since the server has spare capacity.
    expect(idle.send(head("GET /")).response()[0], 200)


def messages() -> None:
    expect(Link(head("GET /later", *UPGRADE)).response()[0], 404)
    link = websocket("/later?echo", early=frame(TEXT, "é".encode()))
    expect(link.frame(), (TEXT, "é".encode()))
    for size in (0, 125, 126, 16384):
        expect(link.send(frame(BINARY, b"x" * size)).frame(), (BINARY, b"x" * size))
    expect(link.send(frame(TEXT, b"lar", is_final=False) + frame(PING, b"a")).frame(), (PONG, b"a"))
    link.send(frame(0, b"ge"))
    link.input.peek(1)
    # These arrive while the large message is being sent.
    link.send(frame(PING, b"b") * 500)
    expect(link.frame(), (BINARY, LARGE))
    expect([link.frame() for _ in range(500)], [(PONG, b"b")] * 500)
    get("/wake")
    expect(link.frame(), (TEXT, b"woken"))
    get("/wake?quietly")
    expect(link.frame(), (TEXT, b"woken"))


def closing() -> None:
    for sent, code in [
        (frame(CLOSE, (1000).to_bytes(2, "big")), 1000),
        (frame(TEXT, b"close"), 4001),
        (frame(BINARY, b"x" * 16385), 1009),
        (frame(BINARY, b"x" * 9000, is_final=False) + frame(0, b"x" * 9000), 1009),
        (frame(TEXT, b"\xff"), 1007),
        (b"\x81\x01a", 1002),
    ]:
        link = websocket("/echo").send(sent)
        reason = b"a message is longer than 16384 bytes" if code == 1009 else b""
        expect((link.frame(), link.input.read()), ((CLOSE, code.to_bytes(2, "big") + reason), b""))
    await_release()


def backlog() -> None:
    link = websocket("/flood", buffer_size=8192)
    counts = [int(get("/reads")) for _ in range(30)]
    # Each message has 1000 bytes. The socket's buffer alone would take 400 of them.
    expect(0 < counts[-1] < 150, True)
    expect({link.frame() for _ in range(1000)}, {(BINARY, b"x" * 1000)})


def crowd() -> None:
    links = [websocket("/echo") for _ in range(40)]
    while links:
        get("/wake")
        links.pop().close()
        expect([link.frame() for link in links], [(TEXT, b"woken")] * len(links))
    await_release()


def take_all_places() -> list[Link]:
    """Opens streams on the ten places of a small server. One address gets eight."""
    links = []
    for host, status in [("127.0.0.2", 200)] * 8 + [("127.0.0.2", 503)] + [("127.0.0.3", 200)] * 2:
        links.append(Link(head("GET /stream"), host=host))
        expect((host, links[-1].status()), (host, status))
    return links


def full() -> None:
    links = take_all_places()
    # These do not close their end, and are more than the reserve holds.
    for _ in range(12):
        link = Link(head("GET /"))
        expect((link.status(), link.headers["retry-after"], link.headers["connection"]), (503, "5", "close"))
        links.append(link)
    link = Link(head("GET /health"))
    expect((link.response()[0], link.headers["connection"]), (200, "close"))


def idle() -> None:
    links = []
    for _ in range(10):
        links.append(Link(head("GET /")))
        expect(links[-1].response()[0], 200)
    expect([link.headers["connection"] for link in (links[0], links[-1])], [None, "close"])
    links += take_all_places()
    expect([link.input.read() for link in links[:10]], [b""] * 10)


def silent() -> None:
    streams = take_all_places()
    links = [Link(b"", is_plain=True) for _ in range(200)]
    expect(Link(head("GET /health")).response()[0], 200)
    expect(links[0].input.read()[:12], b"" if SCHEME == "https" else b"HTTP/1.1 503")
    expect(select.select([stream.socket for stream in streams[:8]], [], [], 0)[0], [])


def begin_handshake() -> tuple[Link, ssl.SSLObject, ssl.MemoryBIO, ssl.MemoryBIO]:
    """Sends a ClientHello, and waits for the start of the answer."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    session = tls_context().wrap_bio(incoming, outgoing)
    with contextlib.suppress(ssl.SSLWantReadError):
        session.do_handshake()
    link = Link(outgoing.read(), is_plain=True)
    link.input.peek(1)
    return link, session, incoming, outgoing


def slow_handshake() -> None:
    link, session, incoming, outgoing = begin_handshake()
    # The handshake pauses for longer than a request may take.
    expect(Link(b"GET / HT").status(), 408)
    steps = [session.do_handshake, lambda: session.write(head("GET /")), lambda: session.read(12)]
    while steps:
        try:
            result = steps[0]()
            del steps[0]
        except ssl.SSLWantReadError:
            received = link.send(outgoing.read()).input.read1()
            expect(received != b"", True)
            incoming.write(received)
    expect(result, b"HTTP/1.1 200")


def failed_handshakes() -> None:
    # A TCP check and a request are no failures.
    expect(Link(b"", is_plain=True).half_close().input.read(), b"")
    expect(get("/"), b"GET a / ")
    begin_handshake()[0].half_close().input.read()
    Link(b"\x16\x03\x01\x00\x04oops", is_plain=True).input.read()
    begin_handshake()[0].input.read()


globals()[CHECK]()
