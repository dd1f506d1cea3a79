#!/usr/bin/env python3
"""Takes each step in a headless Chromium: opens an http:// URL, or waits until a JavaScript expression is true.

Prints "true N" after step N. Ends with status 1, and prints the page's text, when one stays false for a minute.
"""
import argparse
import base64
import importlib
import sys
import tempfile
import time


def look(browser, options):
    target = browser.ask("Target.createTarget", url="about:blank")["targetId"]
    session = browser.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
    width, height = (int(number) for number in options.size.split("x"))
    browser.ask("Emulation.setDeviceMetricsOverride", session, width=width, height=height, deviceScaleFactor=1,
                mobile=width < 600)
    def value(expression):
        return browser.ask("Runtime.evaluate", session, expression=expression)["result"].get("value")

    for number, expression in enumerate(options.steps, start=1):
        if expression.startswith("http://"):
            browser.ask("Page.navigate", session, url=expression)
            continue
        deadline = time.monotonic() + 60
        while value(f"Boolean({expression})") is not True:
            if time.monotonic() > deadline:
                print(f"false: {expression}\n{value('document.body.innerText')}")
                return 1
            time.sleep(0.1)
        print(f"true {number}", flush=True)
    if options.screenshot:
        with open(options.screenshot, "wb") as file:
            file.write(base64.b64decode(browser.ask("Page.captureScreenshot", session)["data"]))
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("steps", nargs="+", metavar="URL|EXPRESSION")
    parser.add_argument("--size", default="1280x900", metavar="WIDTHxHEIGHT")
    parser.add_argument("--screenshot", metavar="FILE", help="write a PNG at the end")
    options = parser.parse_args()
    sys.dont_write_bytecode = True
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        browser = importlib.import_module("watch-page").Browser(folder)
        try:
            return look(browser, options)
        finally:
            browser.process.kill()
            browser.process.wait()


if __name__ == "__main__":
    sys.exit(main())
