import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct ChildKeepalivesTests: PartSuite {
    @Test func `an idle stripe sends keepalives, which warn when its own parent is late`() {
        var state = state()
        _ = downstreamWithChild(in: &state)
        var warnings: [Bool] = []
        for time: Int64 in [39, 40, 79, 80] {
            state.now = at(time)
            ChildKeepalives.sendDue(in: &state)
            for case .keepalive(_, let keepalive) in sent(&state) {
                warnings.append(keepalive.starvingStripes.has(0))
            }
        }
        #expect(warnings == [false, true])
    }

    /// In a loop nobody hears anything but keepalives, and a path that was lost is all that tells of it.
    @Test func whoIsAboveIsSaidAgainWhileNothingComes() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(limit: 2, &tokens)
        subscribe(5, to: &node, at: at(15))
        _ = sent(&node)
        var told = 0
        for step in 1...15 {
            let now = at(15 + 40 * Int64(step))
            let keepalive = Keepalive(
                stripes: StripeSet(0), starvingStripes: [], starvingLevel: 0, highestSequence: 1_001)
            hear(.keepalive(token: tokens[2] ?? 0, keepalive), from: 2, &node, at: now)
            pass(&node, until: now)
            for (to, message) in sent(&node) { if to == 5, case .path = message { told += 1 } }
        }
        #expect(node.parent(of: 0) == MemberID(2))
        #expect(told >= 2 && told <= 4)
    }
}
