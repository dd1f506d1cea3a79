import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct ParentLivenessTests: PartSuite {
    @Test func `the timeout grows with the packet interval, and is longer for a parked parent`() {
        var liveness = ParentLiveness()
        let configuration = TreeNodeConfiguration()
        #expect(liveness.deadline(isParked: false, configuration) == at(100))
        #expect(liveness.deadline(isParked: true, configuration) == at(2_000))
        // The average moves from 10 ms to 60 ms.
        for time: Int64 in [0, 410] { liveness.notePacket(isRegular: true, now: at(time)) }
        liveness.noteAlive(now: at(410))
        #expect(liveness.deadline(isParked: false, configuration) == at(410 + 3 * 60))
    }

    /// On a machine that has stood still everybody seems silent to everybody. Member 2 is to be missed at 210 ms.
    @Test(arguments: [(220, 240), (270, 330), (400, 500)] as [(Int64, Int64)])
    func whoWasStalledItselfGivesItsParentAsLongAgainAndNoLonger(called: Int64, excused: Int64) {
        for isThere in [true, false] {
            var node = child()
            node.advance(to: at(called))
            if isThere {
                _ = node.note(1_011, from: node.link(to: Self.address(2)), now: at(called + 10))
            }
            pass(&node, until: at(excused - 1))
            let isTold = tellsOfSilence(&node)
            #expect(!isTold)
            pass(&node, until: at(excused + 5))
            let isToldLater = tellsOfSilence(&node)
            #expect(isToldLater == !isThere)
        }
    }

    /// Levels above that wait are counted from keepalive to keepalive; round a loop they have no end.
    @Test func whoWaitsInALoopOfKeepalivesDoesNotWaitForEver() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        _ = sent(&node)
        var calledAt: Int64?
        for step in 1...80 where calledAt == nil {
            let now = at(10 + 40 * Int64(step))
            let keepalive = Keepalive(
                stripes: StripeSet(0), starvingStripes: StripeSet(0),
                starvingLevel: UInt8(clamping: step * 4), highestSequence: 1_001)
            hear(.keepalive(token: tokens[2] ?? 0, keepalive), from: 2, &node, at: now)
            pass(&node, until: now)
            for (to, message) in sent(&node) {
                if to == 3, case .activate = message { calledAt = 40 * Int64(step) }
            }
        }
        #expect(calledAt.map { $0 > 1_000 && $0 < 2_200 } == true)
    }
}
