import FreshetCore
import FreshetWire

/// Exports: the stripes that a site's members send to children outside. They all share one budget, and are the last
/// choice of a search. A site exports more than it has before only on trial, to a member that has no other parent.
enum SiteExports {
    /// True if a child outside would load the uplink of the site of `member`. A relay that states its capacity is there for
    /// that purpose. A single viewer counts as a site if it states nothing and its site is named or private, or once its
    /// uplink has failed a test.
    static func isLimited(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        if tree.members[member].isDedicated { return false }
        let isInSite =
            tree.members[member].slots.isStated
            ? tree.members[member].site.sharesUplink : tree.uplinkSite(of: member) != nil
        return isInSite || hasFailed(at: member, in: tree)
    }

    /// True if the uplink of the site of `member` has lately failed a test.
    static func hasFailed(at member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].site.index.map { tree.sites[$0].exportBackOff.hasFailed(now: tree.now) } ?? false
    }

    static func isExport(to child: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        guard let parent = tree.forest.parent(child, stripe) else { return false }
        return isLimited(parent, in: tree) && !tree.members.shareSite(parent, child)
    }

    static func all(of member: Int, in tree: borrowing TreeModel) -> [(child: Int, stripe: Int)] {
        tree.stripes.flatMap { stripe in
            tree.forest.children(member, stripe).filter { !tree.members.shareSite(member, $0) }.map {
                ($0, stripe)
            }
        }
    }

    /// The exports of the site of `member`, in whole streams.
    static func copyCount(at member: Int, in tree: borrowing TreeModel) -> Int {
        guard isLimited(member, in: tree), let site = tree.members[member].site.index else { return 0 }
        return tree.sites[site].exportCount / tree.forest.stripeCount
    }

    /// True while the whole site exports less than `member` could alone.
    static func hasBudget(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        guard isLimited(member, in: tree), let site = tree.members[member].site.index else { return true }
        let count = tree.sites[site].exportCount
        if tree.now < tree.sites[site].exportBackOff.deadline, count >= tree.sites[site].provenExportCount {
            return false
        }
        var slots = tree.members[member].slots
        if slots.measuredKilobits == 0, let entry = tree.entry(above: member, 0) {
            slots.measuredKilobits = tree.members[entry].slots.measuredKilobits
        }
        return count < slots.capacity(streamKilobits: tree.run.kilobits, tree.configuration)
    }

    /// True if a further child of `parent` outside its site would be more than that uplink has carried. A member of a
    /// release without trials cannot find that out.
    static func isUnproven(at parent: Int, in tree: borrowing TreeModel) -> Bool {
        guard tree.members[parent].trial.testsUplink, tree.isRemote(parent),
            let site = tree.members[parent].site.index, !tree.members[parent].isDedicated
        else { return false }
        return tree.sites[site].exportCount >= tree.sites[site].provenExportCount
    }

    /// True unless the site of `parent` awaits the trial of a child other than `member`. After a failure, it awaits the
    /// whole trial.
    static func mayTry(_ member: Int, at parent: Int, in tree: borrowing TreeModel) -> Bool {
        guard let site = tree.members[parent].site.index,
            let child = tree.members.index(of: tree.sites[site].trialChild), child != member
        else { return true }
        let phase: TrialResults.Phase = hasFailed(at: parent, in: tree) ? .whole : .first
        return !TrialResults.isOnTrial(child, during: phase, in: tree) { tree.members[$0].site.index == site }
    }

    /// Gives `member` a parent in a site that has not carried so many exports yet, in the model only.
    static func placeOnTrial(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool {
        var search = search
        search.addsExports = true
        search.allowsTrial = true
        guard tree.sites.hasUplinks, !tree.members[member].trial.isPadding, search.attach(member, in: &tree)
        else { return false }
        if let site = tree.forest.parent(member, search.stripe).flatMap({ tree.members[$0].site.index }) {
            tree.sites[site].trialChild = tree.members[member].id
        }
        return true
    }

    private static func all(at site: Int, in tree: borrowing TreeModel) -> [(child: Int, stripe: Int)] {
        tree.sites[site].members.flatMap { all(of: $0, in: tree) }
    }

    /// How many congested members the site of `member` feeds outside.
    static func congestedCount(at member: Int, in tree: borrowing TreeModel) -> Int {
        guard copyCount(at: member, in: tree) > 1, let site = tree.members[member].site.index else {
            return 0
        }
        return Set(all(at: site, in: tree).map(\.child)).count { tree.members[$0].health.isAvoided }
    }

    /// The site of `member` has carried all its exports but those on trial.
    static func noteProof(at member: Int, in tree: inout TreeModel) {
        guard let site = tree.members[member].site.index else { return }
        let count = all(at: site, in: tree).count { !tree.members[$0.child].trial.stripes.has($0.stripe) }
        tree.sites[site].provenExportCount = max(tree.sites[site].provenExportCount, count)
    }

    /// The site of `member` carries no more than its present exports.
    static func noteFailure(at member: Int, in tree: inout TreeModel) {
        guard let site = tree.members[member].site.index else { return }
        tree.sites[site].provenExportCount = min(
            tree.sites[site].provenExportCount, tree.sites[site].exportCount)
        tree.sites[site].exportBackOff.noteFailure(now: tree.now)
        tree.sites.hasSlowUplink = true
        tree.reindex(member)
        for other in tree.sites[site].members { WarmBackups.replaceOutside(other, in: &tree) }
    }

    /// True if no parent but its present one would spare the uplinks of other sites.
    static func areOnlyAlternative(for member: Int, _ stripe: Int, in tree: inout TreeModel) -> Bool {
        guard tree.sites.hasUplinks, let parent = tree.forest.parent(member, stripe) else {
            return false
        }
        var search = ParentSearch.moving(member, stripe, excluding: [parent], in: tree)
        search.addsExports = false
        return search.best(for: member, in: &tree) == nil
    }

    /// Moves `member` away from a site that feeds it, if a parent without a shared uplink has a slot.
    static func review(_ member: Int, in tree: inout TreeModel) {
        for stripe in tree.stripes where isExport(to: member, stripe, in: tree) {
            guard tree.allowsOptimisation, tree.isSettled(member, stripe),
                tree.forest.parent(member, stripe).flatMap({ tree.uplinkSite(of: $0) }) != nil
            else { continue }
            var search = ParentSearch.moving(member, stripe, in: tree)
            search = search.within(depth: max(tree.targetDepth, tree.subtreeDepth(member, stripe)))
            search.addsExports = false
            // The export works, and a parent that needs a trial may not.
            search.uplink = .proven
            if LoadShedding.move(member, search, in: &tree) || tree.site(of: member) == nil { continue }
            // The source's slots go to entries first.
            let isMoved = Placement.takeSourceSlot(member, stripe, in: &tree) {
                $1.site(of: $0) == nil && $1.forest[$0, stripe].childCount == 0
            }
            if isMoved { Placement.completeMove(member, stripe, in: &tree) }
        }
    }

    /// The uplink of the site of `member` is too slow, so its newest child outside must go. False if it has no such child.
    static func reduce(at member: Int, in tree: inout TreeModel) -> Bool {
        guard isLimited(member, in: tree), let child = all(of: member, in: tree).first?.child else {
            return false
        }
        Signalling.explain(.parentUplink, to: child, in: &tree)
        LoadShedding.excuseDescendants(of: member, in: &tree)
        TrialResults.dismiss([child], from: member, in: &tree)
        return true
    }
}
