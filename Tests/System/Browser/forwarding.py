#!/usr/bin/env python3
"""Checks one case of pages that forward, in the network of company.py. Run it by `unshare -Urnm`.

  forwarding.py PROGRAM CASE

Ends with status 1, and says what it has waited for, when a condition stays false. Ends with status 75 when only timing
checks have failed.
"""
import json
import os
import re
import signal
import sys
import time
from itertools import pairwise

sys.dont_write_bytecode = True
from company import API_TOKEN, GATEWAY, Company, block_udp, http_bytes, shell, uplink_bytes  # noqa: E402

SITES = {"one": {"subnets": ["10.1.0.0/16"]}, "two": {"subnets": ["10.2.0.0/16"]}}


def clip(company):
    """Numbered pictures with a band of noise, at 25 a second and about 700 kbit/s; and a tone."""
    path = os.path.join(company.folder, "show.ts")
    bars = "color=s=16x2:r=25,format=gray,geq=lum='255*mod(floor(N/pow(2,X)),2)',scale=160:44:flags=neighbor,setsar=1"
    shell(f"""ffmpeg -v error -nostdin -f lavfi -i "{bars}[a];color=gray:s=160x46:r=25,format=gray,noise=c0s=60:c0f=t[b];\
        [a][b]vstack,format=yuv420p" -f lavfi -i sine=r=48000 -t 300 -c:v libx264 -preset ultrafast -g 25 -b:v 600k \
        -c:a aac -aac_coder fast -ac 1 -b:a 32k -pes_payload_size 0 '{path}'""")
    return path


def serve(company, sites=SITES, **settings):
    return company.serve({"sites": sites, "channels": {"show": {"source": clip(company), "peers": True} | settings}})


def play(company, pages, count=10):
    """Waits until each page has shown `count` further pictures."""
    for page in pages:
        reads = "window.probe && (probe.frames = [], probe.interval = 100)"
        company.wait("the probe", lambda page=page, reads=reads: page.evaluate(reads))
    for page in pages:
        company.wait(f"pictures on page {page.id}", lambda page=page: page.evaluate(f"probe.hasShown({count})"))
        page.evaluate("probe.interval = undefined")


def fed_by_peers(company, pages):
    """Waits until one of `pages` is a root, and the others are below it. Returns the root."""
    def roots():
        positions = company.positions()
        states = [positions.get(page.id, {}).get("state") for page in pages]
        is_tree = "gateway" in states and states.count("peer") == len(pages) - 1
        return pages[states.index("gateway")] if is_tree else None

    found = []
    company.wait("one root", lambda: found.append(roots()) or found[-1])
    return found[-1]


def copies(company, counters, limit):
    """Expects that in five seconds each of `counters` grows by at most `limit` times the stream's bytes."""
    def sample():
        channel = json.loads(company.get("/api/channels/show"))
        return channel["statistics"]["bytes"], [counter() for counter in counters]

    first, before = sample()
    time.sleep(5)
    last, after = sample()
    ratios = [(end - start) / max(last - first, 1) for start, end in zip(before, after, strict=True)]
    print("copies:", *(f"{ratio:.2f}" for ratio in ratios), flush=True)
    company.expect_timing(max(ratios) <= limit, f"{max(ratios):.2f} copies of the stream, not at most {limit}")


def whole(company, pages):
    """Every page has appended consecutive video fragments, and the same ones as the others."""
    known = {}
    for page in pages:
        fragments = page.evaluate("probe.fragments")
        numbers = [number for number, _ in fragments]
        assert len(numbers) > 50, f"page {page.id}: {numbers}"
        company.expect_consecutive(page, numbers)
        for number, digest in fragments:
            assert known.setdefault(number, digest) == digest, f"page {page.id}: fragment {number} differs"


def sites(company):
    """The first site has only mDNS, and the second needs STUN between its subnets. Then three parents fail."""
    shell("nft add rule inet t out oifname up1 meta l4proto udp drop")
    serve(company)

    def share(site, hosts):
        pages = [company.open(host) for host in hosts]
        fed_by_peers(company, pages)
        play(company, pages)
        copies(company, [lambda: uplink_bytes(site)], 1.5)
        return pages

    # One site at a time: eight pages that play fill two cores, and then parents are late and are rightly left.
    share(2, ("a2", "c2", "a2", "c2"))
    viewers = r'^freshet_site_viewers\{channel="show",site="two",state="peer"\} 3$'
    company.wait("the metric", lambda: re.search(viewers, company.get("/metrics"), re.M))
    for host in ("a2", "c2"):
        company.browsers[host, "chromium"].close()
    one = share(1, ("a1", "b1", "a1", "b1"))
    assert one[1].evaluate("probe.candidates.length > 0 && probe.candidates.every((text) => text.includes('.local '))")

    one += [company.open(host) for host in ("a1", "b1")]
    forger = fed_by_peers(company, one)
    forger.evaluate("probe.alters = true")
    company.wait("the report", lambda: "reports an altered or replayed chunk from the page at 10.1.1." in company.log())
    frozen = fed_by_peers(company, one)
    assert frozen is not forger and all(each.get("parent") != forger.id for each in company.positions().values())
    frozen.select().freeze()
    one.remove(frozen)
    closed = fed_by_peers(company, one)
    closed.select().close_page()
    one.remove(closed)
    fed_by_peers(company, one)
    play(company, one)
    whole(company, one)

    dashboard = company.window("a1")
    dashboard.select().open(f"{GATEWAY}/?token={API_TOKEN}")
    shown = "/one\\s+\\d\\s+\\d+ %\\s+\\d+ ms.*1 reported/.test(document.body.innerText)"
    # The page updates only the sections that are in sight.
    shown = f"(document.getElementById('sites')?.scrollIntoView(), {shown})"
    company.wait("the dashboard", lambda: dashboard.evaluate(f"{shown} && document.querySelectorAll('g.page').length >= 4"))


def blocked(company):
    """No UDP in the first site, and no peers in the second; then the switch, and a reload that allows them."""
    for host in ("a1", "b1"):
        block_udp(host)
    settings = {"sites": SITES | {"two": SITES["two"] | {"peers": False}},
                "channels": {"show": {"source": clip(company), "peers": True}}}
    service = company.serve(settings)
    pages = [company.open(host) for host in ("a1", "b1", "a1", "a2", "a2")]

    def states():
        return [each["state"] for _, each in sorted(company.positions().items())]

    company.wait("the reasons", lambda: states() == ["unreachable"] * 3 + ["disabled"] * 2)
    play(company, pages)
    whole(company, pages)
    switch = "document.querySelector('.share')"
    assert pages[3].evaluate(f"{switch}.hidden && probe.candidates.length == 0")

    company.write(settings | {"sites": SITES})
    service.send_signal(signal.SIGHUP)
    root = fed_by_peers(company, pages[3:])
    assert root.evaluate(f"!{switch}.hidden && {switch}.ariaChecked == 'true' && {switch}.textContent.includes('Sharing')")
    root.select().click(".share")
    company.wait("the switch", lambda: sorted(states()[3:]) == ["declined", "gateway"])
    play(company, pages[3:])
    whole(company, pages[3:])
    company.join(lambda: root.select().call("Page.reload"))
    assert states()[-1] == "declined"


def firefox(company):
    """Firefox takes the stream from Chromium, and then Chromium from Firefox."""
    serve(company)
    first, fox = company.open("a1"), company.open("b1", "firefox")

    def takes_from(child, parent):
        company.wait("the link", lambda: company.positions()[child.id].get("parent") == parent.id)
        fed_by_peers(company, [child, parent])
        play(company, [child, parent])
        copies(company, [lambda: http_bytes(1)], 1.5)
        whole(company, [child, parent])

    takes_from(fox, first)
    second = company.window("a1")
    first.select().close_page()
    company.wait("the departure", lambda: first.id not in company.positions())
    second.id = company.join(lambda: second.select().open(f"{GATEWAY}/show/"))
    takes_from(second, fox)


def sizes(company):
    """A looped list changes its size every 100 pictures. No page restarts, whatever its place, browser and delay."""
    paths = []
    for index, size in enumerate(("160:90", "256:144", "96:96")):
        paths.append(os.path.join(company.folder, f"{index}.mp4"))
        bars = f"color=s=16x2:r=25,format=gray,geq=lum='255*mod(floor((N+{100 * index})/pow(2,X)),2)'"
        shell(f"""ffmpeg -v error -nostdin -f lavfi -i "{bars},scale={size}:flags=neighbor,setsar=1,format=yuv420p" \
            -f lavfi -i sine=r=48000 -t 4 -c:v libx264 -preset veryfast -g 25 -c:a aac -ac 1 '{paths[-1]}'""")
    company.serve({"sites": SITES, "channels": {"show": {"source": paths, "loop": True, "peers": True}}})
    pages = [company.open("a1"), company.open("a1", query="?delay=3000"), company.open("b1", "firefox")]
    fed_by_peers(company, pages)
    play(company, pages)
    for page in pages:
        page.evaluate("""probe.frames = [], probe.interval = 0, probe.events = [], ["resize", "emptied"].forEach((name) =>
            document.querySelector("video").addEventListener(name, () => probe.events.push(name)))""")
    for page in pages:
        company.wait("four changes", lambda page=page: page.evaluate("probe.events.length > 4"))
        events, frames = page.evaluate("[probe.events, probe.frames]")
        assert set(events) == {"resize"}, f"page {page.id} has restarted: {events}"
        step = max((later[0] - earlier[0]) % 300 for earlier, later in pairwise(frames))
        pause = max(later[1] - earlier[1] for earlier, later in pairwise(frames))
        print(f"page {page.id}: at most {step} pictures and {pause:.0f} ms between two that were read", flush=True)
        company.expect_timing(step <= 12 and pause <= 500, f"page {page.id} has skipped or paused")
    fed_by_peers(company, pages)


def gateway(company):
    """The first site has a gateway of its own, which a signed multicast stream feeds. The channel needs a token."""
    local = "https://10.1.1.1:8443"
    key = os.path.join(company.folder, "show.key")
    company.start(["keys", key]).wait()
    serve(company, SITES | {"one": SITES["one"] | {"gateway": local}}, access="token", tree=True, listen=":7400", sign=key,
          to="rtp://239.77.1.1:5004?interface=up1")
    company.wait("the tree", lambda: "join" in json.loads(company.get("/api/channels/show")))
    join = re.sub(r"//[^/]*/", "//10.0.0.1:7400/", json.loads(company.get("/api/channels/show"))["join"])
    path = os.path.join(company.folder, "token")
    token = shell(f"XDG_STATE_HOME='{company.folder}' '{company.program}' token --service '{company.folder}/None.json5' "
                  f"--stream show 2>/dev/null | tee '{path}'").strip()
    channel = {"source": join, "token-file": path, "latency": 500, "peers": True}
    signer = re.search(r'"token-signer": "(.*)"', company.log())[1]
    settings = {"access": "token", "token-signer": signer, "channels": {"show": channel}}
    service = company.serve(settings, "r1")

    def member():
        return json.loads(company.get("/api/channels/show", local))

    company.wait("multicast", lambda: member()["state"] == "running" and member()["statistics"].get("receivedByGroup"))
    pages = [company.open(host, query=f"?token={token}") for host in ("a1", "b1")]

    def states(url):
        return sorted(each["state"] for each in company.audience(url)["pages"])

    company.wait("peers there", lambda: states(local) == ["gateway", "peer"] and states(GATEWAY) == ["local"] * 2)
    play(company, pages)
    copies(company, [lambda: http_bytes(1)], 0.05)
    company.expect_timing(company.audience()["sites"][0]["gatewayBytes"] == 0, "a page has left its site's gateway")
    service.kill()
    fed_by_peers(company, pages)
    fallbacks = company.audience()["sites"][0]["fallbacks"]
    assert fallbacks >= 2
    company.expect_timing(fallbacks == 2, f"{fallbacks} fallbacks of two pages")
    play(company, pages, 20)
    # A gateway that has a copy of the first service's key needs no setting.
    shell(f"cp '{company.folder}/freshet/coordinator.pem' '{company.folder}/r1/freshet/'")
    company.serve(settings | {"token-signer": None}, "r1")
    company.wait("the return", lambda: states(GATEWAY) == ["local"] * 2)
    play(company, pages)


def waiting(company):
    """By IPv6, pages of `watch --peers` link below a hidden tab before the stream begins, and again after a restart."""
    shell("ip addr add fd00::1/64 dev up1 nodad; ip route add fd01::/64 via fd00::2\n"
          "ip netns exec r1 sh -c 'echo 1 > /proc/sys/net/ipv6/conf/all/forwarding'\n"
          "ip -n r1 addr add fd00::2/64 dev wan nodad; ip -n r1 addr add fd01::1/64 dev lan1 nodad\n"
          + "".join(f"ip -n {host} addr add fd01::{host}/64 dev e0 nodad; ip -n {host} route add default via fd01::1\n"
                    f"ip -n {host} addr flush dev e0 to 10.0.0.0/8\n" for host in ("a1", "b1")))
    company.audience = lambda: json.loads(company.get("/stats.json"))
    words = ["watch", "rtp://127.0.0.1:5004", "--stay", "--out", "https://[::]:8443", "--peers",
             "--tls-certificate", company.pem, "--tls-key", company.pem]
    watch = company.start(words)
    company.wait("the server", lambda: "watch at" in company.log())
    pages = [company.window(host) for host in ("a1", "b1", "b1")]
    for page in pages:
        page.id = company.join(lambda page=page: page.select().open("https://[fd00::1]:8443/"))
    assert fed_by_peers(company, pages) is pages[0]
    pages[0].select().hide()
    company.wait("a hidden tab", lambda: pages[0].evaluate("document.hidden"))
    company.start(["send", clip(company), "--to", "rtp://127.0.0.1:5004"])
    play(company, pages[1:], 25)
    whole(company, pages[1:])
    company.wait("peers' bytes", lambda: (site := company.audience()["sites"][0])["peerBytes"] > 1.5 * site["gatewayBytes"])
    assert company.audience()["sites"][0]["name"] == "fd01::/64"
    watch.kill()
    watch.wait()
    company.start(words)
    company.wait("the server", lambda: company.log().count("watch at") == 2)
    fed_by_peers(company, pages)
    play(company, pages[1:])


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    case = {each.__name__: each for each in (sites, blocked, firefox, sizes, gateway, waiting)}[sys.argv[2]]
    with Company(sys.argv[1], 2) as opened:
        case(opened)
        opened.stop()
