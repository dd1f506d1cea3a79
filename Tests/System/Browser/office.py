#!/usr/bin/env python3
"""Checks one case of an office of pages, in the network of company.py. Run it by `unshare -Urnm`.

  office.py PROGRAM CASE [PAGES]

It prints how long the pages stand still at each fault. Its exit status is as that of forwarding.py.
"""
import json
import os
import signal
import sys
import time

sys.dont_write_bytecode = True
from company import API_TOKEN, GATEWAY, Company, block_udp, shell, uplink_bytes  # noqa: E402

# What one copy of the clip takes on the wire.
COPY_KILOBITS = 560
# One window holds all pages as frames, which two cores can carry. It notes when each last stood still, and for how long.
FRAMES = """{
  window.pages = () => [...document.querySelectorAll("iframe")];
  window.add = (count) => {
    const properties = { src: "/show/", width: 40, height: 24, position: 0, stood: 0, stoodAt: Date.now() };
    while (count--) document.body.append(Object.assign(document.createElement("iframe"), properties));
  };
  let last = Date.now();
  setInterval(() => {
    const now = Date.now();
    if (now - last < 150) return;
    for (const page of pages()) {
      const position = page.contentDocument?.querySelector("video")?.currentTime ?? 0;
      if (position === page.position) Object.assign(page, { stoodAt: now, stood: page.stood + now - last });
      page.position = position;
    }
    last = now;
  }, 200);
}"""


def settings(company, **more):
    path = os.path.join(company.folder, "talk.flv")
    shell("ffmpeg -v error -nostdin -f lavfi -i testsrc2=s=64x36:r=10 -t 300 -c:v libx264 -preset ultrafast -g 20 "
          f"-tune zerolatency -b:v 500k -maxrate 500k -bufsize 125k -x264-params nal-hrd=cbr '{path}'")
    return {"channels": {"show": {"source": path, "peers": True}}} | more


def limit(copies):
    shell("ip link set up1 gso_max_segs 1; "
          f"tc qdisc replace dev up1 root tbf rate {round(copies * COPY_KILOBITS)}kbit burst 16k latency 100ms")


def open_window(company, host="a1"):
    window = company.window(host)
    window.select().open(f"{GATEWAY}/healthz")
    company.wait("the window", lambda: window.evaluate("location.pathname == '/healthz' && !!document.body"))
    window.evaluate(FRAMES)
    return window


def playing_count(window):
    return window.evaluate("pages().filter((page) => Date.now() - page.stoodAt > 4000).length")


def recover(company, window, name, fault, most_copies=1.4):
    """Causes `fault`, and waits until all pages have played for four seconds on at most `most_copies`."""
    window.evaluate("pages().forEach((page) => Object.assign(page, { stood: 0, isOld: true }))")
    fault()
    end = time.time()
    samples = []

    def is_well():
        samples.append((time.time(), uplink_bytes(1)))
        first = next((each for each in reversed(samples) if samples[-1][0] - each[0] >= 4), None)
        if not first or playing_count(window) < window.evaluate("pages().length"):
            return False
        return (samples[-1][1] - first[1]) / 125 / (samples[-1][0] - first[0]) <= most_copies * COPY_KILOBITS

    company.wait(f"all pages to play after: {name}", is_well)
    seconds = max(0, window.evaluate("Math.max(...pages().map((page) => page.stoodAt))") / 1000 - end)
    stood = window.evaluate("Math.max(0, ...pages().filter((page) => page.isOld).map((page) => page.stood))") / 1000
    print(f"{name}: all play after {seconds:.1f} s; those that played have stood for up to {stood:.1f} s", flush=True)


def thin(company, count):
    """On two copies and without `uplink`, the root closes, a crowd joins, the link drops, and the service restarts."""
    limit(2)
    chosen = settings(company)
    service = company.serve(chosen)
    window = open_window(company)
    crowd = count // 3
    numbers = []

    def start():
        numbers.extend(company.join(lambda: window.evaluate("add(1)")) for _ in range(count - crowd + 1))

    def close_root():
        root = next(number for number, page in company.positions().items() if "parent" not in page)
        window.evaluate(f"pages()[{numbers.index(root)}].remove()")

    def drop():
        shell("ip netns exec r1 nft 'add table inet cut; "
              "add chain inet cut c { type filter hook forward priority 0; policy drop; }'")
        time.sleep(2)
        shell("ip netns exec r1 nft delete table inet cut")

    def restart():
        window.evaluate("pages().forEach((page) => page.contentWindow.probe.candidates = [])")
        service.terminate()
        service.wait()
        company.serve(chosen)

    recover(company, window, "the start", start)
    recover(company, window, "the root closes", close_root)
    recover(company, window, "a crowd joins", lambda: window.evaluate(f"add({crowd})"))
    recover(company, window, "the link drops", drop)
    recover(company, window, "the service restarts", restart)
    kept = window.evaluate("pages().filter((page) => page.contentWindow.probe.candidates.length == 0).length")
    company.expect_timing(kept > 0, "no page has kept its links through the restart")
    print(f"{kept} pages have kept their links")
    assert "altered or replayed" not in company.log()


def blocked(company, count):
    """Without UDP, all play on a wide link. On a thin one some go on, and the others and the operator are told."""
    block_udp("a1")
    company.serve(settings(company, sites={"oslo": {"subnets": ["10.1.0.0/16"]}}))
    window = open_window(company)
    recover(company, window, "the start", lambda: window.evaluate(f"add({count})"), most_copies=2 * count)
    limit(4)
    told = "pages().filter((page) => page.contentDocument.querySelector('#word').textContent.includes('is full')).length"
    company.wait("some to play", lambda: playing_count(window) >= 2 and window.evaluate(told) >= count - 4)
    company.wait("the log", lambda: "the uplink of site oslo is full" in company.log())
    company.wait("the trouble", lambda: "site oslo is full" in json.loads(company.get("/api/channels/show"))["trouble"])
    company.wait("the metric", lambda: 'freshet_site_uplink_full{channel="show",site="oslo"} 1' in company.get("/metrics"))
    company.wait("the stalled time", lambda: company.audience()["sites"][0]["stalledMilliseconds"] > 0)


def stepping(company, _):
    """With a GOP of 8 s and two audio tracks, a site steps down together, and up again when its link has recovered."""
    path = os.path.join(company.folder, "talk.ts")
    shell("ffmpeg -v error -nostdin -f lavfi -i testsrc2=s=128x72:r=10 -f lavfi -i sine=r=16000 -map 0 -map 1 -map 1 "
          "-t 300 -c:v libx264 -preset ultrafast -g 80 -tune zerolatency -b:v 480k -maxrate 480k -bufsize 125k "
          f"-x264-params nal-hrd=cbr -c:a aac -aac_coder fast -b:a 16k -pes_payload_size 0 '{path}'")
    limit(2)
    company.serve({"channels": {"show": {"source": path, "peers": True, "renditions": ["36p:100k"]}}})
    window = open_window(company)

    def change(copies, height):
        limit(copies)
        shown = f"pages().every((page) => page.contentDocument.querySelector('video').videoHeight == {height})"
        company.wait(f"{height} lines", lambda: window.evaluate(shown))

    recover(company, window, "the start", lambda: window.evaluate("add(6)"))
    recover(company, window, "the link narrows", lambda: change(0.7, 36), most_copies=0.7)
    recover(company, window, "the link widens", lambda: change(2, 72))
    assert "altered or replayed" not in company.log()


def closed(company, _):
    """The dashboard makes a closed channel's link. That plays without WebSockets, and fits a narrow screen."""
    company.serve(settings(company, access="token", **{"public-url": "https://10.0.1.1:8443"}))
    page = company.window("a1", size=(1200, 800))
    page.select().open(f"{GATEWAY}/?token={API_TOKEN}")
    shown = "document.querySelector('#link-rows span')?.textContent ?? ''"
    company.wait("the link", lambda: page.evaluate(shown).startswith("https://10.0.1.1:8443/show/?token=v2.viewer."))
    assert page.evaluate("document.querySelector('#sections section').id") == "sites"
    link = page.evaluate(shown)
    video = "document.querySelector('.viewer video')"
    page.select().call("Emulation.setDeviceMetricsOverride", width=320, height=568, deviceScaleFactor=1, mobile=False)
    page.select().open(link)
    company.wait("the picture", lambda: page.evaluate(f"{video}?.played.length > 0"))
    assert page.evaluate("[...document.querySelectorAll('button')].every((e) => e.getBoundingClientRect().right <= 320)")
    size = page.evaluate("performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)")
    print(f"the first page load has {size} bytes")
    assert 0 < size < 40_000

    # A proxy that drops the upgrade leaves the same failed handshake.
    without_websocket = "WebSocket = class extends WebSocket { constructor(url) { super(new URL('/healthz', url)); } }"
    without_hls = "HTMLMediaElement.prototype.canPlayType = () => ''"
    for script, files in ((without_websocket, "m3u8|mp4"), (without_hls, "mp4")):
        page.select().call("Page.addScriptToEvaluateOnNewDocument", source=script)
        page.select().open(link)
        plays = f"/[.]({files})[?]/.test({video}?.src) && {video}.getVideoPlaybackQuality().totalVideoFrames > 20"
        company.wait(f"the picture from {files}", lambda plays=plays: page.evaluate(plays))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    case = {each.__name__: each for each in (thin, blocked, stepping, closed)}[sys.argv[2]]
    with Company(sys.argv[1], 1) as opened:
        case(opened, int(sys.argv[3]) if len(sys.argv) > 3 else 12)
        opened.stop()
