import FreshetCore
import FreshetWire

/// Decides who is in which site. A member that cannot reach the others, or is far from them, is a single viewer for a
/// while. It is then tried again by a planned move, which costs nothing if it fails.
enum SiteMembership {
    /// A link with a longer RTT, in microseconds, is not within one LAN.
    private static let distantRoundTrip: Int32 = 15_000
    /// After so many such links without a short one, the site is taken for a carrier's NAT or a VPN.
    private static let distantLimit = 3
    /// A failure sooner than this after an assignment is a refusal, so the parent has answered.
    static let answerTimeout = Nanoseconds.milliseconds(250)
    private static let starvationTimeout = Nanoseconds.seconds(2)
    /// A member that has had a working link in its site is separated only when its failures last so long.
    private static let failureTimeout = Nanoseconds.seconds(20)

    /// The source is in the sites `ids` from now on.
    static func setSitesOfSource(_ ids: [SiteID], in tree: inout TreeModel) {
        let distinct = ids.indices.filter { ids.firstIndex(of: ids[$0]) == $0 }.map { ids[$0] }
        for id in exchange(&tree.sites.ofSource, with: distinct) + distinct {
            for other in tree.sites.members(of: id) {
                update(other, in: &tree)
            }
        }
    }

    /// `member` belongs to the site `id` from now on.
    static func assign(_ member: Int, to id: SiteID?, in tree: inout TreeModel) {
        guard id != tree.members[member].site.id else { return }
        move(member, to: nil, in: &tree)
        tree.members[member].site = MemberSite()
        tree.members[member].site.id = id
        checkPredecessor(of: member, in: &tree)
        admit(member, in: &tree)
    }

    /// After a restart, the only other member of a site may be the same viewer's former process.
    private static func checkPredecessor(of member: Int, in tree: inout TreeModel) {
        guard let id = tree.members[member].site.id, let site = tree.sites.index(of: id),
            tree.sites[site].members.count == 1, let other = tree.sites[site].members.first,
            tree.members[other].endpoint.address.isSameHost(as: tree.members[member].endpoint.address),
            tree.members[other].endpoint.localAddress?.low == tree.members[member].endpoint.localAddress?.low
        else { return }
        let hasSamePort =
            tree.members[other].endpoint.localAddress == tree.members[member].endpoint.localAddress
        if tree.isAlive(other), tree.members[other].connection != nil, !hasSamePort {
            FailureDetector.probe(other, in: &tree)
        } else {
            move(other, to: nil, in: &tree)
        }
    }

    private static func admit(_ member: Int, in tree: inout TreeModel) {
        guard let id = tree.members[member].site.id else { return }
        if let site = tree.sites.index(of: id), tree.sites[site].distantCount >= distantLimit {
            return tree.members[member].site.separate(.distant, now: tree.now)
        }
        tree.members[member].site.endSeparation()
        move(member, to: id, in: &tree)
    }

    /// Puts `member` in the site `id`, or in none.
    static func move(_ member: Int, to id: SiteID?, in tree: inout TreeModel) {
        let former = tree.members[member].site.index
        tree.setSite(member, to: id)
        update(member, in: &tree)
        for case let site? in [former, tree.members[member].site.index] {
            for other in tree.sites[site].members.prefix(2) { update(other, in: &tree) }
            if tree.sites[site].members.count > 1 { tree.sites.requestReview(of: site, now: tree.now) }
        }
    }

    private static func update(_ member: Int, in tree: inout TreeModel) {
        let shares =
            tree.members[member].site.index.map {
                tree.sites[$0].members.count > 1 && !tree.sites.ofSource.contains(tree.sites[$0].id)
            } ?? false
        guard exchange(&tree.members[member].site.sharesUplink, with: shares) != shares else { return }
        tree.sites.sharingCount += shares ? 1 : -1
        let isPlaceable = !tree.run.hasEnded || tree.members[member].isWaiting
        guard tree.members[member].connection != nil, !tree.isLeaving(member), isPlaceable else { return }
        tree.members[member].coldBackupsGiven = nil
        // Children in the site do not use a slow uplink, so the site's exports take over its limit.
        if shares, SiteExports.isLimited(member, in: tree), tree.members[member].health.uplinkLimit != nil {
            tree.members[member].health.uplinkLimit = nil
            SiteExports.noteFailure(at: member, in: &tree)
        }
        ChildLimits.update(member, in: &tree)
        tree.reindex(member)
        for stripe in tree.stripes
        where shares && !tree.isRebuilding && tree.forest.parent(member, stripe) != nil {
            Placement.announce(member, stripe, in: &tree)
        }
    }

    /// Judges the link by which `member` receives within its site, or ends its separation.
    static func note(_ report: ReportMessage, from member: Int, in tree: inout TreeModel) {
        tree.members[member].site.isSubscribed = report.stripeReports.allSatisfy { $0.parent != .none }
        if let separation = tree.members[member].site.separation, separation.until <= tree.now {
            return admit(member, in: &tree)
        }
        guard let site = tree.site(of: member) else { return }
        if tree.entry(above: member, 0) == member { tree.sites.requestReview(of: site, now: tree.now) }
        guard let stripeReport = report.stripeReports.first,
            let parent = tree.members.index(of: stripeReport.parent), tree.members.shareSite(parent, member)
        else { return }
        if report.delivery.kilobits > 0 { tree.members[member].site.failingSince = nil }
        if stripeReport.roundTripMicroseconds > distantRoundTrip, !tree.sites[site].id.isNamed {
            return noteDistance(of: member, from: parent, site, in: &tree)
        }
        if stripeReport.roundTripMicroseconds > 0 { tree.sites[site].distantCount = 0 }
        tree.members[member].site.wasDistant = false
        tree.members[member].site.hasPeered = true
        tree.members[parent].site.hasPeered = true
        tree.members[parent].site.failedChild = nil
    }

    /// A full queue makes any link long, so it takes two reports in which both receive well.
    private static func noteDistance(of member: Int, from parent: Int, _ site: Int, in tree: inout TreeModel)
    {
        let areWell = tree.members[member].health.isWell && tree.members[parent].health.isWell
        guard exchange(&tree.members[member].site.wasDistant, with: areWell), areWell else { return }
        tree.sites[site].distantCount += 1
        guard tree.sites[site].distantCount >= distantLimit else {
            return separate(member, or: parent, .distant, in: &tree)
        }
        // One member stays, so that the site's record does.
        for other in tree.sites[site].members.dropFirst() {
            tree.members[other].site.separate(.distant, now: tree.now)
            move(other, to: nil, in: &tree)
        }
    }

    /// `member` gets nothing from `parent`. That counts if they share a site, and the parent has the stream.
    static func noteFailure(of member: Int, below parent: Int, _ stripe: Int, in tree: inout TreeModel) {
        guard tree.members.shareSite(parent, member), tree.isDelivering(parent, stripe),
            tree.members[parent].site.isSubscribed
        else { return }
        let assignedAt = tree.members[member].moves.movedAt ?? tree.members[member].joined
        // With several stripes, each request for a parent renews the assignment, and none may seem old enough.
        let starved = tree.members[member].starvation.duration(on: stripe, now: tree.now) ?? .zero
        guard tree.now - assignedAt >= answerTimeout || starved >= starvationTimeout else { return }
        let since = tree.members[member].site.failingSince ?? tree.now
        tree.members[member].site.failingSince = since
        guard !tree.members[member].site.hasPeered || tree.now - since >= failureTimeout else { return }
        separate(member, or: parent, .unreachable, in: &tree)
    }

    /// The parent is the cause if it has failed two children, and has served none in between.
    private static func separate(
        _ child: Int, or parent: Int, _ cause: MemberSite.Separation, in tree: inout TreeModel
    ) {
        let id = tree.members[child].id
        let other = exchange(&tree.members[parent].site.failedChild, with: id) ?? id
        let blamesParent = other != id && !(cause == .unreachable && tree.members[parent].site.hasPeered)
        // A child without a stream cannot wait for another attempt, which fails too where all are isolated.
        let separated = !blamesParent ? [child] : cause == .unreachable ? [parent, child] : [parent]
        tree.members[child].site.wasDistant = false
        for member in separated {
            tree.members[member].site.separate(cause, now: tree.now)
            move(member, to: nil, in: &tree)
        }
    }
}
