import FreshetCore
import FreshetWire

/// Failover: acts on what members say of their parents. A subtree stays whole, and only its root moves.
struct Failover {
    /// A disconnected parent that a child misses is removed after so long.
    private static let removalDelay = Nanoseconds.milliseconds(500)
    /// Bad reception moves a member at most so often.
    private static let moveInterval = Nanoseconds.seconds(5)
    /// A trial may have filled a parent's queue, which delays its answer to a probe by up to this time.
    private static let trialGraceInterval = Nanoseconds.milliseconds(1_500)

    var departures = Departures()
    private var detector = FailureDetector()

    func deadline(in tree: borrowing TreeModel) -> Instant? {
        earliest(FailureDetector.deadline(in: tree), departures.deadline)
    }

    mutating func advance(in tree: inout TreeModel) {
        // All failed members are suspended before the first orphan gets a parent.
        for member in FailureDetector.takeFailed(in: &tree) {
            departures.noteFailure(of: member, removingAfter: .zero, in: &tree)
        }
        departures.removeDue(in: &tree)
    }

    /// `member` gets nothing, and has no backup left.
    mutating func note(_ message: StarvingMessage, from member: Int, in tree: inout TreeModel) {
        for stripe in tree.stripes where message.stripes.has(stripe) {
            detector.checkForSilence(of: stripe, in: &tree)
            if tree.isBelowFailover(member, stripe) {
                tree.tally.flaggedCount += 1
                continue
            }
            tree.members[member].starvation.note(stripe, now: tree.now)
            if Self.awaitsEntry(member, message, stripe, in: &tree) { continue }
            let parent = tree.members.index(of: message.parent) ?? tree.forest.parent(member, stripe)
            if let parent { noteComplaint(about: parent, by: member, in: &tree) }
            if let assigned = tree.forest.parent(member, stripe), tree.members[assigned].id != message.parent
            {
                Self.noteNoAnswer(to: member, from: assigned, stripe, in: &tree)
            }
            // Nobody depends on a member without a slot, and a test may have filled its queue.
            let graceInterval = tree.members[member].trial.isUnserved ? Self.trialGraceInterval : .zero
            FailureDetector.probe(member, allowing: graceInterval, in: &tree)
            // A new entry still names its old parent in the site.
            // A member whose move away from the source has failed names the source, and may need it again.
            let isEntry = tree.entry(above: member, stripe) == member
            let namesSource = parent.map { $0 == tree.source && SourceSlots.isElastic($0, in: tree) } ?? false
            let namesOldParent = isEntry || namesSource
            Placement.reassign(
                member, stripe, awayFrom: namesOldParent ? tree.forest.parent(member, stripe) : parent,
                in: &tree)
            if let parent, tree.hasParentInSite(member, stripe), !tree.members.shareSite(member, parent) {
                Signalling.stop(stripe, to: member, from: parent, in: &tree)
            }
        }
    }

    /// `parent` has been assigned to `member`, and has not answered. It may be in a site to which there is no route.
    private static func noteNoAnswer(
        to member: Int, from parent: Int, _ stripe: Int, in tree: inout TreeModel
    ) {
        guard tree.members[parent].trial.testsUplink, !tree.members[parent].slots.isStated,
            tree.isRemote(parent),
            !tree.members.shareSite(parent, member), tree.isDelivering(parent, stripe),
            !tree.members[member].moves.hasMoved(within: SiteMembership.answerTimeout, now: tree.now),
            !tree.members[member].trial.wasDropped(by: tree.members[parent].id, now: tree.now),
            let site = tree.members[parent].site.id
        else { return }
        // A member whose own UDP is blocked would count against every parent.
        if tree.awaitsTrial(member, stripe), !tree.members[member].trial.isCutOff(now: tree.now) {
            tree.census.note(hasPassed: false)
        }
        tree.members[member].trial.noteUnreachable(site, now: tree.now)
    }

    /// True if `member` starves because its whole site does. Only the entry and its children are then moved.
    private static func awaitsEntry(
        _ member: Int, _ message: StarvingMessage, _ stripe: Int, in tree: inout TreeModel
    ) -> Bool {
        guard let parent = tree.forest.parent(member, stripe), let entry = tree.entry(above: member, stripe),
            entry != member
        else { return false }
        let isSubscribed = tree.members[parent].id == message.parent
        if isSubscribed { tree.members[member].site.hasPeered = true }
        guard tree.isDelivering(entry, stripe) else { return isSubscribed && parent != entry }
        SiteMembership.noteFailure(of: member, below: parent, stripe, in: &tree)
        return false
    }

    /// `member` has changed its parent by itself. The model follows, and the member gets new backups.
    mutating func note(_ message: MovedMessage, from member: Int, in tree: inout TreeModel) {
        let former = tree.members.index(of: message.from)
        // It is still activating a backup. The silence may end, so this is no complaint.
        if message.to == .none, message.reason == .silence, let former {
            return suspect(former, for: member, in: &tree)
        }
        guard let parent = tree.members.index(of: message.to), parent != member, member != tree.source else {
            tree.tally.ignoredCount += 1
            return
        }
        tree.tally.movedCount += 1
        if let former {
            tree.members[former].departure.noteLoss(of: tree.members[member].id, now: tree.now)
            if message.reason == .silence { noteComplaint(about: former, by: member, in: &tree) }
        }
        let excluded = former.map { [$0] } ?? []
        var stripes = StripeSet()
        for stripe in tree.stripes where message.stripes.has(stripe) {
            if message.reason == .refused, let former, former == tree.forest.parent(member, stripe) {
                Self.noteNoAnswer(to: member, from: former, stripe, in: &tree)
            }
            // It has gone back to a parent that has dropped it, and has not noticed that yet.
            if message.reason == .refused,
                tree.members[member].trial.wasDropped(by: message.to, now: tree.now)
            {
                Placement.reassign(member, stripe, awayFrom: tree.forest.parent(member, stripe), in: &tree)
                continue
            }
            tree.acceptParent(member, stripe, parent)
            // A parent that was cut off has missed the LEAVE, and would send a second copy for seconds.
            if let former, former != parent, tree.site(of: member) != nil {
                Signalling.stop(stripe, to: member, from: former, in: &tree)
            }
            if message.reason == .refused, let former, !tree.members.shareSite(member, parent) {
                SiteMembership.noteFailure(of: member, below: former, stripe, in: &tree)
            }
            if message.reason == .refused { SourceSlots.keepChildren(of: parent, in: &tree) }
            if message.reason == .refused, tree.members[parent].slots.unusedCount < 0 {
                // The member has stayed, but its slot was given away. Without another slot, the parent drops one child.
                tree.members[member].trial.noteFailedDisplacement(now: tree.now)
                _ = ParentSearch.moving(member, stripe, excluding: [parent] + excluded, in: tree).attach(
                    member, in: &tree)
                Signalling.release(member, from: parent, in: &tree)
            }
            DepthLimiter.raiseAfterFailover(member, stripe, excluding: excluded, in: &tree)
            WarmBackups.choose(for: member, stripe, in: &tree)
            stripes.insert(StripeSet(stripe))
        }
        if let former { departures.noteHandover(from: former, in: tree) }
        guard !stripes.isEmpty else { return }
        tree.members[member].moves.movedAt = tree.now
        tree.members[member].starvation = MemberStarvation()
        Signalling.assign(member, stripes, in: &tree)
    }

    /// `member` receives well. Its suspension ends early if others have no parent. It does not end at once: a relay with
    /// a slow uplink receives well too, and must first lose its children.
    func noteGoodReport(from member: Int, in tree: inout TreeModel) {
        tree.members[member].reception.badReportCount = 0
        guard !tree.orphans.isEmpty, tree.isSuspended(member),
            let complaint = tree.members[member].reputation.lastComplaint,
            tree.now - complaint.at >= tree.configuration.complaintInterval,
            !departures.isScheduled(tree.members[member].id)
        else { return }
        tree.members[member].reputation.suspendedUntil = nil
    }

    /// `member` loses packets. After two such reports it gets other parents, unless the ``CongestionReview`` is in charge.
    mutating func noteBadReport(_ report: ReportMessage, from member: Int, in tree: inout TreeModel) {
        tree.members[member].reputation.noteBadReport()
        tree.members[member].reception.badReportCount += 1
        guard tree.members[member].reception.badReportCount >= 2, !tree.members[member].health.isCongested,
            !tree.members[member].moves.hasMoved(within: Self.moveInterval, now: tree.now)
        else { return }
        tree.members[member].reception.badReportCount = 0
        for stripe in Monitoring.lossyStripes(of: report, in: tree).map({ Int($0.stripe) }) {
            guard let parent = tree.forest.parent(member, stripe) else { continue }
            if SiteCongestion.explainsLoss(of: member, stripe, in: tree) { continue }
            // If the parent loses packets too, the fault is further up.
            if parent != tree.source, tree.members[parent].reception.badReportCount > 0 { continue }
            if parent == tree.source, SiteExports.areOnlyAlternative(for: member, stripe, in: &tree) {
                continue
            }
            noteComplaint(about: parent, by: member, in: &tree)
            Placement.reassign(member, stripe, awayFrom: parent, in: &tree)
        }
    }

    /// Moves the children that `parent` cannot keep up with. One that is slow everywhere is not moved again and again.
    static func moveSlowChildren(_ children: [MemberID], of parent: Int, in tree: inout TreeModel) {
        for id in children {
            guard let child = tree.members.index(of: id), !tree.members[child].health.isCongested,
                !tree.members[child].moves.hasMoved(
                    within: tree.configuration.complaintInterval, now: tree.now)
            else { continue }
            for stripe in tree.stripes where tree.forest.parent(child, stripe) == parent {
                if SiteCongestion.explainsLoss(of: child, stripe, in: tree) { continue }
                Placement.reassign(child, stripe, awayFrom: parent, in: &tree)
            }
        }
    }

    private static func wasOnTrial(_ child: Int, at parent: Int, in tree: borrowing TreeModel) -> Bool {
        TrialResults.isAwaited(child, at: parent, in: tree)
            || tree.members[child].trial.wasDropped(by: tree.members[parent].id, now: tree.now)
    }

    /// One child's complaint gets a parent probed, and a second child's suspends it.
    private mutating func noteComplaint(about parent: Int, by child: Int, in tree: inout TreeModel) {
        let wasSuspended = tree.isSuspended(parent)
        if parent != tree.source, tree.members[parent].disconnectedAt == nil,
            !tree.members[child].health.isCongested, !Self.wasOnTrial(child, at: parent, in: tree),
            !tree.stripes.contains(where: { SiteCongestion.explainsLoss(of: child, $0, in: tree) }),
            tree.members[parent].reputation.noteComplaint(
                by: tree.members[child].id, tree.configuration, now: tree.now)
        {
            if !wasSuspended { tree.tally.suspensionCount += 1 }
            tree.reindex(parent)
        }
        suspect(parent, for: child, in: &tree)
    }

    private mutating func suspect(_ parent: Int, for child: Int, in tree: inout TreeModel) {
        guard parent != tree.source else { return }
        detector.noteLinkFailure(in: &tree)
        if tree.members[parent].disconnectedAt == nil {
            let graceInterval = Self.wasOnTrial(child, at: parent, in: tree) ? Self.trialGraceInterval : .zero
            FailureDetector.probe(parent, allowing: graceInterval, in: &tree)
        } else {
            departures.noteFailure(of: parent, removingAfter: Self.removalDelay, in: &tree)
        }
    }
}
