import Foundation
import TestSupport
import Testing

/// `freshet serve` and `watch` over HTTPS.
@Suite struct HTTPSTests {
    private let clip = TestMedia.clip("clip.ts")
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    private func fetch(_ url: String, trusting files: TestCertificate) async throws -> Outcome {
        try await run("curl", ["-sSf", "--cacert", files.authority, url])
    }

    private func awaitGrowth(of name: String) async throws {
        let size = scratch.bytes(name).count
        try await wait(for: "more bytes in \(name)", within: 30) {
            scratch.bytes(name).count > size + 40 * 188
        }
    }

    @Test func `a certificate is renewed without dropping viewers, and a bad one changes nothing`()
        async throws
    {
        let first = try await TestCertificate("first", in: scratch)
        let second = try await TestCertificate("second", isRSA: true, in: scratch)
        let (chain, key) = (scratch.file("chain.pem"), scratch.file("key.pem"))
        try await run("cp", [first.chain, chain])
        try await run("cp", [first.key, key])
        let channels = "channels: { tv: { source: '\(clip)', loop: true } }"
        let members = "tls: { certificate: '\(chain)', key: '\(key)' }, " + channels
        let served = try await Served(members, in: scratch)
        let base = "https://127.0.0.1:\(served.port)/"
        #expect(served.process.errors.contains("serving at \(base)"))
        #expect(
            try await fetch(base + "channels.m3u", trusting: first).output.contains(base + "tv/stream.ts"))
        let plain = try await served.request("/")
        #expect(plain.status == 400 && plain.body.contains("https://"))
        let viewer = try Running(
            "curl", ["-sN", "--cacert", first.authority, base + "tv/stream.ts"],
            output: scratch.file("seen.ts"))
        try await awaitGrowth(of: "seen.ts")

        try await run("cp", [second.chain, chain])
        try await served.reload(members, until: "does not match")
        #expect(try await fetch(base + "healthz", trusting: first).status == 0)
        let checked = try await Freshet.run("check", scratch.file("service.json5"))
        #expect(checked.status != 0 && checked.errors.contains("does not match"), "\(checked)")

        try await run("cp", [second.key, key])
        try await served.reload(members, until: "reloaded \(scratch.file("service.json5")):")
        #expect(try await fetch(base + "healthz", trusting: second).status == 0)
        try await awaitGrowth(of: "seen.ts")
        #expect(!viewer.hasEnded)
        #expect(try await served.process.stop().status == 0)
        #expect(try await viewer.end().status == 0)
    }

    @Test func `watch serves FFmpeg over HTTPS`() async throws {
        let files = try await TestCertificate("a", in: scratch)
        let (source, url) = (Place.local(), "https://127.0.0.1:\(Place.local().port)")
        let watcher = try Freshet.start(
            "watch", source.url(), "--out", url, "--tls-certificate", files.chain, "--tls-key", files.key)
        let sender = try Freshet.start("send", clip, "--loop", "--to", source.url())
        try await wait(for: "the URL in: \(watcher.errors)", within: 30) {
            watcher.errors.contains("watch at \(url)/")
        }
        // The answer is 503 until the stream has begun.
        let head = ["-sI", "--cacert", files.authority, url + "/stream.ts"]
        try await waitForOutput(of: Running("curl", head)) { $0.hasPrefix("HTTP/1.1 200") }
        let options = [
            "-v", "error", "-tls_verify", "1", "-ca_file", files.authority, "-analyzeduration", "500000",
        ]
        let played = try await run(
            "ffmpeg", options + ["-i", url + "/stream.ts", "-frames:v", "3", "-f", "framecrc", "-"])
        #expect(played.status == 0 && played.output.contains("0x"), "\(played)")
        try await sender.stop()
        #expect(try await watcher.stop().status == 0)
    }
}
