import FreshetCore
import FreshetWire

/// Rebuilds the model from the parents that returning members name. After a restart nobody is moved until all are back.
struct TreeRebuild {
    /// All are taken to be back when none has returned for so long.
    private static let quietInterval = Nanoseconds.seconds(3)
    /// A parent that its children name may take so long to reconnect.
    private static let parentTimeout = BackOff.limit + .seconds(1)

    /// Until then the parents that are named are waited for.
    private var claimDeadline = Instant.zero
    /// The children of parents that are not back yet.
    private var claims: [MemberID: [(child: MemberID, stripe: Int)]] = [:]

    /// Begins the rebuild, or defers its end.
    static func extend(in tree: inout TreeModel) { tree.rebuildDeadline = tree.now + quietInterval }

    /// `member` is back, and names its parents; false if it has none.
    mutating func restore(_ member: Int, _ reports: [StripeReport], in tree: inout TreeModel) -> Bool {
        // If only this member was away, it waits for nobody.
        let isAlone = tree.source != nil && !tree.isRebuilding
        if !isAlone { Self.extend(in: &tree) }
        let named = reports.filter { tree.stripes.contains(Int($0.stripe)) && $0.parent != .none }
        for report in named {
            if let parent = tree.members.index(of: report.parent), parent != member {
                Self.restoreLink(of: member, Int(report.stripe), to: parent, in: &tree)
            } else if !isAlone {
                if claims.isEmpty { claimDeadline = tree.now + Self.parentTimeout }
                claims[report.parent, default: []].append((tree.members[member].id, Int(report.stripe)))
            }
        }
        if isAlone { Self.complete(member, keepsBackups: false, in: &tree) }
        return !named.isEmpty
    }

    /// `member` is back, and gets the children that have named it.
    mutating func restoreChildren(of member: Int, in tree: inout TreeModel) {
        for claim in claims.removeValue(forKey: tree.members[member].id) ?? [] {
            guard let child = tree.members.index(of: claim.child),
                tree.forest.parent(child, claim.stripe) == nil
            else { continue }
            Self.restoreLink(of: child, claim.stripe, to: member, in: &tree)
        }
    }

    /// The parent has carried this child already, so it needs no trial.
    private static func restoreLink(of child: Int, _ stripe: Int, to parent: Int, in tree: inout TreeModel) {
        tree.acceptParent(child, stripe, parent)
        tree.members[child].trial.stripes.subtract(StripeSet(stripe))
    }

    mutating func advance(in tree: inout TreeModel) {
        guard let deadline = tree.rebuildDeadline, deadline <= tree.now else { return }
        guard tree.now < claimDeadline, awaitsParent(in: tree) else { return finish(in: &tree) }
        tree.rebuildDeadline = min(tree.now + .milliseconds(500), claimDeadline)
    }

    /// True if a member of a site receives from a parent that is not back. Another parent would be a second copy.
    private func awaitsParent(in tree: borrowing TreeModel) -> Bool {
        claims.values.joined().contains { claim in
            guard let child = tree.members.index(of: claim.child) else { return false }
            return tree.uplinkSite(of: child) != nil && tree.forest.parent(child, claim.stripe) == nil
                && !tree.isStarving(child, claim.stripe)
        }
    }

    /// Gives every member the parents and backups that it lacks.
    mutating func finish(in tree: inout TreeModel) {
        tree.rebuildDeadline = nil
        claims = [:]
        guard let source = tree.source else { return }
        SourceSlots.adoptChildren(in: &tree)
        for member in tree.members.indices where !tree.members[member].isRemoved && member != source {
            if tree.members[member].isWaiting || tree.members[member].departure.isAnnounced { continue }
            Self.complete(member, keepsBackups: true, in: &tree)
        }
    }

    private static func complete(_ member: Int, keepsBackups: Bool, in tree: inout TreeModel) {
        var changed = StripeSet()
        for stripe in tree.stripes {
            if tree.forest.parent(member, stripe) == nil, !Placement.place(member, stripe, in: &tree) {
                continue
            }
            if keepsBackups, tree.forest[member, stripe].backup0 >= 0 { continue }
            WarmBackups.choose(for: member, stripe, in: &tree)
            changed.insert(StripeSet(stripe))
        }
        Signalling.assign(member, changed, in: &tree)
    }
}
