#!/usr/bin/env python3
"""Serves channels with the stages of docs/examples/NullDrop; part of the steps "example" and "example-core".

  scripts/ordinary-host Tests/System/Scripts/example.py PROGRAM
"""

import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

CLIP = Path(__file__).resolve().parents[3] / "media/clip.ts"
NULL = bytes([0x47, 0x1F, 0xFF, 0x10]) + bytes([0xFF]) * 184
HTTP_PORT, TCP_PORT, LOGIN, TOKEN = 8080, 9000, "s3same", "the-api-token"
TIMEOUT_SECONDS = 60


def wait_for(what, condition):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.1)


def request(path, method="GET", body=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", HTTP_PORT, timeout=TIMEOUT_SECONDS)) as client:
        try:
            client.request(method, path, body, {"Authorization": f"Bearer {TOKEN}"})
        except ConnectionRefusedError:
            return 0, ""
        answer = client.getresponse()
        return answer.status, answer.read().decode()


def metric(name):
    prefix = f'freshet_output_{name}{{channel="own",output="tcp-send"}} '
    return next((int(line[len(prefix):]) for line in request("/metrics")[1].splitlines() if line.startswith(prefix)), 0)


class Reader:
    """Counts the TS packets of a stream, on a thread of its own."""

    def __init__(self, stream):
        self.media = self.nulls = 0
        self.thread = threading.Thread(target=self.read, args=(stream,), daemon=True)
        self.thread.start()

    def read(self, stream):
        while len(packet := stream.read(188)) == 188:
            assert packet[0] == 0x47
            self.nulls += packet == NULL
            self.media += packet != NULL

    def await_media(self):
        wanted = self.media + 200
        wait_for("media", lambda: self.media >= wanted)


def watch(channel):
    client = http.client.HTTPConnection("127.0.0.1", HTTP_PORT, timeout=TIMEOUT_SECONDS)
    client.request("GET", f"/{channel}/stream.ts")
    answer = client.getresponse()
    assert answer.status == 200, answer.status
    return Reader(answer)


def accept(server):
    connection = server.accept()[0]
    stream = connection.makefile("rb")
    assert stream.readline().decode() == LOGIN + "\n"
    return connection, stream


def write_service(enabled):
    stage = f"drop-nulls enabled={enabled}"
    output = f"tcp-send server=127.0.0.1:{TCP_PORT} login={LOGIN}"
    channels = {
        "own": {"pipeline": f"loop-file path=padded.ts rate=2M ! {stage} ! tee [ channel-serve ] [ {output} ]"},
        "filtered": {"source": "padded.ts", "loop": True, "filter": stage},
    }
    Path("service.json5").write_text(json.dumps({"listen": HTTP_PORT, "api": {"token": TOKEN}, "channels": channels}))


def check_output(viewers):
    """The output fails alone and restarts, first without a server and then when that closes its connection."""
    wait_for("the output's failure", lambda: metric("failures_total") > 0)
    output = json.loads(request("/api/channels/own")[1])["outputs"][1]
    assert (output["kind"], output["state"]) == ("tcp-send", "failed") and "cannot connect" in output["error"], output
    viewers[0].await_media()
    with socket.create_server(("127.0.0.1", TCP_PORT)) as server:
        server.settimeout(TIMEOUT_SECONDS)
        connection, stream = accept(server)
        failures = metric("failures_total")
        assert stream.read(188)[0] == 0x47
        stream.close()
        connection.close()
        viewers.append(Reader(accept(server)[1]))
    wait_for("the output's metrics", lambda: metric("up") == 1 and metric("bytes_total") > 0)
    assert metric("failures_total") > failures


def check_service(program):
    write_service("true")
    with open("log", "w") as log:
        service = subprocess.Popen([program, "serve", "service.json5"], stderr=log)
    try:
        wait_for("the channels", lambda: request("/api/channels")[1].count('"state":"running"') >= 3)
        viewers = [watch("own"), watch("filtered")]
        check_output(viewers)
        for viewer in viewers:
            viewer.await_media()
            assert viewer.nulls == 0
        status, answer = request("/api/channels/filtered", "PATCH", '{"filter": "exec command=true"}')
        assert status == 400 and "only the service file" in answer, answer
        # A changeable parameter changes on the connections that exist.
        write_service("false")
        service.send_signal(signal.SIGHUP)
        wait_for("null packets", lambda: all(viewer.nulls > 0 for viewer in viewers))
        assert all(viewer.thread.is_alive() for viewer in viewers)
        assert [channel["restarts"] for channel in json.loads(request("/api/channels")[1])["channels"]] == [0, 0]
        shown = request("/api/channels/own")[1] + request("/api/channels/own/settings")[1]
    finally:
        service.terminate()
        status = service.wait(TIMEOUT_SECONDS)
        print(Path("log").read_text(), end="")
    assert status == 0
    checked = subprocess.check_output([program, "check", "service.json5"], text=True)
    assert "login=***" in checked and LOGIN not in shown + checked + Path("log").read_text()


def check_protection(program):
    subprocess.run([program, "keys", "show"], check=True, capture_output=True)
    for plain, wanted in (("false", 2), ("true", 0)):
        stages = (f"udp-receive url=rtp://127.0.0.1:5004 ! reorder ! decrypt secret-file=show.secret plain={plain} "
                  f"! depacketize ! tcp-send server=127.0.0.1:{TCP_PORT}")
        Path("closed.json5").write_text(json.dumps({"channels": {"closed": {"pipeline": stages}}}))
        checked = subprocess.run([program, "check", "closed.json5"], capture_output=True, text=True)
        assert checked.returncode == wanted, checked
        assert ("tcp-send would get it unencrypted" in checked.stderr) == (plain == "false"), checked


def main(program):
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    clip = CLIP.read_bytes()
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["XDG_STATE_HOME"] = folder
        Path("padded.ts").write_bytes(b"".join(clip[start:start + 188] + NULL for start in range(0, len(clip), 188)))
        check_protection(program)
        check_service(program)
    print("example: its source, filter and output work in a channel.")


if __name__ == "__main__":
    main(os.path.abspath(sys.argv[1]))
