"""Real players, and what they put out: each picture and each piece of sound, with the time at which it came."""

import ctypes
import dataclasses
import json
import os
import pathlib
import re
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import IO, Any

from processes import Processes, wait_for_port, wait_until

sys.path.append(str(pathlib.Path(__file__).parent.parent / "Browser"))
from browsers import Chromium  # noqa: E402

SAMPLE_RATE = 16000
# Pictures are scaled to a square with so many pixels on a side.
SIDE = 16
# The pixels around its centre, which are inside the picture whatever padding it has.
PROBES = [(row * SIDE + column) for row in (6, 9) for column in (6, 9)]
LOOK = f"""(() => {{
  window.looks = [];
  const context = new OffscreenCanvas({SIDE}, {SIDE}).getContext("2d", {{ willReadFrequently: true }});
  setInterval(() => {{
    const video = document.querySelector("video");
    if (!(video?.readyState > 2 && video.videoWidth)) return;
    context.drawImage(video, 0, 0, {SIDE}, {SIDE});
    const {{ data }} = context.getImageData(0, 0, {SIDE}, {SIDE});
    looks.push([Date.now() / 1000, {PROBES}.map((index) => [...data.slice(4 * index, 4 * index + 3)])]);
  }}, 20);
}})()"""


@dataclasses.dataclass
class Output:
    """A picture is its time and the three bits of colour of each quarter. Sound is its time and signed 16-bit samples."""

    pictures: list[tuple[float, tuple[int, ...]]] = dataclasses.field(default_factory=list)
    sounds: list[tuple[float, bytes]] = dataclasses.field(default_factory=list)
    # Brings in what the player has kept.
    collect: Callable[[], None] = lambda: None

    def add_picture(self, probes: list[Any], when: float) -> None:
        colours = tuple(sum((level > 127) << bit for bit, level in enumerate(pixel)) for pixel in probes)
        self.pictures.append((when, colours))

    def add_pixels(self, pixels: bytes) -> None:
        self.add_picture([pixels[3 * index : 3 * index + 3] for index in PROBES], time.time())


def in_background(work: Callable[[], None]) -> None:
    threading.Thread(target=work, daemon=True).start()


def stdout_of(process: subprocess.Popen[bytes]) -> IO[bytes]:
    assert process.stdout
    return process.stdout


def listen(name: str, output: Output, processes: Processes) -> str:
    """Starts a sound server whose sound goes to `output`, and returns its address."""
    socket = processes.folder / f"{name}.socket"
    script = processes.folder / f"{name}.pa"
    script.write_text(
        f"load-module module-null-sink norewinds=1 rate={SAMPLE_RATE} channels=1\n"
        f"load-module module-native-protocol-unix auth-anonymous=1 socket={socket}\n"
    )
    options = f"-n -F {script.name} --exit-idle-time=-1 --use-pid-file=no --disable-shm --resample-method=speex-float-0"
    processes.start(f"{name}-server", "env", f"XDG_RUNTIME_DIR={processes.folder} pulseaudio {options}")
    wait_until(socket.exists, "the sound server")
    options = f"-s unix:{socket} -d null.monitor --format=s16le --rate={SAMPLE_RATE} --channels=1 --latency-msec=40"
    sound = stdout_of(processes.start(f"{name}-sound", "parec", options, stdout=subprocess.PIPE))

    def read() -> None:
        # The monitor of a null sink has each piece when it begins to play.
        while piece := os.read(sound.fileno(), 1 << 16):
            output.sounds.append((time.time(), piece))

    in_background(read)
    return f"unix:{socket}"


def vlc(group: str, processes: Processes) -> Output:
    output = Output()
    process = processes.start("vlc", sys.executable, f"-B {__file__} rtp://@{group}", stdout=subprocess.PIPE)

    def read() -> None:
        for line in stdout_of(process):
            kind, when, data = json.loads(line)
            if kind == "sound":
                output.sounds.append((when, bytes.fromhex(data)))
            else:
                output.add_picture(data, when)

    in_background(read)
    return output


def run_vlc(url: str) -> None:
    """Plays `url` by libvlc, and prints what goes to its outputs."""
    library = ctypes.CDLL("libvlc.so.5")
    pointer = ctypes.c_void_p
    for name in "new", "media_new_location", "media_player_new_from_media":
        getattr(library, f"libvlc_{name}").restype = pointer
    core = pointer(library.libvlc_new(2, (ctypes.c_char_p * 2)(b"--no-osd", b"--avcodec-threads=1")))
    media = pointer(library.libvlc_media_new_location(core, url.encode()))
    player = pointer(library.libvlc_media_player_new_from_media(media))
    pixels = ctypes.create_string_buffer(4 * SIDE * SIDE * 4)
    lock = threading.Lock()

    def tell(*words: object) -> None:
        with lock:
            print(json.dumps(words), flush=True)

    def play(_: int, samples: int, count: int, microseconds: int) -> None:
        tell("sound", time.time() - time.monotonic() + microseconds / 1e6, ctypes.string_at(samples, 2 * count).hex())

    def provide(_: int, planes: Any) -> None:
        planes[0] = ctypes.addressof(pixels)

    def show(_: int, __: int) -> None:
        tell("picture", time.time(), [list(pixels.raw[4 * index : 4 * index + 3]) for index in PROBES])

    callbacks = [
        ctypes.CFUNCTYPE(None, pointer, pointer, ctypes.c_uint, ctypes.c_int64)(play),
        ctypes.CFUNCTYPE(None, pointer, ctypes.POINTER(pointer))(provide),
        ctypes.CFUNCTYPE(None, pointer, pointer)(show),
    ]
    library.libvlc_audio_set_callbacks(player, callbacks[0], None, None, None, None, None)
    library.libvlc_audio_set_format(player, b"S16N", SAMPLE_RATE, 1)
    library.libvlc_video_set_callbacks(player, callbacks[1], None, callbacks[2], None)
    library.libvlc_video_set_format(player, b"RGBA", SIDE, SIDE, 4 * SIDE)
    library.libvlc_media_player_play(player)
    threading.Event().wait()


def mpv(group: str, processes: Processes) -> Output:
    """Its video output for terminals keeps time like any other."""
    output = Output()
    server = listen("mpv", output, processes)
    options = f"--no-config --really-quiet --ao=pulse --pulse-host={server} --vd-lavc-threads=1 --keepaspect=no"
    options += f" --vo=tct --vo-tct-algo=plain --vo-tct-width={SIDE} --vo-tct-height={SIDE}"
    screen = stdout_of(processes.start("mpv", "mpv", f"{options} udp://{group}", stdout=subprocess.PIPE))

    def read() -> None:
        # Each row begins with a move of the cursor, and a line ends the picture.
        for line in screen:
            pixels = re.findall(rb"48;2;(\d+);(\d+);(\d+)m", line)
            if len(pixels) == SIDE * SIDE:
                output.add_picture([map(int, pixels[index]) for index in PROBES], time.time())

    in_background(read)
    return output


def gstreamer(group: str, processes: Processes) -> Output:
    output = Output()
    server = listen("gstreamer", output, processes)
    shape = f"video/x-raw,format=RGB,width={SIDE},height={SIDE}"
    (processes.folder / "gstreamer.sh").write_text(
        f"exec gst-launch-1.0 -q playbin uri=udp://{group} audio-sink='pulsesink server={server}'"
        f" video-sink='videoconvert ! videoscale add-borders=false ! {shape} ! fdsink sync=true'"
    )
    screen = stdout_of(processes.start("gstreamer", "sh", "gstreamer.sh", stdout=subprocess.PIPE))

    def read() -> None:
        while pixels := screen.read(3 * SIDE * SIDE):
            output.add_pixels(pixels)

    in_background(read)
    return output


def page(program: str, group: str, processes: Processes) -> Output:
    """The page of a channel that relays the group, in Chromium."""
    output = Output()
    os.environ["PULSE_SERVER"] = listen("page", output, processes)
    service = {"listen": "127.0.0.1:8080", "channels": {"c": {"source": f"rtp://{group}"}}}
    (processes.folder / "page.json5").write_text(json.dumps(service))
    processes.start("page", program, "serve page.json5")
    wait_for_port("tcp", 8080)
    browser = Chromium(str(processes.folder / "profile"), (640, 360))
    processes.started.append(browser.process)
    browser.call("Page.addScriptToEvaluateOnNewDocument", source=LOOK)
    browser.open("http://127.0.0.1:8080/c/")

    def collect() -> None:
        for when, probes in browser.evaluate("looks.splice(0)") or []:
            output.add_picture(probes, when)

    output.collect = collect
    return output


if __name__ == "__main__":
    run_vlc(sys.argv[1])
