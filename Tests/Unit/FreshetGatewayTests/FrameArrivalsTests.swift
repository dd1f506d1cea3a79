import FreshetCore
import Testing

@testable import FreshetGateway

@Suite struct FrameArrivalsTests {
    private func second(_ count: Int64) -> Instant { Instant.zero + .seconds(count) }

    /// Where a viewer with the earliest time 110 may start, when the last keyframe before that was at 105.
    private func start(frames: [ClosedRange<Int64>], now: Int64) -> Instant? {
        var arrivals = FrameArrivals()
        for time in frames.joined() { arrivals.note(at: second(time)) }
        return arrivals.earliestStart(since: second(110), keyframe: second(105), now: second(now))
    }

    @Test func `a running stream begins at the keyframe before the viewer's time`() {
        #expect(start(frames: [100...111], now: 111) == second(105))
    }

    @Test func `a stream that has stopped gives nothing earlier, also when it goes on`() {
        #expect(start(frames: [100...109], now: 115) == second(110))
        #expect(start(frames: [100...106, 110...112], now: 112) == second(110))
    }

    @Test func `the viewer waits while it is not known whether the stream has stopped`() {
        #expect(start(frames: [100...109], now: 110) == nil)
    }
}
