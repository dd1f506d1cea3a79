import Foundation
import TestSupport
import Testing

/// What a run says to a person.
@Suite(.timeLimit(.minutes(5)))
struct StatusLineTests {
    @Test func `a sender and a recorder say what they do`() async throws {
        let scratch = try Scratch()
        let group = Place.group()
        let file = scratch.file("show.ts")
        let recorder = try await Freshet.startReceiver(
            "record", group.url(), file, "--verbose", listeningOn: group)
        let sent = try await Freshet.run(
            "send", TestMedia.clip("clip.ts"), "--to", group.url(), "--speed", "8", "--verbose")
        #expect(sent.complaints.first == "freshet: sending to \(group.host):\(group.port) on lo, TTL 1")
        let lines = try await recorder.end().errorLines
        #expect(lines.first == "freshet: waiting for \(group.host):\(group.port) on interface lo")
        #expect(lines.contains { $0.hasPrefix("freshet: receiving from ") })
        #expect(
            lines.contains("freshet: wrote \(file), 12 s, \((fileSize(file) + 500) / 1000) kB"), "\(lines)")
    }

    @Test func `a list that is not UTF-8 plays with a notice, and a log gets no status lines`() async throws {
        let scratch = try Scratch()
        try FileManager.default.copyItem(atPath: TestMedia.clip("clip.ts"), toPath: scratch.file("it’s.ts"))
        try "it’s.ts\r\n".data(using: .windowsCP1252)?.write(to: URL(filePath: scratch.file("a.m3u")))
        let ended = try await Freshet.run("record", scratch.file("a.m3u"), scratch.file("out.ts"))
        #expect(
            ended.status == 0 && ended.complaints.count == 1 && ended.errors.contains("read as Windows-1252"),
            "\(ended)")
    }
}
