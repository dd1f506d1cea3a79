"""A real service, whose state folder is on a small disk of its own."""

import contextlib
import http.client
import json
import os
import select
import shutil
import signal
import subprocess
import time

from clients import DEADLINE_SECONDS

API_TOKEN = "the-api-token"
HTTP_PORT, RTMP_PORT, SRT_PORT = 8080, 1935, 8890


class Service:
    def __init__(self, program, folder):
        self.program = program
        self.folder = folder
        self.disk = folder / "disk"
        self.state_file = self.disk / "freshet/changes.json"
        self.process = None
        self.connection = None
        self.log = b""
        for path in self.disk.iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    def start(self):
        environment = os.environ | {"XDG_STATE_HOME": str(self.disk)}
        self.process = subprocess.Popen(
            [self.program, "serve", "service.json5"], cwd=self.folder, env=environment, stderr=subprocess.PIPE)
        self.await_log(b"serving at")
        self.connection = http.client.HTTPConnection("127.0.0.1", HTTP_PORT, timeout=DEADLINE_SECONDS)

    def kill(self):
        if self.connection:
            self.connection.close()
        self.process.kill()
        self.process.wait()
        self.process.stderr.close()

    def reload(self):
        self.process.send_signal(signal.SIGHUP)
        assert b"not reloaded" not in self.await_log(b"reloaded"), "the reload was refused"

    def await_log(self, text):
        start, deadline = len(self.log), time.monotonic() + DEADLINE_SECONDS
        while text not in self.log[start:]:
            is_ready = select.select([self.process.stderr], [], [], max(0, deadline - time.monotonic()))[0]
            more = os.read(self.process.stderr.fileno(), 1 << 16) if is_ready else b""
            assert more, f"the log does not say {text}"
            self.log += more
        return self.log[start:]

    def set_disk(self, state):
        """Makes the disk "full", "broken" or "well"."""
        filler, obstacle = self.disk / "filler", self.state_file.with_suffix(".json.new")
        filler.unlink(missing_ok=True)
        if obstacle.is_dir():
            obstacle.rmdir()
        if state == "broken":
            obstacle.mkdir(mode=0o700, parents=True)
        if state == "full":
            # This takes what is free, also while the service is writing.
            status = os.statvfs(self.disk)
            with filler.open("wb", 0) as file, contextlib.suppress(OSError):
                file.write(bytes(status.f_blocks * status.f_frsize))

    def request(self, method, path, body=None, token=None):
        """The response, with its body as `text` unless that is a stream."""
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.connection.request(method, path, None if body is None else json.dumps(body).encode(), headers)
        response = self.connection.getresponse()
        is_stream = response.getheader("content-type", "").startswith("video/")
        response.text = "" if is_stream else response.read().decode()
        if is_stream:
            self.connection.close()
        return response

    def status(self, path, token=None):
        return self.request("GET", path, token=token).status
