import FreshetCore
import FreshetWire

/// Where one member is in one stripe's tree.
struct Position {
    /// Index of the parent; -1 for none.
    var parent: Int32 = -1
    /// The children are a list through these, so that nothing is allocated per child.
    var firstChild: Int32 = -1
    var nextSibling: Int32 = -1
    var previousSibling: Int32 = -1
    var childCount: Int32 = 0
    /// Indexes of the warm backups; -1 for none.
    var backup0: Int32 = -1
    var backup1: Int32 = -1
    /// The bucket it is found in, and where in it; -1 for none.
    var bucket: Int32 = -1
    var bucketIndex: Int32 = -1
    /// Predicted one-way delay from the source, microseconds.
    var delay: Int32 = 0
    /// Members between it and the source, the source counted; `Forest.detached` when there is no path up.
    var depth: UInt8 = Forest.detached

    /// The warm backups, at most two.
    var backups: [Int] {
        get { backup0 < 0 ? [] : backup1 < 0 ? [Int(backup0)] : [Int(backup0), Int(backup1)] }
        set { (backup0, backup1) = (Int32(newValue.first ?? -1), Int32(newValue.dropFirst().first ?? -1)) }
    }

    func hasBackup(_ member: Int) -> Bool { backup0 == Int32(member) || backup1 == Int32(member) }
}

/// One tree per stripe over the same members: who is whose parent, how deep, who is below whom. No policy.
///
/// Members are indexes; every operation but those that walk a branch is O(depth) or less.
struct Forest {
    /// The depth of a member whose branch does not reach the source.
    static let detached = UInt8.max
    let stripeCount: Int
    private(set) var positions: [Position] = []

    init(stripeCount: Int) { self.stripeCount = stripeCount }

    /// Makes space for member `index`.
    mutating func grow(to index: Int) {
        while positions.count < (index + 1) * stripeCount { positions.append(Position()) }
    }

    @inline(__always) private func slot(_ member: Int, _ stripe: Int) -> Int {
        member &* stripeCount &+ stripe
    }

    subscript(member: Int, stripe: Int) -> Position {
        get { positions[slot(member, stripe)] }
        set { positions[slot(member, stripe)] = newValue }
    }

    /// Marks `member` as the source of every stripe.
    mutating func plant(_ member: Int) {
        for stripe in 0..<stripeCount {
            positions[slot(member, stripe)].depth = 0
            positions[slot(member, stripe)].delay = 0
        }
    }

    func parent(_ member: Int, _ stripe: Int) -> Int? {
        let parent = positions[slot(member, stripe)].parent
        return parent < 0 ? nil : Int(parent)
    }

    func isAttached(_ member: Int, _ stripe: Int) -> Bool {
        positions[slot(member, stripe)].depth != Forest.detached
    }

    /// True when `ancestor` is `member` or above it. Bounded by the number of stripes' greatest legal depth.
    func isAtOrAbove(_ ancestor: Int, of member: Int, _ stripe: Int) -> Bool {
        var current = Int32(member)
        var steps = 0
        while current >= 0, steps <= 2 * AncestorPath.countLimit {
            if current == Int32(ancestor) { return true }
            current = positions[slot(Int(current), stripe)].parent
            steps += 1
        }
        // Deeper than any tree may be: take it for a loop.
        return current >= 0
    }

    /// The depth of the deepest warm backup of `member`; 0 without one.
    func backupDepth(of member: Int, _ stripe: Int) -> Int {
        func depth(_ backup: Int32) -> Int { backup < 0 ? 0 : Int(self[Int(backup), stripe].depth) }
        return max(depth(self[member, stripe].backup0), depth(self[member, stripe].backup1))
    }

    /// The children of `member` on `stripe`.
    func children(_ member: Int, _ stripe: Int) -> [Int] {
        var found: [Int] = []
        var child = positions[slot(member, stripe)].firstChild
        while child >= 0 {
            found.append(Int(child))
            child = positions[slot(Int(child), stripe)].nextSibling
        }
        return found
    }

    /// Puts `member` below `parent`; it must have no parent, and not be above it. Depths below are the
    /// caller's to renew.
    mutating func link(_ member: Int, below parent: Int, _ stripe: Int) {
        let position = slot(member, stripe)
        let above = slot(parent, stripe)
        precondition(positions[position].parent < 0 && member != parent)
        positions[position].parent = Int32(parent)
        let next = positions[above].firstChild
        positions[position].nextSibling = next
        positions[position].previousSibling = -1
        if next >= 0 { positions[slot(Int(next), stripe)].previousSibling = Int32(member) }
        positions[above].firstChild = Int32(member)
        positions[above].childCount += 1
    }

    /// Takes `member` away from its parent; its own branch stays below it.
    mutating func unlink(_ member: Int, _ stripe: Int) {
        let position = slot(member, stripe)
        let parent = positions[position].parent
        guard parent >= 0 else { return }
        let next = positions[position].nextSibling
        let previous = positions[position].previousSibling
        if next >= 0 { positions[slot(Int(next), stripe)].previousSibling = previous }
        if previous >= 0 {
            positions[slot(Int(previous), stripe)].nextSibling = next
        } else {
            positions[slot(Int(parent), stripe)].firstChild = next
        }
        positions[slot(Int(parent), stripe)].childCount -= 1
        positions[position].parent = -1
        positions[position].nextSibling = -1
        positions[position].previousSibling = -1
    }

    /// The members of `member`'s branch, it first, every parent before its children.
    func branch(of member: Int, _ stripe: Int) -> [Int] {
        var found = [member]
        var index = 0
        while index < found.count, found.count <= positions.count {
            var child = positions[slot(found[index], stripe)].firstChild
            while child >= 0 {
                found.append(Int(child))
                child = positions[slot(Int(child), stripe)].nextSibling
            }
            index += 1
        }
        return found
    }

    /// How many levels are below `member`; 0 for a leaf.
    func height(of member: Int, _ stripe: Int) -> Int {
        var level = children(member, stripe)
        var height = 0
        while !level.isEmpty, height < AncestorPath.countLimit {
            height += 1
            level = level.flatMap { children($0, stripe) }
        }
        return height
    }
}
