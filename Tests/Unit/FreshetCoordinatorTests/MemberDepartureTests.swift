import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberDepartureTests {
    @Test func `only the last series of children that left is kept, each child once`() {
        var departure = MemberDeparture()
        for (child, time) in [(1, 0), (2, 4_000), (3, 6_000), (2, 8_000)] as [(UInt32, Int64)] {
            departure.noteLoss(of: MemberID(child), now: ModelBench.at(time))
        }
        #expect(departure.formerChildren == [MemberID(2), MemberID(3)])
    }
}
