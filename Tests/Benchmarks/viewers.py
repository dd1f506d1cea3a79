"""Measures freshet serve with many viewers of one channel, by WebSocket over TLS.

  scripts/bench viewers
    --viewers N (default 2000)   --kilobits K (default 700)   --arrival S (default 10)   --seconds S (measured, default 15)
    --systems NAME,... (default freshet,floor, and other with $FRESHET_OTHER)   --acknowledge 0|1 (default 0)

The viewers arrive evenly, and share the machine's cores with the server. The stream has 30 pictures a second and AAC,
and the certificate a key of RSA 2048. With --acknowledge 1 the viewers join one site and acknowledge chunks, as pages do.
The floor is a C loop with one SSL_write for each picture and viewer. CPU is user and system seconds for each delivered
gigabit. The pause is the longest that any viewer has waited for bytes, from the first arrival on.
Exit status 1 when Freshet delivers less than 95 %, has over 60 % of its work on one thread, needs over 100 KB a viewer,
or pauses for over 250 ms.
"""
import json
import os
import resource
import subprocess
import tempfile
import time
from pathlib import Path

from harness.build import c_program, compile_c, freshet_program, other_program
from harness.media import FFMPEG
from harness.network import Host
from harness.options import Options, parse_options
from harness.processes import raise_file_limit, thread_seconds
from harness.startup import prepare

PORT = 8443
# From the last arrival to the measurement.
SETTLE_SECONDS = 5


def write_files(folder: Path, options: Options) -> dict[str, list[str]]:
    """Writes the media, the certificate and the service file, and returns each system's command."""
    media = str(folder / "show.ts")
    pem = str(folder / "tls.pem")
    service = folder / "service.json5"
    # Audio and the chunks' headers take the rest.
    video = f"{options['kilobits'] - 130}k"
    subprocess.run(FFMPEG + [
        "-f", "lavfi", "-i", "testsrc2=s=640x360:r=30", "-f", "lavfi", "-i", "sine=r=48000", "-t", "20", "-c:v", "libx264",
        "-preset", "ultrafast", "-g", "60", "-b:v", video, "-maxrate", video, "-bufsize", video, "-nal-hrd", "cbr",
        "-c:a", "aac", "-b:a", "64k", media], check=True)
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bench", "-keyout", pem,
                    "-out", pem], check=True, capture_output=True)
    service.write_text(json.dumps({"listen": PORT, "clients": 50_000, "tls": {"certificate": pem, "key": pem},
                                   "channels": {"show": {"source": media, "loop": True}}}))
    return {"freshet": [freshet_program(), "serve", str(service)], "other": [other_program(), "serve", str(service)],
            "floor": [c_program("tls-write"), str(PORT), pem, str(options["kilobits"]), "30"]}


def anonymous_kilobytes(pid: int) -> float:
    pages = Path(f"/proc/{pid}/statm").read_text().split()
    return (int(pages[1]) - int(pages[2])) * resource.getpagesize() / 1024


def measure(command: list[str], folder: str, options: Options) -> dict[str, float]:
    host = Host()
    samples: list[tuple[list[int], dict[str, float], float]] = []
    server = subprocess.Popen(host.enter + command, stderr=subprocess.DEVNULL, env=os.environ | {"XDG_STATE_HOME": folder})
    try:
        time.sleep(3)
        memory = anonymous_kilobytes(server.pid)
        words = [c_program("viewers"), PORT, options["viewers"], options["arrival"], 600, options["acknowledge"]]
        with subprocess.Popen(host.enter + [str(word) for word in words], stdout=subprocess.PIPE) as viewers:
            remaining = SETTLE_SECONDS + options["seconds"]
            for line in viewers.stdout or []:
                counts = [int(word) for word in line.split()]
                samples.append((counts, thread_seconds(server.pid), anonymous_kilobytes(server.pid)))
                # A slow server may take much longer to admit all.
                remaining -= counts[0] + counts[1] == options["viewers"]
                if remaining == 0:
                    viewers.kill()
                    break
    finally:
        server.kill()
        server.wait()
        host.close()
    (_, _, first_bytes, _), before, _ = samples[-1 - options["seconds"]]
    (count, refused, last_bytes, _), after, kilobytes = samples[-1]
    spent = [seconds - before.get(thread, 0) for thread, seconds in after.items()]
    bits = (last_bytes - first_bytes) * 8
    return {"viewers": count, "refused": refused, "rate": bits / 1000 / options["seconds"] / count,
            "cpu": sum(spent) / bits * 1e9, "thread": max(spent) / sum(spent), "memory": (kilobytes - memory) / count,
            "pause": max(counts[3] for counts, _, _ in samples)}


def main(words: list[str]) -> int:
    defaults = {"viewers": 2000, "kilobits": 700, "arrival": 10, "seconds": 15, "acknowledge": 0,
                "systems": "freshet,other,floor" if other_program() else "freshet,floor"}
    options = parse_options("viewers", defaults, words, __doc__)
    systems = options["systems"].split(",")
    if not set(systems) <= set(str(defaults["systems"]).split(",")):
        raise SystemExit("bench viewers: no such system; see scripts/bench viewers --help")
    prepare()
    for name in ("viewers", "tls-write"):
        compile_c(name, "-lssl")
    raise_file_limit()
    print("| system | viewers | refused | kbit/s each | CPU-s/Gbit | busiest thread | KB each | pause, ms |")
    print("|---" * 8 + "|")
    missed = False
    with tempfile.TemporaryDirectory() as folder:
        commands = write_files(Path(folder), options)
        for system in systems:
            row = measure(commands[system], folder, options)
            print(f"| {system} | {row['viewers']} | {row['refused']} | {row['rate']:.0f} | {row['cpu']:.2f} | "
                  f"{row['thread']:.0%} | {row['memory']:.0f} | {row['pause']} |", flush=True)
            is_short = row["rate"] < options["kilobits"] * 0.95
            missed |= system == "freshet" and (is_short or row["thread"] > 0.6 or row["memory"] > 100 or row["pause"] > 250)
    return int(missed)
