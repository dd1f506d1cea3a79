#!/usr/bin/env python3
"""Watches a channel that loops a folder while the folder changes, with one VLC and one page. usage: folder.py PROGRAM

Each file has a colour of its own, and each video a tone."""

import array
import os
import pathlib
import sys
import time

sys.dont_write_bytecode = True
sys.path += [str(pathlib.Path(__file__).parent.parent / name) for name in ("Browser", "Protection")]
from browsers import Chromium  # noqa: E402
from live import URL, main  # type: ignore[import]  # noqa: E402

GROUP = "239.77.1.1:5004"
# By whether they have red, green and blue.
COLOURS = {"100": "red", "010": "lime", "001": "blue", "110": "yellow", "101": "magenta", "011": "cyan"}
PHOTOS = ("lime", "cyan")
EXPECTED = ["lime", "blue", "yellow", "magenta", "lime", "cyan", "yellow", "magenta"]
LOOK = """(() => {
  const video = document.querySelector("video");
  if (!(video?.readyState > 2)) return null;
  const context = new OffscreenCanvas(1, 1).getContext("2d");
  context.drawImage(video, 0, 0, 1, 1);
  return [[...context.getImageData(0, 0, 1, 1).data].slice(0, 3), probe.loudness()];
})()"""


def make(live, name, colour, size, options="", seconds=4):
    sound = f"-f lavfi -i sine -t {seconds}" if options else "-frames:v 1"
    made = live.run("ffmpeg", *f"-f lavfi -i color={colour}:s={size} {sound} {options} {name}".split())
    assert made.returncode == 0, made.stderr
    os.utime(live.folder / name, (0, 0))


class VLC:
    """It saves its newest picture, and plays to a sound server whose output is recorded."""

    def __init__(self, live):
        self.live = live
        socket = live.folder / "sound"
        live.environment |= {"HOME": str(live.folder), "XDG_RUNTIME_DIR": str(live.folder)}
        live.environment["PULSE_SERVER"] = f"unix:{socket}"
        live.start(
            "pulseaudio", "-n", "--exit-idle-time=-1", "--use-pid-file=no", "--disable-shm",
            "--load=module-null-sink norewinds=1", f"--load=module-native-protocol-unix auth-anonymous=1 socket={socket}")
        live.wait("the sound server", socket.exists)
        recorder = "parec -d null.monitor --format=s16le --rate=8000 --channels=1 --latency-msec=50"
        live.start(*recorder.split(), output="heard")
        scenes = "--video-filter=scene --scene-format=ppm --scene-ratio=5 --scene-replace"
        scenes += " --scene-width=16 --scene-height=16"
        # VLC does not run as root.
        player = "unshare --map-user=1 --map-group=1 cvlc -q --no-dbus --no-osd -V dummy -A pulse"
        live.start(*f"{player} {scenes} --scene-path=. rtp://@{GROUP}".split())

    def look(self):
        picture = self.live.folder / "scene.ppm"
        heard = (self.live.folder / "heard").read_bytes()
        samples = array.array("h", heard[: len(heard) // 2 * 2][-1600:])
        return picture.exists() and (picture.read_bytes()[-384:-381], max(samples, default=0) / 32768)


def note(shown, look):
    """Adds a look at a player to `shown`, which has each colour in turn, and for each look whether it had sound."""
    colour = look and COLOURS.get("".join(str(int(level > 127)) for level in look[0]))
    if not colour:
        return
    if not shown or shown[-1][0] != colour:
        shown.append((colour, []))
    shown[-1][1].append(look[1] > 0.02)


def a_folder_that_changes(live):
    media = live.folder / "media"
    media.mkdir()
    h264 = "-c:v libx264 -preset veryfast -g 25"
    make(live, "media/1.mp4", "red", "320x180", f"{h264} -c:a aac -ar 48000", seconds=8)
    make(live, "media/2.jpg", "lime", "4000x3000")
    make(live, "media/3.webm", "blue", "320x240", "-c:v libvpx -c:a libvorbis")
    make(live, "media/10.mkv", "yellow", "640x360", f"{h264} -r 30 -c:a libmp3lame -ac 2")
    make(live, "1.mp4", "magenta", "426x240", f"{h264} -c:a ac3 -ar 48000")
    make(live, "4.png", "cyan", "600x800")
    vlc = VLC(live)
    browser = Chromium(str(live.folder / "profile"), (800, 450))
    live.callback(browser.close)
    live.serve({"channels": {"c": {"source": "media", "loop": True, "to": f"rtp://{GROUP}"}}})
    browser.open(f"{URL}/c/")

    shown = {"VLC": [], "the page": []}
    entries = []
    deadline = time.monotonic() + 240
    while any([colour for colour, _ in each].count("magenta") < 2 or len(each[-1][1]) < 15 for each in shown.values()):
        assert time.monotonic() < deadline, {name: [colour for colour, _ in each] for name, each in shown.items()}
        note(shown["VLC"], vlc.look())
        note(shown["the page"], browser.evaluate(LOOK))
        entry = live.channel("c").get("playing", {}).get("entry")
        if entry and entry not in entries[-1:]:
            entries.append(entry)
            if entries == ["media/1.mp4", "media/2.jpg"]:
                (live.folder / "1.mp4").rename(media / "1.mp4")
                (live.folder / "4.png").rename(media / "4.png")
            if entry == "media/10.mkv":
                (media / "3.webm").unlink(missing_ok=True)
        time.sleep(0.1)

    names = ["1.mp4", "2.jpg", "3.webm", "10.mkv", "1.mp4", "2.jpg", "4.png", "10.mkv", "1.mp4"]
    assert entries[: len(names)] == [f"media/{name}" for name in names], entries
    for player, each in shown.items():
        each = [part for part in each if part[0] != "red"][: len(EXPECTED)]
        assert [colour for colour, _ in each] == EXPECTED, (player, each)
        for colour, sounds in each:
            share = sum(sounds) / len(sounds)
            assert share < 0.2 if colour in PHOTOS else share > 0.6, (player, colour, sounds)


if __name__ == "__main__":
    sys.exit(main([a_folder_that_changes]))
