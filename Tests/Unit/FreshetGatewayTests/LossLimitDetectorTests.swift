import FreshetCore
import FreshetNet
import Testing

@testable import FreshetGateway

@Suite struct LossLimitDetectorTests {
    /// The finding after five seconds on a path of 150 ms with 1 % loss and data waiting, which `change` alters.
    private func finding(_ change: (inout TCPPath, _ sample: Int) -> Void) -> LossLimitDetector.Finding? {
        var detector = LossLimitDetector()
        return (0..<20).map { sample in
            var path = TCPPath()
            path.roundTrip = .milliseconds(150 + Int64(sample % 3) * 5)
            path.segmentCount = sample * 100
            path.retransmittedCount = sample
            path.unsentByteCount = 8000
            change(&path, sample)
            return detector.note(path)
        }[19]
    }

    @Test func `data that waits on a long path with loss and no queue is found`() {
        #expect(finding { _, _ in } == .init(roundTrip: .milliseconds(150), lossPerTenThousand: 100))
    }

    @Test func `a full link, a path without loss and waiting keyframes are not`() {
        #expect(
            finding { path, sample in path.roundTrip = .milliseconds(150 + Int64(sample % 8) * 10) } == nil)
        #expect(finding { path, _ in path.retransmittedCount = 0 } == nil)
        #expect(finding { path, sample in path.unsentByteCount = sample % 8 < 3 ? 8000 : 0 } == nil)
    }
}
