import Foundation
import TestSupport
import Testing

/// What is wrong is said in one sentence, with the right exit status.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct BadInputTests {
    private let group = "rtp://239.77.250.1:19000?interface=lo"
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// Makes a small media file outside the checkout, which may be read-only, and returns its path.
    private func generate(_ name: String) async throws -> String {
        let script = Repository.path("scripts/make-test-media")
        let made = try await run(script, ["--into", scratch.path, name], within: 180)
        try #require(made.status == 0, "\(made)")
        return scratch.file(name)
    }

    /// Expects one sentence on standard error that has all of `words` in it.
    private func expect(_ status: Int32, _ words: [String], from arguments: [String]) async throws {
        let ended = try await Running(Freshet.path, arguments).end()
        #expect(ended.status == status, "\(ended)")
        #expect(ended.errorLines.count == 1, "\(ended)")
        for word in words {
            #expect(ended.errors.lowercased().contains(word.lowercased()), "no '\(word)': \(ended)")
        }
    }

    @Test(
        "Missing, empty, damaged, encrypted and foreign files",
        arguments: ["empty.mp4", "text.mp4", "no-index.mp4", "encrypted.mp4"])
    func files(name: String) async throws {
        let input = try await generate(name)
        try await expect(1, [name], from: ["send", input, "--to", group])
    }

    @Test("A file that is not there")
    func missing() async throws {
        try await expect(1, ["no-such-file.ts"], from: ["send", "no-such-file.ts", "--to", group])
    }

    @Test("No such interface")
    func interface() async throws {
        let clip = TestMedia.clip("clip.ts")
        try await expect(
            1, ["nosuch0"], from: ["send", clip, "--to", "rtp://239.77.250.2:19000?interface=nosuch0"])
        try await expect(
            1, ["nosuch0"], from: ["record", "rtp://239.77.250.2:19000?interface=nosuch0", "/dev/null"])
    }

    @Test("An address that is none, a port that is none, a group that is none")
    func addresses() async throws {
        let clip = TestMedia.clip("clip.ts")
        try await expect(2, ["239.77.1.300"], from: ["send", clip, "--to", "rtp://239.77.1.300:5004"])
        try await expect(2, ["99999"], from: ["send", clip, "--to", "rtp://239.77.1.1:99999"])
        try await expect(2, ["port"], from: ["send", clip, "--to", "rtp://239.77.1.1"])
        try await expect(
            2, ["192.0.2.1", "multicast"],
            from: ["run", "demux input=\(clip) ! packetize ! pace ! multicast-send group=192.0.2.1:5004"])
        try await expect(2, ["ftp://", "rist://"], from: ["watch", clip, "--out", "ftp://127.0.0.1:9000"])
    }

    @Test("A port in use")
    func port() async throws {
        let place = Place.local()
        let first = try await Freshet.startReceiver(
            "relay", place.url("udp"), "--to", Place.local().url("udp"), listeningOn: place)
        try await expect(1, ["\(place.port)", "in use"], from: ["record", place.url("udp"), "/dev/null"])
        try await first.stop()
    }

    @Test("A stream that never comes")
    func silence() async throws {
        let place = Place.local()
        for command in [
            ["watch", "--out", "/dev/null"], ["relay", "--to", Place.local().url()], ["record", "/dev/null"],
        ] {
            try await expect(
                1, ["no stream came within 500 ms"],
                from: [command[0], place.url()] + command.dropFirst() + ["--timeout", "0.5"])
        }
    }

    @Test("A path that cannot be written, and a full disk")
    func disks() async throws {
        try await expect(1, ["/no/such/folder"], from: ["record", group, "/no/such/folder/out.ts"])
        try await expect(1, ["/dev is a folder"], from: ["record", group, "/dev"])
        try await expect(
            1, ["/no/such/folder"], from: ["record", group, "/dev/null", "--index", "/no/such/folder/x.csv"])
        let place = Place.group()
        let recorder = try await Freshet.startReceiver(
            "record", place.url(), "/dev/full", "--format", "ts", listeningOn: place)
        let sender = try Freshet.start("send", TestMedia.clip("clip.ts"), "--to", place.url())
        let ended = try await recorder.end()
        #expect(ended.status == 1, "\(ended)")
        // On a busy machine the sender takes more than a second to start, and the recorder says that nothing comes.
        let complaints = ended.errorLines.filter {
            !$0.contains("nothing has come") && $0 != "freshet: receiving"
        }
        #expect(complaints.count == 1, "\(ended)")
        #expect(ended.errors.contains("/dev/full"), "\(ended)")
        try await sender.stop()
    }

    @Test("Wrong usage")
    func usage() async throws {
        try await expect(2, ["strem"], from: ["strem"])
        try await expect(2, ["--tow"], from: ["send", "a.ts", "--tow", "x"])
        try await expect(2, ["--to", "--name"], from: ["send", "a.ts"])
        try await expect(2, ["--to"], from: ["relay", group])
        // A stream that seems to be locked must not go out open.
        try await expect(
            2, ["--token", "--name"], from: ["send", "a.ts", "--to", group, "--token", "sesame"])
        try await expect(1, ["cannot open --loop"], from: ["send", "--to", group, "--", "--loop"])
        try await expect(2, ["nonsense"], from: ["run", "nonsense ! stdout"])
        try await expect(2, ["colour"], from: ["run", "demux input=a.ts colour=red ! packetize ! stdout"])
        try await expect(2, ["ttl"], from: ["send", "a.ts", "--to", group, "--ttl", "999"])
    }

    @Test("Ports that do not fit name both stages")
    func ports() async throws {
        try await expect(
            2, ["reorder gives rtp", "record takes", "depacketize"],
            from: ["check", "multicast-receive group=239.77.1.1:5004 ! reorder ! record output=b.ts"])
    }

    @Test("A malformed pipeline file is shown by file, line and column")
    func malformed() async throws {
        let path = scratch.file("bad.json5")
        try Data("{\n  // a comment\n  stages: [ { stage: 'demux' ],\n}\n".utf8).write(
            to: URL(fileURLWithPath: path))
        for command in ["check", "run"] {
            let ended = try await Freshet.run(command, path)
            #expect(ended.status == 2, "\(ended)")
            #expect(ended.errorLines.count == 1, "\(ended)")
            #expect(ended.errors.contains("bad.json5:3:"), "\(ended)")
        }
    }

    @Test(
        "Without transcoding, what a transport stream does not carry is refused in one sentence",
        arguments: ["vp9-opus.webm", "av1-opus.mkv"])
    func codecs(name: String) async throws {
        let input = try await generate(name)
        let sent = try await Freshet.run(
            "send", input, "--transcode", "off", "--to", Place.group().url(), within: 30)
        #expect(sent.status == 1, "\(sent)")
        #expect(sent.errorLines.count == 1, "\(sent)")
        let codec = name.hasPrefix("vp9") ? "vp9" : "av1"
        #expect(sent.errors.lowercased().contains(codec), "\(sent)")
    }
}
