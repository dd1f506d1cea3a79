import Foundation
import TestSupport
import Testing

/// `mux-rate` on a real transport stream.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct MuxRateTests {
    @Test(
        "A padded transport stream has the same frames; a rate that is too low is reported",
        arguments: [4_000_000, 100_000])
    func padded(rate: Int) async throws {
        let (input, scratch) = (TestMedia.clip("clip.ts"), try Scratch())
        let output = scratch.file("out.ts")
        let ended = try await Freshet.run(
            "run", "demux input=\(input) ! packetize mux-rate=\(rate) ! depacketize ! file path=\(output)")
        #expect(ended.status == 0 && ended.errorLines.count == (rate < 1_000_000 ? 1 : 0), "\(ended)")
        let expected = try await Frames.decodedVideo(of: input)
        #expect(try await Frames.decodedVideo(of: output).map(\.hashes) == expected.map(\.hashes))
        if rate < 1_000_000 { return }
        let times = try #require(expected.first?.times)
        let seconds = (times.last ?? 0) - (times.first ?? 0)
        #expect(abs(Double(scratch.bytes("out.ts").count * 8) / Double(rate) - seconds) < 0.5)
    }
}
