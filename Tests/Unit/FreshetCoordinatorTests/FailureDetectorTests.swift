import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct FailureDetectorTests {
    @Test func `many failed links get all viewers probed, and those without a reply fail`() {
        let bench = ModelBench()
        bench.addChain(2)
        var detector = FailureDetector()
        for _ in 0..<8 { detector.noteLinkFailure(in: &bench.tree) }
        #expect(bench.sent().isEmpty)
        detector.noteLinkFailure(in: &bench.tree)
        #expect(bench.sent() == ["1 probe", "2 probe"])
        _ = bench.tree.members[1].ping.noteReply(serial: 1, now: .zero)
        let failed = [499, 1, 1_000].map { (step: Int64) in
            bench.pass(step)
            return FailureDetector.takeFailed(in: &bench.tree)
        }
        #expect(failed == [[], [2], []])
    }
}
