#!/usr/bin/env python3
"""Reads a film's subtitles from the pixels of VLC, mpv and FFmpeg, which join late and watch a loop's second pass.

    players.py PROGRAM RELEASED [TEST...]

RELEASED is the program of the last release. It needs what Tests/System/Screens/screens.py needs.
"""

import itertools
import mmap
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Screens"))
import films  # noqa: E402
import screens  # noqa: E402
from films import ENGLISH, GERMAN, HEIGHT, RATE, WIDTH  # noqa: E402
from lab import GROUP, TIMEOUT, wait_until  # noqa: E402

BITS = bytes(ord("1") if level > 80 else ord("0") for level in range(256))
RELEASED = os.path.abspath(sys.argv[2]) if len(sys.argv) > 2 else ""
# A screen is read while its player draws, and VLC changes a subtitle by the clock and not with a picture.
SCREEN_TOLERANCE = 2
# A subtitle is repeated every second, and a player needs a moment to open its decoder.
JOIN_FRAMES = 2 * RATE
OVERLAY = "-filter_complex [0:v][{}:s:m:language:{}]overlay=eof_action=pass -vsync passthrough -pix_fmt gray -f rawvideo"


def look(picture):
    """The number in the grey `picture`, and the text of the cue that has as many words as it shows."""
    number = int(picture[8 * WIDTH + WIDTH // 32 : 9 * WIDTH : WIDTH // 16].translate(BITS)[::-1], 2)
    ink = 0
    for row in range(HEIGHT // 2, HEIGHT):
        ink |= int(picture[row * WIDTH : (row + 1) * WIDTH].translate(BITS), 2)
    count = len([word for word in f"{ink:b}".split("000000") if "1" in word])
    return number, next((text for *_, text in GERMAN + ENGLISH if len(text.split()) == count), "?" * count)


class Viewer:
    """Keeps each different look at the pictures that `pictures` gives."""

    def __init__(self, name, pictures):
        self.name = name
        self.looks = []
        threading.Thread(target=self.read, args=(pictures,), daemon=True).start()

    def read(self, pictures):
        for picture in pictures:
            # Picture 0 is as black as an empty screen.
            if (seen := look(picture))[0] and [seen] != self.looks[-1:]:
                self.looks.append(seen)

    def expect(self, cues, tolerance):
        """It has joined within the first cue, and shows the rest of that pass and all of the next."""
        wait_until(lambda: len(films.passes(self.looks)) > 2, f"two passes in {self.name}")
        first, second = films.passes(self.looks)[:2]
        joined = first[0][0]
        assert cues[0][0] < joined < cues[0][1] - JOIN_FRAMES, f"{self.name} has joined at picture {joined}"
        first = list(itertools.dropwhile(lambda seen: not seen[1] and seen[0] < joined + JOIN_FRAMES, first))
        for number, looks in enumerate([first, second], 1):
            faults = list(films.faults(looks, cues, tolerance))
            assert not faults, f"{self.name}, pass {number}: {faults}"
        print(f"    {self.name}: joined at picture {joined}, the first subtitle at {first[0][0]}")


def of_screen(screen):
    with open(screen.display.folder / "Xvfb_screen0", "rb") as file:
        pixels = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)
    header = struct.unpack_from(">20I", pixels)
    green = slice(header[0] + 12 * header[19] + 1, None, 4)
    last = b""
    while screen.display.server.poll() is None:
        time.sleep(0.008)
        if (picture := pixels[green]) == last:
            yield picture
        last = picture


def of_ffmpeg(words, folder):
    process = subprocess.Popen(words, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    while len(picture := process.stdout.read(WIDTH * HEIGHT)) == WIDTH * HEIGHT:
        yield picture
    process.wait()


def send(lab, options=""):
    """Starts a loop of the film, and returns when its first cues have been sent."""
    films.two_languages(lab.folder, films.spaced(GERMAN), films.spaced(ENGLISH))
    source = lab.source.freshet(f"send film.mkv --loop --duration 40 --to {GROUP} {options}")
    recorder = lab.relays[1].freshet(f"record {GROUP} first.ts --duration 1")
    assert recorder.process.wait(TIMEOUT) == 0, recorder.log
    return source


def expect_recording(lab, name):
    for language, cues in ("ger", GERMAN), ("eng", ENGLISH):
        # Matroska stores a subtitle behind B-frames that are shown after it. FFmpeg then needs a second input.
        count = 2 if name.endswith(".mkv") else 1
        words = f"ffmpeg -v fatal {f'-i {name} ' * count} {OVERLAY.format(count - 1, language)} -".split()
        looks = films.passes([look(picture) for picture in of_ffmpeg(words, lab.folder)])[1]
        faults = list(films.faults(looks, cues, 0))
        assert not faults and len(looks) == RATE * films.SECONDS, f"{name}, {language}: {len(looks)} pictures, {faults}"


@screens.test([""] * 2)
def plain_players_show_each_cue(lab):
    send(lab)
    vlc, mpv = lab.screens
    vlc.start("cvlc", "--no-osd", "--avcodec-threads=1", "--sub-language=de", GROUP.replace("//", "//@"))
    mpv.start("mpv", "--really-quiet", "--no-osc", "--demuxer-lavf-analyzeduration=0.5", "--slang=eng", GROUP)
    words = f"timeout 40 ffmpeg -v fatal -analyzeduration 3M -i {GROUP} {OVERLAY.format(0, 'ger')} -".split()
    viewers = [
        (Viewer("VLC", of_screen(vlc)), GERMAN, SCREEN_TOLERANCE),
        (Viewer("mpv", of_screen(mpv)), ENGLISH, SCREEN_TOLERANCE),
        (Viewer("FFmpeg", of_ffmpeg([*lab.relays[0].enter, *words], lab.folder)), GERMAN, 0),
    ]
    recorders = {name: lab.relays[1].freshet(f"record {GROUP} {name} --duration 24") for name in ("a.ts", "a.mkv")}
    for viewer, cues, tolerance in viewers:
        viewer.expect(cues, tolerance)
    for name, recorder in recorders.items():
        assert recorder.process.wait(TIMEOUT) == 0, recorder.log
        expect_recording(lab, name)


@screens.test([""] * 4)
def watch_turns_a_language_on(lab):
    send(lab)
    choices = [("mpv", "de", GERMAN), ("vlc", "English", ENGLISH), ("ffplay", "deu", GERMAN)]
    viewers = []
    for screen, (player, language, cues) in zip(lab.screens, choices, strict=False):
        screen.freshet(f"watch {GROUP} --player {player} --subtitles {language}")
        viewers.append((Viewer(player, of_screen(screen)), cues))
    other = lab.screens[3].freshet(f"watch {GROUP} --play --subtitles fr")
    without = Viewer("mpv in French", of_screen(lab.screens[3]))
    for viewer, cues in viewers:
        viewer.expect(cues, SCREEN_TOLERANCE)
    assert "the stream lists no subtitles in fre; it has ger, eng" in other.log, other.log
    assert len(without.looks) > 10 * RATE and not list(films.faults(without.looks, [], 0)), without.looks


@screens.test([""] * 3)
def a_track_without_a_language_is_shown(lab):
    films.two_languages(lab.folder, films.spaced(GERMAN), films.spaced(ENGLISH))
    (lab.folder / "film.de.srt").rename(lab.folder / "film.srt")
    shutil.copy(lab.folder / "film.srt", lab.folder / "plain.srt")
    beside = GROUP.replace(":5004", ":5014")
    lab.source.freshet(f"send plain.mkv --loop --duration 40 --to {GROUP}")
    lab.source.freshet(f"send film.mkv --loop --duration 40 --to {beside}")
    recorder = lab.relays[1].freshet(f"record {beside} first.ts --duration 1")
    assert recorder.process.wait(TIMEOUT) == 0, recorder.log
    choices = [(GROUP, "fr", GERMAN), (beside, "und", GERMAN), (beside, "en", ENGLISH)]
    viewers = []
    for screen, (url, language, cues) in zip(lab.screens, choices, strict=True):
        watch = screen.freshet(f"watch {url} --player mpv --subtitles {language}")
        viewers.append((Viewer(f"mpv in {language}", of_screen(screen)), cues, watch))
    for viewer, cues, watch in viewers:
        viewer.expect(cues, SCREEN_TOLERANCE)
        assert ("some subtitles state no language" in watch.log) == (cues is ENGLISH), watch.log


@screens.test([""])
def a_language_is_burned_in(lab):
    send(lab, "--transcode all --subtitles-burn de")
    words = f"timeout 40 ffmpeg -v fatal -analyzeduration 2M -i {GROUP} -vsync passthrough -pix_fmt gray -f rawvideo -"
    Viewer("FFmpeg", of_ffmpeg([*lab.relays[0].enter, *words.split()], lab.folder)).expect(GERMAN, 0)
    listing = "ffprobe -v fatal -select_streams s -show_entries stream_tags=language -of csv=p=0 first.ts".split()
    assert set(subprocess.check_output(listing, cwd=lab.folder).split()) == {b"eng"}


@screens.test([""])
def released_receivers_play_as_before(lab):
    send(lab)
    lab.screens[0].start(RELEASED, "watch", GROUP, "--player", "mpv --really-quiet --no-osc -")
    viewer = Viewer("the released watch", of_screen(lab.screens[0]))
    names = ["a.ts", "a.mkv", "a.mp4"]
    for recorder in [lab.relays[0].start(RELEASED, "record", GROUP, name, "--duration", 24) for name in names]:
        assert recorder.process.wait(TIMEOUT) == 0, recorder.log
    for name in names[:2]:
        expect_recording(lab, name)
    words = "ffmpeg -v fatal -i a.mp4 -vsync passthrough -pix_fmt gray -f rawvideo -".split()
    assert [number for number, _ in films.passes(list(map(look, of_ffmpeg(words, lab.folder))))[1]] == list(range(300))
    assert len(viewer.looks) > 10 * RATE and not list(films.faults(viewer.looks, [], 0)), viewer.looks


def main():
    tests = [entry for entry in screens.TESTS if entry[0].__module__ == __name__]
    names = sys.argv[3:]
    if len(sys.argv) < 3 or not set(names) <= {entry[0].__name__ for entry in tests}:
        sys.exit(__doc__)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    program = os.path.abspath(sys.argv[1])
    return 0 if all([screens.run(*entry, program) for entry in tests if not names or entry[0].__name__ in names]) else 1


if __name__ == "__main__":
    sys.exit(main())
