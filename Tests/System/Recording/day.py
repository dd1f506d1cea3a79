#!/usr/bin/env python3
"""Checks the seek bar and the dashboard's clip in Chromium, with a day of recordings. usage: day.py PROGRAM [CASE...]

With $PICTURES, it saves what they look like in that folder."""

import os
import pathlib
import re
import sys
import time

sys.dont_write_bytecode = True
for name in ["Browser", "Protection"]:
    sys.path.append(str(pathlib.Path(__file__).parent.parent / name))
from browsers import Chromium  # type: ignore[import]  # noqa: E402
from live import URL, main  # type: ignore[import]  # noqa: E402
from service import API_TOKEN  # type: ignore[import]  # noqa: E402

MINUTES = 24 * 60


def serve_a_day(live):
    """The day is one segment, repeated with other times. It has a gap of two hours, and an hour of the backup."""
    live.clip("show.ts", "teal", 6, "sine=r=48000")
    settings = {"channels": {"c": {"source": "show.ts", "loop": True, "rewind": "24h"}}}
    service = live.serve(settings)
    sidecar = live.wait("a sidecar", lambda: next(live.folder.glob("freshet/rewind.*/c/*.keyframes"), None))
    live.wait("its entries", lambda: sidecar.read_text().count("\n") > 4)
    service.terminate()
    service.wait()
    header, *entries = sidecar.read_text().splitlines()
    original = sidecar.with_suffix("").rename(live.folder / "original")
    length = 60_000 // len(entries)
    for number in [number for number in range(1, MINUTES + 1) if not 300 <= number < 420]:
        start = round(time.time() - 60 * (MINUTES + 1 - number)) * 1000
        os.link(original, sidecar.with_name(f"{number:09d}.ts"))
        lines = [f"{start + index * length} {start + (index + 1) * length} {entry.split(' ', 2)[2]}"
                 + "b" * (800 <= number < 860) for index, entry in enumerate(entries)]
        sidecar.with_name(f"{number:09d}.ts.keyframes").write_text("\n".join([header, *lines, ""]))
    (live.folder / "log").write_text("")
    live.serve(settings)


class Page:
    def __init__(self, live, path, size, is_touched=False):
        self.live = live
        self.width = size[0]
        self.browser = Chromium(str(live.folder / f"profile{size[0]}"), size)
        live.callback(self.browser.close)
        self.browser.call("Emulation.setDeviceMetricsOverride", width=size[0], height=size[1], deviceScaleFactor=1,
                          mobile=is_touched)
        self.browser.call("Emulation.setTouchEmulationEnabled", enabled=is_touched)
        self.browser.call("Emulation.setLocaleOverride", locale="en-GB")
        self.browser.open(URL + path)

    def read(self, selector, field="textContent"):
        return self.browser.evaluate(f"document.querySelector('{selector}')?.{field}")

    def until(self, selector, field="checkVisibility()"):
        return self.live.wait(f"{field} of {selector}", lambda: self.read(selector, field))

    def point(self, selector, place=0.5):
        box = self.read(selector, "getBoundingClientRect().toJSON()")
        return {"x": box["x"] + place * box["width"], "y": box["y"] + box["height"] / 2}

    def mouse(self, kind, point):
        button = "none" if kind == "mouseMoved" else "left"
        self.browser.call("Input.dispatchMouseEvent", type=kind, button=button, clickCount=1, **point)

    def tap(self, point):
        self.browser.call("Input.synthesizeTapGesture", gestureSourceType="touch", **point)

    def seconds(self, selector):
        hours, minutes, seconds = map(int, re.search(r"(\d+):(\d+):(\d+)", self.read(selector)).groups())
        return 3600 * hours + 60 * minutes + seconds

    def save(self, name):
        if "PICTURES" in os.environ:
            pathlib.Path(os.environ["PICTURES"], f"{name}-{self.width}.png").write_bytes(self.browser.screenshot())


def a_click_lands_at_the_time_shown(live):
    serve_a_day(live)
    page = Page(live, "/c/", (1280, 720))
    page.until(".marks i[data-label]")
    page.browser.press("k")
    assert page.browser.evaluate("document.querySelectorAll('.marks i').length") in (21, 22, 23)
    for place in [0.01, 0.1, 0.5, 0.97]:
        point = page.point(".track", place)
        page.mouse("mouseMoved", point)
        page.until(".tooltip")
        shown = page.seconds(".tooltip")
        page.mouse("mousePressed", point)
        page.mouse("mouseReleased", point)
        # The bar moves with the time, and has 68 s in a pixel.
        assert abs((page.seconds(".time") - shown + 43_200) % 86_400 - 43_200) < 20, place
        assert abs(page.read(".seek input", "valueAsNumber") - 1000 * place) <= 1
        page.save(f"bar-{place}")
    assert re.fullmatch(r"4\d min \d+ s behind", page.read(".distance")), page.read(".distance")
    page.mouse("mouseMoved", {"x": 640, "y": 100})
    assert page.read(".tooltip", "hidden")


def a_tap_on_hidden_controls_only_shows_them(live):
    serve_a_day(live)
    page = Page(live, "/c/", (320, 480), is_touched=True)
    page.until(".marks i[data-label]")
    for selector in [".track", ".bar > button"]:
        page.until(".player", "matches(':not(.awake, .still)')")
        page.tap(page.point(selector))
        page.until(".player", "matches('.awake:not(.waking)')")
        assert page.read(".live.on") and not page.read("video", "paused"), selector
    page.tap(page.point(".track", 0.6))
    page.until(".distance", "textContent.includes(' h ')")
    page.until(".tooltip", "hidden")
    page.save("bar")
    assert page.browser.evaluate("document.querySelector('.bar').scrollWidth") <= 320


def the_dashboard_makes_a_clip(live):
    def choose(name, moment):
        text = time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(moment))
        page.browser.evaluate(f"""((field) => {{
            field.dispatchEvent(new Event('focus')); field.value = '{text}'; field.dispatchEvent(new Event('input'));
        }})(document.querySelector('#clip-{name}'))""")

    serve_a_day(live)
    for size in [(1280, 720), (320, 640)]:
        page = Page(live, f"/?token={API_TOKEN}#c", size)
        page.until("#clip-size", "textContent.startsWith('about')")
        page.read("#recording", "scrollIntoView()")
        assert page.read("#span-rows .backup").count("(backup)") == 1
        start = time.time() - 7200
        choose("from", start)
        choose("to", start - 60)
        page.until("#clip-size", "textContent.includes('must be after')")
        assert page.read("#clip-link", "hidden")
        choose("to", start + 600)
        stated = float(page.until("#clip-size", "textContent.match(/about ([0-9.]+) MB/)?.[1]")) * 1e6
        page.save("dashboard")
        with live.opener.open(page.read("#clip-link", "href")) as response:
            assert 0.7 < len(response.read()) / stated < 1.2
        assert page.browser.evaluate("document.documentElement.scrollWidth") <= size[0]


def a_slate_does_not_hide_the_replay(live):
    live.run("ffmpeg", *"-f lavfi -i color=navy:s=160x96 -frames:v 1 slate.png".split())
    talk = live.clip("talk.flv", "teal", 5)
    channel = {"source": "publish", "publish-key": "key", "rewind": "1h", "backup": "slate.png"}
    live.serve({"publish": {"rtmp": 1935}, "channels": {"c": channel}})
    page = Page(live, "/c/", (640, 360))
    page.until(".seek")
    assert page.read(".replay", "hidden") and not page.read(".live.on")
    publisher = live.start("ffmpeg", "-v", "error", "-re", "-i", talk, *"-c copy -f flv rtmp://127.0.0.1/c/key".split())
    page.until(".live.on")
    publisher.wait()
    page.until(".replay")
    assert not page.read(".live.on")
    page.save("slate")
    page.browser.click(".replay")
    page.until(".distance", "textContent.endsWith('s behind')")


if __name__ == "__main__":
    sys.exit(main([
        a_click_lands_at_the_time_shown, a_tap_on_hidden_controls_only_shows_them, the_dashboard_makes_a_clip,
        a_slate_does_not_hide_the_replay,
    ]))
