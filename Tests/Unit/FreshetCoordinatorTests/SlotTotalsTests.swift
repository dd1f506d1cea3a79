import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SlotTotalsTests {
    @Test func `a member gets the stripe with the fewest slots, and the mean fan-out gives the depth`() {
        var totals = SlotTotals(stripeCount: 2)
        let homes = [8, 2, 0, 2].map { limit in
            var slots = MemberSlots()
            totals.setLimit(limit, of: &slots, isSource: false)
            return slots.home
        }
        #expect(homes == [0, 1, nil, 1])
        #expect([5, 17, 18].map { totals.fullDepth(memberCount: $0) } == [1, 2, 3])
    }
}
