import FreshetCore
import Testing

@Suite struct PeakMeterTests {
    @Test func `the peak is that of the fullest 100 ms, and the recent one forgets it`() {
        var meter = PeakMeter()
        var counters = Counters()
        func run(_ milliseconds: Range<Int64>, byteCount: Int) -> [Int] {
            for time in milliseconds { meter.note(byteCount: byteCount, at: .zero + .milliseconds(time)) }
            meter.write(to: &counters, now: .zero + .milliseconds(milliseconds.upperBound))
            return [counters[.peakBitRate], counters[.highestBitRate]]
        }
        #expect(run(0..<1070, byteCount: 125) == [1_000_000, 1_000_000])
        #expect(run(1070..<1120, byteCount: 1125) == [5_000_000, 5_000_000])
        #expect(run(1120..<6000, byteCount: 125) == [5_000_000, 5_000_000])
        #expect(run(6000..<12_000, byteCount: 125) == [1_000_000, 5_000_000])
        #expect(run(30_000..<30_000, byteCount: 0) == [0, 5_000_000])
    }
}
