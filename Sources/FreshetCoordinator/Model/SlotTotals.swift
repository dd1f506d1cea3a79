/// The slots of all members. They decide each member's home stripe, and how deep the tree has to be.
struct SlotTotals {
    private var slotsOfStripe: [Int64]
    private var slotCount: Int64 = 0
    private var forwarderCount = 0

    init(stripeCount: Int) { slotsOfStripe = [Int64](repeating: 0, count: stripeCount) }

    /// Sets a member's limit. One without a home stripe gets the stripe with the fewest slots; a source forwards all.
    mutating func setLimit(_ limit: Int, of slots: inout MemberSlots, isSource: Bool) {
        count(slots, times: -1)
        slots.limit = Int32(limit)
        if slots.home == nil, !isSource, slotsOfStripe.count > 1, limit > 0 {
            slots.home = slotsOfStripe.indices.min { slotsOfStripe[$0] < slotsOfStripe[$1] }
        }
        count(slots, times: 1)
    }

    mutating func remove(_ slots: MemberSlots) { count(slots, times: -1) }

    /// The depth of a full tree with the mean fan-out; `nil` if that is below 2.
    func fullDepth(memberCount: Int) -> Int? {
        let fanOut = forwarderCount > 0 ? Int(slotCount) / forwarderCount : 0
        guard fanOut > 1 else { return nil }
        var (depth, width) = (1, fanOut)
        while width < memberCount - 1 { (depth, width) = (depth + 1, width * fanOut) }
        return depth
    }

    private mutating func count(_ slots: MemberSlots, times factor: Int) {
        let change = Int64(slots.limit) * Int64(factor)
        slotCount += change
        if slots.limit > 0 { forwarderCount += factor }
        if let home = slots.home { slotsOfStripe[home] += change }
    }
}
