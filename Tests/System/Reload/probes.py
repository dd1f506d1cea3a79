"""What can be seen of a service from outside: its sockets, its answers, its packets, its files, its log and its hooks."""

import contextlib
import ctypes
import hashlib
import http.client
import json
import os
import pathlib
import re
import select
import socket
import ssl
import struct
import sys

from changes import PASSPHRASES, STREAM_KEYS, TOKENS
from world import DEADLINE_SECONDS, Origin, wait

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Protection"))
import clients  # type: ignore[import]  # noqa: E402

# A look that waits longer is begun again, since the stream that it reads may have stopped meanwhile.
PATIENCE_SECONDS = 8
HOSTS = ["127.0.0.1", "192.0.2.10", "::1"]
CHANNEL_FIELDS = ["title", "logo", "group", "number", "source", "origin", "access", "onDemand", "http", "peers",
                  "recording", "rewind", "to", "tree"]
INSECURE = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
INSECURE.check_hostname = False
INSECURE.verify_mode = ssl.CERT_NONE


class Unsettled(Exception):
    """The service is between two states."""


class Endpoint:
    """An HTTP server, with the token that it takes."""

    def __init__(self, host, port):
        self.address = (host, port)
        self.certificate = None
        with socket.create_connection(self.address, DEADLINE_SECONDS) as peer, contextlib.suppress(OSError):
            with INSECURE.wrap_socket(peer) as secure:
                self.certificate = hashlib.sha256(secure.getpeercert(True)).hexdigest()[:8]
        self.token = next((token for token in TOKENS if self.ask("/api/channels/b/settings", token)[0] == 200), None)
        self.key = (self.address, self.certificate is not None)

    def send(self, path, token=None, method="GET", body=None, headers=None):
        if self.certificate:
            connection = http.client.HTTPSConnection(*self.address, timeout=PATIENCE_SECONDS, context=INSECURE)
        else:
            connection = http.client.HTTPConnection(*self.address, timeout=PATIENCE_SECONDS)
        connection.request(method, path, body, (headers or {}) | ({"Authorization": f"Bearer {token}"} if token else {}))
        return connection

    def ask(self, *arguments, **options):
        with contextlib.closing(self.send(*arguments, **options)) as connection:
            response = connection.getresponse()
            return response.status, response.read().decode()


def sockets(pid):
    """The addresses at which the process listens, without those whose port the kernel has chosen."""
    own = set(re.findall(r"socket:\[(\d+)\]", " ".join(descriptors(pid))))
    found = set()
    for table in ["tcp", "tcp6", "udp", "udp6"]:
        for row in map(str.split, pathlib.Path("/proc/net", table).read_text().splitlines()[1:]):
            address, port = row[1].split(":")
            if row[9] in own and int(port, 16) < 32768 and (row[3] == "0A" or table.startswith("udp")):
                found.add((table, address, int(port, 16)))
    return sorted(found)


def descriptors(pid):
    links = []
    for path in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(OSError):
            links.append(os.readlink(path))
    return links


def groups():
    found, device = set(), None
    for line in pathlib.Path("/proc/net/igmp").read_text().splitlines()[1:]:
        if not line.startswith("\t"):
            device = line.split()[1]
        else:
            found.add((socket.inet_ntoa(struct.pack("=I", int(line.split()[0], 16))), device))
    return sorted(found)


def process(service):
    pid = service.process.pid
    threads, children = [], []
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            threads.append((task / "comm").read_text().strip())
            children += [pathlib.Path(f"/proc/{child}/comm").read_text().strip()
                         for child in (task / "children").read_text().split()]
    # A recording that starts again takes the next free name.
    made = [re.sub(r"-?\d+|/.*", "", link.split("/made/")[1]) for link in descriptors(pid)
            if re.search(r"/made/(?!state|changes)[^(]*$", link)]
    return {"sockets": sockets(pid), "HTTP threads": sum(name.startswith("freshet-http") for name in threads),
            "programs": sorted(name for name in children if name == "cat"), "files": sorted(set(made))}


def endpoints(service):
    found = []
    for port in sorted({port for table, _, port in sockets(service.process.pid) if table.startswith("tcp")}):
        for host in HOSTS if port in (8080, 8081, 1935) else []:
            with contextlib.suppress(OSError, http.client.HTTPException):
                found.append(Endpoint(host, port))
    if not found:
        raise Unsettled("no HTTP server answers")
    return found


def channel(status):
    state = status["state"]
    if status["source"] == "short.ts":
        if state != "ended" and status["restarts"] == 0 and status["statistics"]["seconds"] < 3:
            raise Unsettled("the short clip may still end")
        return {"has ended": state == "ended"}
    if state in ("starting", "stopping") or any(output["state"] == "starting" for output in status["outputs"]) and (
            state == "running"):
        raise Unsettled(f"{status['name']} is {state}, with {status['outputs']}")
    outputs = [(output["kind"], output["to"], state == "running" and output["state"]) for output in status["outputs"]]
    join = re.sub(r"pin=[^&]*", "", status.get("join", ""))
    return {field: status[field] for field in CHANNEL_FIELDS} | {
        "state": state, "outputs": outputs, "join": join,
        "renditions": [each["name"] for each in status.get("renditions", [])]}


def open_page(endpoint, name):
    upgrade = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
               "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA=="}
    return endpoint.send(f"/{name}/live", endpoint.token, headers=upgrade)


def page_messages(connection, transcode):
    """What a page is told until its stream is described, or refused."""
    stream = connection.sock.makefile("rb")
    head = b""
    while not head.endswith(b"\r\n\r\n") and (line := stream.readline()):
        head += line
    if b" 101 " not in head:
        return head[9:12].decode()
    request = json.dumps({"type": "play", "transcode": transcode}).encode()
    connection.sock.sendall(bytes([0x81, 0x80 | len(request)]) + bytes(4) + request)
    told = {}
    while "size" not in told:
        kind, length = struct.unpack("BB", stream.read(2))
        if length > 125:
            length = int.from_bytes(stream.read(2 if length == 126 else 8), "big")
        payload = stream.read(length)
        message = json.loads(payload) if kind == 0x81 else {"type": ""}
        if kind == 0x82 and payload[0] == 2:
            # The sample entry of H.264 has the width and the height.
            told["size"] = struct.unpack_from(">HH", payload, payload.rfind(b"avc1") + 28)
        elif message["type"] == "site":
            told["site"] = [message["gateway"], message["stun"], bool(message["key"]), message.get("budget")]
        elif message["type"] == "run":
            # Where audio stops, the feed goes on with silence for the pages that play it.
            told["run"] = [track for track in message["source"] + message["tracks"] if track["kind"] == "video"]
        elif message["type"] == "status" and message["state"] in ("unavailable", "ended"):
            return told | {"refused": message["state"]}
    return told


def stream_types(stream):
    """Those of the first PMT."""
    while len(packet := stream.read(188)) == 188:
        if packet[1] & 0x40 and packet[3] & 0x30 == 0x10 and packet[4:6] == b"\0\2":
            end = 4 + (int.from_bytes(packet[6:8], "big") & 0xFFF)
            position, types = 17 + (int.from_bytes(packet[15:17], "big") & 0xFFF), []
            while position < end:
                types.append(packet[position])
                position += 5 + (int.from_bytes(packet[position + 3:position + 5], "big") & 0xFFF)
            return types
    return None


def viewers(endpoint, status, stack):
    """Keeps a page of "a" and a player of "b" connected, and asks whether another would be admitted."""
    seen = {}
    if status and status["state"] in ("running", "degraded", "idle") and status["source"] != "short.ts":
        with contextlib.closing(endpoint.send("/a/stream.ts", endpoint.token)) as player, player.getresponse() as stream:
            seen["tracks"] = stream.status == 200 and stream_types(stream)
        page = stack.enter_context(contextlib.closing(open_page(endpoint, "a")))
        seen["page"] = page_messages(page, "all" if "mpeg2" in status["source"] else "off")
    player = stack.enter_context(contextlib.closing(endpoint.send("/b/stream.ts", endpoint.token)))
    seen["player"] = stack.enter_context(player.getresponse()).status
    seen["further viewers"] = [endpoint.ask(f"/{name}/live?status=1", endpoint.token)[0] for name in "ab"]
    return seen


def proxied_groups(endpoint):
    """Nothing is sent to these groups, so a client that is admitted waits."""
    seen = []
    for group in ["239.77.3.1", "239.77.3.2"]:
        with contextlib.closing(endpoint.send(f"/rtp/{group}:5030", endpoint.token)) as connection:
            def is_answered(connection=connection):
                connection.sock.settimeout(0.1)
                with contextlib.suppress(TimeoutError):
                    return connection.sock.recv(12)[9:].decode()

            seen.append(wait(group, lambda group=group: is_answered() or dict(groups()).get(group)))
    return seen


def ingest(service, srt):
    seen = {}
    for table, _, port in sockets(service.process.pid):
        if table.startswith("tcp") and port in (1935, 1936):
            for key in STREAM_KEYS:
                with contextlib.suppress(AssertionError, OSError):
                    seen[f"RTMP {port} {key}"] = clients.publishes(port, "a", key)
        elif table.startswith("udp") and port in (8890, 8891):
            for passphrase in [None, *PASSPHRASES]:
                seen[f"SRT {port} {passphrase}"] = srt_latency(srt, port, passphrase)
    return seen


def srt_latency(srt, port, passphrase):
    """The latency that a reader of "a" agrees on; `None` if it is refused."""
    with srt.connected(port, f"read:a:{TOKENS[0]}", passphrase) as caller:
        if caller is None:
            return None
        latency, size = ctypes.c_int(), ctypes.c_int(4)
        srt.library.srt_getsockflag(caller, srt.RECEIVER_LATENCY, ctypes.byref(latency), ctypes.byref(size))
        return latency.value


def packets():
    """What arrives at the channel's destination."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sink:
        sink.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sink.bind(("239.77.2.1", 6000))
        sink.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.77.2.1") + bytes(4))
        receive_ttl = 12
        sink.setsockopt(socket.IPPROTO_IP, receive_ttl, 1)
        received = []
        while len(received) < 30:
            if not select.select([sink], [], [], 2)[0]:
                return None
            received.append(sink.recvmsg(2048, 64))
    payloads = [data[len(data) - (len(data) - 12) // 188 * 188:] for data, *_ in received]
    return {"TTL": received[0][1][0][2][0], "TS packets": max(map(len, payloads)) // 188,
            "header": sorted({(data[0], data[1] & 0x7F) for data, *_ in received})[-1],
            "is plain": all(payload[:1] == b"G" for payload in payloads),
            "has null packets": any(b"G\x1f\xff" in payload for payload in payloads)}


def look(service, srt):
    """All that can be seen without changing anything."""
    found = endpoints(service)
    seen = {"servers": [(each.address, each.certificate, each.token) for each in found]}
    endpoint = found[0]
    code, text = endpoint.ask("/api/channels", endpoint.token)
    statuses = {each["name"]: each for each in json.loads(text)["channels"]} if code == 200 else {}
    forwarded = {"X-Forwarded-Proto": "https"}
    seen["playlist"] = endpoint.ask("/channels.m3u", endpoint.token, headers=forwarded)
    seen["without a token"] = [endpoint.ask(path)[0] for path in ["/", "/a/", "/b/", "/c/", "/metrics"]]
    seen["signed token"] = endpoint.ask("/b/", service.world.signed_token)[0]
    seen["settings"] = endpoint.ask("/api/channels/a/settings", endpoint.token)
    trees = [endpoint.ask("/api/channels/a/tree", token) for token in [None, "first-tree-token"]]
    seen["tree"] = [(code, re.findall(r'"(?:stripes|parity)":\w+', text)[:2]) for code, text in trees]
    with contextlib.ExitStack() as stack:
        seen |= viewers(endpoint, statuses.get("a"), stack)
        if statuses.get("a", {}).get("state") == "idle":
            raise Unsettled("a is idle")
        seen |= {name: channel(each) for name, each in statuses.items() if each["origin"] != "udpxy"}
    seen["udpxy"] = proxied_groups(endpoint)
    seen["groups"] = groups()
    seen |= process(service) | ingest(service, srt)
    if seen.get("a", {}).get("state") == "running":
        seen["requests"] = list(Origin.requests)
        seen["packets"] = bool(statuses["a"]["to"]) and packets()
    else:
        # A recording begins with its first packet, and stays open through a silence.
        del seen["files"]
    return seen


def provoke(service):
    """What requests of the API lead to. They restart the channel "a"."""
    endpoint = endpoints(service)[0]
    hooks = service.world.folder / "made/hooks"
    children = pathlib.Path(f"/proc/{service.process.pid}/task/{service.process.pid}/children")

    def await_hooks():
        def has_hook():
            with contextlib.suppress(OSError):
                return any(b"hooks" in pathlib.Path(f"/proc/{child}/cmdline").read_bytes()
                           for child in children.read_text().split())

        # Between two requests for changes, the service starts the next hook that waits.
        def is_idle():
            for _ in range(3):
                endpoint.ask("/api/channels/none/restart", endpoint.token, "POST")
                if has_hook():
                    return False
            return True

        wait("the hooks", is_idle)

    await_hooks()
    hooks.write_text("")
    start = len(service.log)
    seen = {"restart": endpoint.ask("/api/channels/a/restart", endpoint.token, "POST")[0]}
    seen["log"] = re.findall(r'(?m)^(\{"|\d\d).*restarted through the API', service.log[start:])
    if seen["restart"] == 200 and "made/hooks" in (service.world.folder / "service.json5").read_text():
        wait("a hook", hooks.read_text)
        await_hooks()
    seen["hooks"] = sorted(set(hooks.read_text().split()))
    seen["a file of the API"] = endpoint.ask("/api/channels/new", endpoint.token, "PUT", '{"source": "short.ts"}')[0]
    endpoint.ask("/api/channels/new", endpoint.token, "PUT", '{"source": "udp://127.0.0.1:5050"}')
    endpoint.ask("/api/channels/new", endpoint.token, "DELETE")
    seen["state file"] = (service.world.folder / "made/changes.json").exists()
    return seen
