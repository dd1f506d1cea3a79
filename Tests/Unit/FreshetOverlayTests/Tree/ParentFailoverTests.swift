import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct ParentFailoverTests: PartSuite {
    @Test func `backups are tried in order, and then the coordinator is asked`() {
        var state = state()
        var failover = ParentFailover()
        let backups = [3, 4].compactMap { failover.subscriptions.open(offer($0, isBackup: true), in: &state) }
        state.stripes[0].backups.assign(backups)
        for expected in [0, 1, -1, 0] {
            failover.tryNextBackup(0, reason: .silence, in: &state)
            #expect(state.stripes[0].candidate == expected)
        }
        #expect(state.outbox.messages == [.starving(StarvingMessage(stripes: StripeSet(0), parent: .none))])
    }

    /// When many are gone at once the coordinator hears of it while backups are still being called in vain.
    @Test func aSilentParentIsToldOfBeforeAnyBackupHasAnswered() {
        var node = child()
        pass(&node, until: at(230))
        let isTold = tellsOfSilence(&node)
        #expect(isTold)
        #expect(node.parent(of: 0) == MemberID(2))
    }

    /// The node below member 2, with member 3 as a backup; it is then told to go to member 4.
    private func movingNode() -> TreeNode {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        assign(&node, parent: 4, at: at(20))
        return node
    }

    @Test func theSilenceOfAParentIsNoticedDuringAMove() {
        var node = movingNode()
        _ = sent(&node)
        pass(&node, until: at(160))
        #expect(node.tally.silenceCount == 1)
        let called = sent(&node).contains { to, message in
            if case .activate = message { return to == 3 }
            return false
        }
        #expect(called)
    }

    @Test func whoDoesNotGetThroughStaysAndSaysSo() {
        var node = movingNode()
        while node.nextMessage() != nil {}
        for step in 1...100 {
            let now = at(20 + 10 * Int64(step))
            pass(&node, until: now)
            carry(1_001 + Int64(step), from: 2, &node, at: now)
        }
        #expect(node.parent(of: 0) == MemberID(2))
        #expect(node.tally.silenceCount == 0 && node.tally.moveCount == 1)
        var told: [MovedMessage] = []
        while let message = node.nextMessage() {
            if case .moved(let moved) = message { told.append(moved) }
        }
        let wanted = MovedMessage(stripes: StripeSet(0), from: MemberID(4), to: MemberID(2), reason: .refused)
        #expect(told == [wanted])
    }
}
