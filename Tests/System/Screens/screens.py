#!/usr/bin/env python3
"""Looks at what real players show and play with freshet watch --play, on virtual displays and speakers.

    screens.py PROGRAM [TEST...]

It needs root, or user namespaces and access to /dev/net/tun. Run it under scripts/ordinary-host.
"""

import json
import os
import pathlib
import select
import shutil
import signal
import sys
import tempfile
import time
import traceback

sys.dont_write_bytecode = True
from clips import CLICK_INTERVAL, FRAME_RATE  # noqa: E402
from displays import quarter  # noqa: E402
from lab import GROUP, TIMEOUT, Lab, wait_until  # noqa: E402

# Seconds after an event from which the screens must be in step, and for how long that is watched.
GRACE = 5
SPAN = 8
# The first viewer has the group, and the others the tree.
LINKS = ["loss=5%", "", "delay=20ms", "delay=80ms"]
LATENCIES = [300, 500, 600, 800]
PLAYERS = ["mpv", "vlc", "mpv", "mpv"]
DELAY = "1200ms"
TESTS = []


def test(links, parts=None):
    """Registers a test, which gets a lab with a screen for each of `links`."""
    return lambda function: TESTS.append((function, links, parts))


def expect_in_step(lab, what, screens=None, period=1 << 12, grace=GRACE):
    """All but 1 % of the samples are within a frame, nothing is damaged, and the pictures move."""
    screens = screens or lab.screens
    start = time.monotonic() + grace
    time.sleep(grace + SPAN + 0.1)
    distances = lab.distances(screens, start, start + SPAN, period)
    share = sum(distance <= 1 for distance in distances) / len(distances)
    exact = sum(distance == 0 for distance in distances) / len(distances)
    print(f"    {what}: {share:.1%} within a frame, {exact:.0%} on the same")
    seconds = [[screen.display.shown(start + second) for screen in screens] for second in range(-grace, SPAN)]
    assert share >= 0.99, f"{what}: in each second, the screens have shown {seconds}"
    for screen in screens:
        assert screen.damaged(start) == 0, f"{what}: screen {screen.number} has shown damage"
        count = sum(change.time >= start for change in screen.display.history())
        assert count > SPAN * FRAME_RATE * 0.9, f"{what}: screen {screen.number} has shown {count} pictures"
    return start


def expect_sound_in_step(lab, indices, start):
    offsets = lab.speakers.offsets(indices, start, start + SPAN - CLICK_INTERVAL)
    assert len(offsets) >= SPAN / CLICK_INTERVAL - 2, f"{len(offsets)} clicks"
    print(f"    sound: {1000 * max(offsets):.1f} ms apart at most")
    assert max(offsets) < 1 / FRAME_RATE, offsets


def complaints(viewer):
    """What the terminal has got beside the lines that every watch prints."""
    return [line for line in viewer.log.splitlines() if not line.startswith("freshet") or "player" in line]


class Building:
    """A source with a group and a tree, two relays in the tree, and four viewers that join one after the other."""

    def __init__(self, lab, words, players=PLAYERS, has_pictures=True):
        self.source, self.url = lab.send(words)
        self.relays = [host.freshet(f"relay {self.url} --multicast off --latency 800 --stay") for host in lab.relays]
        wait_until(lambda: len(self.members(lab)) == 3, "the relays")
        self.viewers = []
        for screen, latency, player in zip(lab.screens, LATENCIES, players, strict=True):
            source = f"{self.url} --multicast off --no-forward" if self.viewers else GROUP
            options = f"--latency {latency} --delay {DELAY} --stay --stats {screen.number}.json"
            self.viewers.append(screen.freshet(f"watch {source} {options} --player {player}"))
            time.sleep(0.7)
        for screen in lab.screens:
            if has_pictures:
                screen.wait_for_motion()
            else:
                wait_until(lambda number=screen.number: lab.speakers.onsets[number], "sound")

    def members(self, lab):
        top = lab.source.freshet(f"top {self.url} --json --once")
        top.process.wait(TIMEOUT)
        return json.loads(top.log).get("tree", [])


@test(["", "", ""])
def one_lan_needs_no_option(lab):
    """The GOP is long, so a player that began anywhere would show damage and complain."""
    lab.send(lab.clip("long.mp4", 60, gop=100))
    viewers = []
    for screen, option in zip(lab.screens, ["--play --stats 0.json", "--player vlc", "--play"], strict=True):
        viewers.append(screen.freshet(f"watch {GROUP} {option}"))
        time.sleep(1.3)
    for screen in lab.screens:
        screen.wait_for_motion()
    start = expect_in_step(lab, "after joining", grace=3)
    expect_sound_in_step(lab, [0, 2], start)
    for screen, viewer in zip(lab.screens, viewers, strict=True):
        first = next(change for change in screen.display.history() if change.number >= 0)
        assert first.number % 100 < 10 and screen.damaged(first.time) == 0, screen.display.history()[:9]
        assert not complaints(viewer), viewer.log
    statistics = json.loads((lab.folder / "0.json").read_text().splitlines()[-1])
    assert abs(statistics["screenErrorMs"]) < 1000 / FRAME_RATE, statistics


@test(LINKS)
def four_viewers_and_a_failing_parent(lab):
    building = Building(lab, lab.clip("a.mp4", 90))
    start = expect_in_step(lab, "after joining")
    expect_sound_in_step(lab, [0, 2, 3], start)
    members = building.members(lab)
    parent = next(member for member in members if lab.screens[3].address in member["address"])["places"][0]["parent"]
    address = next(member["address"] for member in members if member["member"] == parent)
    building.relays[[host.address in address for host in lab.relays].index(True)].kill()
    expect_in_step(lab, "after a parent's failure")
    assert all(screen.damaged(start - GRACE) == 0 for screen in lab.screens)
    assert not any("delay" in viewer.log for viewer in building.viewers), [viewer.log for viewer in building.viewers]


@test(LINKS)
def a_loop(lab):
    Building(lab, lab.clip("a.mp4", 5) + " --loop")
    expect_in_step(lab, "through a loop", period=5 * FRAME_RATE)


@test(LINKS)
def a_folder(lab):
    for index, options in enumerate(["", "-ar 44100", "-c:a mp2"]):
        lab.clip(f"media/{index}.mkv", 3, first=75 * index, options=options)
    Building(lab, "media --loop")
    expect_in_step(lab, "through a folder's joins", period=225)


@test(["", "", ""])
def the_codecs_change(lab):
    lab.clip("a.mkv", 5)
    lab.clip("b.mkv", 40, first=125, options="-c:v mpeg2video -c:a mp2")
    lab.send("a.mkv b.mkv --transcode off")
    for screen, player in zip(lab.screens, ["mpv", "vlc", "mpv"], strict=True):
        screen.freshet(f"watch {GROUP} --player {player}")
    wait_until(lambda: max(screen.shown() for screen in lab.screens) > 120, "the end of the first clip")
    expect_sound_in_step(lab, [0, 2], expect_in_step(lab, "after the change"))


@test(LINKS)
def a_restarting_source(lab):
    building = Building(lab, lab.clip("a.mp4", 60))
    lab.clip("b.mp4", 60, first=2000, options="-ar 44100")
    for how in "ends", "crashes":
        building.source.stop() if how == "ends" else building.source.kill()
        first = 2000 if how == "ends" else 0
        building.source, _ = lab.send("b.mp4" if first else "a.mp4")
        for screen in lab.screens:
            wait_until(lambda s=screen, f=first: f <= s.shown() < f + 1500, "the new source's pictures")
        expect_in_step(lab, f"after the source {how}")


@test(LINKS)
def the_pcr_wraps(lab):
    wrap = (1 << 33) / 90000
    Building(lab, lab.clip("a.ts", 60, options=f"-output_ts_offset {wrap - 12:.0f}"))
    wait_until(lambda: lab.screens[0].shown() > 6 * FRAME_RATE, "the time before the wrap")
    start = expect_in_step(lab, "through the wrap", grace=3)
    assert lab.screens[0].display.shown(start + SPAN) > 13 * FRAME_RATE


@test(LINKS)
def the_source_drifts(lab):
    Building(lab, lab.clip("a.mp4", 100) + " --speed 1.001")
    start = expect_in_step(lab, "after 50 s of drift", grace=50)
    expect_sound_in_step(lab, [0, 2, 3], start)


@test(LINKS)
def a_thin_stream(lab):
    """Each datagram has a tenth of a second."""
    Building(lab, lab.clip("a.mp4", 40, options="-b:v 50k"))
    expect_sound_in_step(lab, [0, 2, 3], expect_in_step(lab, "at 100 kbit/s"))


@test(["", "", ""])
def audio_that_comes_late(lab):
    """As in many segments of HLS, the sound is a third of a second behind its timestamps, in long PES packets."""
    lab.send(lab.clip("a.ts", 60, options="-b:v 500k -muxdelay 0 -pes_payload_size 6000 -bsf:a setts=ts=TS-16000"))
    for screen, player in zip(lab.screens, ["mpv", "vlc", "mpv"], strict=True):
        screen.freshet(f"watch {GROUP} --player {player}")
        screen.wait_for_motion()
    expect_sound_in_step(lab, [0, 2], expect_in_step(lab, "with a longer margin", grace=2 * GRACE))


@test(LINKS)
def no_sound(lab):
    Building(lab, lab.clip("a.mp4", 60, tracks="v"))
    expect_in_step(lab, "without sound")


@test(LINKS)
def no_video(lab):
    Building(lab, lab.clip("a.m4a", 60, tracks="a"), players=["mpv"] * 4, has_pictures=False)
    start = time.monotonic() + GRACE
    time.sleep(GRACE + SPAN)
    expect_sound_in_step(lab, [0, 1, 2, 3], start)


@test(LINKS)
def paused_players_return(lab):
    building = Building(lab, lab.clip("a.mp4", 100))
    for seconds in 1, 6:
        for step in "pause", "resume":
            for screen in lab.screens[1:3]:
                screen.xdotool("mousemove", "50", "50", "key", "space")
            for player in building.viewers[3].children():
                os.kill(player, signal.SIGSTOP if step == "pause" else signal.SIGCONT)
            if step == "pause":
                time.sleep(seconds)
                behind = [lab.screens[0].shown() - screen.shown() for screen in lab.screens[1:]]
                assert min(behind) > seconds * FRAME_RATE / 2, f"the players have not paused: {behind}"
        expect_in_step(lab, f"after a pause of {seconds} s")


@test(["", "delay=150ms"])
def a_delay_that_is_too_short_is_told(lab):
    _, url = lab.send(lab.clip("a.mp4", 60))
    far = lab.screens[1].freshet(f"watch {url} --multicast off --play --delay 400")
    wait_until(lambda: "would do" in far.log, "the notice")
    named = far.log.split("--delay ")[1].split()[0]
    far.stop()
    viewers = [screen.freshet(f"watch {url} --multicast off --no-forward --play --delay {named}") for screen in lab.screens]
    lab.screens[1].wait_for_motion()
    expect_in_step(lab, f"with {named}", grace=3)
    assert named == "600ms" and not any("would do" in viewer.log for viewer in viewers), far.log


@test(["", "", "delay=40ms"])
def renditions_of_a_signed_stream_agree(lab):
    keys = lab.source.freshet("keys k")
    keys.process.wait(TIMEOUT)
    _, url = lab.send(f"{lab.clip('a.mp4', 60)} --renditions 72p:200k --sign k.key --encrypt k.secret")
    for screen, option in zip(lab.screens, ["", "--multicast off --out a.ts", "--quality 72p"], strict=True):
        screen.freshet(f"watch {url} --secret k.secret --play --delay 2s {option}")
        screen.wait_for_motion()
    expect_sound_in_step(lab, [0, 1, 2], expect_in_step(lab, "with a scaled rendition"))


@test(["", "", "delay=60ms"])
def relays_pass_the_clock_on(lab):
    """The last screen's host relays the tree, and the first relay the group, each to a group of its own."""
    _, url = lab.send(lab.clip("a.mp4", 60))
    lab.screens[2].freshet(f"relay {url} --multicast off --to rtp://239.77.2.2:6000")
    lab.relays[0].freshet("relay rtp://239.77.2.2:6000 --to rtp://239.77.3.3:7000")
    for screen, source in zip(lab.screens[:2], [GROUP, "rtp://239.77.3.3:7000"], strict=True):
        screen.freshet(f"watch {source} --play --delay 1s")
        screen.wait_for_motion()
    expect_in_step(lab, "behind two relays", lab.screens[:2])


@test([""] * 4, parts=[quarter(number) for number in (1, 2, 3, 4)])
def a_video_wall(lab):
    lab.send(lab.clip("a.mp4", 60))
    for screen, player in zip(lab.screens, ["mpv", "vlc", "ffplay", "mpv"], strict=True):
        screen.start_window_manager()
        screen.freshet(f"watch {GROUP} --player {player} --fullscreen --tile 2x2:{screen.number + 1}")
        screen.wait_for_motion()
    expect_in_step(lab, "the tiles", [lab.screens[index] for index in (0, 1, 3)])


@test([""] * 3)
def windows_have_the_title(lab):
    title = "Caf\u00e9 ${path} --x"
    lab.source.freshet(f"send {lab.clip('a.mp4', 60)} --to {GROUP}", "--title", title)
    viewers = [
        screen.freshet(f"watch {GROUP} --player {player}")
        for screen, player in zip(lab.screens, ["mpv", "vlc", "ffplay"], strict=True)
    ]
    for screen, viewer in zip(lab.screens, viewers, strict=True):
        screen.wait_for_motion()
        names = screen.xdotool("search", "--onlyvisible", "--class", ".", "getwindowname", "%@")
        assert title in names and not complaints(viewer), (screen.number, names, viewer.log)
        assert viewer.stop() == 0 and not viewer.children()


@test([""] * 3)
def a_crashed_player_is_started_again_and_a_closed_one_is_not(lab):
    lab.send(lab.clip("a.mp4", 100))
    pairs = zip(lab.screens, ["mpv", "vlc", "ffplay"], strict=True)
    for screen in lab.screens:
        screen.start_window_manager()
    viewers = {screen: screen.freshet(f"watch {GROUP} --stay --fullscreen --player {player}") for screen, player in pairs}
    for screen, viewer in viewers.items():
        screen.wait_for_motion()
        later = screen.shown() + 3 * FRAME_RATE
        wait_until(lambda s=screen, n=later: s.shown() > n, "some seconds of pictures")
        os.kill(viewer.children()[0], signal.SIGSEGV)
        wait_until(lambda v=viewer: "starting it again" in v.log, "the notice")
        screen.wait_for_motion()
    for screen, viewer in viewers.items():
        screen.xdotool("key", "alt+F4")
        assert viewer.process.wait(TIMEOUT) == 0 and viewer.log.count("starting it again") == 1, viewer.log


@test([""] * 3)
def no_player_outlives_a_killed_viewer(lab):
    lab.send(lab.clip("a.mp4", 60))
    for screen, player in zip(lab.screens, ["mpv", "vlc", "ffplay"], strict=True):
        viewer = screen.freshet(f"watch {GROUP} --player {player}")
        screen.wait_for_motion()
        child = os.pidfd_open(viewer.children()[0])
        viewer.process.kill()
        assert select.select([child], [], [], TIMEOUT)[0], f"{player} runs on"


@test([""])
def a_command_that_crashes_is_started_again(lab):
    lab.send(lab.clip("a.mp4", 60))
    script = "if [ -e first ]; then head -c 188 >second; else head -c 400000 >first; exit 3; fi"
    viewer = lab.screens[0].freshet(f"watch {GROUP} --stay --player", f"sh -c '{script}'")
    assert viewer.process.wait(TIMEOUT) == 0 and "status 3; starting it again" in viewer.log, viewer.log
    assert (lab.folder / "second").read_bytes()[0] == 0x47
    viewer = lab.screens[0].freshet(f"watch {GROUP} --stay --player false")
    assert viewer.process.wait(TIMEOUT) == 1, viewer.log


@test([""])
def a_display_that_is_not_there_is_a_failure(lab):
    lab.send(lab.clip("a.mp4", 60))
    shutil.rmtree(lab.folder / "vlc")
    lab.screens[0].environment["DISPLAY"] = ":999"
    viewer = lab.screens[0].freshet(f"watch {GROUP} --play --stay")
    assert viewer.process.wait(TIMEOUT) == 1 and "no player can run here: mpv cannot open" in viewer.log, viewer.log
    del lab.screens[0].environment["DISPLAY"]
    viewer = lab.screens[0].freshet(f"watch {GROUP} --player ffplay")
    wait_until(lambda: "may play only the sound" in viewer.log, "the notice")


@test([""])
def the_first_player_that_can_run_is_taken(lab):
    """There is no mpv, and VLC refuses to run as root."""
    screen = lab.screens[0]
    lab.send(lab.clip("a.mp4", 60))
    (lab.folder / "bin").mkdir()

    def watch():
        return screen.start("env", f"PATH={lab.folder}/bin", lab.freshet, "watch", GROUP, "--play", as_user=False)

    viewer = watch()
    assert viewer.process.wait(TIMEOUT) == 1 and "install the package mpv" in viewer.log, viewer.log
    for name in "vlc", "ffplay":
        (lab.folder / "bin" / name).symlink_to(shutil.which(name))
    viewer = watch()
    screen.wait_for_motion()
    assert "vlc does not run as root; trying ffplay" in viewer.log, viewer.log


@test([""] * 3)
def a_clip_is_shown_to_its_end(lab):
    pairs = zip(lab.screens, ["mpv", "vlc", "ffplay"], strict=True)
    clip = lab.clip("a.mp4", 4)
    for screen, player in pairs:
        viewer = screen.freshet(f"watch {clip} --player {player}")
        assert viewer.process.wait(TIMEOUT) == 0 and not complaints(viewer), viewer.log
        numbers = [change.number for change in screen.display.history() if change.number >= 0]
        assert numbers[0] < 10 and numbers[-1] > 4 * FRAME_RATE - 5, (player, numbers)


def run(function, links, parts, program):
    start = time.monotonic()
    print(function.__name__, flush=True)
    with tempfile.TemporaryDirectory() as folder, Lab(pathlib.Path(folder), program, links, parts) as lab:
        try:
            function(lab)
        except Exception:
            traceback.print_exc()
            for started in lab.programs:
                print(f"--- {' '.join(started.process.args[4:])}\n{started.log[-1500:]}")
            print(f"FAILED {function.__name__}", flush=True)
            return False
    print(f"    passed in {time.monotonic() - start:.0f} s", flush=True)
    return True


def main():
    names = sys.argv[2:]
    if len(sys.argv) < 2 or not set(names) <= {entry[0].__name__ for entry in TESTS}:
        sys.exit(__doc__)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    results = [run(*entry, os.path.abspath(sys.argv[1])) for entry in TESTS if not names or entry[0].__name__ in names]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
