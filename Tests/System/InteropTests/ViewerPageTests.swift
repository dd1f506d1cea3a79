import Foundation
import TestSupport
import Testing

/// The viewer's page in Chromium and Firefox. `Tests/System/Browser/look.py` takes the steps.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct ViewerPageTests {
    private static let page = "http://127.0.0.1:8080"
    private static let video = "document.querySelector('video')"
    private static let readsFrames = "(probe.interval = 100)"
    private static let isAudible = "probe.loudness() > 0.05"
    private static let saysNothing = "document.getElementById('word').textContent == ''"
    private static let h264 = "-c:v libx264 -preset ultrafast -x264-params bframes=2:b-adapt=0"

    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    private func says(_ words: String) -> String {
        "document.getElementById('word').textContent.includes('\(words)')"
    }

    /// A clip of a tone and 25 pictures a second, which show their numbers from `first` on as `probe.js` reads them.
    private func clip(_ name: String, seconds: Int = 90, first: Int = 0, _ coding: String) async throws
        -> String
    {
        let bars = "color=s=16x2:r=25,format=gray,geq=lum='255*mod(floor((N+\(first))/pow(2,X)),2)'"
        let sources = ["-f", "lavfi", "-i", "\(bars),scale=160:90:flags=neighbor,setsar=1,format=yuv420p"]
        let rest = "-f lavfi -i sine=r=48000 -t \(seconds) -g 25 -aac_coder fast \(coding)".split(
            separator: " ")
        let made = try await run(
            "ffmpeg", ["-nostdin"] + sources + rest.map(String.init) + [scratch.file(name)], within: 60)
        try #require(made.status == 0, "\(made)")
        return scratch.file(name)
    }

    private func serve(_ members: String, in network: Namespace) async throws -> Running {
        try "{ \(members) }".write(toFile: scratch.file("service.json5"), atomically: true, encoding: .utf8)
        let service = try network.start(
            "env", ["XDG_STATE_HOME=\(scratch.path)", Freshet.path, "serve", scratch.file("service.json5")])
        try await wait(for: "the service: \(service.errors)", within: 30) {
            service.errors.contains("serving at")
        }
        return service
    }

    private func look(_ steps: [String], in network: Namespace) throws -> Running {
        try network.start("python3", [Repository.path("Tests/System/Browser/look.py")] + steps)
    }

    private func reach(step: Int, of browser: Running) async throws {
        try await wait(for: "step \(step): \(browser.output)", within: 180) {
            browser.hasEnded || browser.output.contains("true \(step)\n")
        }
        try #require(browser.output.contains("true \(step)\n"), "\(browser.output) \(browser.errors)")
    }

    private func expectAllSteps(of browser: Running, _ service: Running) async throws {
        let seen = try await browser.end(within: 240)
        #expect(seen.status == 0, "\(seen.output) \(seen) \(service.errors)")
    }

    @Test func `a link plays in Chromium`() async throws { try await expectLinkPlays(in: "chromium") }

    @Test func `a link plays in Firefox`() async throws { try await expectLinkPlays(in: "firefox") }

    /// Plays B-frames and AAC over HTTPS, also after a restart of the source and of the service.
    private func expectLinkPlays(in name: String) async throws {
        let network = try await Namespace()
        let pem = scratch.file("tls.pem")
        let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost"
        try #require(
            try await run(
                "openssl", request.split(separator: " ").map(String.init) + ["-keyout", pem, "-out", pem]
            ).status == 0)
        let members = """
            access: 'token', tls: { certificate: '\(pem)', key: '\(pem)' }, publish: { rtmp: 1935 },
            channels: { show: { source: 'publish', 'publish-key': 'k' } }
            """
        func publish(from first: Int) async throws -> Running {
            let clip = try await clip("\(first).flv", first: first, "\(ViewerPageTests.h264) -c:a aac")
            return try network.start(
                "ffmpeg",
                ["-nostdin", "-re", "-i", clip, "-c", "copy", "-f", "flv", "rtmp://127.0.0.1/show/k"])
        }
        var service = try await serve(members, in: network)
        let token = try await run(
            "env",
            [
                "XDG_STATE_HOME=\(scratch.path)", Freshet.path, "token", "--service",
                scratch.file("service.json5"), "--stream", "show",
            ])
        let link = try #require(token.errors.firstMatch(of: /https:\S+/), "\(token)").output
        let plays = { (first: Int) in
            "probe.hasShown(15, \(first)) && \(ViewerPageTests.isAudible) && probe.isRising()"
        }
        let browser = try look(
            [
                "--browser", name, String(link), ViewerPageTests.readsFrames,
                says("has not begun"),
                plays(0), says("has paused or ended"), plays(10_000), says("Reconnecting"), plays(20_000),
                ViewerPageTests.saysNothing,
            ], in: network)
        try await reach(step: 3, of: browser)
        var publisher = try await publish(from: 0)
        try await reach(step: 4, of: browser)
        _ = try await publisher.stop(SIGKILL)
        try await reach(step: 5, of: browser)
        publisher = try await publish(from: 10_000)
        try await reach(step: 6, of: browser)
        #expect(try await service.stop().status == 0)
        try await reach(step: 7, of: browser)
        service = try await serve(members, in: network)
        publisher = try await publish(from: 20_000)
        try await expectAllSteps(of: browser, service)
        #expect(try await service.stop().status == 0 && !publisher.errors.isEmpty)
    }

    @Test func `MPEG-2 with MP2 is transcoded up to the limit, and radio, silence and a playlist play`()
        async throws
    {
        let network = try await Namespace()
        let old = try await clip("old.ts", seconds: 20, "-c:v mpeg2video -bf 2 -c:a mp2")
        let radio = try await clip("radio.ts", seconds: 20, "-vn -c:a mp2")
        let silent = try await clip("silent.ts", seconds: 20, "\(ViewerPageTests.h264) -r 5 -an")
        let first = try await clip("first.ts", seconds: 3, "\(ViewerPageTests.h264) -an")
        let second = try await clip(
            "second.ts", seconds: 3, first: 5000, "\(ViewerPageTests.h264) -s 320x180 -c:a aac")
        let channels = ["old": old, "other": old, "radio": radio, "silent": silent].map {
            "\($0): { source: '\($1)', loop: true, 'on-demand': true },"
        }
        let service = try await serve(
            "channels: { \(channels.joined()) list: { source: ['\(first)', '\(second)'], loop: true } }",
            in: network)
        let (page, reads, isAudible) = (
            ViewerPageTests.page, ViewerPageTests.readsFrames, ViewerPageTests.isAudible
        )
        let embeds =
            "document.body.appendChild(Object.assign(document.createElement('iframe'), { src: '../other/' }))"
        let browser = try look(
            [
                "\(page)/old/", reads, "probe.hasShown(15) && \(isAudible) && probe.isRising()", embeds,
                "frames[0].\(says("cannot decode the MPEG-2 video or MPEG audio, and the server transcodes as many"))",
                "\(page)/other", "location.pathname == '/other' && \(reads)", "probe.hasShown(5)",
                "\(page)/radio/", "document.querySelector('.radio') && \(isAudible)",
                "\(page)/silent/?delay=800", "document.title == 'silent' && \(reads)", "probe.hasShown(8)",
                "\(page)/list/", "document.title == 'list' && \(reads)", "probe.hasShown(5, 5000)",
                "probe.frames.at(-1)[0] < 5000 && \(ViewerPageTests.video).videoWidth == 160",
                "\(page)/silent/#no-media-source", "document.title == 'silent' && \(reads)",
                "probe.hasShown(3) && \(ViewerPageTests.video).src.endsWith('/silent/index.m3u8')",
                ViewerPageTests.saysNothing,
                "\(page)/silent/?delay=soon", says("from 100 to 30000"),
            ], in: network)
        try await expectAllSteps(of: browser, service)
        #expect(service.errors.contains("[other] cannot serve a browser"))
        #expect(try await service.stop().status == 0)
    }

    @Test func `the page goes on without a message after it was disconnected from a running channel`()
        async throws
    {
        let network = try await Namespace()
        let clip = try await clip("show.ts", seconds: 20, "\(ViewerPageTests.h264) -c:a aac")
        let channels = "channels: { show: { source: '\(clip)', loop: true } }"
        let service = try await serve(channels, in: network)
        let browser = try look(
            [
                "\(ViewerPageTests.page)/show/", ViewerPageTests.readsFrames, "probe.hasShown(5)",
                says("token is needed"), "(probe.frames = [])", "probe.hasShown(20)",
                ViewerPageTests.saysNothing,
            ], in: network)
        for (step, access) in [(3, "token"), (5, "open")] {
            try await reach(step: step, of: browser)
            try "{ access: '\(access)', \(channels) }"
                .write(toFile: scratch.file("service.json5"), atomically: true, encoding: .utf8)
            service.signal(SIGHUP)
        }
        try await expectAllSteps(of: browser, service)
        #expect(try await service.stop().status == 0)
    }

    @Test
    func `a phone's page has the title, audio by a tap, keys and full screen, and says when it has ended`()
        async throws
    {
        let network = try await Namespace()
        let clip = try await clip("show.ts", "\(ViewerPageTests.h264) -c:a aac")
        let group = "rtp://239.77.1.1:5004"
        let title = "<img src=x> & news"
        let service = try await serve(
            "channels: { show: { title: '\(title)', source: '\(group)', stay: false, restart: 'never' } }",
            in: network)
        let sender = try network.start(Freshet.path, ["send", clip, "--to", group])
        let video = ViewerPageTests.video
        let browser = try look(
            [
                "--no-autoplay", "--size", "390x844", "\(ViewerPageTests.page)/show/",
                ViewerPageTests.readsFrames,
                "probe.hasShown(5) && \(video).muted && document.querySelector('.unmute').checkVisibility()",
                "document.querySelector('.title').textContent == '\(title)' && document.title == '\(title)'",
                "!document.images.length && document.documentElement.scrollWidth <= 390",
                "click=.unmute", "!\(video).muted && !document.querySelector('.unmute').checkVisibility()",
                "key=m", "\(video).muted", "key=f", "document.fullscreenElement", "key=k", "\(video).paused",
                "key=k", "(probe.frames = [])", "probe.hasShown(10)", says("has ended"),
            ], in: network)
        try await reach(step: 16, of: browser)
        #expect(try await sender.stop().status == 0)
        try await expectAllSteps(of: browser, service)
        #expect(try await service.stop().status == 0)
    }
}
