import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// What is said to a parent that is left.
@Suite struct PendingLeavesTests {
    static let address = PeerAddress(v4: 0x0A00_0001, port: 5000)

    @Test func aLeaveIsSaidAgainTwice() {
        var leaves = PendingLeaves()
        #expect(leaves.due == nil)
        leaves.note(StripeSet(1), to: Self.address, token: 7, keepsSlot: true, now: .zero)
        var now = Instant.zero
        var count = 0
        while let due = leaves.due {
            now = due
            #expect(leaves.next(now: due - Nanoseconds(1)) == nil)
            let next = leaves.next(now: due)
            #expect(next?.address == Self.address)
            count += 1
        }
        #expect(count == PendingLeaves.repeatCount)
        #expect(now == Instant.zero + PendingLeaves.interval * 2)
    }

    @Test func whatIsWantedAgainIsNotLeftAgain() {
        var leaves = PendingLeaves()
        leaves.note(
            [StripeSet(1), StripeSet(2)], to: Self.address, token: 7, keepsSlot: false, now: .zero)
        leaves.takeBack(StripeSet(1), from: Self.address)
        guard case .leave(_, let stripes, _)? = leaves.next(now: .zero + .seconds(1))?.message else {
            Issue.record("nothing is said")
            return
        }
        #expect(stripes == StripeSet(2))
        leaves.takeBack(StripeSet(2), from: Self.address)
        #expect(leaves.due == nil)
    }
}
