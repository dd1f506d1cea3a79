import Foundation
import TestSupport
import Testing

/// The start, the duration and the position of `freshet send`.
struct PlayoutTests {
    private let clip = TestMedia.clip("clip.mp4")

    private func send(_ arguments: String...) async throws -> (status: Int32, errors: String) {
        let outcome = try await Running(Freshet.path, ["send", "--to", Place.group().url()] + arguments).end()
        return (outcome.status, outcome.errors)
    }

    @Test(arguments: ["5400", "1:30:00", "90min", "90:00"])
    func `a start past the end is refused with the length`(start: String) async throws {
        let outcome = try await send(clip, "--start", start)
        #expect(outcome.status == 2 && outcome.errors.contains("1:30:00 is past the end"), "\(outcome)")
        #expect(outcome.errors.contains("whose length is 0:00:"))
    }

    @Test(arguments: [("-ss", "--start"), ("-t", "--duration")])
    func `FFmpeg's options get a hint`(theirs: String, ours: String) async throws {
        let outcome = try await send(clip, theirs, "3")
        #expect(outcome.status == 2 && outcome.errors.contains("did you mean \(ours)?"), "\(outcome)")
    }

    @Test func `a duration ends a loop that has nothing to play`() async throws {
        let scratch = try Scratch()
        let outcome = try await send(scratch.path, "--loop", "--duration", "1")
        #expect(
            outcome.status == 0 && outcome.errors.contains("nothing that can be played; waiting"),
            "\(outcome)")
    }

    @Test func `the statistics name the entry that is playing`() async throws {
        let scratch = try Scratch()
        let outcome = try await send(
            clip, clip, "--start", "1", "--duration", "4", "--stats", scratch.file("stats"))
        #expect(outcome.status == 0)
        let lines = try String(contentsOfFile: scratch.file("stats"), encoding: .utf8)
        #expect(lines.contains(#"clip.mp4","number":1,"count":2,"position":"#), "\(lines)")
    }

    @Test func `send describes its input in one line, and says when a title has no effect`() async throws {
        let remuxed = try await send(clip, "--duration", "0.3", "--title", "Lobby")
        #expect(
            remuxed.errors.wholeMatch(of: /freshet: the input is h264 \d+x\d+, aac .* long\n/) != nil,
            "\(remuxed)")
        let passed = try await send(TestMedia.clip("clip.ts"), "--duration", "0.3", "--title", "Lobby")
        #expect(passed.errors.contains("the input is MPEG-TS with h264 "), "\(passed)")
        #expect(passed.errors.contains("the title is not the service name"), "\(passed)")
        #expect(try await send(clip, "--duration", "0.3", "--quiet").errors.isEmpty)
    }

    @Test func `check lists a folder, and fails if nothing in it plays`() async throws {
        let scratch = try Scratch()
        try Data("%PDF-1.4".utf8).write(to: URL(fileURLWithPath: scratch.file("menu.pdf")))
        var checked = try await Freshet.run("check", scratch.path)
        #expect(
            checked.status == 1 && checked.output.contains("documents are left out: menu.pdf"), "\(checked)")
        try FileManager.default.createSymbolicLink(
            atPath: scratch.file("a.mp4"), withDestinationPath: URL(fileURLWithPath: clip).path)
        for words in [
            [scratch.path],
            ["demux input=\(scratch.path) ! packetize ! pace ! udp-send to=rtp://127.0.0.1:9"],
        ] {
            checked = try await Running(Freshet.path, ["check"] + words).end()
            #expect(checked.status == 0 && checked.output.contains("a.mp4 plays: h264 "), "\(checked)")
        }
    }
}
