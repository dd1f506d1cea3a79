import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct ReceptionReportTests {
    @Test func `a report says what share was lost since the one before`() {
        var report = ReceptionReport()
        report.start(at: 1_000)
        report.received = 75
        let first = report.block(ssrc: 2, highest: 1_099, stride: 1, now: .zero)
        #expect(first.fractionLost == 64 && first.cumulativeLost == 25)
        report.received = 175
        let second = report.block(ssrc: 2, highest: 1_199, stride: 1, now: .zero)
        #expect(second.fractionLost == 0 && second.cumulativeLost == 25)
    }

    @Test func `numbers that leap as far as a liar likes are reported as lost, or as nothing`() {
        var report = ReceptionReport()
        report.start(at: 5)
        for highest in [1 << 58, .max, -1 << 58, .min, 1 << 62] as [Int64] {
            let block = report.block(ssrc: 2, highest: highest, stride: 1, now: .zero)
            #expect(block.fractionLost == 0 || block.fractionLost == 255)
        }
    }
}
