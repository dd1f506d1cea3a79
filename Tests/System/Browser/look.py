#!/usr/bin/env python3
"""Takes each step in a headless browser: opens a URL, presses key=KEY, clicks click=SELECTOR, or waits until a
JavaScript expression is true. Expressions can use `probe` of probe.js.

Prints "true N" after expression N. Ends with status 1, and prints the page's text, when one stays false for a minute.
"""
import argparse
import sys
import tempfile
import time

sys.dont_write_bytecode = True
from browsers import Chromium, Firefox  # noqa: E402


def look(browser, options):
    for number, step in enumerate(options.steps, start=1):
        if step.startswith(("http://", "https://", "file://")):
            browser.open(step)
        elif step.startswith("key="):
            browser.press(step.removeprefix("key="))
        elif step.startswith("click="):
            browser.click(step.removeprefix("click="))
        else:
            deadline = time.monotonic() + 60
            while browser.evaluate(f"Boolean({step})") is not True:
                if time.monotonic() > deadline:
                    numbers = browser.evaluate("probe.frames.map(([number]) => number).join(' ')")
                    print(f"false: {step}\n{browser.evaluate('document.body.innerText')}\n{numbers}")
                    return 1
                time.sleep(0.1)
            print(f"true {number}", flush=True)
    if options.screenshot:
        with open(options.screenshot, "wb") as file:
            file.write(browser.screenshot())
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("steps", nargs="+", metavar="STEP")
    parser.add_argument("--browser", choices=["chromium", "firefox"], default="chromium")
    parser.add_argument("--size", default="1280x900", metavar="WIDTHxHEIGHT")
    parser.add_argument("--no-autoplay", action="store_true", help="sound needs a gesture, as it does for users")
    parser.add_argument("--screenshot", metavar="FILE", help="write a PNG at the end")
    options = parser.parse_args()
    width, height = (int(number) for number in options.size.split("x"))
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        browser = (Firefox if options.browser == "firefox" else Chromium)(folder, (width, height), not options.no_autoplay)
        try:
            return look(browser, options)
        finally:
            browser.close()


if __name__ == "__main__":
    sys.exit(main())
