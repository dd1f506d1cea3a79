import Foundation
import TestSupport
import Testing

/// What the channels of `freshet serve` may do to files. The API's folder is the state folder, as in the packaged unit.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct ServeFileTests {
    private let scratch: Scratch
    private let clip: String
    private var api: String { "api: { 'token-file': '\(path("token"))', folders: '\(path(""))' }" }

    init() throws {
        scratch = try Scratch()
        clip = scratch.file("freshet/clip.ts")
        try FileManager.default.createDirectory(atPath: path(""), withIntermediateDirectories: true)
        try FileManager.default.copyItem(atPath: TestMedia.clip("clip.ts"), toPath: clip)
        try put("sesame", at: "token")
    }

    private func path(_ name: String) -> String { scratch.file("freshet/" + name) }
    private func text(_ name: String) -> String { scratch.text("freshet/" + name) }

    private func put(_ text: String, at name: String) throws {
        try text.write(toFile: path(name), atomically: false, encoding: .utf8)
    }

    private func link(_ name: String, to target: String) throws {
        try #require(symlink(target, path(name)) == 0)
    }

    private func change(_ served: Served, _ method: String, _ name: String, _ settings: String) async throws
        -> Int
    {
        try await served.request(
            "/api/channels/\(name)", "-X", method, "-H", "Authorization: Bearer sesame", "-d",
            "{ \(settings) }"
        ).status
    }

    private func error(of name: String, _ served: Served) async throws -> String {
        try await served.channel(name) { ($0["error"] as? String)?.isEmpty == false }["error"] as? String
            ?? ""
    }

    @Test func `links made after the request are refused where the file is opened`() async throws {
        let served = try await Served(api, in: scratch)
        let to = "source: 'clip.ts', to: '\(Place.local().url())'"
        let channels = [
            "source": "source: 'source'", "sign": to + ", sign: 'sign'", "sdp": to + ", sdp: 'sdp'",
            "secret": "source: '\(Place.local().url())', secret: 'secret'",
            "token-file": "source: 'freshet://127.0.0.1:\(Place.local().port)/a', 'token-file': 'token-file'",
            "ca-file": "source: 'https://127.0.0.1:\(Place.local().port)/a', 'ca-file': 'ca-file'",
            "cache": "source: '\(Place.local().url())', cache: 'cache'",
            "record": "source: '\(Place.local().url())', record: 'record/a.ts'",
        ]
        for (name, settings) in channels {
            #expect(try await change(served, "PUT", name, settings + ", 'on-demand': true") == 201, "\(name)")
        }
        var clients: [Running] = []
        for name in channels.keys {
            try link(name, to: name == "token-file" ? "token" : "../outside")
            clients.append(
                try Running("curl", ["-s", served.url("/\(name)/stream.ts")], output: "/dev/null"))
        }
        for name in channels.keys {
            let expected =
                name == "token-file" ? "is private to the service" : "leads out of the API's folders"
            let error = try await error(of: name, served)
            #expect(error.contains(expected), "\(name): \(error)")
        }
        withExtendedLifetime(clients) { #expect(access(scratch.file("outside"), F_OK) != 0) }
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `the API cannot use the service's keys, but can change a channel that has one`() async throws {
        for name in ["own", "free"] { #expect(try await Freshet.run("keys", path(name)).status == 0) }
        try FileManager.default.linkItem(atPath: scratch.file("freshet/own.key"), toPath: path("hard"))
        let to = "source: '\(clip)', loop: true, to: '\(Place.local().url())'"
        let served = try await Served(
            "\(api), channels: { a: { \(to), sign: '\(path("own.key"))' } }", in: scratch)
        try FileManager.default.linkItem(atPath: scratch.file("service.json5"), toPath: path("service"))
        for settings in [
            "sign: 'own.key'", "sign: 'hard'", "sdp: 'coordinator.pem'", "record: 'coordinator.pem/a.ts'",
            "tree: true, 'token-file': 'token'", "record: 'a.ts', index: 'service'",
        ] {
            #expect(try await change(served, "PUT", "b", "\(to), \(settings)") == 400, "\(settings)")
        }
        #expect(try await change(served, "PUT", "b", "\(to), sign: 'free.key'") == 201)
        try await served.channel("b", is: "running")

        #expect(try await change(served, "PATCH", "a", "source: 'clip.ts'") == 400)
        #expect(try await change(served, "PATCH", "a", "to: 'freshet://127.0.0.1:9/a'") == 400)
        #expect(try await change(served, "PATCH", "a", "title: 'New'") == 200)
        #expect(try await change(served, "PATCH", "a", "record: 'a.ts'") == 200)
        try await wait(for: "the recording: \(served.process.errors)", within: 30) {
            fileSize(path("a.ts")) > 0
        }
        try await served.channel("a", is: "running")
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `a channel replaces its own SDP file after a restart, and no other file`() async throws {
        try FileManager.default.createDirectory(atPath: path("cache"), withIntermediateDirectories: true)
        let others = ["notes", "index", "cache/freshet-cache"]
        for name in others { try put("precious", at: name) }
        func channel(_ name: String, to place: Place = .local(), _ settings: String) -> String {
            "\(name): { source: '\(clip)', loop: true, to: '\(place.url())', \(settings) }, "
        }
        let sdp = "sdp: '\(path("a.sdp"))'"
        var served = try await Served(
            "channels: { " + channel("a", sdp) + channel("b", "sdp: '\(path("notes"))'")
                + channel("c", "record: '\(path("c.ts"))', index: '\(path("index"))'")
                + channel("d", "cache: '\(path("cache"))'") + "}", in: scratch)
        try await served.channel("a", is: "running")
        for name in ["b", "c", "d"] {
            #expect(try await error(of: name, served).contains("exists and"), "\(name)")
        }
        #expect(try await served.process.stop().status == 0)
        #expect(others.allSatisfy { text($0) == "precious" })

        let (first, moved) = (text("a.sdp"), Place.local())
        served = try await Served("channels: { \(channel("b", sdp)) }", in: scratch)
        #expect(
            try await error(of: "b", served).contains("not this channel's SDP file") && text("a.sdp") == first
        )
        try await served.reload("channels: { \(channel("a", to: moved, sdp)) }", until: "1 added")
        try await served.channel("a", is: "running")
        #expect(text("a.sdp").contains("m=video \(moved.port) "))
        #expect(try await served.process.stop().status == 0)
    }
}
