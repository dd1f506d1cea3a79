import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FileScanTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func show(_ more: String = "") throws -> [UInt8] {
        try Clips.read(clips.show("in.ts", seconds: 12, size: "160x120", more))
    }

    private func scan(_ bytes: some Sequence<UInt8>) throws -> RecordedFile {
        try FileScan().read(clips.write("scanned.ts", Array(bytes)))
    }

    /// The numbers of the packets in `range` that continue a picture.
    private static func videoPackets(of bytes: [UInt8], in range: Range<Int>) -> [Int] {
        range.filter {
            bytes[$0 * 188 + 1] == 1 && bytes[$0 * 188 + 2] == 0 && bytes[$0 * 188 + 3] & 0x10 != 0
        }
    }

    /// The second clock wraps after 3 s.
    @Test(arguments: ["", "-output_ts_offset 95439", "-an", "-vn", "-muxrate 2M"])
    func `a stream that lacks nothing has no gap, nor where its muxer starts again`(more: String) throws {
        let bytes = try show(more)
        let once = try scan(bytes)
        #expect(once.gaps.isEmpty && abs(once.milliseconds - 12000) < 500)
        #expect(try scan(bytes + bytes).gaps.isEmpty)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `missing packets are one gap, at their place`(seed: UInt64) throws {
        var random = PRNG(seed: seed)
        // At a constant rate, a packet's place tells its time. Null packets carry nothing.
        let bytes = try show("-muxrate 1M")
        let count = bytes.count / 188
        let pictures = Self.videoPackets(of: bytes, in: count / 5..<count / 2)
        let first = try #require(pictures.randomElement(using: &random))
        let lost = seed.isMultiple(of: 2) ? 1 : Int.random(in: count / 12..<count / 3, using: &random)
        let gaps = try scan(bytes[..<(first * 188)] + bytes[((first + lost) * 188)...]).gaps
        try #require(gaps.count == 1, "\(gaps)")
        #expect(abs(Int(gaps[0].from) - 12000 * first / count) < 600)
        #expect(abs(Int(gaps[0].length) - 12000 * lost / count) < 600)
    }

    @Test func `the end of a picture is missed, though the next counter is that of a new muxer`() throws {
        let bytes = try show()
        let ends = Self.videoPackets(of: bytes, in: 100..<bytes.count / 188 - 100).filter {
            bytes[$0 * 188 + 3] == 0x3F && bytes[$0 * 188 + 189] == 0x41 && bytes[$0 * 188 + 190] == 0
        }
        let end = try #require(ends.first)
        #expect(try scan(bytes[..<(end * 188)] + bytes[(end * 188 + 188)...]).gaps.map(\.cause) == [.loss])
    }

    @Test func `video that resumes far ahead of the audio is no gap`() {
        var steps = ClockSteps()
        func take(_ milliseconds: Int64, isAudio: Bool) -> ClockSteps.Step {
            steps.take(milliseconds * 1000, of: isAudio ? 1 : 0, isAudio: isAudio) { $1 - $0 }
        }
        for time in stride(from: Int64(0), to: 20000, by: 40) {
            #expect(take(time, isAudio: true) == .usual)
            if time < 4000 { #expect(take(time, isAudio: false) == .usual) }
            if time >= 18000 { #expect(take(time + 900, isAudio: false).isLong == (time == 18000)) }
        }
    }

    @Test func `a file that ends within a packet is cut short`() throws {
        #expect(try scan(show().dropLast(100)).gaps.map(\.cause) == [.cut])
    }
}
