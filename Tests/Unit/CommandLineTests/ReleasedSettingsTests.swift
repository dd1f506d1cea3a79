import Foundation
import TestSupport
import Testing

/// The pipeline, scenario, emulator and service files of each release, and the changes that its API saved.
struct ReleasedSettingsTests {
    private let port = Place.local().port

    @Test(
        "Pipeline files give the stages and arguments that they gave", arguments: try ReleasedFiles.versions()
    )
    func pipelines(version: String) async throws {
        let files = try ReleasedFiles(version)
        for (arguments, expected) in try files.transcript("expected/pipelines.txt") {
            let stages = try await files.run(["check"] + arguments).prefix { $0 != "\n" }
            // The built-in parts that a file includes may gain stages and arguments.
            let changes = stages.split(separator: " ").difference(from: expected.split(separator: " "))
            #expect(changes.removals.isEmpty, "\(stages)\nwas: \(expected)")
        }
    }

    @Test(
        "Scenario files simulate the same hosts, stream and faults", arguments: try ReleasedFiles.versions())
    func scenarios(version: String) async throws {
        let files = try ReleasedFiles(version)
        // The other figures, and the digest, change with the protocols.
        let keys = [
            "receivers", "nodes", "members", "viewers", "simulatedSeconds", "measured", "packets", "crashes",
        ]
        for (arguments, output) in try files.transcript("expected/scenarios.txt") {
            let expected = try ReleasedFiles.object(output)
            let report = try ReleasedFiles.object(await files.run(["simulate"] + arguments + ["--json"]))
            let compared = keys.filter { expected[$0] != nil }
            #expect(!compared.isEmpty)
            for key in compared {
                #expect(report[key] as? NSNumber == expected[key] as? NSNumber, "\(key) of \(arguments)")
            }
        }
    }

    @Test("An emulator file's proxy loses the same datagrams", arguments: try ReleasedFiles.versions())
    func emulatorProxy(version: String) async throws {
        let files = try ReleasedFiles(version)
        let target = Place.local().port
        try files.replace(":7000", with: ":\(port)", in: "proxy.json5")
        try files.replace(":5004", with: ":\(target)", in: "proxy.json5")
        let emulator = try await files.start(["emulate", "proxy.json5"], until: "emulating")
        let probe = Repository.path(ReleasedFiles.folder + "/probe.py")
        let lost = try await run("python3", [probe, "\(port)", "\(target)"], within: 60)
        #expect(try lost.output == files.text("expected/lost.txt") + "\n", "\(lost) \(emulator.errors)")
    }

    @Test("An emulator file's switch is read without an error", arguments: try ReleasedFiles.versions())
    func emulatorSwitch(version: String) async throws {
        let files = try ReleasedFiles(version)
        // A switch needs privileges. A missing namespace stops the emulator after it has read the whole file.
        try files.replace("in: \"", with: "in: \"\(files.path("missing-"))", in: "network.json5")
        let outcome = try await files.start(["emulate", "network.json5"]).end(within: 60)
        #expect(outcome.status == 1 && outcome.errors.contains(files.path("missing-")), "\(outcome)")
    }

    @Test(
        "The example of a service file gives each channel its settings",
        arguments: try ReleasedFiles.versions(since: "0.2.0"))
    func serviceExample(version: String) async throws {
        let files = try ReleasedFiles(version)
        let lines = try await files.run(["check", "example.json5"]).split(separator: "\n")
        for (channel, settings) in [
            ("news", ["rtp://239.77.1.1:5004"]),
            ("sport", ["rtp://239.77.1.2:5004", "srt://0.0.0.0:9000?mode=listener"]),
            ("sport", ["sport/%Y-%m-%d/%H%M%S.ts", "segment=10min", "keep=7d", "keep-size=500GB"]),
            ("show", ["srt://127.0.0.1:9000", "name=show", "listen=:7400"]),
        ] {
            let stages = try #require(lines.first { $0.hasPrefix(channel + ": ") })
            for setting in settings { #expect(stages.contains(setting)) }
        }
    }

    @Test(
        "A service file gives the same playlist, and its channel records",
        arguments: try ReleasedFiles.versions(since: "0.2.0"))
    func service(version: String) async throws {
        let files = try ReleasedFiles(version)
        let service = try await serve("service.json5", in: files)
        #expect(try await get("/channels.m3u") == files.text("expected/service.m3u") + "\n")
        let news = try ReleasedFiles.object(await get("/api/channels/news/settings"))
        #expect(news["latency"] as? Int == 500 && news["on-demand"] as? Bool == true)
        try await wait(for: "the whole recording: \(service.errors)", within: 60) {
            try (try? files.bytes("film.ts")) == files.bytes("clip.ts")
        }
    }

    @Test(
        "Saved changes add, change and remove their channels",
        arguments: try ReleasedFiles.versions(since: "0.3.0"))
    func savedChanges(version: String) async throws {
        let files = try ReleasedFiles(version)
        let service = try await serve("changed.json5", in: files)
        let names = try await get("/channels.m3u").matches(of: /tvg-id="(\w+)"/).map(\.1)
        #expect(names.sorted() == ["music", "news"], "\(service.errors)")
        for name in names {
            let settings = try ReleasedFiles.object(await get("/api/channels/\(name)/settings"))
            #expect(try settings == ReleasedFiles.object(files.text("expected/\(name).json")))
        }
        try await service.stop(within: 60)
    }

    @Test(
        "Saved protection closes its channel, and a token with an earliest time opens what the sidecars list",
        arguments: try ReleasedFiles.versions(since: "0.5.0"))
    func rewind(version: String) async throws {
        let files = try ReleasedFiles(version)
        try files.replace(":5004", with: ":\(Place.local().port)", in: "rewind.json5")
        let service = try await serve("rewind.json5", in: files)
        let spans = try files.text("expected/spans.json")
        try #require(spans.contains("2150-01-01"))
        let request = ["-s", "-H", "Authorization: Bearer test-token", url("/api/channels/show/spans")]
        try await waitForOutput(of: try Running("curl", request), within: 60) { $0.hasPrefix(spans) }
        let clip = url("/show/clip.mp4?from=2149-12-31T23:30:00Z&to=2150-01-01T00:30:00Z&token=")
        for (token, status) in [
            ("", "401"), (try files.text("tokens/viewer"), "403"), (try files.text("tokens/since"), "200"),
        ] {
            let options = ["-s", "-o", files.path("clip.mp4"), "-w", "%{http_code}"]
            #expect(try await run("curl", options + [clip + token], within: 60).output == status)
        }
        try await service.stop(within: 60)
    }

    private func url(_ path: String) -> String { "http://127.0.0.1:\(port)\(path)" }

    private func serve(_ name: String, in files: ReleasedFiles) async throws -> Running {
        try files.replace(":8080", with: ":\(port)", in: name)
        return try await files.start(["serve", name], until: "serving at")
    }

    private func get(_ path: String) async throws -> String {
        let outcome = try await run(
            "curl", ["-fsS", "-H", "Authorization: Bearer test-token", url(path)], within: 60)
        try #require(outcome.status == 0, "\(outcome)")
        return outcome.output
    }
}
