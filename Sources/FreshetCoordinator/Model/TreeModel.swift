import FreshetCore
import FreshetWire

/// The coordinator's view of the tree, on which its parts work.
///
/// Parents and backups change only through this type, which keeps depths, delays and the slot index consistent. It
/// decides nothing, and sends no message.
struct TreeModel: ~Copyable {
    /// Nobody is moved for optimisation within this time of a move above it.
    private static let settleInterval = Nanoseconds.seconds(1)
    private static let tooDeepLimit = 4_096

    let configuration: CoordinatorConfiguration
    var now = Instant.zero
    var random: PRNG
    var members = MemberTable()
    private(set) var forest: Forest
    private(set) var slotIndex: SlotIndex
    var slotTotals: SlotTotals
    var sourceGrowth = SourceGrowth()
    var census = UplinkCensus()
    /// The wait after a member has taken a slot in vain.
    var exchangeBackOff = TrialBackOff()
    var islands = IslandDirectory()
    var sites: SiteDirectory
    var run = SourceRun()
    var tokenIssuer: AdmissionTokenIssuer
    var outbox = ControlOutbox()
    var tally = Coordinator.Tally()
    /// The members that have failed last, oldest first.
    var failures: [FailedMember] = []
    /// After a restart, members are expected back until then.
    var rebuildDeadline: Instant?

    var orphans = OrphanQueue()
    /// Members whose subtree is deeper than ``targetDepth``, for the ``DepthLimiter``.
    var tooDeep: [MemberID] = []
    /// Members whose subtree no longer fits below their warm backups.
    var staleBackups: [MemberID] = []
    private let inPlace = InPlace()

    init(configuration: CoordinatorConfiguration, key: SipKey, random: PRNG) {
        self.configuration = configuration
        self.random = random
        forest = Forest(stripeCount: configuration.totalStripes)
        slotIndex = SlotIndex(stripeCount: configuration.totalStripes)
        slotTotals = SlotTotals(stripeCount: configuration.totalStripes)
        sites = SiteDirectory(stripeCount: configuration.totalStripes)
        tokenIssuer = AdmissionTokenIssuer(key: key, firstKeyPeriod: configuration.firstEra)
    }

    var source: Int? { members.source }
    var stripes: Range<Int> { 0..<forest.stripeCount }
    var keyPeriod: UInt32 { tokenIssuer.keyPeriod(at: now) }
    var isRebuilding: Bool { rebuildDeadline != nil }
    /// Members that receive well may be moved.
    var allowsOptimisation: Bool { !isRebuilding && configuration.moveBudgetPerSecond > 0 }

    /// One level more than a full tree of these members, and another if sites restrict its shape.
    var targetDepth: Int {
        guard !isRebuilding, let depth = slotTotals.fullDepth(memberCount: members.count) else {
            return configuration.depthLimit
        }
        return min(depth + (sites.sharingCount > 0 ? 2 : 1), configuration.depthLimit)
    }

    // MARK: Positions

    func depth(_ member: Int, _ stripe: Int) -> Int { Int(forest[member, stripe].depth) }

    /// The depth of the deepest member in the subtree of `member`; 0 if that has no path to the source.
    func subtreeDepth(_ member: Int, _ stripe: Int) -> Int {
        forest.isAttached(member, stripe) ? depth(member, stripe) + forest.height(of: member, stripe) : 0
    }

    func isTooDeep(_ member: Int, _ stripe: Int) -> Bool { subtreeDepth(member, stripe) > targetDepth }

    /// The predicted delay from the source to `member` as a child of `parent`, in microseconds.
    func delay(of member: Int, below parent: Int, _ stripe: Int) -> Int32 {
        Int32(clamping: Int64(forest[parent, stripe].delay) + members.hopDelay(parent, member))
    }

    func parentID(of id: MemberID, _ stripe: Int) -> MemberID? {
        members.index(of: id).flatMap { forest.parent($0, stripe) }.map { members[$0].id }
    }

    /// The children of `member` on any stripe, each once.
    func children(of member: Int) -> [Int] { Set(stripes.flatMap { forest.children(member, $0) }).sorted() }

    func bridge(of member: Int) -> Int? {
        islands.bridge(of: members[member].id).flatMap { members.index(of: $0) }
    }

    /// True for a bridge that other members depend on. Optimisation does not move it deeper.
    func isNeededBridge(_ member: Int) -> Bool { islands.isNeeded(members[member].id, now: now) }

    /// The least depth to which optimisation may move `member`: that of its bridge.
    func leastDepth(of member: Int, _ stripe: Int) -> Int {
        guard let bridge = bridge(of: member), forest.isAttached(bridge, stripe) else { return 1 }
        return depth(bridge, stripe)
    }

    // MARK: Sites

    /// The site of `member`, if it shares an uplink with others.
    func site(of member: Int) -> Int? { members[member].site.sharesUplink ? members[member].site.index : nil }

    /// The site whose uplink `member` is behind. A member may be alone in a site that is named or private, as a gateway is.
    func uplinkSite(of member: Int) -> Int? {
        guard let site = members[member].site.index else { return nil }
        if members[member].site.sharesUplink { return site }
        return sites[site].id.isPublic || sites.ofSource.contains(sites[site].id) ? nil : site
    }

    /// True if the source's packets for `member` leave the source's network.
    func isRemote(_ member: Int) -> Bool {
        members[member].site.id.map { !sites.ofSource.contains($0) } ?? false
    }

    func hasParentInSite(_ member: Int, _ stripe: Int) -> Bool {
        forest.parent(member, stripe).map { members.shareSite(member, $0) } ?? false
    }

    func childrenInSite(_ member: Int, _ stripe: Int) -> [Int] {
        forest.children(member, stripe).filter { members.shareSite(member, $0) }
    }

    /// Where the stream of `member` enters its site, which may be the member itself.
    func entry(above member: Int, _ stripe: Int) -> Int? {
        guard site(of: member) != nil else { return nil }
        var current = member
        while let parent = forest.parent(current, stripe) {
            guard members.shareSite(current, parent) else { return current }
            current = parent
        }
        return nil
    }

    func isSiteCongested(_ member: Int) -> Bool {
        site(of: member).map { now < sites[$0].congestionDeadline } ?? false
    }

    // MARK: Conditions

    /// True when `member` is about to be removed.
    func isLeaving(_ member: Int) -> Bool { members[member].departure.isScheduled }

    func isAlive(_ member: Int) -> Bool { !isLeaving(member) && !members[member].ping.isSilent(now: now) }

    /// True when nothing shows that `member` lacks `stripe`.
    func isDelivering(_ member: Int, _ stripe: Int) -> Bool {
        members[member].connection != nil && isAlive(member) && !isStarving(member, stripe)
    }

    /// True if the uplink of `member` is stated, is the source's, or carries the stream to a child. A member of a release
    /// without trials could never prove its uplink.
    func isUplinkTrusted(_ member: Int) -> Bool {
        if members[member].slots.isStated || !members[member].trial.testsUplink || !isRemote(member) {
            return true
        }
        return stripes.contains { stripe in
            forest.children(member, stripe).contains {
                members[$0].health.isWell && members[$0].health.wasWell && !isStarving($0, stripe)
                    && !members[$0].trial.stripes.has(stripe)
                    && !members.shareSite(member, $0)
            }
        }
    }

    /// True if the whole stream reaches `member` by a path that is not just beginning a trial.
    func receivesWell(_ member: Int, _ stripe: Int) -> Bool {
        isDelivering(member, stripe) && members[member].health.isWell && !members[member].trial.isUnserved
            && !path(from: member, stripe) { awaitsTrial($0, stripe) }
    }

    func isSuspended(_ member: Int) -> Bool { members[member].reputation.isSuspended(now: now) }

    /// True when `member` may get new children.
    func isOfferable(_ member: Int) -> Bool {
        if members[member].isRemoved || members[member].connection == nil { return false }
        if members[member].endpoint.reach == .closed { return false }
        if members[member].health.isAvoided || members[member].health.slotCeiling == 0 { return false }
        return !isSuspended(member) && members[member].slots.limit > 0
    }

    /// True when the source sends, and `member` should receive that.
    func expectsMedia(_ member: Int) -> Bool {
        guard let source, member != source, !run.hasEnded, !members[member].isWaiting else { return false }
        return members[source].reception.kilobits > 0
    }

    /// True while the first result of the trial of `member` at its parent is expected.
    func awaitsTrial(_ member: Int, _ stripe: Int) -> Bool {
        members[member].trial.isPending(on: stripe, flows: expectsMedia(member), now: now)
    }

    func isStarving(_ member: Int, _ stripe: Int) -> Bool {
        members[member].starvation.duration(on: stripe, now: now) != nil
    }

    /// True when an ancestor has just begun to starve, and is being moved with its subtree.
    func isBelowFailover(_ member: Int, _ stripe: Int) -> Bool {
        path(from: forest.parent(member, stripe), stripe) {
            guard let duration = members[$0].starvation.duration(on: stripe, now: now) else { return false }
            return duration < configuration.branchFlagInterval
        }
    }

    /// True when `member` or an ancestor is late with the reply to a ping.
    func isOnSilentPath(_ member: Int, _ stripe: Int) -> Bool {
        if members.watched.isEmpty { return false }
        return path(from: member, stripe) { members[$0].ping.isSilent(now: now) }
    }

    /// True when neither `member` nor an ancestor has just moved. Overlapping moves could form a loop.
    func isSettled(_ member: Int, _ stripe: Int) -> Bool {
        !path(from: member, stripe) { members[$0].moves.hasMoved(within: Self.settleInterval, now: now) }
    }

    @inline(__always)
    private func path(from first: Int?, _ stripe: Int, contains matches: (Int) -> Bool) -> Bool {
        var current = first
        for _ in 0..<AncestorPath.countLimit {
            guard let member = current else { return false }
            if matches(member) { return true }
            current = forest.parent(member, stripe)
        }
        return false
    }

    // MARK: Changes

    mutating func add(_ record: MemberRecord) -> Int {
        let member = members.add(record)
        forest.grow(to: member)
        return member
    }

    /// Makes `source` the root of every stripe.
    mutating func setRoot(_ source: Int) {
        members[source].slots.home = nil
        members[source].reputation.isStable = true
        forest.plant(source)
        reindex(source)
    }

    /// Puts `member` and its subtree below `parent`, or detaches them.
    mutating func setParent(_ member: Int, _ stripe: Int, to parent: Int?) {
        members[member].moves.unannounced.subtract(StripeSet(stripe))
        if let old = forest.parent(member, stripe) {
            if old == parent { return }
            members[member].trial.stripes.subtract(StripeSet(stripe))
            forest.unlink(member, stripe)
            sites.noteLink(from: old, to: member, stripe, exists: false, members, now: now)
            members[old].slots.childCount -= 1
            reindex(old)
        }
        if let parent {
            if TrialResults.isNeeded(for: member, stripe, at: parent, in: self) {
                members[member].trial.begin(on: stripe, now: now)
            }
            members[member].trial.noteParent(members[parent].id)
            forest.link(member, below: parent, stripe)
            sites.noteLink(from: parent, to: member, stripe, exists: true, members, now: now)
            members[parent].slots.childCount += 1
            reindex(parent)
        }
        updateSubtree(member, stripe)
        if parent != nil { findStaleBackups(above: member, stripe) }
    }

    /// `member` says that it receives from `parent`. If the model has that parent in the member's subtree, the model is
    /// out of date: the branch is detached until its root reports.
    mutating func acceptParent(_ member: Int, _ stripe: Int, _ parent: Int) {
        guard member != source, member != parent else { return }
        if forest.isAtOrAbove(member, of: parent, stripe) {
            var root = parent
            while let above = forest.parent(root, stripe), above != member { root = above }
            setParent(root, stripe, to: nil)
        }
        setParent(member, stripe, to: parent)
    }

    /// Moves `member` to the site `id`, or to none. It keeps its parents and children.
    mutating func setSite(_ member: Int, to id: SiteID?) {
        noteLinks(of: member, exist: false)
        sites.remove(member, &members)
        if let id { sites.add(member, to: id, &members) }
        noteLinks(of: member, exist: true)
    }

    private mutating func noteLinks(of member: Int, exist: Bool) {
        for stripe in stripes {
            for child in [member] + forest.children(member, stripe) {
                guard let parent = forest.parent(child, stripe) else { continue }
                sites.noteLink(from: parent, to: child, stripe, exists: exist, members, now: now)
            }
        }
    }

    /// Replaces the warm backups of `member`.
    mutating func setBackups(_ member: Int, _ stripe: Int, to backups: [Int]) {
        for old in forest[member, stripe].backups {
            if let position = members[old].slots.backupFor.lastIndex(of: Int32(member)) {
                members[old].slots.backupFor.remove(at: position)
            }
            reindex(old)
        }
        forest[member, stripe].backups = backups
        for backup in backups {
            members[backup].slots.backupFor.append(Int32(member))
            reindex(backup)
        }
    }

    /// Computes depth and delay again for `root` and its subtree.
    mutating func updateSubtree(_ root: Int, _ stripe: Int) {
        for member in forest.branch(of: root, stripe) {
            var position = forest[member, stripe]
            if member == source {
                (position.depth, position.delay) = (0, 0)
            } else if let parent = forest.parent(member, stripe),
                forest[parent, stripe].depth < Forest.detached - 1
            {
                position.depth = forest[parent, stripe].depth + 1
                position.delay = delay(of: member, below: parent, stripe)
            } else {
                position.depth = Forest.detached
            }
            forest[member, stripe] = position
            slotIndex.file(member, stripe, under: bucket(of: member, stripe), &forest)
        }
    }

    mutating func noteTooDeep(_ member: Int) {
        let id = members[member].id
        if tooDeep.count < Self.tooDeepLimit, !tooDeep.contains(id) { tooDeep.append(id) }
    }

    /// Queues the ancestors of `member` whose subtree would be too deep below one of their backups.
    mutating func findStaleBackups(above member: Int, _ stripe: Int) {
        guard forest.isAttached(member, stripe) else { return }
        let excess = subtreeDepth(member, stripe) - targetDepth
        var current = forest.parent(member, stripe)
        for _ in 0..<AncestorPath.countLimit {
            guard let ancestor = current, ancestor != source else { return }
            if !members[ancestor].hasStaleBackups,
                forest.backupDepth(of: ancestor, stripe) + excess > depth(ancestor, stripe)
            {
                members[ancestor].hasStaleBackups = true
                staleBackups.append(members[ancestor].id)
            }
            current = forest.parent(ancestor, stripe)
        }
    }

    /// Updates the slot index after a change to the record of `member`.
    mutating func reindex(_ member: Int) {
        for stripe in stripes { slotIndex.file(member, stripe, under: bucket(of: member, stripe), &forest) }
        slotIndex.note(member, hasSpare: isOfferable(member) && members[member].slots.unusedCount > 0)
    }

    private func bucket(of member: Int, _ stripe: Int) -> Int {
        let depth = depth(member, stripe)
        guard depth < Buckets.depthCount, !members[member].isRemoved else { return -1 }
        if members[member].slots.isHome(stripe) {
            if ParentSearch(stripe: stripe).fits(member, in: self) {
                let layer = SiteExports.isLimited(member, in: self) ? slotIndex.exports(of: stripe) : stripe
                return Buckets.key(offering: members[member].location.cell, stripe: layer, depth: depth)
            }
            if ParentSearch(stripe: stripe, slot: .backup).fits(member, in: self) {
                return Buckets.backupKey(stripe: stripe, depth: depth)
            }
            if member == source || members[member].slots.limit != 0 { return -1 }
        }
        if hasParentInSite(member, stripe) { return -1 }
        return forest[member, stripe].childCount == 0 ? Buckets.leafKey(stripe: stripe, depth: depth) : -1
    }
}
