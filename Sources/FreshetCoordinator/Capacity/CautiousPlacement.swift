import FreshetCore
import FreshetWire

/// Decides who gets a parent with a known uplink, or a new slot at the source, before any other parent is tried.
enum CautiousPlacement {
    /// A member that starves for so long has tried several parents, and may be out of reach for all but the source.
    private static let unreachableInterval = Nanoseconds.milliseconds(1_500)

    /// Places `member`, in the model only, if it needs such a parent. If that is refused, any other will do.
    static func placeIfNeeded(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel)
        -> SourceSlots.Outcome
    {
        if prefersSource(member, search.stripe, in: tree) || avoidsUnprovenParents(member, in: tree) {
            return place(member, search, in: &tree)
        }
        guard mustWaitForCensus(member, in: &tree) else { return .refused }
        var search = search
        search.uplink = .proven
        return search.attach(member, in: &tree) ? .placed : .waits
    }

    /// Gives `member` such a parent outside its site, in the model only.
    static func place(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> SourceSlots.Outcome
    {
        var search = search
        search.staysInSite = false
        search.addsExports = false
        search.uplink = prefersSource(member, search.stripe, in: tree) ? .stated : .proven
        return search.attach(member, in: &tree) ? .placed : SourceSlots.place(member, search, in: &tree)
    }

    /// `member` has been given any parent.
    static func notePlacement(of member: Int, _ stripe: Int, in tree: inout TreeModel) {
        let id = tree.members[member].id
        guard tree.census.newcomerLimit != nil, tree.awaitsTrial(member, stripe),
            tree.forest.parent(member, stripe) != tree.source, !tree.members[member].health.wasWell,
            !SourceSlots.areExhausted(in: tree), !tree.census.newcomers.contains(id)
        else { return }
        tree.census.newcomers.append(id)
    }

    /// True if `member` stays a child of the source, which it was to leave. It does unless a known uplink has a slot, or it
    /// has never received from the source.
    static func staysAtSource(_ member: Int, _ stripe: Int, in tree: inout TreeModel) -> Bool {
        guard let source = tree.source, tree.forest.parent(member, stripe) == source,
            SourceSlots.isElastic(source, in: tree), tree.members[source].slots.unusedCount >= 0,
            tree.site(of: member).map({ tree.sites[$0].entries[stripe].count == 1 }) ?? true
        else { return false }
        if isUnreached(member, stripe, in: tree), !tree.members[member].health.wasWell { return false }
        var search = ParentSearch.moving(member, stripe, excluding: [source], in: tree)
        search.uplink = prefersSource(member, stripe, in: tree) ? .stated : .proven
        return search.best(for: member, in: &tree) == nil
    }

    private static func isUnreached(_ member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].starvation.duration(on: stripe, now: tree.now) ?? .zero >= unreachableInterval
    }

    /// True for a site's entry, and for a member that others have failed to reach, if the source may get a slot for it.
    private static func prefersSource(_ member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        guard let source = tree.source, SourceSlots.isElastic(source, in: tree) else { return false }
        return tree.uplinkSite(of: member) != nil || isUnreached(member, stripe, in: tree)
    }

    /// True if another slow parent is likely, or would trip the circuit breaker of a member that is back from a pause.
    private static func avoidsUnprovenParents(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.census.expectsSlowUplinks || tree.members[member].trial.hadSlowParent(now: tree.now)
            || tree.members[member].hasResumed && !tree.members[member].health.wasWell && !tree.isRebuilding
    }

    /// True if `member` is a newcomer, and the trials of others will soon show whether the source must feed it.
    private static func mustWaitForCensus(_ member: Int, in tree: inout TreeModel) -> Bool {
        guard let limit = tree.census.newcomerLimit, !tree.members[member].health.wasWell,
            !SourceSlots.areExhausted(in: tree)
        else { return false }
        tree.census.newcomers = tree.census.newcomers.filter { id in
            tree.members.index(of: id).map { other in tree.stripes.contains { tree.awaitsTrial(other, $0) } }
                ?? false
        }
        return tree.census.newcomers.count >= limit
            && !tree.census.newcomers.contains(tree.members[member].id)
    }
}
