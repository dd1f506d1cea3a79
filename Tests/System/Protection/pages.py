#!/usr/bin/env python3
"""Checks the viewer's page in Chromium, behind a login at nginx and on a phone. usage: pages.py PROGRAM [CASE...]"""

import pathlib
import re
import sys

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).parent.parent / "Browser"))
from browsers import Chromium  # noqa: E402
from live import URL, main  # noqa: E402
from service import API_TOKEN  # noqa: E402

# Port 8000 has a login and does not pass the Host header on, 8001 has none, and 8002 is another origin.
NGINX = """
daemon off; master_process off; user root; pid nginx.pid; events {}
http {
    access_log off; default_type text/html; proxy_http_version 1.1; proxy_buffering off;
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection; proxy_set_header Cookie "";
    proxy_set_header X-Forwarded-For $remote_addr;
    server {
        listen 127.0.0.1:8000; absolute_redirect off;
        location /login { add_header Set-Cookie login=valid; return 302 /c/; }
        location / { if ($cookie_login != valid) { return 302 /login; } proxy_pass http://127.0.0.1:8080; }
    }
    server { listen 127.0.0.1:8001; location / { proxy_pass http://127.0.0.1:8080; } }
    server { listen 127.0.0.1:8002; return 200 "<title>other</title>"; }
}
"""
CONNECT = """
async function connect(base) {
  const status = await fetch(`http://${base}?status=1`, { credentials: "include" })
    .catch(() => fetch(`http://${base}?status=1`)).then((response) => response.json()).catch(() => ({}));
  const socket = new WebSocket(`ws://${base}?ticket=${status.ticket}`);
  return new Promise((resolve) => {
    socket.onmessage = () => resolve("read");
    socket.onclose = () => resolve("refused");
  });
}
Promise.all([8000, 8001].map((port) => connect(`127.0.0.1:${port}/c/live`))).then((found) => window.outcome = found.join());
"""
REFUSE_AUTOPLAY = """
let hasTapped = false;
addEventListener("pointerdown", () => hasTapped = true, true);
const play = HTMLMediaElement.prototype.play;
HTMLMediaElement.prototype.play = function () {
  return hasTapped ? play.call(this) : Promise.reject(new DOMException("no gesture", "NotAllowedError"));
};
"""
VIDEO = "document.querySelector('video')"


def begin(live, size, autoplay=True, **settings):
    live.clip("show.ts", "red", 20, "sine=r=48000")
    live.serve({"channels": {"c": {"source": "show.ts", "loop": True} | settings}})
    browser = Chromium(str(live.folder / "profile"), size, autoplay)
    live.callback(browser.close)
    return browser


def await_playback(live, browser):
    live.wait("the video", lambda: browser.evaluate(f"{VIDEO}?.readyState > 2"))
    goal = browser.evaluate(f"{VIDEO}.currentTime") + 1
    live.wait("playback", lambda: browser.evaluate(f"{VIDEO}.currentTime > {goal} && {VIDEO}.src.startsWith('blob:')"))


def await_button(live, browser, name):
    live.wait(f"the button {name}", lambda: browser.evaluate(f"document.querySelector('.{name}')?.checkVisibility()"))


def behind_a_login(live):
    browser = begin(live, (800, 450))
    (live.folder / "nginx.conf").write_text(NGINX)
    live.start("nginx", "-e", "stderr", "-p", str(live.folder), "-c", "nginx.conf")
    live.wait("nginx", lambda: live.run("curl", "-s", "http://127.0.0.1:8002/").returncode == 0)
    browser.open("http://127.0.0.1:8000/c/")
    await_playback(live, browser)

    browser.call("Network.clearBrowserCookies")
    assert live.request("/api/channels/c/viewers/1", "DELETE", token=API_TOKEN)[0] == 204
    await_button(live, browser, "login")
    browser.click(".login")
    live.wait("the new page", lambda: browser.evaluate("document.querySelector('.login')?.hidden"))
    await_playback(live, browser)

    browser.open("http://127.0.0.1:8002/")
    live.wait("the other page", lambda: browser.evaluate("document.title == 'other'"))
    browser.evaluate(CONNECT)
    assert live.wait("its sockets", lambda: browser.evaluate("window.outcome")) == "refused,read"
    live.wait("no viewer", lambda: browser.open("http://127.0.0.1:8002/") or live.channel("c")["clients"] == 0)
    before = live.channel("c")["bytesOut"]
    frame = "Object.assign(document.createElement('iframe'), { src: 'http://127.0.0.1:8000/c/' })"
    live.wait("the frame", lambda: browser.evaluate(f"frames.length || !!document.body.appendChild({frame})"))
    live.wait("the embedded page", lambda: live.channel("c")["bytesOut"] > before + 50_000)


def on_a_phone(live):
    browser = begin(live, (390, 600), autoplay=False)
    browser.open(f"{URL}/c/")
    await_button(live, browser, "unmute")
    await_playback(live, browser)
    assert browser.evaluate("document.querySelector('.unmute').getBoundingClientRect().bottom") < 100

    browser.call("Page.addScriptToEvaluateOnNewDocument", source=REFUSE_AUTOPLAY)
    browser.open(f"{URL}/c/")
    await_button(live, browser, "start")
    assert browser.evaluate("document.elementFromPoint(195, 300).textContent") == "Play"
    browser.click(".start")
    await_playback(live, browser)
    assert browser.evaluate(f"!{VIDEO}.muted && document.querySelector('.start').hidden")


def opening_with_peers(live):
    def sites():
        return live.request("/api/channels/c/sites", token=API_TOKEN)[1].decode()

    # WebRTC does not use the loopback interface.
    made = live.run("sh", "-ec", """
        ip link add lan0 type veth peer name lan1; ip address add 10.0.0.1/24 dev lan0
        ip link set lan0 up; ip link set lan1 up
        ip route add default via 10.0.0.2; ip route replace 224.0.0.0/4 dev lan0""")
    assert made.returncode == 0, made.stderr
    live.wait("the link's addresses", lambda: not live.run("ip", "-6", "address", "show", "tentative").stdout)
    browser = begin(live, (480, 270), access="token", peers=True)
    pages = [browser.page, browser.add_page()]
    sources = {}
    for page in pages:
        browser.page = page
        browser.open(f"{URL}/c/?token={API_TOKEN}")
        await_playback(live, browser)
        sources[page] = browser.evaluate(f"{VIDEO}.src")
    live.wait("a page with a parent", lambda: re.search(r'"parent":\d', sites()))
    live.change("c", {"access": "open"})
    for page, source in sources.items():
        browser.page = page
        live.wait("a new run", lambda source=source: browser.evaluate(f"{VIDEO}.src") != source)
        await_playback(live, browser)
    browser.add_page()
    browser.open(f"{URL}/c/")
    await_playback(live, browser)
    live.wait("a page with a parent", lambda: re.search(r'"parent":\d', sites()))
    assert "altered or replayed" not in (live.folder / "log").read_text()


if __name__ == "__main__":
    sys.exit(main([behind_a_login, on_a_phone, opening_with_peers]))
