import FreshetWire

/// Reserved slots. A subtree whose parent fails needs a slot near the source, where all would soon be taken. So each
/// relay reserves some, and more as it becomes the warm backup of more members.
enum ReservedSlots {
    /// One slot in so many is always reserved, up to a limit.
    private static let slotsPerReserved: Int32 = 8
    private static let limit: Int32 = 8

    /// The slots that `member` can give to new children.
    static func freeCount(of member: Int, in tree: borrowing TreeModel) -> Int32 {
        tree.members[member].slots.unusedCount
            - max(minimum(of: member, in: tree), demand(on: member, in: tree))
    }

    /// The same, if it stopped being anybody's backup. Negative when children use its reserved slots.
    static func reclaimableCount(of member: Int, in tree: borrowing TreeModel) -> Int32 {
        tree.members[member].slots.unusedCount - minimum(of: member, in: tree)
    }

    /// True when `member` can be the backup of one more member.
    static func canBackUp(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].slots.unusedCount >= demand(on: member, adding: 1, in: tree)
    }

    /// True when `member` has few slots, and would reserve a second or further one to back up one more member.
    static func wouldOverreserve(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        guard tree.members[member].slots.limit < slotsPerReserved else { return false }
        return demand(on: member, adding: 1, in: tree) > max(1, demand(on: member, in: tree))
    }

    /// The source cannot back up its own children, and reserves only its added slots. A standby relay reserves all.
    private static func minimum(of member: Int, in tree: borrowing TreeModel) -> Int32 {
        let slots = tree.members[member].slots.limit
        if member == tree.source {
            guard tree.members[member].slots.adjustedLimit > 0 else { return 0 }
            let addedCount = slots - Int32(SourceSlots.baseCount(of: member, in: tree))
            return max(0, min(addedCount, tree.members[member].slots.unusedCount))
        }
        return tree.members[member].role == .standby ? slots : min(limit, slots / slotsPerReserved)
    }

    /// Several members share one reserved slot, since they seldom need it at once.
    private static func demand(on member: Int, adding more: Int = 0, in tree: borrowing TreeModel) -> Int32 {
        let sharing = tree.configuration.promisesPerPlace
        return Int32((tree.members[member].slots.backupFor.count + more + sharing - 1) / sharing)
    }
}
