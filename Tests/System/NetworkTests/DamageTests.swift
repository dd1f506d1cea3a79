import Foundation
import TestSupport
import Testing

/// Hostile and unlucky networks: what is good arrives all the same.
@Suite(.timeLimit(.minutes(15)))
struct DamageTests {
    @Test("A flood of damaged datagrams does a recorder and its stream no harm", .rerunAfterStall)
    func storm() async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("ten.ts")
            let place = Place.group()
            var storm = try Storm(place: place, seed: 7)
            let scratch = try Scratch()
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("out.ts"), "--stats", scratch.file("stats"),
                listeningOn: place)
            let sender = try Freshet.start("send", input, "--to", place.url())
            try await wait(for: "the stream") { scratch.bytes("out.ts").count > 100_000 }
            let before = residentBytes(recorder.identifier)
            var after = before
            // Up to a million, in bursts that a receive buffer holds. The flood ends before the stream, because some of
            // its datagrams are valid, and a second source rightly takes over when the first has fallen silent.
            let lastByteCount = fileSize(input) * 2 / 3
            for _ in 0..<4000 {
                if sender.hasEnded || fileSize(scratch.file("out.ts")) > lastByteCount { break }
                storm.send(count: 250)
                after = max(after, residentBytes(recorder.identifier))
                try await Task.sleep(for: .milliseconds(1))
            }
            let sent = try await sender.end(within: 30)
            #expect(sent.status == 0, "\(sent)")
            let ended = try await recorder.end(within: 30)
            #expect(ended.status == 0, "\(ended)")
            let found = difference(input, scratch.file("out.ts"))
            timing { #expect(found == nil, "\(found ?? "") \(ended)") }
            let counted = try Statistics(scratch.file("stats"))
            timing { #expect(counted["lost"] == 0) }
            // The rest the kernel had no space for.
            #expect(counted["malformed"] + counted["foreign"] > 10_000)
            #expect(after < before + 2_000_000, "\(before) bytes grew to \(after)")
        }
    }

    private func residentBytes(_ process: Int32) -> Int {
        let text = (try? String(contentsOfFile: "/proc/\(process)/statm", encoding: .utf8)) ?? ""
        return (text.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0) * 4096
    }

    @Test("Reordering, duplicates and jitter within the latency leave no trace", .rerunAfterStall)
    func reordered() async throws {
        let damage = "impair delay=50ms jitter=40ms duplicate=5% seed=11"
        let run = try await impaired(damage, latency: "300ms")
        let found = difference(run.input, run.recording)
        timing {
            #expect(found == nil, "\(found ?? "")")
            #expect(run.counted["lost"] == 0)
        }
        #expect(run.counted["duplicates"] > 10)
        #expect(run.counted["reordered"] > 10)
    }

    @Test("Losses are counted exactly and never break the order")
    func losses() async throws {
        let run = try await impaired("impair loss=3% seed=5", latency: "100ms")
        let sent = try #require(FileManager.default.contents(atPath: run.input))
        let got = try #require(FileManager.default.contents(atPath: run.recording))
        let missing = (sent.count - got.count + 1315) / 1316
        let lost = run.counted["lost"]
        #expect(lost > 0)
        #expect(Int(lost) == missing, "\(lost) counted, \(missing) missing")
        expectOnlyLoss(sent, got)
    }

    /// What became of a stream on a bad way.
    private struct Impaired {
        var input: String
        var recording: String
        var counted: Statistics
        let scratch: Scratch
    }

    /// Sends a stream through `damage` and records it.
    private func impaired(_ damage: String, latency: String) async throws -> Impaired {
        let input = try await TestMedia.generated("cbr-8.ts")
        let scratch = try Scratch()
        let output = scratch.file("out.ts")
        return try await Turnstile.shared.pass {
            let place = Place.group()
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), output, "--latency", latency, "--stats", scratch.file("stats"),
                listeningOn: place)
            let sent = try await Freshet.run(
                "run", "demux input=\(input) ! packetize ! pace ! \(damage) ! udp-send to=\(place.url())")
            #expect(sent.status == 0, "\(sent)")
            let ended = try await recorder.end(within: 10)
            let counted = try Statistics(scratch.file("stats"))
            #expect(ended.status == (counted["lost"] > 0 ? 3 : 0), "\(ended)")
            return Impaired(input: input, recording: output, counted: counted, scratch: scratch)
        }
    }

    @Test("Of two sources on one group the first is kept and the other reported", .rerunAfterStall)
    func twoSources() async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("ten.ts")
            let place = Place.group()
            let scratch = try Scratch()
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("out.ts"), "--stats", scratch.file("stats"),
                listeningOn: place)
            let first = try Freshet.start("send", input, "--to", place.url())
            try await wait(for: "the first source") { scratch.bytes("out.ts").count > 100_000 }
            let second = try Freshet.start(
                "send", try await TestMedia.generated("cbr-8.ts"), "--to", place.url())
            let secondEnded = try await second.end()
            #expect(secondEnded.status == 0, "\(secondEnded)")
            let firstEnded = try await first.end()
            #expect(firstEnded.status == 0, "\(firstEnded)")
            let ended = try await recorder.end(within: 10)
            #expect(ended.status == 0, "\(ended)")
            #expect(ended.errors.contains("another source"), "\(ended)")
            let found = difference(input, scratch.file("out.ts"))
            timing { #expect(found == nil, "\(found ?? "")") }
            #expect(try Statistics(scratch.file("stats"))["foreign"] > 100)
        }
    }

    @Test("A source that is killed and started again goes on in the same recording")
    func restart() async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("single.ts")
            let place = Place.group()
            let scratch = try Scratch()
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("out.ts"), listeningOn: place)
            let first = try Freshet.start("send", input, "--to", place.url())
            try await wait(for: "the first start") { scratch.bytes("out.ts").count > 100_000 }
            try await first.stop(SIGKILL)
            let before = scratch.bytes("out.ts").count
            let second = try await Freshet.run("send", input, "--to", place.url())
            #expect(second.status == 0, "\(second)")
            let ended = try await recorder.end(within: 10)
            #expect(ended.status == 3 && ended.errors.contains("the source was away"), "\(ended)")
            let whole = try #require(FileManager.default.contents(atPath: input))
            let got = scratch.bytes("out.ts")
            #expect(got.count > before)
            expectOnlyLoss(whole + whole, got)
            // All of the second run is there, to its last byte.
            #expect(got.suffix(whole.count / 2) == whole.suffix(whole.count / 2), "\(ended)")
        }
    }
}
