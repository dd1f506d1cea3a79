#!/usr/bin/env python3
"""Checks one case of rewinding in real browsers, in the network of company.py. Run it by `unshare -Urnm`.

  rewind.py PROGRAM CASE

The picture shows the time at which it was published. The exit status is as that of forwarding.py.
"""
import datetime
import json
import signal
import subprocess
import sys
import time
import traceback

sys.dont_write_bytecode = True
import office  # noqa: E402
from browsers import Firefox  # noqa: E402
from company import API_TOKEN, GATEWAY, Company, http_bytes  # noqa: E402

EPOCH = time.time()
RATE = 25
# The encoder starts a little after the time that its first picture shows.
TOLERANCE = 1.5
# The names of keys in WebDriver.
FIREFOX_KEYS = {"ArrowLeft": "\ue012", "ArrowRight": "\ue014", "Home": "\ue011"}
SERVICE = {"publish": {"rtmp": 1935}}
CHANNEL = {"source": "publish", "publish-key": "key", "rewind": "1h", "peers": True}


def publish(company, size="160:90"):
    """Starts an encoder, and returns it with the time of its first picture. Without a size it sends only sound."""
    start = time.time()
    first = round((start - EPOCH) * RATE)
    bars = f"color=s=16x2:r={RATE},format=gray,geq=lum='255*mod(floor((N+{first})/pow(2,X)),2)'"
    video = ["-re", "-f", "lavfi", "-i", f"{bars},scale={size}:flags=neighbor,setsar=1,format=yuv420p"] if size else []
    coding = "-t 600 -c:v libx264 -preset ultrafast -g 50 -x264-params bframes=2:b-adapt=0 -c:a aac -aac_coder fast -f flv"
    process = subprocess.Popen(["ffmpeg", "-v", "error", "-nostdin", *video, "-re", "-f", "lavfi", "-i", "sine=r=48000",
                                *coding.split(), "rtmp://127.0.0.1/show/key"])
    company.callback(process.wait)
    company.callback(process.kill)
    return process, start


def end(encoder):
    encoder.terminate()
    encoder.wait()
    return time.time()


def spans(company):
    return [[datetime.datetime.fromisoformat(span[name]).timestamp() for name in ("from", "to")]
            for span in json.loads(company.get("/api/channels/show/spans"))["spans"]]


def wait_for_recording(company, until):
    company.wait("the recording", lambda: any(to >= until for _, to in spans(company)))


def link(moment):
    return "?at=" + datetime.datetime.fromtimestamp(moment, datetime.UTC).isoformat(timespec="milliseconds")


class Viewer:
    def __init__(self, company, name, query="", size=(640, 360)):
        self.company = company
        self.page = company.window("a1", name, size)
        self.open(query)

    def open(self, query=""):
        self.page.select().open(f"{GATEWAY}/show/{query}")
        self.until("the page", "document.querySelector('.seek') && (probe.interval = 50)")

    def wait(self, what, condition):
        try:
            self.company.wait(what, condition)
        except SystemExit:
            video = "((video) => [video.currentTime, video.paused, video.readyState, video.playbackRate])"
            print(self.page.evaluate(f"[document.body.innerText, {video}(document.querySelector('video'))]"))
            print("seconds behind:", [round(shown - own, 1) for own, shown in self.frames()[::20]])
            traceback.print_stack()
            raise

    def until(self, what, expression):
        self.wait(what, lambda: self.page.evaluate(f"Boolean({expression})"))

    def press(self, *keys):
        for key in keys:
            browser = self.page.select()
            browser.press(FIREFOX_KEYS.get(key, key) if isinstance(browser, Firefox) else key)

    def frames(self):
        """For each picture that was shown: its own time, and when it was shown."""
        return [(EPOCH + number / RATE, shown / 1000) for number, shown in self.page.evaluate("probe.frames")]

    def forget(self):
        self.page.evaluate("probe.frames.length = 0")

    def expect_sound(self):
        self.until("the sound", "probe.loudness() > 0.05")

    def expect_start(self, what, moment):
        """The next pictures that are not live begin at `moment`, and go on in order, with sound."""
        def past():
            return [own for own, shown in self.frames() if abs(own - moment) < 8 and shown - own > 3]
        self.wait(f"the picture of {what}", lambda: len(past()) > 15 and past()[-1] - moment > 1.5)
        # A browser may show the keyframe before its seek ends.
        times = past()[1:]
        assert times == sorted(times), f"{what}: {[round(each - moment, 2) for each in times]}"
        self.company.expect_timing(abs(times[0] - moment) < TOLERANCE, f"{what} begins {times[0] - moment:.2f} s off")
        self.expect_sound()
        self.forget()

    def expect_live(self):
        self.forget()
        self.wait("the live picture", lambda: sum(shown - own < 3 for own, shown in self.frames()) > 10)
        self.until("LIVE", "document.querySelector('.live.on')")
        self.expect_sound()

    def notice(self, words):
        self.until(f"the notice '{words}'", f"document.querySelector('.notice').textContent.includes('{words}')")


def states(company):
    return sorted(page["state"] for page in company.positions().values())


def pause(company, viewer, seconds):
    """Pauses for `seconds`, and expects the picture to go on where it stood."""
    viewer.press("k")
    time.sleep(seconds)
    stood = viewer.frames()[-1][0]
    viewer.forget()
    viewer.press("k")
    viewer.wait("the picture after the pause", lambda: len(viewer.frames()) > 10)
    step = viewer.frames()[1][0] - stood
    company.expect_timing(abs(step) < 0.8, f"the picture goes on {step:.2f} s from where it stood")
    viewer.expect_sound()


def watch(company, name):
    """Seeks, pauses and catches up, and replays after the end, across a track change, and after a restart."""
    settings = SERVICE | {"channels": {"show": CHANNEL}}
    service = company.serve(settings)
    encoder, start = publish(company)
    wait_for_recording(company, start + 22)
    parent = company.open("b1")
    viewer = Viewer(company, name)
    viewer.expect_live()
    company.wait("a parent", lambda: states(company) == ["gateway", "peer"])

    # A short pause and a short rewind stay in the tree, and cost the uplink nothing.
    pause(company, viewer, 5)
    assert states(company) == ["gateway", "peer"], states(company)
    viewer.press(">", ">", ">")
    viewer.expect_live()
    time.sleep(6)
    viewer.forget()
    moment = time.time() - 10
    viewer.press("ArrowLeft")
    viewer.expect_start("ten seconds ago", moment - 0.5)
    assert states(company) == ["gateway", "peer"], states(company)

    viewer.press("Home")
    viewer.expect_start("the beginning", start)
    company.wait("a replay", lambda: states(company) == ["gateway", "replay"])
    viewer.until("a picture", "probe.frames.length > 0")
    pause(company, viewer, 3)
    viewer.press(">", ">", ">")
    viewer.until("twice the speed", "document.querySelector('video').playbackRate == 2")
    viewer.expect_sound()
    viewer.expect_live()
    company.wait("its parent again", lambda: states(company) == ["gateway", "peer"])
    parent.select().close_page()

    first_end = end(encoder)
    viewer.until("the end", "!document.querySelector('.replay').hidden")
    time.sleep(3)
    encoder, second_start = publish(company, "320:180")
    viewer.expect_live()
    wait_for_recording(company, second_start + 8)
    end(encoder)
    viewer.until("the offer", "!document.querySelector('.replay').hidden")
    viewer.forget()
    viewer.page.select().click(".replay")
    viewer.expect_start("the replay", start)

    # The replay goes on while the service restarts, and the same link plays what the first run has recorded.
    service.kill()
    service.wait()
    company.serve(settings)
    viewer.wait("the replay to go on", lambda: any(own > start + 16 for own, _ in viewer.frames()))
    viewer.open(link(first_end - 5))
    viewer.expect_start("the link", first_end - 5)
    viewer.wait("the second part", lambda: any(own > second_start + 4 for own, _ in viewer.frames()))
    assert viewer.page.evaluate("document.querySelector('video').videoHeight") == 180
    assert min(own for own, _ in viewer.frames() if own > first_end + 1) < second_start + TOLERANCE
    viewer.until("the offer again", "!document.querySelector('.replay').hidden")
    viewer.open(link(time.time() + 3600))
    viewer.notice("The recording is from")


def chromium(company):
    watch(company, "chromium")


def firefox(company):
    watch(company, "firefox")


def click(company):
    """After a click on the seek bar in Firefox, the bar's time follows the picture."""
    company.serve(SERVICE | {"channels": {"show": CHANNEL}})
    _, start = publish(company)
    wait_for_recording(company, start + 15)
    viewer = Viewer(company, "firefox")
    viewer.expect_live()
    box = viewer.page.evaluate("document.querySelector('.seek input').getBoundingClientRect().toJSON()")
    x, y = round(box["x"] + box["width"] / 4), round(box["y"] + box["height"] / 2)
    # WebDriver's click on an element does not move a slider.
    wait = {"type": "pause", "duration": 200}
    actions = [{"type": "pointerMove", "x": x, "y": y - 100}, wait, {"type": "pointerMove", "x": x, "y": y}, wait,
               {"type": "pointerDown", "button": 0}, wait, {"type": "pointerUp", "button": 0}]
    viewer.page.select().call("WebDriver:PerformActions", actions=[{"type": "pointer", "id": "mouse", "actions": actions}])
    viewer.until("the past", "document.querySelector('.distance').textContent")
    times = set()

    def has_shown_four_times():
        times.add(viewer.page.evaluate("document.querySelector('.time').textContent"))
        return len(times) >= 4

    viewer.wait("the time to go on", has_shown_four_times)


def radio(company):
    """Sound alone can be rewound. The controls have labels, and fit a narrow screen."""
    company.serve(SERVICE | {"channels": {"show": CHANNEL}})
    _, start = publish(company, size=None)
    wait_for_recording(company, start + 16)
    viewer = Viewer(company, "chromium", link(start + 2), size=(320, 568))
    company.wait("a replay", lambda: states(company) == ["replay"])
    viewer.expect_sound()
    controls = "[...document.querySelectorAll('.bar :is(button, input, select)')].filter((each) => each.offsetWidth > 0)"
    boxes = viewer.page.evaluate(f"{controls}.map((each) => each.getBoundingClientRect().toJSON())")
    for index, box in enumerate(boxes):
        assert box["left"] >= 0 and box["right"] <= 320, box
        for other in boxes[:index]:
            width = min(box["right"], other["right"]) - max(box["left"], other["left"])
            assert width < 1 or min(box["bottom"], other["bottom"]) - max(box["top"], other["top"]) < 1, (box, other)
    nodes = viewer.page.select().call("Accessibility.getFullAXTree")["nodes"]
    names = {(node["role"]["value"], node["name"]["value"]) for node in nodes if not node["ignored"] and "name" in node}
    wanted = {("slider", "Time"), ("combobox", "Speed"), ("button", "Go to live (L)"),
              ("button", "Copy a link to this moment")}
    assert wanted <= names, names
    viewer.press("l")
    viewer.until("LIVE", "document.querySelector('.live.on')")
    viewer.expect_sound()


def hidden(company):
    """A hidden tab stays live. A pause of more than the page's minute frees the uplink, and goes on in place."""
    company.serve(SERVICE | {"channels": {"show": CHANNEL}})
    publish(company)
    viewer = Viewer(company, "chromium")
    viewer.expect_live()
    viewer.press("m")
    hide = ("Object.defineProperty(document, 'hidden', { value: %s, configurable: true }) && "
            "document.dispatchEvent(new Event('visibilitychange'))")
    viewer.page.evaluate(hide % "true" + " && document.querySelector('video').pause()")
    time.sleep(5)
    viewer.page.evaluate(hide % "false")
    viewer.press("m")
    viewer.expect_live()

    viewer.press("k")
    company.wait("the page to leave the stream", lambda: states(company) == ["paused"], seconds=150)
    size = http_bytes(1)
    time.sleep(3)
    assert http_bytes(1) - size < 10_000
    stood = viewer.frames()[-1][0]
    viewer.forget()
    viewer.press("k")
    viewer.expect_start("the long pause", stood)


def gateway(company):
    """A site's gateway serves its own recording, as far back as the viewer's token reaches. The dashboard links to it."""
    channel = CHANNEL | {"to": "udp://10.1.2.2:5004"}
    sites = {"oslo": {"subnets": ["10.1.0.0/16"], "gateway": "https://10.1.2.2:8443/"}}
    company.serve(SERVICE | {"access": "token", "sites": sites, "channels": {"show": channel}})
    company.wait("the key", lambda: '"token-signer": "' in company.log())
    signer = company.log().split('"token-signer": "')[1].split('"')[0]
    own = {"source": "udp://0.0.0.0:5004", "rewind": "1h", "peers": True}
    company.serve({"access": "token", "token-signer": signer, "channels": {"show": own}}, "c1")
    _, start = publish(company)
    wait_for_recording(company, start + 10)
    query = json.loads(company.get("/api/channels/show/link"))["url"].removeprefix("show/")
    since = int(query.split(".")[3])
    wait_for_recording(company, since + 16)
    viewer = Viewer(company, "chromium", query)
    viewer.expect_live()
    company.wait("the site's gateway", lambda: states(company) == ["local"])
    viewer.forget()
    viewer.press("Home")
    company.wait("a replay there", lambda: company.audience("https://10.1.2.2:8443")["pages"][0]["state"] == "replay")
    viewer.wait("the past", lambda: any(shown - own > 8 for own, shown in viewer.frames()))
    assert min(own for own, _ in viewer.frames()) > since - TOLERANCE

    dashboard = company.window("b1", size=(1200, 800))
    dashboard.select().open(f"{GATEWAY}/?token={API_TOKEN}#show")
    company.wait("the spans", lambda: dashboard.evaluate("document.querySelectorAll('#span-rows a').length") == 2)
    assert dashboard.evaluate("document.querySelector('.plot.viewers strong').textContent") != "–"
    dashboard.evaluate("window.open = (url) => window.opened = url; document.querySelector('#span-rows a').click()")
    company.wait("the link", lambda: dashboard.evaluate("window.opened"))
    viewer.open("?" + dashboard.evaluate("window.opened").split("?")[1])
    viewer.wait("the beginning", lambda: any(own < since - 4 for own, _ in viewer.frames()))


def thin(company):
    """Behind two copies of uplink, half of the pages rewind. The others play on, and each refused page is live and told."""
    count = 12
    office.limit(2)
    settings = office.settings(company)
    settings["channels"]["show"] |= {"rewind": "1h"}
    company.serve(settings)
    window = office.open_window(company)
    company.wait("the recording", lambda: any(to - start > 25 for start, to in spans(company)))
    office.recover(company, window, "the start",
                   lambda: [company.join(lambda: window.evaluate("add(1)")) for _ in range(count)])
    window.evaluate("""pages().forEach((page, index) => {
      Object.assign(page, { stood: 0, rewinds: index % 2 == 0 });
      const press = (type) => page.contentDocument.body.dispatchEvent(new KeyboardEvent(type, { key: "Home" }));
      if (page.rewinds) ["keydown", "keyup"].forEach(press);
    })""")
    outcomes = """pages().filter((page) => page.rewinds).map(({ contentDocument: page }) =>
      page.told ||= page.querySelector(".live.on") && page.querySelector(".notice").textContent.includes("no capacity"))"""
    seen = []

    def is_settled():
        seen.append(states(company).count("replay"))
        return sum(map(bool, window.evaluate(outcomes))) + seen[-1] == count // 2

    company.wait("each page to replay or to be told", is_settled)
    deadline = time.monotonic() + 20
    company.wait("twenty seconds", lambda: is_settled() and time.monotonic() > deadline)
    assert max(seen) >= 1, "no page has had a replay"
    stood = window.evaluate("Math.max(...pages().filter((page) => !page.rewinds).map((page) => page.stood))") / 1000
    print(f"{max(seen)} replays have run at once, and {seen[-1]} still do; the others have stood for up to {stood:.1f} s")
    company.expect_timing(stood <= 1, f"a live page has stood for {stood:.1f} s")
    assert "is full" not in company.log(), company.log()
    go_live = "pages().forEach((page) => page.contentDocument.querySelector('.live').click())"
    office.recover(company, window, "all return", lambda: window.evaluate(go_live))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    case = {each.__name__: each for each in (chromium, firefox, click, radio, hidden, gateway, thin)}[sys.argv[2]]
    with Company(sys.argv[1], 1) as opened:
        case(opened)
        opened.stop()
