import FreshetCore
import FreshetWire

/// Trials: a child that may be more than an uplink carries is itself the test of that uplink. The source's added slots
/// and a site's exports begin so. The parent decides, and this type enters its results in the model.
enum TrialResults {
    /// A trial until its first result, or until its end.
    enum Phase { case first, whole }

    private static let witnessLimit = 3

    /// True if `child`, which `parent` is about to get, is more than the parent's uplink has carried.
    static func isNeeded(for child: Int, _ stripe: Int, at parent: Int, in tree: borrowing TreeModel) -> Bool
    {
        guard tree.members[parent].trial.testsUplink else { return false }
        if parent == tree.source { return SourceSlots.needsTrial(for: child, stripe, at: parent, in: tree) }
        return !tree.members.shareSite(parent, child) && SiteExports.isUnproven(at: parent, in: tree)
    }

    /// The neighbours of `parent` whose paths share its uplink with that to `child`; `nil` if that is not on trial.
    static func witnesses(for child: Int, at parent: Int, in tree: borrowing TreeModel) -> [MemberID]? {
        guard isOnTrial(child, during: .whole, in: tree, at: { $0 == parent }) else { return nil }
        var found: [MemberID] = []
        let site = tree.members[child].site.id
        for stripe in tree.stripes {
            let above = tree.forest.parent(parent, stripe).map { [$0] } ?? []
            for other in above + tree.forest.children(parent, stripe) where found.count < witnessLimit {
                let isBeyondUplink =
                    parent == tree.source
                    ? tree.isRemote(other) || !tree.isRemote(child) : !tree.members.shareSite(parent, other)
                guard isBeyondUplink, other != child,
                    !tree.awaitsTrial(other, stripe) || above.contains(other),
                    tree.members[other].site.id != site || !tree.isRemote(child),
                    tree.isDelivering(other, stripe),
                    tree.members[other].health.isWell, !found.contains(tree.members[other].id)
                else { continue }
                found.append(tree.members[other].id)
            }
        }
        return found
    }

    /// True while the first result of the trial of `child` at `parent` is expected.
    static func isAwaited(_ child: Int, at parent: Int, in tree: borrowing TreeModel) -> Bool {
        isOnTrial(child, during: .first, in: tree) { $0 == parent }
    }

    /// True if `child` is in that `phase` of a trial at a parent that `matches`.
    static func isOnTrial(
        _ child: Int, during phase: Phase, in tree: borrowing TreeModel, at matches: (Int) -> Bool
    ) -> Bool {
        tree.stripes.contains { stripe in
            let isRunning =
                phase == .first
                ? tree.awaitsTrial(child, stripe) : tree.members[child].trial.stripes.has(stripe)
            return isRunning && tree.forest.parent(child, stripe).map(matches) == true
        }
    }

    static func note(_ report: TrialReport, from parent: Int, in tree: inout TreeModel) {
        tree.census.advance(to: tree.now)
        guard report != TrialReport() else { return }
        if parent == tree.source {
            tree.sourceGrowth.notePasses(
                report.passed.count, childCount: Int(tree.forest[parent, 0].childCount), now: tree.now)
        } else if !(report.passed.isEmpty && report.failed.isEmpty),
            !SiteExports.hasFailed(at: parent, in: tree)
        {
            tree.census.note(hasPassed: report.failed.isEmpty)
        }
        let children = tree.children(of: parent)
        for child in children {
            let id = tree.members[child].id
            for stripe in tree.stripes where tree.forest.parent(child, stripe) == parent {
                if report.passed.contains(id) {
                    tree.members[child].trial.passedStripes.insert(StripeSet(stripe))
                }
                if report.proven.contains(id) {
                    tree.members[child].trial.stripes.subtract(StripeSet(stripe))
                }
            }
        }
        if !report.proven.isEmpty, parent == tree.source { SourceSlots.noteProof(at: parent, in: &tree) }
        if !report.proven.isEmpty, parent != tree.source { SiteExports.noteProof(at: parent, in: &tree) }
        if !report.passed.isEmpty || !report.failed.isEmpty { tree.orphans.retry(at: tree.now) }
        guard !report.failed.isEmpty else { return }
        // Trials that have begun since the parent's decision would fail too.
        let failed = children.filter {
            report.failed.contains(tree.members[$0].id) || isAwaited($0, at: parent, in: tree)
        }
        dismiss(failed, from: parent, in: &tree)
    }

    /// The uplink of `parent` does not carry `children`. They get other parents if there are any.
    static func dismiss(_ children: [Int], from parent: Int, in tree: inout TreeModel) {
        let detached = children.map { drop($0, from: parent, in: &tree) }
        if parent == tree.source {
            SourceSlots.noteFailure(of: children.count, at: parent, in: &tree)
        } else {
            SiteExports.noteFailure(at: parent, in: &tree)
        }
        for (child, stripes) in zip(children, detached) {
            tree.members[child].trial.noteSlowParent(now: tree.now)
            for stripe in stripes where tree.forest.parent(child, stripe) == nil {
                Placement.reassign(child, stripe, awayFrom: nil, in: &tree)
            }
        }
    }

    /// Takes `child` from `parent`, which stops sending at once. Returns the stripes that it has lost.
    @discardableResult
    static func drop(_ child: Int, from parent: Int, in tree: inout TreeModel) -> [Int] {
        let stripes = tree.stripes.filter { tree.forest.parent(child, $0) == parent }
        for stripe in stripes { tree.setParent(child, stripe, to: nil) }
        tree.members[child].trial.noteDrop(by: tree.members[parent].id, now: tree.now)
        Signalling.drop(child, from: parent, in: &tree)
        return stripes
    }
}
