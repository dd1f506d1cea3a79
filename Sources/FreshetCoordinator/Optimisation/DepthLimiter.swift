import FreshetCore
import FreshetWire

/// Keeps the tree within its target depth, whatever that costs in delay.
struct DepthLimiter {
    /// The members are scanned at this interval, until so many are found. The next scan continues there.
    private static let scanInterval = Nanoseconds.seconds(1)
    private static let scanLimit = 64
    /// Members that are moved in one turn, and consecutive attempts for one member.
    private static let turnLimit = 16
    private static let attemptLimit = 250

    private var lastScan = Instant.zero
    private var scanPosition = 0

    mutating func advance(in tree: inout TreeModel) {
        scan(&tree)
        guard tree.allowsOptimisation else { return }
        for _ in 0..<min(tree.tooDeep.count, Self.turnLimit) {
            let id = tree.tooDeep.removeFirst()
            guard let member = tree.members.index(of: id), tree.members[member].connection != nil else {
                continue
            }
            if !Self.flatten(member, in: &tree) { tree.tooDeep.append(id) }
        }
    }

    /// A subtree that has moved to a backup may be too deep. It gets a slot where it fits, in the model only.
    static func raiseAfterFailover(_ member: Int, _ stripe: Int, excluding: [Int], in tree: inout TreeModel) {
        guard tree.isTooDeep(member, stripe) else { return }
        var search = ParentSearch.moving(member, stripe, excluding: excluding, in: tree)
        if search.within(depth: tree.targetDepth).attach(member, in: &tree) { return }
        tree.noteTooDeep(member)
        guard tree.depth(member, stripe) + search.height > tree.configuration.depthLimit else { return }
        search.excluded = []
        _ = search.attach(member, in: &tree)
    }

    /// Finds members that are too deep without having moved, as when the tree has shrunk.
    private mutating func scan(_ tree: inout TreeModel) {
        guard tree.now - lastScan >= Self.scanInterval, !tree.isRebuilding else { return }
        lastScan = tree.now
        let (target, all) = (tree.targetDepth, tree.members.indices)
        var count = 0
        for _ in all where count < Self.scanLimit {
            let member = scanPosition < all.count ? scanPosition : 0
            scanPosition = member + 1
            let depth = tree.depth(member, tree.members[member].slots.home ?? 0)
            guard depth > target, depth < Forest.detached else { continue }
            tree.noteTooDeep(tree.entry(above: member, tree.members[member].slots.home ?? 0) ?? member)
            count += 1
        }
    }

    /// Moves `member` up, and queues its children that are still too deep. False if it should be tried again.
    private static func flatten(_ member: Int, in tree: inout TreeModel) -> Bool {
        let stripe = tree.members[member].slots.home ?? 0
        guard tree.isTooDeep(member, stripe) else { return true }
        guard tree.isSettled(member, stripe) else { return false }
        if raise(member, stripe, in: &tree) { tree.tally.promotionCount += 1 }
        let children = tree.forest.children(member, stripe).filter { tree.isTooDeep($0, stripe) }
        for child in children { tree.noteTooDeep(child) }
        let attempts = tree.members[member].moves.raiseAttemptCount + 1
        let retries = children.isEmpty && tree.isTooDeep(member, stripe) && attempts < attemptLimit
        tree.members[member].moves.raiseAttemptCount = retries ? attempts : 0
        return !retries
    }

    /// Prefers a slot where the whole subtree fits, and else takes any that is less deep.
    private static func raise(_ member: Int, _ stripe: Int, in tree: inout TreeModel) -> Bool {
        guard let parent = tree.forest.parent(member, stripe) else { return false }
        var search = ParentSearch.moving(member, stripe, excluding: [parent], in: tree)
        search.leastDepth = tree.leastDepth(of: member, stripe) - 1
        search.addsExports = SiteExports.isExport(to: member, stripe, in: tree)
        let parentDepth = tree.depth(member, stripe) - 1
        for limit in [min(parentDepth, tree.targetDepth - search.height), parentDepth] where limit > 0 {
            search.depthBelow = limit
            guard let next = search.best(for: member, in: &tree) else { continue }
            Placement.move(member, stripe, to: next, in: &tree)
            return true
        }
        guard let promotion = Promotion(member, in: &tree) else { return false }
        return promotion.displaceLeaf(in: &tree) || promotion.takeFreeSlot(isUrgent: true, in: &tree)
    }
}
