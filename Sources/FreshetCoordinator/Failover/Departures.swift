import FreshetCore
import FreshetWire

/// Removes members that leave or fail, and reattaches their subtrees.
struct Departures {
    private struct Subtree {
        var root: MemberID
        var stripe: Int
        var height: Int
    }

    static let timeoutReason = "you do not answer"
    /// A leaving relay is removed within this time. The minimum lets its children report, so a successor can adopt them.
    private static let handoverTimeout = Nanoseconds.seconds(1)
    private static let handoverMinimum = Nanoseconds.milliseconds(300)
    /// The members of a run that has ended leave within this time.
    private static let lingerTimeout = Nanoseconds.seconds(10)

    private var removals: [(member: MemberID, at: Instant)] = []

    var deadline: Instant? { removals.lazy.map(\.at).min() }

    func isScheduled(_ id: MemberID) -> Bool { removals.contains { $0.member == id } }

    /// `member` has sent `leave`. It forwards until its children have moved.
    mutating func noteLeave(of member: Int, in tree: inout TreeModel) {
        tree.members[member].departure.announcedAt = tree.now
        let hadChildren = tree.members[member].departure.childLeftAt.isWithin(
            Self.handoverTimeout, before: tree.now)
        if tree.run.hasEnded || tree.members[member].slots.childCount == 0 && !hadChildren {
            return evict(member, in: &tree)
        }
        schedule(member, after: Self.handoverTimeout, in: &tree)
        noteHandover(from: member, in: tree)
    }

    /// The control connection of `member` has closed. It stays for a while, since its media path may still work.
    mutating func noteDisconnection(of member: Int, in tree: inout TreeModel) {
        tree.members.disconnect(member)
        tree.members[member].disconnectedAt = tree.now
        tree.reindex(member)
        let hasLeft = tree.members[member].departure.isAnnounced && tree.members[member].slots.childCount == 0
        if member != tree.source, tree.run.hasEnded || hasLeft { return evict(member, in: &tree) }
        tree.members.watch(member)
    }

    /// `member` does not answer. Unless it was leaving anyway, it counts as failed.
    mutating func noteFailure(of member: Int, removingAfter delay: Nanoseconds, in tree: inout TreeModel) {
        let record = tree.members[member]
        if member != tree.source, !isScheduled(record.id), !record.departure.isAnnounced {
            tree.tally.failedCount += 1
            if tree.failures.count == FailedMember.limit { tree.failures.removeFirst() }
            tree.failures.append(
                FailedMember(id: record.id, address: record.endpoint.address, time: tree.now))
        }
        schedule(member, after: delay, in: &tree)
    }

    /// A child has left `member`. If that is leaving and has no other child, it is removed sooner.
    mutating func noteHandover(from member: Int, in tree: borrowing TreeModel) {
        let id = tree.members[member].id
        guard let announced = tree.members[member].departure.announcedAt,
            tree.members[member].slots.childCount == 0,
            let position = removals.firstIndex(where: { $0.member == id })
        else { return }
        removals[position].at = max(tree.now, announced + Self.handoverMinimum)
    }

    /// Removes `member` now, unless it is the source.
    mutating func evict(_ member: Int, in tree: inout TreeModel) {
        guard member != tree.source else { return }
        let id = tree.members[member].id
        removals.removeAll { $0.member == id }
        schedule(member, after: .zero, in: &tree)
        removeDue(in: &tree)
    }

    /// The next run begins. Members of the last one may still serve each other, but hold no slot in the new tree.
    mutating func dissolve(_ tree: inout TreeModel) {
        tree.orphans.removeAll()
        for member in tree.members.indices where !tree.members[member].isRemoved {
            if tree.members[member].isWaiting || tree.members[member].role == .source { continue }
            schedule(member, after: Self.lingerTimeout, in: &tree)
            tree.members[member].departure.announcedAt = tree.now
            for stripe in tree.stripes {
                tree.setBackups(member, stripe, to: [])
                tree.setParent(member, stripe, to: nil)
            }
            SiteMembership.move(member, to: nil, in: &tree)
        }
    }

    /// Suspends `member` until its removal after `delay`.
    mutating func schedule(_ member: Int, after delay: Nanoseconds, in tree: inout TreeModel) {
        guard member != tree.source, !isScheduled(tree.members[member].id) else { return }
        removals.append((tree.members[member].id, tree.now + delay))
        tree.members[member].reputation.suspendedUntil = .distantFuture
        tree.members[member].departure.isScheduled = true
        tree.reindex(member)
    }

    mutating func removeDue(in tree: inout TreeModel) {
        var subtrees: [Subtree] = []
        var removed: [Int] = []
        var vacancies: [Succession] = []
        while let position = removals.firstIndex(where: { $0.at <= tree.now }) {
            guard let member = tree.members.index(of: removals.remove(at: position).member) else { continue }
            vacancies += Succession.all(for: member, in: tree)
            subtrees += Self.remove(member, from: &tree)
            removed.append(member)
        }
        for vacancy in vacancies { vacancy.appoint(in: &tree) }
        Self.reattach(subtrees, in: &tree)
        for member in removed {
            WarmBackups.replaceEverywhere(member, in: &tree)
            tree.members[member].slots.backupFor = []
        }
    }

    private static func remove(_ member: Int, from tree: inout TreeModel) -> [Subtree] {
        let reason = tree.members[member].departure.isAnnounced ? "you said goodbye" : timeoutReason
        Signalling.disconnect(member, because: reason, in: &tree)
        tree.members.remove(member)
        tree.islands.remove(tree.members[member].id)
        tree.slotTotals.remove(tree.members[member].slots)
        for stripe in tree.stripes {
            tree.setBackups(member, stripe, to: [])
            let parent = tree.forest.parent(member, stripe)
            tree.setParent(member, stripe, to: nil)
            guard let parent else { continue }
            if tree.site(of: member) != nil, !tree.members.shareSite(member, parent), !tree.run.hasEnded {
                Signalling.stop(stripe, to: member, from: parent, in: &tree)
            } else {
                Signalling.release(member, from: parent, in: &tree)
            }
        }
        var subtrees: [Subtree] = []
        for stripe in tree.stripes {
            for child in tree.forest.children(member, stripe) {
                tree.setParent(child, stripe, to: nil)
                let height = tree.forest.height(of: child, stripe)
                subtrees.append(Subtree(root: tree.members[child].id, stripe: stripe, height: height))
            }
        }
        SiteMembership.move(member, to: nil, in: &tree)
        tree.reindex(member)
        return subtrees
    }

    /// The highest subtrees choose first. All get parents before backups can reserve the slots near the source.
    private static func reattach(_ subtrees: [Subtree], in tree: inout TreeModel) {
        let roots = subtrees.sorted { ($0.height, $1.root, $0.stripe) > ($1.height, $0.root, $1.stripe) }
            .compactMap { subtree in tree.members.index(of: subtree.root).map { ($0, subtree.stripe) } }
        for (root, stripe) in roots where tree.forest.parent(root, stripe) == nil {
            tree.tally.regraftCount += 1
            _ = Placement.reattach(root, stripe, in: &tree)
        }
        for (root, stripe) in roots where tree.forest.parent(root, stripe) != nil {
            Placement.announce(root, stripe, in: &tree)
        }
    }
}
