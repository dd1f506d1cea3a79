import FreshetCore
import FreshetWire

/// Keeps each member's child limit in step with its uplink and the stream's rate.
struct ChildLimits {
    /// The rate for which all limits were last computed.
    private var appliedKilobits: UInt32 = 0

    /// The source has reported its rate. A change of up to an eighth changes no limit.
    mutating func noteRate(_ kilobits: UInt32, in tree: inout TreeModel) {
        guard kilobits > 0 else { return }
        tree.run.kilobits = kilobits
        guard abs(Int64(kilobits) - Int64(appliedKilobits)) * 8 > Int64(appliedKilobits) else { return }
        for member in tree.members.indices where tree.members[member].slots.isUplinkKnown {
            appliedKilobits = kilobits
            if !tree.members[member].isRemoved { Self.update(member, in: &tree) }
        }
    }

    /// Sets the limit and the home stripe of a member that joins without slots.
    static func assign(to member: Int, _ join: JoinMessage, in tree: inout TreeModel) {
        if join.role == .source, join.streamKilobits > 0 { tree.run.kilobits = join.streamKilobits }
        tree.members[member].slots.note(join)
        let limit = limit(of: member, in: tree)
        if limit > 0 { tree.members[member].slots.home = nil }
        tree.slotTotals.setLimit(limit, of: &tree.members[member].slots, isSource: join.role == .source)
    }

    static func noteMeasuredUplink(_ kilobits: UInt32, of member: Int, in tree: inout TreeModel) {
        if kilobits == 0 || kilobits == tree.members[member].slots.measuredKilobits { return }
        tree.members[member].slots.measuredKilobits = kilobits
        update(member, in: &tree)
    }

    /// Computes the limit of `member` again. Its newest children beyond it get other parents.
    static func update(_ member: Int, in tree: inout TreeModel) {
        let (limit, isSource) = (limit(of: member, in: tree), tree.members[member].role == .source)
        if limit == tree.members[member].slots.limit { return }
        tree.slotTotals.setLimit(limit, of: &tree.members[member].slots, isSource: isSource)
        tree.reindex(member)
        Signalling.welcome(member, in: &tree)
        for stripe in tree.stripes {
            for child in tree.forest.children(member, stripe) where tree.members[member].slots.unusedCount < 0
            {
                Placement.reassign(child, stripe, awayFrom: member, in: &tree)
            }
        }
    }

    private static func limit(of member: Int, in tree: borrowing TreeModel) -> Int {
        let inSite = tree.members[member].site.sharesUplink
        guard inSite || tree.members[member].endpoint.reach != .closed else { return 0 }
        let capacity = tree.members[member].slots.capacity(
            streamKilobits: tree.run.kilobits, tree.configuration, inSite: inSite)
        let adjusted = Int(tree.members[member].slots.adjustedLimit)
        return min(adjusted > 0 ? adjusted : capacity, tree.members[member].health.slotCeiling)
    }
}
