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

    @Test(arguments: ["5400", "1:30:00", "90min"])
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
}
