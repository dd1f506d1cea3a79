"""What a service needs around it, in a network namespace: media, keys, sources, and the service's process."""

import contextlib
import http.server
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import threading
import time

from changes import TOKENS

DEADLINE_SECONDS = 30
NETWORK = """ip link set lo up multicast on && ip route add 224.0.0.0/4 dev lo src 127.0.0.1 &&
    ip link add lan type veth peer name far &&
    ip address add 192.0.2.10/24 dev lan && ip link set lan up && ip link set far up"""


def wait(what, condition):
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"not within {DEADLINE_SECONDS} s: {what}"
        time.sleep(0.05)
    return result


def make_files(program, folder):
    def run(command):
        return subprocess.run(command, shell=True, cwd=folder, check=True, capture_output=True, text=True).stdout

    inputs = "ffmpeg -nostdin -f lavfi -i testsrc2=s=160x96:r=15,noise=alls=30:allf=t -f lavfi -i sine"
    for name, seconds, codec in [("clip.mp4", 20, "libx264"), ("clip.ts", 20, "libx264"), ("short.ts", 0.4, "libx264"),
                                 ("mpeg2.ts", 20, "mpeg2video")]:
        run(f"{inputs} -t {seconds} -c:v {codec} -g 5 -bf 0 -b:v 600k -c:a aac {name}")
    (folder / "words.srt").write_text("1\n00:00:00,000 --> 00:00:20,000\nWords\n")
    subject = "-subj /CN=test -addext subjectAltName=IP:127.0.0.1 -days 90"
    for name, token in zip(["first", "second"], TOKENS, strict=True):
        run(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.pem -out {name}.crt "
            + subject)
        (folder / f"{name}.token").write_text(token)
        (folder / f"{name}.m3u").write_text(f"#EXTM3U\n#EXTINF:-1,{name}\nrtp://239.77.1.1:5004\n")
    run(f"openssl req -x509 -key first.pem -out renewed.crt {subject}")
    (folder / "tree.token").write_text("first-tree-token")
    run(f"'{program}' keys stream")


class Origin(http.server.BaseHTTPRequestHandler):
    """Sends a clip until the client leaves. `requests` has the headers of those that are being answered."""

    requests: list = []

    def do_GET(self):
        headers = sorted(self.headers.items())
        self.requests.append(headers)
        with contextlib.suppress(OSError), open(self.server.clip, "rb") as clip:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(clip.read(188 * 1000))
            while data := clip.read(188 * 50):
                self.wfile.write(data)
                time.sleep(0.1)
        self.requests.remove(headers)

    def log_message(self, *_):
        pass


class World(contextlib.ExitStack):
    def __init__(self, program, folder):
        super().__init__()
        self.program = program
        self.folder = folder
        self.environment = os.environ | {"XDG_STATE_HOME": str(folder / "made/state"), "no_proxy": "*"}
        subprocess.run(NETWORK, shell=True, check=True)
        self.serve_origin(9000)
        self.serve_origin(9443, "first")
        self.start_source("--to", "rtp://239.77.1.1:5004")
        self.start_source("--to", "rtp://239.77.1.2:5020", "--sign", "stream.key", "--encrypt", "stream.secret")
        tree = self.start_source("--name", "up", "--listen", "127.0.0.1:7500", "--serve", "127.0.0.1:7510")
        url = wait("the join URL", lambda: re.search(r"freshet://\S+(?=\s)", tree.read_text()))[0].strip("'")
        signer = re.search(r"signer=[\w-]+", self.run("keys", "stream", "--print").stdout)[0]
        self.words = {"$tree": url, "$encrypted": f"rtp://239.77.1.2:5020?{signer}"}

    def serve_origin(self, port, identity=None):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Origin)
        server.clip = self.folder / "clip.ts"
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.folder / f"{identity}.crt", self.folder / f"{identity}.pem")
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def start_source(self, *words):
        log = self.folder / "source.log"
        log.unlink(missing_ok=True)
        environment = self.environment | {"XDG_STATE_HOME": str(self.folder / "source-state")}
        with log.open("w") as file:
            process = subprocess.Popen(
                [self.program, "send", "clip.ts", "--loop", *words], cwd=self.folder, env=environment, stdout=file,
                stderr=file)
        self.callback(process.wait)
        self.callback(process.terminate)
        return log

    def write(self, settings):
        text = json.dumps(settings)
        for word, value in self.words.items():
            text = text.replace(word, value)
        (self.folder / "service.json5").write_text(text)

    def run(self, *words):
        return subprocess.run(
            [self.program, *words], cwd=self.folder, env=self.environment, capture_output=True, text=True,
            timeout=DEADLINE_SECONDS)


class Service:
    """A fresh start with `settings`. `has_started` is false if it refuses them."""

    def __init__(self, world, settings):
        self.world = world
        shutil.rmtree(world.folder / "made", ignore_errors=True)
        (world.folder / "made").mkdir()
        world.write(settings)
        with (world.folder / "log").open("w") as log:
            self.process = subprocess.Popen(
                [world.program, "serve", "service.json5"], cwd=world.folder, env=world.environment, stderr=log)
        wait("the start", lambda: self.process.poll() is not None or self.is_announced())
        self.has_started = self.process.poll() is None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def is_announced(self):
        with open("/proc/net/unix") as names:
            return "@freshet-serve." in names.read()

    @property
    def log(self):
        return (self.world.folder / "log").read_text()

    def reload(self, settings, by_signal=False):
        """Returns whether the service has taken `settings`, and what it has said."""
        self.world.write(settings)
        # The level "error" leaves out the line that is waited for.
        if not by_signal or settings.get("log-level"):
            result = self.world.run("reload", "service.json5")
            assert result.returncode in (0, 1), result.stderr
            return result.returncode == 0, result.stdout + result.stderr
        start = len(self.log)
        self.process.send_signal(signal.SIGHUP)
        said = wait("the reload", lambda: re.search(r"(not reloaded:|reloaded service).*\n", self.log[start:]))
        return said[1] != "not reloaded:", said[0]
