"""A service with real media, for a script that is root in a network namespace of its own."""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

from service import API_TOKEN

URL = "http://127.0.0.1:8080"
DEADLINE_SECONDS = 60


class Live(contextlib.ExitStack):
    """Ends the processes that it has started when it is left."""

    def __init__(self, program):
        super().__init__()
        self.program = program
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        (self.folder / "log").touch()
        self.environment = os.environ | {"XDG_STATE_HOME": str(self.folder), "no_proxy": "*"}
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def start(self, *words, output=None):
        with open(self.folder / "log", "a") as log, open(self.folder / (output or "log"), "a") as file:
            process = subprocess.Popen(
                words, cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stdout=file, stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def run(self, *words):
        return subprocess.run(words, cwd=self.folder, env=self.environment, capture_output=True, timeout=DEADLINE_SECONDS)

    def clip(self, name, colour, seconds, sound="anullsrc=r=48000:cl=mono"):
        inputs = f"-f lavfi -i color={colour}:s=160x96:r=15,noise=alls=30:allf=t -f lavfi -i {sound} -t {seconds}"
        made = self.run("ffmpeg", *f"{inputs} -c:v libx264 -preset ultrafast -g 15 -b:v 300k -c:a aac {name}".split())
        assert made.returncode == 0, made.stderr
        return self.folder / name

    def write(self, settings):
        (self.folder / "service.json5").write_text(json.dumps({"api": {"token": API_TOKEN}} | settings))

    def serve(self, settings):
        self.write(settings)
        process = self.start(self.program, "serve", "service.json5")
        self.wait("the service", lambda: "serving at" in (self.folder / "log").read_text())
        return process

    def request(self, path, method="GET", body=None, token=None):
        """The status, and the body unless that is a stream."""
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        request = urllib.request.Request(URL + path, body and json.dumps(body).encode(), headers, method=method)
        try:
            with self.opener.open(request, timeout=DEADLINE_SECONDS) as response:
                return response.status, b"" if response.headers["content-type"].startswith("video/") else response.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    def channel(self, name):
        return json.loads(self.request(f"/api/channels/{name}", token=API_TOKEN)[1])

    def change(self, name, body):
        status, answer = self.request(f"/api/channels/{name}", "PATCH", body, API_TOKEN)
        assert status == 200, answer

    def wait(self, what, condition):
        deadline = time.monotonic() + DEADLINE_SECONDS
        while not (result := condition()):
            assert time.monotonic() < deadline, f"not within {DEADLINE_SECONDS} s: {what}"
            time.sleep(0.1)
        return result


def main(cases):
    """Runs the cases that the command line names after the program, or all. Each has a network namespace of its own."""
    if sys.argv[1] == "--inside":
        subprocess.run("ip link set lo up multicast on && ip route add 224.0.0.0/4 dev lo", shell=True, check=True)
        with Live(sys.argv[2]) as live:
            try:
                next(case for case in cases if case.__name__ == sys.argv[3])(live)
            except BaseException:
                print(*(live.folder / "log").read_text().splitlines()[-25:], sep="\n", file=sys.stderr)
                raise
        return 0
    names = sys.argv[2:] or [case.__name__ for case in cases]
    command = ["unshare", "-Urn", sys.executable, "-B", sys.argv[0], "--inside", os.path.abspath(sys.argv[1])]
    processes = {name: subprocess.Popen(command + [name]) for name in names}
    statuses = {name: process.wait() for name, process in processes.items()}
    for name, status in statuses.items():
        print("failed" if status else "passed", name)
    return int(any(statuses.values()))
