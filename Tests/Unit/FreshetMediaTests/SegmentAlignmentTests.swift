import Testing

@testable import FreshetMedia

@Suite struct SegmentAlignmentTests {
    /// The minutes of two days at which segments of `length` minutes end. The zone changes at the minute 600.
    private func cuts(length: Int64, zone: Int64, laterZone: Int64? = nil) -> [Int64] {
        var alignment = SegmentAlignment(lengthMicroseconds: length * 60_000_000)
        return (Int64(1)..<2880).filter { minute in
            let offset = minute < 600 ? zone : laterZone ?? zone
            return alignment.hasPassed(at: minute * 60_000, zoneOffset: offset * 60_000)
        }
    }

    @Test func `the multiples are those of the local clock`() {
        #expect(cuts(length: 60, zone: 330).prefix(2) == [30, 90])
        #expect(cuts(length: 1440, zone: 120) == [1320, 2760])
    }

    @Test func `a length that does not divide the day begins again at midnight`() {
        #expect(cuts(length: 420, zone: 0) == [420, 840, 1260, 1440, 1860, 2280, 2700])
    }

    @Test(arguments: [0, 120])
    func `summer time changes neither hourly files nor the end of a day`(later: Int64) {
        #expect(cuts(length: 60, zone: 60, laterZone: later) == cuts(length: 60, zone: 60))
        #expect(cuts(length: 1440, zone: 60, laterZone: later).first == 1440 - later)
    }
}
