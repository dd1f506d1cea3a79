#!/usr/bin/env python3
"""Reads the captions of the page in Chromium and Firefox, in the network of company.py. Run it by `unshare -Urnm`.

    pages.py PROGRAM CASE [RELEASED]

RELEASED is the program of the last release, which the case `released` needs.
"""

import datetime
import json
import pathlib
import re
import signal
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Browser"))
import films  # noqa: E402
from company import GATEWAY, Company  # noqa: E402
from forwarding import SITES, fed_by_peers  # noqa: E402

BROWSERS = ["chromium", "firefox"]
# Each file's text, and what the page shows of it.
MARKED = "<i>Größe</i> &lt;img src=x onerror=alert(1)&gt;\nשלום &amp; 中文"
FILM_GERMAN = [(10, 140, "Größe <img src=x onerror=alert(1)>\nשלום & 中文"), *films.GERMAN[1:]]
GERMAN = [(20, 140, "Guten Tag"), (150, 175, "Wie geht es?"), (190, 212, "<b>Gut</b>"), (250, 290, "Bis bald")]
ENGLISH = films.ENGLISH
# The page's text follows the video's clock, which a busy browser updates later than it paints.
TOLERANCE = 5
# Notes the text beside each picture that the probe reads.
SAMPLING = """window.probe && document.querySelector("video") && (probe.frames = [], probe.interval = 60,
  probe.frames.push = ([number, shown]) =>
    Array.prototype.push.call(probe.frames, [number, shown, document.querySelector(".captions")?.textContent]))"""
STATE = """((button, menu) =>
  [button.hidden, button.ariaPressed, menu.selectedOptions[0].text, [...menu.options].map((each) => each.text)])
  (document.querySelector(".cc"), document.querySelector(".language"))"""
IS_ABOVE_BAR = """((text, bar) => text && text.getBoundingClientRect().bottom <= bar.getBoundingClientRect().top + 1)
  (document.querySelector(".captions span"), document.querySelector(".bar"))"""
FITS_WIDTH = """[...document.querySelectorAll(".bar :is(button, select)")]
  .every((each) => each.getBoundingClientRect().right <= innerWidth)"""


def film(company):
    german = [(*FILM_GERMAN[0][:2], MARKED), *FILM_GERMAN[1:]]
    return str(films.two_languages(pathlib.Path(company.folder), german, ENGLISH))


def looks(page):
    # Picture 0 is as black as a video that has none yet.
    return [(number, text or "") for number, _, text in page.evaluate("probe.frames") if number]


def begin(company, page, path):
    page.select().open(GATEWAY + path)
    company.wait("the page", lambda: page.evaluate(f"Boolean({SAMPLING})"))


def expect_pass(company, page, cues, what):
    """From its first caption on, it shows each cue on the right pictures for as long as the film lasts."""
    def captioned():
        seen = looks(page)
        return seen[next((index for index, (_, text) in enumerate(seen) if text), len(seen)) :]

    def length():
        return sum(each[-1][0] - each[0][0] + 2 for each in films.passes(captioned()) if each)

    company.wait(f"a pass of {what}", lambda: length() >= films.RATE * films.SECONDS)
    faults = list(films.faults(captioned(), cues, TOLERANCE))
    assert not faults, f"{what}: {faults}"
    print(f"{what}: {len(captioned())} pictures", flush=True)


def sources(company, browsers=BROWSERS):
    """A channel that only receives a film, and channels with CEA-608 and with teletext."""
    folder = pathlib.Path(company.folder)
    channels = {
        "show": {"source": "rtp://127.0.0.1:5004"},
        "embedded": {"source": str(films.embedded(folder, "embedded.ts", ENGLISH, GERMAN)), "loop": True},
        "teletext": {"source": str(films.teletext(folder, "teletext.ts", GERMAN, ENGLISH)), "loop": True},
    }
    company.serve({"channels": channels})
    company.start(["send", film(company), "--loop", "--to", "rtp://127.0.0.1:5004"])
    cases = {
        "chromium": [("show", "ger", FILM_GERMAN), ("embedded", "cc1", ENGLISH), ("teletext", "de", GERMAN)],
        "firefox": [("show", "en", ENGLISH), ("embedded", "CC4", GERMAN), ("teletext", "eng", ENGLISH)],
    }
    for name in browsers:
        # Firefox has one window, and Chromium watches all at once.
        batches = [cases[name]] if name == "chromium" else [[case] for case in cases[name]]
        pages = [company.window("a1", name) for _ in batches[0]]
        for batch in batches:
            for page, (channel, choice, _) in zip(pages, batch, strict=True):
                begin(company, page, f"/{channel}/?captions={choice}")
            for page, (channel, choice, cues) in zip(pages, batch, strict=True):
                expect_pass(company, page, cues, f"{name} on {channel} in {choice}")
                assert page.evaluate("document.querySelectorAll('img, .captions span *').length") == 0
        company.browsers["a1", name].close()
    declared = re.findall(r'TYPE=CLOSED-CAPTIONS.*INSTREAM-ID="(\w+)"', playlist := company.get("/embedded/master.m3u8"))
    assert declared == ["CC1", "CC4"] and 'CLOSED-CAPTIONS="cc"' in playlist, playlist
    assert "CLOSED-CAPTIONS" not in company.get("/teletext/master.m3u8")


def core(company):
    sources(company, BROWSERS[:1])


def controls(company):
    """The button, the menu and the keys; and a page without captions, on a narrow screen."""
    plain = str(films.film(pathlib.Path(company.folder), "none.mp4"))
    channels = {"show": {"source": film(company), "loop": True, "rewind": "1h"}, "none": {"source": plain, "loop": True}}
    company.serve({"channels": channels})
    for name in BROWSERS:
        page = company.window("a1", name, (360, 640) if name == "chromium" else (960, 540))

        def until(what, expression, expected=True, page=page):
            company.wait(what, lambda: page.evaluate(expression) == expected)

        def state(pressed, choice):
            until(f"{choice} in the menu", STATE, [False, pressed, choice, ["Off", "German", "English"]])

        begin(company, page, "/show/")
        state("false", "Off")
        page.evaluate("document.querySelector('.player').focus()")
        page.select().press("c")
        state("true", "English")
        page.evaluate("((menu) => (menu.selectedIndex = 1, menu.onchange()))(document.querySelector('.language'))")
        page.evaluate("document.querySelector('.cc').focus()")
        until("a German cue", "document.querySelector('.captions').textContent.startsWith('Größe')")
        page.select().press("k")
        until("the text above the controls", IS_ABOVE_BAR)
        assert page.evaluate(FITS_WIDTH)
        page.select().press(" ")
        state("false", "Off")
        assert page.evaluate("document.querySelector('.captions').textContent") == ""
        page.select().click(".cc")
        state("true", "German")
        begin(company, page, "/show/")
        state("true", "German")
        begin(company, page, "/none/")
        until("pictures", "probe.hasShown(10)")
        assert page.evaluate(STATE)[0] is True
        company.browsers["a1", name].close()


def peers(company):
    """Pages that join within a cue, and then get it from peers; and replays from the recording."""
    show = {"source": film(company), "loop": True, "peers": True, "rewind": "1h"}
    company.serve({"sites": SITES, "channels": {"show": show}})
    pages = [company.open(host, name, "?captions=de") for host, name in (("a1", "chromium"), ("b1", "firefox"))]
    pages.append(company.open("a1", query="?captions=de"))
    fed_by_peers(company, pages)
    for page in pages:
        page.evaluate(SAMPLING)
    for page in pages:
        expect_pass(company, page, FILM_GERMAN, f"page {page.id}")
    fed_by_peers(company, pages)
    leader, *others = pages
    for page in others:
        # The page then begins at a keyframe of the first cue, which has begun two seconds before that.
        company.wait("the first cue", lambda: 55 < looks(leader)[-1][0] < 75)
        begin(company, page, "/show/?captions=de")
        company.wait("a caption", lambda page=page: any(text for _, text in looks(page)))
        assert next(text for _, text in looks(page) if text) == FILM_GERMAN[0][2], looks(page)
    start = datetime.datetime.fromisoformat(json.loads(company.get("/api/channels/show/spans"))["spans"][0]["from"])
    for page in others:
        begin(company, page, f"/show/?captions=de&at={(start + datetime.timedelta(seconds=3)).isoformat()}")
    for page in others:
        expect_pass(company, page, FILM_GERMAN, f"the replay of page {page.id}")
        assert next(text for _, text in looks(page) if text) == FILM_GERMAN[0][2], looks(page)
        assert page.evaluate("!document.querySelector('.live.on')")


def released(company):
    """The released script with this gateway's chunks, and the released gateway with this sender's stream."""
    path = film(company)
    company.serve({"channels": {"show": {"source": path, "loop": True, "to": "rtp://10.1.1.2:5004"}}})
    company.program = sys.argv[3]
    company.serve({"channels": {"show": {"source": "rtp://0.0.0.0:5004"}}}, "a1")
    old = "https://10.1.1.2:8443"
    script = company.get("/" + re.search(r'src="[./]*([^"]+\.js)"', company.get("/show/", old))[1], old)

    def expect_playing(page, what):
        company.wait("the page", lambda: page.evaluate(f"Boolean({SAMPLING})"))
        company.wait(what, lambda: len(films.passes(looks(page))) > 1 and len(looks(page)) > 120)
        numbers = [number for number, _ in page.evaluate("probe.fragments")]
        assert numbers == list(range(numbers[0], numbers[0] + len(numbers))), f"{what} has started again: {numbers}"
        assert page.evaluate("document.querySelector('#word').textContent") == ""
        print(f"{what}: {len(looks(page))} pictures", flush=True)

    for name in BROWSERS:
        page = company.window("b1", name)
        page.select().open(f"{old}/show/")
        expect_playing(page, f"{name} at the released gateway")
        page.select().open(f"{GATEWAY}/assets/viewer-0.css")
        company.wait("the origin", lambda page=page: page.evaluate("location.pathname.endsWith('.css')"))
        emptying = "history.replaceState(null, '', '/show/'); document.body.replaceChildren();"
        page.evaluate(f"(() => {{ {emptying}\n{script}\n}})()")
        expect_playing(page, f"the released script in {name}")
        company.browsers["b1", name].close()


def main():
    cases = {case.__name__: case for case in (sources, core, controls, peers, released)}
    if len(sys.argv) < 3 or sys.argv[2] not in cases:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))
    start = time.monotonic()
    with Company(sys.argv[1], 1) as company:
        cases[sys.argv[2]](company)
        company.stop()
    print(f"pages: {sys.argv[2]} passed in {time.monotonic() - start:.0f} s")


if __name__ == "__main__":
    main()
