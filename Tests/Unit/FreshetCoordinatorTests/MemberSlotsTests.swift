import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberSlotsTests {
    @Test(
        "A stated uplink counts whole; a measured one by three quarters, and only downwards",
        arguments: [
            (0, 0, 0, 4), (7, 0, 1_000, 7), (0, 9_000, 0, 9), (2, 9_000, 0, 2), (0, 0, 4_000, 3),
            (0, 0, 90_000, 4),
        ] as [(UInt32, UInt32, UInt32, Int)])
    func capacity(children: UInt32, uplink: UInt32, measured: UInt32, expected: Int) {
        var (join, slots) = (JoinMessage(), MemberSlots())
        (join.childLimit, join.uplinkKilobits, slots.measuredKilobits) = (children, uplink, measured)
        slots.note(join)
        #expect(slots.capacity(streamKilobits: 1_000, CoordinatorConfiguration()) == expected)
    }
}
