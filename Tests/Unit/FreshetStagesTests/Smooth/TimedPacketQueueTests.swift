import Testing

@testable import FreshetStages

@Suite struct TimedPacketQueueTests {
    @Test func `packets that hold up an earlier one go ahead, but by no more than an interval`() {
        let millisecond = SmoothingLimits.millisecond
        let packet = [UInt8](repeating: 0x47, count: 188)
        var queue = TimedPacketQueue()
        for time in [10, 70, 100, 80, 20, 20] as [Int64] {
            queue.advance(to: time * millisecond)
            queue.append(packet.span.bytes, step: 1, at: time * millisecond)
        }
        let counts = [11, 60, 61].map { queue.count(before: $0 * millisecond) }
        #expect(counts == [1, 1, 6])
    }
}
