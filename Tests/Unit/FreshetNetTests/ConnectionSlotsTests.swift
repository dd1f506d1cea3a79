import Testing

@testable import FreshetNet

@Suite struct ConnectionSlotsTests {
    private var slots = ConnectionSlots<Int>()

    init() { slots.wanted = (slotCount: 100, reserveCount: 50) }

    /// Accepts connections up to the limit, and returns how many are open then.
    private mutating func fillReserve() -> Int {
        while slots.canAccept { slots.openCount += 1 }
        return slots.openCount
    }

    /// Gives slots to a proxy until it is refused.
    private mutating func fillSlots() -> (count: Int, refusal: ConnectionSlots<Int>.Decision) {
        var count = 0
        while true {
            let decision = slots.take(for: nil)
            if case .refusal = decision { return (count, decision) }
            count += 1
        }
    }

    /// Lets connections stay idle while that is allowed, and returns their number.
    private mutating func fillWithIdle() -> Int {
        var count = 0
        while slots.allowsIdle {
            slots.beginIdle(count)
            count += 1
        }
        return count
    }

    @Test mutating func `the reserve remains when all slots are taken`() {
        let taken = fillSlots()
        #expect(taken == (100, .refusal(.connections)))
        let openCount = fillReserve()
        #expect(openCount == 150)
    }

    @Test(arguments: [(120, 105), (80, 70), (16, 12), (3, 0)])
    mutating func `scarce descriptors go to the reserve first`(descriptorCount: Int, slotCount: Int) {
        slots.wanted.slotCount = 1000
        slots.descriptorCount = descriptorCount
        let taken = fillSlots()
        #expect(taken == (slotCount, .refusal(.openFiles)))
        let openCount = fillReserve()
        #expect(openCount == max(4, descriptorCount))
    }

    @Test mutating func `a small reserve remains when the process has taken the descriptors`() {
        _ = fillSlots()
        slots.descriptorCount = 60
        let openCount = fillReserve()
        #expect(openCount == 104)
    }

    @Test mutating func `one address leaves slots to another`() throws {
        let office = try #require(SocketAddress("192.0.2.1", port: 1))
        let decisions = (0..<81).map { _ in slots.take(for: office) }
        #expect(decisions.suffix(2) == [.slot(evicting: nil), .refusal(.address)])
        let other = slots.take(for: SocketAddress("192.0.2.2", port: 1))
        #expect(other == .slot(evicting: nil))
    }

    @Test(arguments: [(256, 0), (1024, 384), (8192, 1000)])
    mutating func `idle connections leave scarce descriptors to a surge`(descriptorCount: Int, idleCount: Int)
    {
        slots.wanted = (slotCount: 2000, reserveCount: 1024)
        slots.descriptorCount = descriptorCount
        let count = fillWithIdle()
        #expect(count == idleCount)
    }

    @Test mutating func `idle connections get half of the slots, and the oldest gives way first`() {
        let idleCount = fillWithIdle()
        #expect(idleCount == 50)
        slots.endIdle(0)
        slots.beginIdle(0)
        let decisions = (0..<101).map { _ in slots.take(for: nil) }
        #expect(decisions[..<50].allSatisfy { $0 == .slot(evicting: nil) })
        #expect(Array(decisions[50..<100]) == (Array(1..<50) + [0]).map { .slot(evicting: $0) })
        #expect(decisions[100] == .refusal(.connections))
    }
}
