import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct DurationTimerTests {
    /// The second at which a recording of a minute ends, whose packets come and are recorded until these seconds.
    private func end(packets: Int64, recorded: Int64, waitsForStream: Bool = false) -> Int64? {
        var timer = DurationTimer(duration: .seconds(60), waitsForStream: waitsForStream)
        if packets > 0 { timer.begin(now: .zero) }
        return (0..<200).first { second in
            timer.hasExpired(
                packetCount: Int(min(second, packets)), progress: Int(min(second, recorded)),
                now: .zero + .seconds(second))
        }
    }

    @Test func `a source that falls silent ends at the duration`() {
        #expect(end(packets: 5, recorded: 5) == 60)
    }

    @Test func `a stream that brings no more frames ends soon after it`() {
        #expect(end(packets: 200, recorded: 5) == 60)
        #expect(end(packets: 200, recorded: 0) == 84)
    }

    @Test func `a stream that flows is not ended by the clock`() {
        #expect(end(packets: 200, recorded: 200) == nil)
        #expect(end(packets: 100, recorded: 100) == 103)
    }

    @Test func `only a command gives up a stream that never begins`() {
        #expect(end(packets: 0, recorded: 0) == 60)
        #expect(end(packets: 0, recorded: 0, waitsForStream: true) == nil)
    }
}
