import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct SubscriptionsTests: PartSuite {
    @Test(arguments: [false, true])
    func `a LEAVE is repeated unless the stripe is requested again`(isRequested: Bool) {
        var state = state()
        var subscriptions = Subscriptions()
        #expect(subscriptions.open(offer(2), in: &state) == 0)
        subscriptions.leave(StripeSet(0), on: 0, keepsSlot: true, in: &state)
        if isRequested { subscriptions.request(0, from: 0, in: &state) }
        while let due = subscriptions.deadline { subscriptions.repeatLeaves(now: due, in: &state) }
        let count = sent(&state).count { if case .leave = $0 { true } else { false } }
        #expect(count == (isRequested ? 1 : 3))
    }
}
