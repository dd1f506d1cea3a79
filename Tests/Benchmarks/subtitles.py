"""Measures what subtitles cost a sender and the page.

  scripts/bench subtitles
  --seconds S (length of the film, default 60)

The film is 1080p25 at 5 Mbit/s, with two tracks of steady dialogue: a cue of one or two lines every 3.5 s. It is sent in
real time with and without them, and by ffmpeg, which burns one in. The bit rate is that of a track's TS packets.
The page's delay is from a picture's arrival at the channel to its display in Chromium, for a small film.

Exit status 1 when subtitles take over 2 % of a core or 50 kbit/s for a track, or add 15 % to the page's delay.
"""
import collections
import json
import pathlib
import random
import socket
import statistics
import subprocess
import tempfile
import threading
import time

from browser import browser
from harness.build import freshet_program
from harness.media import FFMPEG
from harness.options import parse_options
from harness.processes import run_measured
from harness.startup import prepare

PORT = 6000
VIDEO_PID = 0x100
SUBTITLE_PIDS = [0x102, 0x103]
WORDS = "the and you that what have with this there about going would never again tomorrow please something".split()
BARS = "color=s=16x2:r=25,format=gray,geq=lum='255*mod(floor(N/pow(2,X)),2)',scale=640:360:flags=neighbor,setsar=1"


class Sink:
    """Counts the TS packets of each PID that come to the port, and notes when each picture begins, in milliseconds."""

    def __init__(self) -> None:
        self.counts: collections.Counter[int] = collections.Counter()
        self.pictures: list[float] = []
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", PORT))
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        while datagram := self.socket.recv(2048):
            for start in range(len(datagram) % 188, len(datagram), 188):
                pid = int.from_bytes(datagram[start + 1 : start + 3]) & 0x1FFF
                self.counts[pid] += 1
                if pid == VIDEO_PID and datagram[start + 1] & 0x40:
                    self.pictures.append(1000 * time.time())


def make_film(path: pathlib.Path, picture: str, bit_rate: str, seconds: int) -> None:
    sources = ["-f", "lavfi", "-i", picture, "-f", "lavfi", "-i", "sine=r=48000", "-t", str(seconds)]
    coding = f"-pix_fmt yuv420p -c:v libx264 -preset ultrafast -g 50 -b:v {bit_rate} -c:a aac".split()
    subprocess.run([*FFMPEG, *sources, *coding, str(path)], check=True)
    for language in "de", "en":
        chance = random.Random(language)
        cues: list[str] = []
        for start in range(500, 1000 * seconds, 3500):
            times = (f"0:{each // 60_000}:{each // 1000 % 60},{each % 1000:03}" for each in (start, start + 2800))
            lines = (" ".join(chance.choices(WORDS, k=chance.randint(3, 6))) for _ in range(chance.randint(1, 2)))
            cues.append("\n".join([str(len(cues) + 1), " --> ".join(times), *lines]))
        path.with_suffix(f".{language}.srt").write_text("\n\n".join(cues))


def measure_sender(film: pathlib.Path, seconds: int, sink: Sink) -> bool:
    """True if a limit is missed."""
    send = [freshet_program(), "send", str(film), "--to", f"rtp://127.0.0.1:{PORT}"]
    burn = ["-re", "-i", str(film), "-vf", f"subtitles={film.with_suffix('.de.srt')}", "-c:a", "copy", "-c:v", "libx264"]
    burn += ["-preset", "veryfast", "-tune", "zerolatency", "-b:v", "5M", "-f", "rtp_mpegts", f"rtp://127.0.0.1:{PORT}"]
    commands = {"without subtitles": [*send, "--subtitles", "off"], "with two tracks": send, "ffmpeg": FFMPEG + burn}
    shares = []
    print("| sender | % of a core | MB |\n|---|---|---|")
    for name, words in commands.items():
        cpu, memory = run_measured("subtitles", words)
        shares.append(100 * cpu / seconds)
        print(f"| {name} | {shares[-1]:.2f} | {memory:.0f} |", flush=True)
    rates = [sink.counts[pid] * 188 * 8 / seconds / 1000 for pid in SUBTITLE_PIDS]
    print("kbit/s of the tracks:", *(f"{rate:.1f}" for rate in rates), flush=True)
    return shares[1] - shares[0] > 2 or not 0 < min(rates) <= max(rates) <= 50


def page_delay(film: pathlib.Path, seconds: int, subtitles: str, sink: Sink) -> float:
    """The median in milliseconds."""
    settings = film.with_name("service.json5")
    settings.write_text(json.dumps({"channels": {"show": {"source": "rtp://127.0.0.1:5004"}}}))
    send = f"send {film} --subtitles {subtitles} --smoothing 0 --to rtp://127.0.0.1:5004 --to rtp://127.0.0.1:{PORT}"
    with subprocess.Popen([freshet_program(), "serve", settings], stderr=subprocess.DEVNULL) as server, browser() as page:
        try:
            time.sleep(2)
            page.open("http://127.0.0.1:8080/show/?captions=de")
            sink.pictures = []
            with subprocess.Popen([freshet_program(), *send.split()], stderr=subprocess.DEVNULL):
                time.sleep(seconds / 4)
                page.evaluate("probe.interval = 95")
                time.sleep(seconds * 3 / 4 - 2)
                frames, has_captions = page.evaluate("[probe.frames, !document.querySelector('.cc').hidden]")
        finally:
            server.kill()
    if not frames or has_captions != (subtitles == "auto"):
        raise SystemExit(f"bench subtitles: with --subtitles {subtitles}, the page has no pictures or the wrong captions")
    return float(statistics.median(shown - sink.pictures[number] for number, shown in frames))


def main(words: list[str]) -> int:
    seconds = parse_options("subtitles", {"seconds": 60}, words, __doc__)["seconds"]
    prepare()
    sink = Sink()
    with tempfile.TemporaryDirectory() as name:
        large = pathlib.Path(name, "large.mp4")
        small = pathlib.Path(name, "small.mp4")
        make_film(large, "testsrc2=s=1920x1080:r=25", "5M", seconds)
        make_film(small, BARS, "1M", seconds)
        is_missed = measure_sender(large, seconds, sink)
        plain, captioned = (page_delay(small, seconds, choice, sink) for choice in ("off", "auto"))
    print(f"the page's delay: {plain:.0f} ms without captions, {captioned:.0f} ms with them")
    return int(is_missed or captioned > 1.15 * plain)
