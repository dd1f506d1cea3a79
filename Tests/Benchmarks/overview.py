"""Measures how long the dashboard takes to show a service of 1,000 channels, in Chromium.

  scripts/bench overview
  --repeats N (default 5)

The channels are on demand, and three have failed. The time runs from the navigation until those three are on the screen.
"""
import statistics
import time

from dashboard import BROKEN, URL, Dashboard, set_up_network
from harness.build import freshet_program
from harness.options import parse_options
from harness.startup import prepare


def main(words: list[str]) -> int:
    options = parse_options("overview", {"repeats": 5}, words, __doc__)
    prepare()
    set_up_network()
    times = []
    with Dashboard(freshet_program()) as page:
        page.start()
        page.connect().close()
        for _ in range(options["repeats"]):
            page.browser.open("about:blank")
            page.expect("location.href == 'about:blank'")
            began = time.monotonic()
            page.browser.open(URL)
            page.expect(*(f"isSeen('.troubled a[href=\"#{name}\"]')" for name in BROKEN))
            times.append(time.monotonic() - began)
    print(f"1,000 channels are shown after {statistics.median(times):.2f} s (median; at most {max(times):.2f})")
    return 0
