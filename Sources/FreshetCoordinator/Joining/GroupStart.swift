import FreshetCore
import FreshetWire

/// Holds members until there is a source and enough of them have joined. The best then get the slots near the source.
struct GroupStart {
    private var hasStarted = false

    /// The tree was started by an earlier coordinator.
    mutating func noteRunningTree() { hasStarted = true }

    /// Places a new member, now or at the start.
    mutating func add(_ member: Int, in tree: inout TreeModel) {
        guard tree.source == nil || tree.configuration.waitForMembers > 0 && !hasStarted else {
            return Placement.placeNew([member], in: &tree)
        }
        tree.members.addToWaiting(member)
        advance(in: &tree)
    }

    /// When the tree starts with too few members.
    static func deadline(in tree: borrowing TreeModel) -> Instant? {
        guard tree.source != nil, !tree.run.hasEnded, tree.configuration.waitForMembers > 0,
            let first = tree.members.waiting.first
        else { return nil }
        return tree.members[first].joined + tree.configuration.waitLimit
    }

    mutating func advance(in tree: inout TreeModel) {
        guard let source = tree.source, !tree.run.hasEnded, !tree.members.waiting.isEmpty else { return }
        if !hasStarted, tree.members.waiting.count < tree.configuration.waitForMembers,
            let deadline = Self.deadline(in: tree), tree.now < deadline
        {
            return
        }
        hasStarted = true
        let order = Self.order(tree.members.takeWaiting(), tree.members)
        tree.updateSubtree(source, 0)
        Placement.placeNew(order, in: &tree)
    }

    /// The best member of each cluster, then the second best of each, and so on. Larger clusters come first, and
    /// members that cannot forward last. A site is one cluster.
    private static func order(_ waiting: [Int], _ members: MemberTable) -> [Int] {
        // More slots are better, and then a shorter RTT.
        func rank(_ member: Int) -> (Int32, Int32, Int) {
            let roundTrip = members[member].ping.roundTripMicroseconds
            return (-members[member].slots.limit, roundTrip == 0 ? .max : roundTrip, member)
        }
        let clusters = Dictionary(grouping: waiting) { member in
            members[member].site.sharesUplink
                ? ~UInt64(members[member].site.index ?? 0) : members[member].location.cluster
        }
        .sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
        .map { $0.value.sorted { rank($0) < rank($1) } }
        var order: [Int] = []
        for round in 0..<(clusters.first?.count ?? 0) {
            order += clusters.prefix { round < $0.count }.map { $0[round] }
        }
        return order.filter { members[$0].slots.limit > 0 } + order.filter { members[$0].slots.limit == 0 }
    }
}
