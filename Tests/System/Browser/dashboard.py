#!/usr/bin/env python3
"""Operates a service of 1,000 channels through its dashboard, in Chromium. Run it by `unshare -Urn`.

  dashboard.py PROGRAM

Ends with status 1, and says what it has waited for, when a condition stays false.
"""
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress

sys.dont_write_bytecode = True
from browsers import Chromium  # noqa: E402
from company import shell  # noqa: E402

# Browsers give no clipboard API to plain HTTP from an address such as this.
HOST = "10.0.0.1"
URL = f"http://{HOST}:8080/"
TOKEN = "api-token"
BROKEN = ["c400", "c700", "c1000"]
TITLE = "<img src=x> Lobby & \"hall\""
CLIP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../media/clip.ts")
HELPERS = """
window.$ = (selector) => document.querySelector(selector);
window.text = (selector) => $(selector)?.innerText ?? "";
window.names = () => [...document.querySelectorAll("#list a")].map((link) => link.hash.slice(1)).join(" ");
window.isSeen = (selector) => {
  const element = $(selector), box = element?.getBoundingClientRect();
  return element?.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2));
};
window.requests = [];
window.fetch = ((fetch) => (path, options) => (requests.push(path), fetch(path, options)))(window.fetch);
"""


def set_up_network():
    shell(f"ip link set lo up multicast on; ip addr add {HOST}/32 dev lo; ip route add 224.0.0.0/4 dev lo")


class Dashboard(ExitStack):
    """A service and a browser, which end when it is left."""

    def __init__(self, program):
        super().__init__()
        self.program = program
        self.folder = self.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        channels = {f"c{n}": {"source": f"rtp://239.77.1.1:{5000 + 2 * n}", "title": f"Studio {n}", "on-demand": True}
                    for n in range(1, 1001)}
        channels |= {name: {"source": f"missing-{name}.ts"} for name in BROKEN}
        channels["c850"] = {"source": CLIP, "loop": True, "title": "Evening News"}
        channels["c999"] = {"source": f"udp://{HOST}:5004", "record": "kept.ts", "title": "Kept"}
        with open(os.path.join(self.folder, "service.json5"), "w") as file:
            json.dump({"listen": f"{HOST}:8080", "api": {"token": TOKEN}, "channels": channels}, file)

    def start(self):
        self.serve()
        self.browser = Chromium(os.path.join(self.folder, "profile"), (1440, 900))
        self.callback(self.browser.close)
        self.browser.call("Page.addScriptToEvaluateOnNewDocument", source=HELPERS)

    def serve(self):
        with open(os.path.join(self.folder, "log"), "a") as log:
            self.service = subprocess.Popen(
                [self.program, "serve", "service.json5"], cwd=self.folder, stdin=subprocess.DEVNULL, stderr=log,
                env=os.environ | {"XDG_STATE_HOME": self.folder})
        self.callback(self.service.wait)
        self.callback(self.service.kill)

    def connect(self):
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline and self.service.poll() is None:
            with suppress(ConnectionRefusedError):
                return self.enter_context(socket.create_connection((HOST, 8080), timeout=60))
            time.sleep(0.1)
        self.fail("the service does not listen")

    def fail(self, what):
        with open(os.path.join(self.folder, "log")) as log:
            raise SystemExit(f"{what}\n{self.browser.evaluate('document.body.innerText')}\n{log.read()[-2000:]}")

    def expect(self, *conditions):
        for condition in conditions:
            deadline = time.monotonic() + 60
            while self.browser.evaluate(f"Boolean({condition})") is not True:
                if time.monotonic() > deadline:
                    self.fail(f"false: {condition}")
                time.sleep(0.05)

    def click(self, selector):
        quoted = json.dumps(selector)
        self.expect(f"($({quoted}).scrollIntoView({{block: 'nearest'}}), isSeen({quoted}))")
        self.browser.click(selector)

    def type(self, selector, text):
        self.browser.evaluate(f"(field => (field.focus(), field.select()))($({json.dumps(selector)}))")
        self.browser.call("Input.insertText", text=text)

    def submit(self, **fields):
        self.expect("$('dialog[open]')")
        for name, text in fields.items():
            self.type(f"dialog[open] [name={name}]", text)
        self.click("dialog[open] [type=submit]")

    def resize(self, width, height):
        self.browser.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                          mobile=False)
        self.expect(f"innerWidth == {width}")


def trouble_first(page):
    """The three broken channels and the panel are on the first screen, of a phone too."""
    page.connect().close()
    page.browser.open(URL)
    for size in ((390, 844), (1440, 900)):
        page.resize(*size)
        page.expect(*(f"isSeen('.troubled a[href=\"#{name}\"]')" for name in BROKEN), "isSeen('#title')",
                    "document.documentElement.scrollWidth <= innerWidth")
    page.expect("/1,000 channels\\s+3 in trouble/.test(text('#counts'))", "text('#error').includes('missing-c')",
                "text('#log').includes('missing-c')", "!isSeen('#add') && !isSeen('#edit') && isSeen('#use-token')")
    page.click("#pager [aria-label='Next page']")
    page.expect("text('#pager').includes('101–200 of 1,000') && names().startsWith('c98 ')")
    page.click("[data-filter=trouble]")
    page.expect(f"names().split(' ').sort().join() == '{','.join(sorted(BROKEN))}'")
    page.click("[data-filter=trouble]")
    page.click("[data-sort=bitRate]")
    page.expect("names().startsWith('c850 ')")


def search(page):
    """The keyboard finds a channel by its title, the focus stays over updates, the log is not read while it is
    out of sight, and a link can be copied."""
    page.resize(1440, 600)
    page.browser.press("/")
    page.browser.call("Input.insertText", text="evening news")
    page.browser.press("Enter")
    page.expect("names() == 'c850' && text('#title') == 'Evening News'", "requests.splice(0)",
                "requests.filter(path => path.includes('overview')).length >= 2", "document.activeElement.hash == '#c850'",
                "requests.every(path => /overview.search=evening|channels.c850/.test(path) && !path.endsWith('log'))")
    page.click("#link-rows button")
    page.expect("!navigator.clipboard && text('#link-rows button') == 'Copied'", f"getSelection() == '{URL}c850/'")


def change(page):
    """A channel is added, but not over another or with a mistake; then it is edited and restarted."""
    page.click("#use-token")
    page.type("#token", TOKEN)
    page.submit()
    page.click("#add")
    page.submit(name="c1", title="Lobby", source="rtp://239.77.9.1:5004")
    page.expect("text('#editor .alert').includes('already')")
    page.submit(name="lobby", other='{"latenzy": 500}')
    page.expect("text('#editor .alert').includes('latenzy')")
    page.submit(other='{"latency": 500}')
    page.expect("text('#title') == 'Lobby' && location.hash == '#lobby'")
    page.click("#edit")
    page.submit(title=TITLE)
    page.expect(f"text('#title') == {json.dumps(TITLE)} && !document.images.length")
    page.click("#remove")
    page.expect("$('dialog[open]')")
    page.browser.call("Input.dispatchKeyEvent", type="rawKeyDown", key="Escape", windowsVirtualKeyCode=27)
    page.expect("document.activeElement.id == 'remove'")
    page.click("#restart")
    page.submit()
    page.expect("!$('dialog[open]')")


def disconnect(page):
    """A viewer's connection ends by its button."""
    viewer = page.connect()
    viewer.sendall(b"GET /c850/stream.ts HTTP/1.1\r\nHost: freshet\r\n\r\n")
    assert viewer.recv(4096).startswith(b"HTTP/1.1 200")
    page.browser.evaluate("location.hash = 'c850'")
    page.expect("text('#title') == 'Evening News' && text('#viewer-rows tr').includes('MPEG-TS')")
    page.click("#viewer-rows button")
    deadline = time.monotonic() + 60
    with suppress(ConnectionResetError):
        while viewer.recv(1 << 16):
            assert time.monotonic() < deadline, "the viewer is still connected"


def gaps(page):
    """A recording is called whole until packets are lost."""
    with open(CLIP, "rb") as file:
        stream = file.read()
    page.browser.evaluate("location.hash = 'c999'")
    page.expect("text('#title') == 'Kept' && text('#gap-summary') == 'The recording is whole.'")
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        for number, offset in enumerate(range(0, len(stream), 1316)):
            if not 100 <= number < 110:
                link.sendto(stream[offset:offset + 1316], (HOST, 5004))
                time.sleep(0.005)
    page.expect("text('#gap-summary').startsWith('1 gap') && text('#gap-list').includes('Packets were lost.')")


def survive(page):
    """The page says that the service is away, and shows the added channel when it is back. Then that is removed."""
    page.service.kill()
    page.service.wait()
    page.expect("text('#trouble').includes('cannot be reached')")
    page.serve()
    page.expect("$('#trouble').hidden", "text('#counts').includes('1,001 channels')")
    page.type("#search", "lobby &")
    page.expect(f"text('#list a') == {json.dumps(TITLE)}")
    page.click("#list a")
    page.expect("text('#facts').includes('239.77.9.1')")
    page.click("#remove")
    page.submit()
    page.expect("isSeen('#show-all') && text('#counts').includes('1,000 channels')")
    page.type("#search", "Studio 1")
    page.expect("text('#list a') == 'Studio 1'")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    set_up_network()
    with Dashboard(os.path.abspath(sys.argv[1])) as opened:
        opened.start()
        for step in (trouble_first, search, change, disconnect, survive, gaps):
            step(opened)
