"""Measures how long the dashboard takes to show a service of 1,000 channels, in Chromium.

  scripts/bench overview
  --repeats N (default 5)

The channels are on demand, and three have failed. The time runs from the navigation until those three are on the screen.
"""
import ctypes
import os
import statistics
import sys
import time
from types import ModuleType

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "System", "Browser"))
from dashboard import BROKEN, URL, Dashboard, set_up_network  # noqa: E402

CLONE_NEWNET = 0x40000000


def main(tools: ModuleType, words: list[str]) -> int:
    options = tools.options_of("overview", {"repeats": 5}, words, __doc__)
    if options is None:
        return 0
    tools.enter_namespace(["overview"] + words)
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "unshare")
    set_up_network()
    times = []
    with Dashboard(tools.FRESHET) as page:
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
