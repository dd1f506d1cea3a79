"""Measures pages that forward to each other in one site, in Chromium.

  scripts/bench peers
  --pages N (that play, default 3)   --light N (that only verify and forward, default 50)   --seconds S (default 120)
  --rate N (frames a second, default 8)   --kilobits N (default 200)   --sound on|off (default off)

FFmpeg encodes as for `scripts/bench browser`; the defaults are what two cores forward 50 times.
The pages that play join last, so they are deepest. In the second half,
a light page with children ends every 10 s, in turn closed and frozen, and a new one joins.

Exit status 1 below 95 % from peers, above 20 ms a level or 1 s to the screen, and at a stall. One copy must come from
the gateway, so 95 % takes more than 20 pages.
"""
import statistics
import time
from functools import partial
from typing import Any

from company import GATEWAY, Company, Page
from harness.build import freshet_program
from harness.encoder import HEIGHT, WIDTH, Encoder
from harness.options import Options, parse_options, usage_error
from harness.report import describe_delays
from harness.startup import prepare

# The page's own modules without its player. Each notes how long after the gateway's time its chunks come.
LIGHT = """import("/assets/delivery.js").then(({ Delivery }) => {
  const ignore = () => {}, page = { delays: [] };
  page.delivery = new Delivery(() => `${location.origin}/show/live`, true, {
    connected: () => page.delivery.request({ type: "play" }), disconnected: ignore, status: ignore, run: ignore,
    chunk: ({ gatewayTime: time }) => time && page.delays.push(performance.now() - 1000 * page.delivery.toLocal(time)),
    quality: ignore, report: () => ({ stalls: 0 }),
  });
  (window.light ??= []).push(page);
})"""
LIGHTS_PER_WINDOW = 5


def depth(positions: dict[int, Any], number: int) -> int:
    return 0 if "parent" not in positions[number] else 1 + depth(positions, positions[number]["parent"])


def open_window(company: Company) -> Page:
    window = company.window("b1")
    window.select().open(f"{GATEWAY}/healthz")
    company.wait("the window", lambda: window.evaluate("location.pathname == '/healthz'"))
    return window


def totals(company: Company) -> tuple[int, int]:
    site = company.audience()["sites"][0]
    return site["peerBytes"], site["gatewayBytes"]


def report(company: Company, name: str, pages: list[Page], encoder: Encoder, before: tuple[int, int]) -> bool:
    """Prints what has happened since `before`, and returns whether it misses."""
    from_peers, from_gateway = (end - start for start, end in zip(before, totals(company), strict=True))
    share = 100 * from_peers / (from_peers + from_gateway)
    frames = [frame for page in pages for frame in page.evaluate("probe.frames.splice(0)")]
    delays = [shown - encoder.entries[number] for number, shown in frames]
    stalls = sum(len(page.evaluate("probe.stalls.splice(0)")) for page in pages)
    print(f"{name}: {share:.1f} % from peers; to the screen: {describe_delays(delays)}; {stalls} stalls", flush=True)
    return share < 95 or statistics.median(delays) > 1000 or stalls > 0


def measure(company: Company, encoder: Encoder, options: Options) -> bool:
    # The oldest pages, which will end, have a window each.
    victim_count = int(options["seconds"]) // 20
    places = [0] * victim_count + [index % LIGHTS_PER_WINDOW for index in range(options["light"] - victim_count)]
    windows = [open_window(company) for place in places if place == 0]
    pages = [company.window("a1", size=(WIDTH, HEIGHT)) for _ in range(options["pages"])]
    lights: dict[int, tuple[Page, int]] = {}
    for place in places:
        if place == 0:
            window = windows.pop()
        lights[company.join(partial(window.evaluate, LIGHT))] = (window, place)
        time.sleep(0.5)
    for page in pages:
        page.id = company.join(partial(page.select().open, f"{GATEWAY}/show/"))
    time.sleep(15)
    for page in pages:
        page.evaluate("(probe.interval = 500, probe.stalls = [])")
    before = totals(company)
    time.sleep(options["seconds"] / 2)
    is_missed = report(company, "steady", pages, encoder, before)
    positions = company.positions()
    levels: dict[int, list[float]] = {}
    for number, (window, place) in lights.items():
        levels.setdefault(depth(positions, number), []).extend(window.evaluate(f"light[{place}].delays.slice(-1000)"))
    for level, delays in sorted(levels.items()):
        print(f"  level {level}: {describe_delays(delays)} after the gateway")
    step = (statistics.median(levels[max(levels)]) - statistics.median(levels[min(levels)])) / max(len(levels) - 1, 1)
    print(f"  {step:.1f} ms a level; the pages that play are at {[depth(positions, page.id) for page in pages]}")
    before = totals(company)
    for turn, number in enumerate(sorted(lights)[:victim_count]):
        browser = lights[number][0].select()
        (browser.freeze if turn % 2 else browser.close_page)()
        window.evaluate(LIGHT)
        time.sleep(10)
    return report(company, "parents fail", pages, encoder, before) or is_missed or step > 20


def main(words: list[str]) -> int:
    defaults = {"pages": 3, "light": 50, "seconds": 120.0, "rate": 8, "kilobits": 200, "sound": "off"}
    options = parse_options("peers", defaults, words, __doc__)
    if options["seconds"] < 20:
        usage_error("bench peers: --seconds must be 20 or more, so that a parent can fail")
    prepare(private_mounts=True)
    with Company(freshet_program(), 1) as company:
        channel = {"source": "publish", "publish-key": "bench-key", "peers": True}
        company.serve({"publish": {"rtmp": 1935}, "channels": {"show": channel}})
        encoder = Encoder("rtmp", options["kilobits"], options["rate"], options["sound"] == "on")
        company.callback(encoder.process.kill)
        is_missed = measure(company, encoder, options)
    return int(is_missed)
