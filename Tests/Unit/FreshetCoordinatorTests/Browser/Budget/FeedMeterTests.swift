import FreshetCore
import Testing

@testable import FreshetCoordinator

/// The stream has 100,000 bytes a second, in ten chunks.
@Suite struct FeedMeterTests {
    private let start = Instant.zero + .seconds(1000)

    /// A meter after the chunks of `sizes` were sent on time and acknowledged at the times that `arrival` gives.
    private func measure(_ sizes: [Int], arrival: (Int) -> Int) -> (meter: FeedMeter, end: Instant) {
        var meter = FeedMeter()
        let totals = sizes.indices.map { sizes[...$0].reduce(0, +) }
        let end = sizes.count * 100
        for milliseconds in 0..<end {
            let now = start + .milliseconds(Int64(milliseconds))
            if milliseconds % 100 == 0 {
                let index = milliseconds / 100
                meter.noteSent(sizes[index], total: totals[index], dueAt: now, at: now)
            }
            if let index = sizes.indices.last(where: { arrival($0) == milliseconds }) {
                _ = meter.noteReceived(totals[index], at: now)
            }
        }
        return (meter, start + .milliseconds(Int64(end)))
    }

    @Test func `a feed that gets two thirds of the stream falls behind`() {
        let (meter, end) = measure(Array(repeating: 10_000, count: 80)) { 10 + $0 * 150 }
        #expect(meter.isFallingBehind(100_000, at: end) && !meter.keepsUp(with: 100_000, at: end))
    }

    @Test func `a still picture behind a long queue keeps up`() {
        let (meter, end) = measure(Array(repeating: 500, count: 80)) { 3000 + $0 * 100 }
        #expect(
            meter.hasQueue && meter.keepsUp(with: 100_000, at: end)
                && !meter.isFallingBehind(100_000, at: end))
    }

    @Test func `large chunks that arrive at the stream's mean rate keep up`() {
        let (meter, end) = measure(Array(repeating: 20_000, count: 80)) { 10 + $0 * 200 }
        #expect(meter.hasQueue && !meter.isFallingBehind(100_000, at: end))
    }

    @Test func `an acknowledgement by the page's timer does not inflate the rate of the next keyframe`() {
        // The link carries 100,000 bytes a second. The second chunk arrives at 110 ms, and is acknowledged at 490 ms.
        let sizes = [1000, 1000, 100_000] + Array(repeating: 1000, count: 10)
        let (meter, _) = measure(sizes) { [10, 490, 1200, -1][min($0, 3)] }
        let byteCount =
            meter.receivedByteCount(at: start + .milliseconds(1200))
            - meter.receivedByteCount(at: start + .milliseconds(700))
        #expect((40_000...50_000).contains(byteCount))
    }
}
