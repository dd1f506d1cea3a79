import FreshetCore
import FreshetWire

/// Gives the stream to a member that could forward it, when all slots are held by members that cannot. The member first
/// proves its uplink with padding. It then takes a slot, and feeds the member that has held it.
struct SlotExchange {
    /// The padding has so many times the stream's rate.
    private static let paddingFactor: UInt64 = 2
    private static let paddingTimeout = Nanoseconds.seconds(6)
    /// A member that has taken a slot in vain takes no other for so long.
    private static let displacementInterval = Nanoseconds.seconds(300)
    /// An exchange is undone if the demoted member loses its parent within this time.
    private static let watchInterval = Nanoseconds.seconds(15)
    /// The next test begins so long after an exchange. Trials at the promoted member may make it unnecessary.
    private static let settleInterval = Nanoseconds.seconds(1)
    /// So many members nearest to the source are considered.
    private static let searchLimit = 256

    /// The member that is being tested, if any, and when the next test may begin.
    private var tested: MemberID?
    private var testDeadline = Instant.zero

    /// Called whenever the members without a parent have been retried.
    mutating func advance(in tree: inout TreeModel) {
        guard tree.now >= testDeadline else { return }
        if let member = tested.take().flatMap({ tree.members.index(of: $0) }) {
            tree.members[member].trial.isPadding = false
        }
        guard tree.now >= tree.exchangeBackOff.deadline, !tree.orphans.isEmpty, !tree.isRebuilding,
            !tree.configuration.mirrorPorts.isEmpty, SourceSlots.areExhausted(in: tree)
        else { return }
        testDeadline = tree.now + Self.settleInterval
        let candidates = tree.orphans.all.compactMap { orphan in
            tree.members.index(of: orphan.member).flatMap {
                Self.mayForward($0, orphan.stripe, in: tree) ? $0 : nil
            }
        }
        guard let member = candidates.cheapest({ tree.members[$0].trial.paddedAt.nanoseconds }) else {
            return
        }
        tree.members[member].trial.paddedAt = tree.now
        tree.members[member].trial.isPadding = true
        (tested, testDeadline) = (tree.members[member].id, tree.now + Self.paddingTimeout)
        let kilobits = UInt32(clamping: UInt64(tree.run.kilobits) * Self.paddingFactor)
        Signalling.requestPadding(kilobits, of: member, in: &tree)
    }

    /// `member` has finished a padding test.
    mutating func note(hasCarriedPadding: Bool, from member: Int, in tree: inout TreeModel) {
        guard tested == tree.members[member].id else { return }
        tested = nil
        tree.members[member].trial.isPadding = false
        testDeadline = tree.now + (hasCarriedPadding ? Self.settleInterval : .zero)
        guard hasCarriedPadding else { return SiteExports.noteFailure(at: member, in: &tree) }
        for stripe in tree.stripes where Self.lacks(stripe, member, in: tree) {
            guard tree.members[member].slots.unusedCount > 0,
                let other = Self.holder(for: member, stripe, in: tree),
                let parent = tree.forest.parent(other, stripe)
            else { continue }
            tree.setParent(other, stripe, to: nil)
            tree.setParent(member, stripe, to: parent)
            tree.setParent(other, stripe, to: member)
            tree.members[other].moves.movedAt = tree.now
            tree.members[other].trial.displacer = (tree.members[member].id, tree.now)
            Placement.announce(other, stripe, displacedFrom: parent, in: &tree)
            Placement.completeMove(member, stripe, in: &tree)
        }
    }

    /// `member` has no parent. If another member has just taken its slot and cannot feed it, `member` has that slot back.
    static func undo(for member: Int, _ stripe: Int, in tree: inout TreeModel) -> Bool {
        guard let (id, displacedAt) = tree.members[member].trial.displacer,
            tree.now - displacedAt < watchInterval,
            let displacer = tree.members.index(of: id), let parent = tree.forest.parent(displacer, stripe),
            !tree.members.shareSite(parent, displacer), !tree.forest.isAtOrAbove(member, of: parent, stripe)
        else { return false }
        tree.members[displacer].trial.displacementDeadline = tree.now + displacementInterval
        tree.exchangeBackOff.noteFailure(now: tree.now)
        let stripes = TrialResults.drop(displacer, from: parent, in: &tree)
        tree.setParent(member, stripe, to: parent)
        tree.orphans.add(stripes.map { .init(member: id, stripe: $0) }, now: tree.now)
        return true
    }

    /// True if neither `member` nor its site has a parent on `stripe`.
    private static func lacks(_ stripe: Int, _ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.forest.parent(member, stripe) == nil
            && tree.site(of: member).map { tree.sites[$0].entries[stripe].isEmpty } ?? true
    }

    private static func mayForward(_ member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].trial.testsUplink && tree.members[member].trial.displacementDeadline <= tree.now
            && !tree.members[member].trial.isCutOff(now: tree.now) && tree.expectsMedia(member)
            && tree.members[member].endpoint.reach != .closed
            && tree.members[member].connection != nil && tree.members[member].slots.unusedCount > 0
            && lacks(stripe, member, in: tree) && SiteExports.hasBudget(member, in: tree)
    }

    /// The member whose slot `member` can take: if possible one that feeds nobody outside its site, and near the source.
    private static func holder(for member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Int? {
        guard let source = tree.source else { return nil }
        var nearest = tree.forest.children(source, stripe)
        var index = 0
        while index < nearest.count, nearest.count < searchLimit {
            nearest += tree.forest.children(nearest[index], stripe)
            index += 1
        }
        let height = tree.forest.height(of: member, stripe)
        return nearest.cheapest { other in
            guard let parent = tree.forest.parent(other, stripe), !tree.hasParentInSite(other, stripe),
                tree.receivesWell(other, stripe), tree.isSettled(other, stripe),
                tree.members.canReach(parent, from: member), tree.members.canReach(member, from: other),
                max(tree.subtreeDepth(other, stripe) + 1, tree.depth(other, stripe) + height)
                    <= tree.configuration.depthLimit
            else { return nil }
            let exportCount =
                SiteExports.all(of: other, in: tree).count + SiteExports.copyCount(at: other, in: tree)
            return Int64(exportCount) * 100 + Int64(tree.depth(other, stripe))
        }
    }
}
