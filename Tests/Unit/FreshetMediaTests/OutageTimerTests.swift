import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

/// Segmented recordings whose input stops, in virtual time.
@Suite struct OutageTimerTests {
    let clips: Clips
    let bench = Bench()

    init() throws { clips = try Clips() }

    private func recorder(_ ending: String, segment: Int64, transcodes: Bool = false) throws -> Recorder {
        var options = Recorder.Options(path: clips.path("part-%05d.\(ending)"))
        options.segment = .seconds(segment)
        options.indexPath = clips.path("index.csv")
        if transcodes { options.transcoding = try TranscodeOptions(.all) }
        return try Recorder(options)
    }

    /// Gives `recorder` all of the file at `path` at once.
    private func deliver(_ path: String, to recorder: Recorder) throws {
        var input = try MediaInput(.init(location: path))
        var batch = PacketBatch(capacity: 64)
        var hasMore = true
        while hasMore || !batch.isEmpty {
            if hasMore { hasMore = try input.read(into: &batch, context: &bench.context) }
            try recorder.take(&batch, context: &bench.context)
        }
    }

    /// Lets `seconds` pass, and calls `recorder` at its deadlines only.
    private func pass(_ seconds: Int64, _ recorder: Recorder) throws {
        let end = bench.context.now + .seconds(seconds)
        for _ in 0..<100 {
            guard let deadline = recorder.nextDeadline, deadline <= end else { break }
            bench.context.now = max(bench.context.now, deadline)
            try recorder.flushIfDue(now: bench.context.now)
            while !recorder.hasDiskCaughtUp {}
            recorder.report(context: &bench.context)
        }
        bench.context.now = end
    }

    /// The files that the index lists.
    private func listed() -> [String] {
        let index = (try? String(contentsOfFile: clips.path("index.csv"), encoding: .utf8)) ?? ""
        return index.split(separator: "\n").dropFirst().map { String($0.prefix { $0 != "," }) }
    }

    @Test(arguments: [
        ("a.ts", "ts", false), ("a.ts", "mkv", false), ("a.ts", "mp4", true), ("a.flv", "ts", false),
        ("a.flv", "mkv", true),
    ])
    func `an outage ends the segment, and the next file has what comes later`(
        name: String, ending: String, transcodes: Bool
    ) throws {
        let source = try clips.show(name)
        let recorder = try recorder(ending, segment: 5, transcodes: transcodes)
        for count in 1...2 {
            try deliver(source, to: recorder)
            try pass(7, recorder)
            #expect(listed().count == count)
            #expect(!FileManager.default.fileExists(atPath: clips.path("part-0000\(count + 1).\(ending)")))
        }
        while try !recorder.finish(context: &bench.context) {}
        #expect(try listed().map { try Probe.frameCount("v", [$0]) } == [50, 50])
        if name == "a.ts", ending == "ts" {
            #expect(try listed().flatMap(Clips.read) == Clips.read(source) + Clips.read(source))
        }
    }

    @Test func `only a long outage ends a segment early`() throws {
        let (source, recorder) = (try clips.show("a.ts"), try recorder("ts", segment: 600))
        try deliver(source, to: recorder)
        try pass(11, recorder)
        #expect(listed().isEmpty)
        try pass(2, recorder)
        #expect(listed().count == 1)
    }

    @Test(arguments: ["a.ts", "a.flv"]) func `a pause after a burst is no outage`(_ name: String) throws {
        let (source, recorder) = (try clips.show(name, seconds: 12), try recorder("ts", segment: 600))
        try deliver(source, to: recorder)
        try pass(14, recorder)
        #expect(listed().isEmpty)
        try pass(10, recorder)
        #expect(listed().count == 1)
    }

    @Test func `a stall of the recorder is no outage`() throws {
        let (source, recorder) = (try clips.show("a.ts"), try recorder("ts", segment: 600))
        try deliver(source, to: recorder)
        bench.context.now = bench.context.now + .seconds(60)
        try recorder.flushIfDue(now: bench.context.now)
        try deliver(source, to: recorder)
        try pass(1, recorder)
        #expect(listed().isEmpty)
    }

    @Test func `a few packets between outages do not end a remuxed recording`() throws {
        let (source, recorder) = (try clips.show("a.ts"), try recorder("mkv", segment: 5))
        let packet: [UInt8] = [0x47, 0x1F, 0xFF, 0x10] + repeatElement(0xFF, count: 184)
        let stray = try clips.write("stray.ts", Array(repeatElement(packet, count: 14).joined()))
        for path in [stray, source, stray, source] {
            try deliver(path, to: recorder)
            try pass(20, recorder)
        }
        #expect(try listed().map { try Probe.frameCount("v", [$0]) } == [50, 50])
        #expect(bench.notices().contains { $0.hasSuffix("that part is not recorded") })
    }
}
