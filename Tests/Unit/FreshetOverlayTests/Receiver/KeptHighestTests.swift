import FreshetCore
import Testing

@testable import FreshetOverlay

struct KeptHighestTests {
    /// The highest packet that is kept after packet 1000 and `numbers`, which come `milliseconds` apart.
    private func highest(_ numbers: [Int64], milliseconds: Int64 = 10) -> Int64 {
        var kept = KeptHighest(first: 1000)
        var now = Instant.zero
        for number in numbers {
            now = now + .milliseconds(milliseconds)
            kept.note(number, latency: .milliseconds(200), now: now)
        }
        return kept.number
    }

    @Test func `a jump is kept if a packet near it or nothing at all follows in time`() {
        #expect(highest([1200, 1201, 1001]) == 1201)
        #expect(highest([1200]) == 1200)
        #expect(highest([1200, 1001], milliseconds: 300) == 1200)
    }

    @Test func `a jump is dropped if only earlier packets follow, however near they come`() {
        #expect(highest([1200, 1001]) == 1001)
        #expect(highest([1200, 1116, 1127]) == 1127)
        #expect(highest([1200, 1400, 1001]) == 1001)
    }
}
