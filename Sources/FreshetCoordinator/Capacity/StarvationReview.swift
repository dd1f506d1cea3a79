import FreshetCore
import FreshetWire

/// Finds out why members get nothing, and tells them and the source.
struct StarvationReview {
    /// The source is told of a change at most so often.
    private static let interval = Nanoseconds.seconds(5)

    /// What the source was last told, and which source that was.
    private var reported: [StarvedMembers] = []
    private var reportedSource = MemberID.none
    private var deadline = Instant.zero

    /// Why `member`, which is starved, gets nothing.
    static func cause(of member: Int, in tree: borrowing TreeModel) -> StarvationCause {
        let stripe = tree.stripes.first { !tree.forest.isAttached(member, $0) } ?? 0
        var top = member
        while let parent = tree.forest.parent(top, stripe), Monitoring.isStarved(parent, in: tree) {
            top = parent
        }
        // A site's export is the last resort, and the member would not need it if the source had a slot.
        guard tree.forest.isAttached(top, stripe), !tree.members[top].trial.isUnserved,
            !SiteExports.isExport(to: top, stripe, in: tree)
        else {
            return shortage(for: top, in: tree)
        }
        return top == member ? .unreachable : .upstream
    }

    /// Why there is no slot for `member`.
    private static func shortage(for member: Int, in tree: borrowing TreeModel) -> StarvationCause {
        if tree.isSiteCongested(member) { return .siteUplink }
        guard let source = tree.source, tree.members.canReach(source, from: member) else {
            return .unreachable
        }
        let isLimited =
            !SourceSlots.isElastic(source, in: tree) || SourceSlots.isAtHighestLimit(source, in: tree)
        return isLimited && tree.members[source].health.uplinkLimit == nil ? .childLimit : .sourceUplink
    }

    /// Why `member` is on trial in another site, which may not deliver; `nil` if it is not.
    static func causeOfExport(to member: Int, in tree: borrowing TreeModel) -> StarvationCause? {
        let isOnTrial = tree.stripes.contains {
            tree.awaitsTrial(member, $0) && SiteExports.isExport(to: member, $0, in: tree)
        }
        return isOnTrial && isSourceFull(in: tree) ? shortage(for: member, in: tree) : nil
    }

    private static func isSourceFull(in tree: borrowing TreeModel) -> Bool {
        SourceSlots.areExhausted(in: tree) || tree.sourceGrowth.hasFailed
    }

    /// No parent was found for `member`. It is told why, unless it only waits for its turn.
    static func noteOrphan(_ member: Int, _ stripe: Int, in tree: inout TreeModel) {
        guard tree.source != nil, tree.isSiteCongested(member) || isSourceFull(in: tree) else { return }
        if tree.members[member].reception.kilobits == 0 || tree.isStarving(member, stripe) {
            tree.members[member].trial.isUnserved = true
        }
        let cause = shortage(for: member, in: tree)
        guard exchange(&tree.members[member].trial.reportedCause, with: cause) != cause else { return }
        Signalling.explain(cause, to: member, in: &tree)
    }

    /// `member` has reported good reception. That counts if packets came, and not from a trial that has just begun.
    static func noteGoodReport(from member: Int, in tree: inout TreeModel) {
        guard tree.members[member].trial.isUnserved, tree.members[member].reception.kilobits > 0,
            tree.stripes.allSatisfy({
                tree.forest.isAttached(member, $0) && !tree.isStarving(member, $0)
                    && !tree.awaitsTrial(tree.entry(above: member, $0) ?? member, $0)
            })
        else { return }
        tree.members[member].trial.isUnserved = false
    }

    /// The source has reported.
    mutating func review(_ source: Int, in tree: inout TreeModel) {
        guard tree.now >= deadline, tree.members[source].trial.testsUplink, !tree.run.hasEnded,
            tree.members[source].reception.kilobits > 0
        else { return }
        var byCause: [StarvationCause: StarvedMembers] = [:]
        for member in tree.members.indices where !tree.members[member].isRemoved {
            guard tree.members[member].connection != nil, Monitoring.isStarved(member, in: tree) else {
                continue
            }
            let cause = Self.cause(of: member, in: tree)
            byCause[cause, default: StarvedMembers(cause)].add(tree.members[member].endpoint.address)
        }
        if exchange(&reportedSource, with: tree.members[source].id) != tree.members[source].id {
            reported = []
        }
        let starved = StarvationCause.allCases.compactMap { byCause[$0] }
        guard exchange(&reported, with: starved) != starved else { return }
        deadline = tree.now + Self.interval
        Signalling.sendState(to: source, starved: starved, in: &tree)
    }
}
