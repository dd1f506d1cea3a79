import FreshetCore
import FreshetWire

/// The limit of a source that states none. It rises for members that need the source, and falls when the uplink fills. Each
/// new slot begins as a trial. A free slot beyond the default is reserved for such members.
enum SourceSlots {
    enum Outcome {
        case placed
        /// Other trials must end first.
        case waits
        case refused
    }

    /// True if `source` may have more slots than it began with.
    static func isElastic(_ source: Int, in tree: borrowing TreeModel) -> Bool {
        tree.configuration.addsSourceSlots && tree.members[source].trial.testsUplink
            && tree.members[source].slots.forwards && !tree.members[source].slots.isStated
    }

    /// True while the source can take no further child, now or after the present trials.
    static func areExhausted(in tree: borrowing TreeModel) -> Bool {
        guard let source = tree.source, isElastic(source, in: tree) else { return true }
        return isAtHighestLimit(source, in: tree) || tree.members[source].health.uplinkLimit != nil
            || tree.sourceGrowth.isFull(now: tree.now)
    }

    static func isAtHighestLimit(_ source: Int, in tree: borrowing TreeModel) -> Bool {
        Int(tree.members[source].slots.limit) >= tree.configuration.childrenLimit * tree.forest.stripeCount
    }

    /// The slots that the source has without any trial.
    static func baseCount(of source: Int, in tree: borrowing TreeModel) -> Int {
        tree.members[source].slots.capacity(streamKilobits: tree.run.kilobits, tree.configuration)
    }

    /// Makes `member` a child of the source, in the model only, if need be in a new slot.
    static func place(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Outcome {
        guard let source = tree.source, isElastic(source, in: tree), tree.members[source].connection != nil,
            search.allows(source, for: member, in: tree), search.fitsDepth(source, in: tree)
        else { return .refused }
        let (stripe, stripeCount) = (search.stripe, tree.forest.stripeCount)
        let needed = (Int(tree.forest[source, stripe].childCount) + 1) * stripeCount
        if needed > tree.members[source].slots.limit || tree.members[source].slots.unusedCount <= 0 {
            let outcome = admit(member, to: source, stripe, in: &tree)
            guard outcome == .placed else { return outcome }
            setLimit(max(needed, Int(tree.members[source].slots.childCount) + 1), of: source, in: &tree)
        }
        tree.setParent(member, stripe, to: source)
        return .placed
    }

    /// True if `child` would be more than the source's uplink has carried. The first child needs no trial, and neither do
    /// the default slots within the source's own network.
    static func needsTrial(for child: Int, _ stripe: Int, at source: Int, in tree: borrowing TreeModel)
        -> Bool
    {
        let count = Int(tree.forest[source, stripe].childCount) * tree.forest.stripeCount
        guard isElastic(source, in: tree), count > 0, count >= tree.sourceGrowth.provenCount else {
            return false
        }
        // A second entry soon moves inside, and the loss that it causes at its own site is not the source's.
        if feedsSite(of: child, stripe, in: tree) { return false }
        return tree.isRemote(child) || count >= baseCount(of: source, in: tree)
    }

    /// True if an entry of the site of `member` is a child of the source.
    private static func feedsSite(of member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        guard let site = tree.site(of: member) else { return false }
        return tree.sites[site].entries[stripe].contains { tree.forest.parent($0, stripe) == tree.source }
    }

    /// Whether `member` may have a new slot now. Most children must receive well.
    private static func admit(_ member: Int, to source: Int, _ stripe: Int, in tree: inout TreeModel)
        -> Outcome
    {
        if areExhausted(in: tree) { return .refused }
        if tree.isRebuilding { return .waits }
        // The first entry may starve because the uplink is full, and a second one would have no trial.
        if tree.sourceGrowth.hasFailed, feedsSite(of: member, stripe, in: tree) { return .refused }
        let children = tree.forest.children(source, stripe)
        let wellCount = children.count { tree.members[$0].health.isWell || !tree.isRemote($0) }
        guard 2 * wellCount >= children.count else { return .refused }
        let isAdmitted = tree.sourceGrowth.admitTrial(
            childCount: children.count, awaitsTrials: children.contains { tree.awaitsTrial($0, stripe) },
            isUrgent: tree.members[member].trial.hadSlowParent(now: tree.now), now: tree.now)
        if isAdmitted { return .placed }
        // The rounds after a failure are slow, and may fail again.
        return tree.sourceGrowth.hasFailed ? .refused : .waits
    }

    private static func setLimit(_ limit: Int, of source: Int, in tree: inout TreeModel) {
        tree.members[source].slots.adjustedLimit = Int32(max(limit, tree.forest.stripeCount))
        ChildLimits.update(source, in: &tree)
    }

    /// The source's uplink has carried all its children but those on trial.
    static func noteProof(at source: Int, in tree: inout TreeModel) {
        let count = tree.stripes.reduce(0) { count, stripe in
            count + tree.forest.children(source, stripe).count { !tree.members[$0].trial.stripes.has(stripe) }
        }
        tree.sourceGrowth.provenCount = max(tree.sourceGrowth.provenCount, count)
    }

    /// The source has dropped `childCount` children, which the model has detached.
    static func noteFailure(of childCount: Int, at source: Int, in tree: inout TreeModel) {
        let count = widestCount(of: source, in: tree) * tree.forest.stripeCount
        tree.sourceGrowth.provenCount = min(tree.sourceGrowth.provenCount, count)
        tree.sourceGrowth.noteFailure(
            droppedCount: childCount, keptCount: count / tree.forest.stripeCount, now: tree.now)
        LoadShedding.excuseDescendants(of: source, in: &tree)
        setLimit(count, of: source, in: &tree)
    }

    /// Keeps the children that the source had under an earlier coordinator.
    static func adoptChildren(in tree: inout TreeModel) {
        guard let source = tree.source, isElastic(source, in: tree), !tree.sourceGrowth.hasFailed else {
            return
        }
        noteProof(at: source, in: &tree)
        let count = widestCount(of: source, in: tree) * tree.forest.stripeCount
        if count > tree.members[source].slots.limit { setLimit(count, of: source, in: &tree) }
    }

    /// A child has failed to leave `parent`, whose slot may have been given away. A source that has failed no trial keeps
    /// both.
    static func keepChildren(of parent: Int, in tree: inout TreeModel) {
        guard parent == tree.source, tree.members[parent].slots.unusedCount < 0, !areExhausted(in: tree),
            !tree.sourceGrowth.hasFailed
        else { return }
        setLimit(widestCount(of: parent, in: tree) * tree.forest.stripeCount, of: parent, in: &tree)
    }

    /// The most children on any stripe.
    private static func widestCount(of source: Int, in tree: borrowing TreeModel) -> Int {
        tree.stripes.map { Int(tree.forest[source, $0].childCount) }.max() ?? 0
    }

    /// The source has reported. Unused slots that no trial has proved are removed. Returns how many slots its uplink
    /// carries, if that has filled.
    static func review(_ source: Int, in tree: inout TreeModel) -> Int? {
        if tree.isRebuilding { adoptChildren(in: &tree) }
        let limit = Int(tree.members[source].slots.adjustedLimit)
        guard limit > 0, !tree.run.hasEnded else { return nil }
        let used = widestCount(of: source, in: tree)
        // A full queue may drop the packets of only a few children. When those come back, they are on trial.
        let congestedCount = tree.forest.children(source, 0).count { tree.members[$0].health.isCongested }
        if congestedCount > 0 {
            tree.sourceGrowth.provenCount = min(
                tree.sourceGrowth.provenCount, (used - congestedCount) * tree.forest.stripeCount)
        }
        let needed = max(tree.sourceGrowth.provenCount, used * tree.forest.stripeCount)
        setLimit(min(limit, max(needed, baseCount(of: source, in: tree))), of: source, in: &tree)
        guard let congested = overloadedChildren(of: source, 0, in: tree) else { return nil }
        let lostPerMille = congested.reduce(0) {
            $0 + 1000 - Int(tree.members[$1].health.poorStripes.first?.receivedPerMille ?? 1000)
        }
        return (used - 1 - lostPerMille / 1000) * tree.forest.stripeCount
    }

    /// The congested children, if they show that the source's uplink is full: they are in several sites, and are
    /// at least half of those that the uplink feeds.
    private static func overloadedChildren(of source: Int, _ stripe: Int, in tree: borrowing TreeModel)
        -> [Int]?
    {
        let remote = tree.forest.children(source, stripe).filter {
            tree.isRemote($0) && tree.members[$0].reception.paths.fed == .tree
        }
        let congested = remote.filter { tree.members[$0].health.isAvoided }
        let areSeveral = congested.contains {
            !SiteCongestion.shareLink($0, congested[0], from: source, in: tree)
        }
        return areSeveral && 2 * congested.count >= remote.count ? congested : nil
    }

    /// The uplink of `member` carries only `slots`. If that is a source whose limit is adjusted, it gives slots up, and
    /// drops the children for which there is no other parent.
    static func giveUp(to slots: Int, at member: Int, in tree: inout TreeModel) -> Bool {
        let kept = max(1, slots / tree.forest.stripeCount)
        guard tree.members[member].slots.adjustedLimit > 0, widestCount(of: member, in: tree) > kept else {
            return false
        }
        let surplus = tree.stripes.flatMap { stripe in
            let children = tree.forest.children(member, stripe)
            let lossy = children.filter { !tree.members[$0].health.isWell }
            return (lossy + children.filter { tree.members[$0].health.isWell }).dropLast(kept)
        }
        TrialResults.dismiss(Set(surplus).sorted(), from: member, in: &tree)
        return true
    }
}
