import FreshetCore
import Testing

@testable import FreshetStages

/// A slope gives what division would, for every byte.
@Suite struct LineSlopeTests {
    private func exact(_ offset: Int64, _ byteCount: Int64, _ ticks: Int64) -> Int64 {
        Int64((Int128(offset) * Int128(ticks) * 2 + Int128(byteCount)) / (Int128(byteCount) * 2))
    }

    @Test("Every byte of any stretch has the time that division gives, halves rounded up") func division() {
        var random = PRNG(seed: 7)
        var halves = 0
        for _ in 0..<20_000 {
            let byteCount = 1 + Int64(random.below(1 << (1 + random.below(24))))
            let ticks = 1 + Int64(random.below(1 << (1 + random.below(25))))
            let slope = LineSlope(byteCount: byteCount, ticks: ticks)
            for _ in 0..<8 {
                let offset = Int64(random.below(UInt64(byteCount) + 1))
                if offset * ticks % byteCount * 2 == byteCount { halves += 1 }
                #expect(slope.ticks(at: offset) == exact(offset, byteCount, ticks))
            }
        }
        #expect(halves > 100, "ties are what rounding could get wrong")
    }

    @Test("Where floating point is not exact, and for nothing, a slope knows nothing") func unknown() {
        #expect(LineSlope().ticks(at: 0) == nil)
        #expect(LineSlope(byteCount: 0, ticks: 5).ticks(at: 0) == nil)
        #expect(LineSlope(byteCount: 188, ticks: 0).ticks(at: 0) == nil)
        #expect(LineSlope(byteCount: 1 << 25, ticks: 1 << 24).ticks(at: 1) == nil)
        #expect(LineSlope(byteCount: .max, ticks: 2).ticks(at: 1) == nil)
        #expect(LineSlope(byteCount: 188, ticks: 1000).ticks(at: -1) == nil)
    }
}
