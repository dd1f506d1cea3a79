import FreshetCore
import FreshetWire

/// Monitoring: enters members' reports in the model, and tells who is starved or damaged.
enum Monitoring {
    /// A member that sends `starving` for so long is shown as starved.
    private static let starvationTimeout = Nanoseconds.seconds(1)
    /// For so long after a move, a report may still name the old parent.
    private static let staleReportInterval = Nanoseconds.seconds(3)

    static func note(_ delivery: DeliveryReport, of member: Int, in tree: inout TreeModel) {
        tree.members[member].reception.note(delivery, expectsMedia: tree.expectsMedia(member), now: tree.now)
        if isDamaged(member, in: tree), hasDamagedParent(member, in: tree) {
            tree.members[member].reception.noteInheritedDamage(now: tree.now)
        }
    }

    /// Takes the parents that `member` names, and credits them with its reception.
    /// - Returns: The packets in time on its worst stripe, in thousandths; `nil` if there is nothing to judge.
    static func noteStripes(_ reports: [StripeReport], of member: Int, in tree: inout TreeModel) -> Int? {
        var worst: Int32 = 1000
        var seen = StripeSet()
        for report in reports {
            let (stripe, share) = (Int(report.stripe), Int32(report.receivedPerMille))
            guard tree.stripes.contains(stripe), !seen.has(stripe) else { continue }
            seen.insert(StripeSet(stripe))
            worst = min(worst, share)
            guard let parent = tree.members.index(of: report.parent), parent != member else { continue }
            if tree.forest.parent(member, stripe) != parent {
                if tree.members[member].moves.hasMoved(within: staleReportInterval, now: tree.now)
                    || tree.members[member].trial.isUnserved && tree.isStarving(member, stripe)
                    || tree.members[member].trial.wasDropped(by: report.parent, now: tree.now)
                {
                    continue
                }
                tree.acceptParent(member, stripe, parent)
            }
            tree.members[parent].reputation.note(deliveredPerMille: share)
        }
        if seen.isEmpty || tree.run.hasEnded && tree.members[member].isWaiting { return nil }
        tree.members[member].reception.note(inTimePerMille: worst)
        return Int(worst)
    }

    /// The stripes of `report` on which too few packets came in time.
    static func lossyStripes(of report: ReportMessage, in tree: borrowing TreeModel) -> [StripeReport] {
        let (stripes, threshold) = (tree.stripes, tree.configuration.receiveThresholdPerMille)
        return report.stripeReports.filter {
            stripes.contains(Int($0.stripe)) && Int($0.receivedPerMille) < threshold
        }
    }

    /// `member` gets nothing. If the source sends, the member learns so, and can tell its own outage from a pause.
    static func sendProgress(to member: Int, in tree: inout TreeModel) {
        guard tree.expectsMedia(member), let source = tree.source, tree.members[source].connection != nil
        else { return }
        Signalling.sendState(to: member, in: &tree)
    }

    static func isStarved(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        guard tree.expectsMedia(member) else { return false }
        // Trials that fail bring it a few packets.
        if tree.members[member].trial.isUnserved, tree.members[member].reception.paths.fed == .tree {
            return true
        }
        guard tree.members[member].reception.kilobits == 0 else { return false }
        if tree.members[member].reception.emptyReportCount >= 2 { return true }
        return tree.members[member].starvation.duration(on: 0, now: tree.now) ?? .zero >= starvationTimeout
    }

    static func isDamaged(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].reception.isDamaged(now: tree.now)
    }

    static func isFirstDamaged(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        isDamaged(member, in: tree) && !hasDamagedParent(member, in: tree)
            && !tree.members[member].reception.isDamageInherited
    }

    /// A source does not count: its damage loses no packet further down.
    private static func hasDamagedParent(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.stripes.contains { stripe in
            guard let parent = tree.forest.parent(member, stripe), parent != tree.source else { return false }
            return isDamaged(parent, in: tree)
        }
    }
}
