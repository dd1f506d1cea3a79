import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct LocalRepairDemandTests {
    @Test(arguments: [(2, true), (4, false)] as [(Int, Bool)])
    func `a LAN repairs itself for a while once a third of the stream is retransmitted`(
        step: Int, isActive: Bool
    ) {
        var demand = LocalRepairDemand()
        for highest in stride(from: Int64(0), to: 2000, by: step) {
            demand.noteRetransmission(highest: highest, now: .zero)
        }
        #expect(demand.isActive(at: .zero) == isActive && !demand.isActive(at: .zero + .seconds(300)))
    }
}
