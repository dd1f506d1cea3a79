internal import FreshetCore
internal import FreshetWire

/// What a member of a tree does with the multicast groups that the source names.
package enum MulticastUse: Sendable {
    /// It joins none.
    case off
    /// It takes the stream from a group that delivers.
    case receive
    /// And it volunteers to be its island's bridge.
    case bridge
}

/// A socket of the groups beside a tree.
package enum MulticastPort: Int, CaseIterable, Sendable {
    /// RTP of the source's group, and of the island's.
    case group, island
    /// The island's RTCP port, where bridges speak.
    case islandControl
    /// A volunteer's own socket, with a hop limit of 1. It only sends.
    case bridge
}

/// The multicast groups beside a tree, for one epoch: chooses the path that feeds the member, and parks or activates its
/// parents to match. The source's group comes first, then the island's, then the tree.
final class MulticastPaths {
    /// The groups are joined after so long even if the tree has brought nothing.
    private static let treeTimeout = Nanoseconds.seconds(3)
    /// After a replay that takes longer, the stream is well beyond the position that the parent named at its start.
    private static let fastReplayDuration = Nanoseconds.milliseconds(200)
    /// A bridge resigns when it has been without a parent for so long. That is before a standby could miss its notices.
    private static let starvationTimeout = Nanoseconds.milliseconds(100)

    /// The stream's SSRC.
    let epoch: UInt32
    /// While true, no group is joined.
    var isSuspended = false
    /// A queue stands on the member's link.
    var hasQueue = false
    /// The sending side, once a volunteer has opened its socket.
    private(set) var bridge: IslandBridge?
    private let offer: MulticastOffer
    private let group: GroupFeed?
    private let island: GroupFeed?
    private let output: any NodeOutput
    private var volunteers: Bool
    /// `nil` while the island's RTCP port is closed.
    private var election: BridgeElection?
    /// When the groups are joined at the latest; `nil` once they are.
    private var startDeadline: Instant?
    private var listenDeadline = Instant.zero
    private var isTrusting = false
    /// When the first packet came from the parent.
    private var replayStart: Instant?
    /// Where the parent's stream was when it last said so.
    private var reportedSequence: Int64?
    private var isEnding = false
    private var isClosed = false
    private var member = MemberID.none
    /// The next packet of the live stream, as far as the member knows.
    private var liveSequence = Int64.min

    /// The paths of `offer`. Groups that no member may join are reported and left alone.
    init(
        _ offer: MulticastOffer, use: MulticastUse, epoch: UInt32, latency: Nanoseconds,
        output: any NodeOutput,
        context: inout StageContext
    ) {
        if let problem = offer.problem { context.report(.notice("multicast is not used: \(problem)")) }
        let offer = offer.problem == nil ? offer : MulticastOffer()
        self.offer = offer
        self.epoch = epoch
        self.output = output
        volunteers = use == .bridge
        isClosed = offer.isEmpty
        startDeadline = context.now + MulticastPaths.treeTimeout
        group = offer.group.map {
            GroupFeed(
                .group, group: $0, source: $0.isSourceSpecific ? offer.source : nil, latency: latency,
                output: output)
        }
        island = offer.island.map {
            GroupFeed(.island, group: $0, source: nil, latency: latency, output: output)
        }
    }

    /// The group whose packets go into the stream.
    var takenFeed: GroupFeed? { group?.isTaken == true ? group : island?.isTaken == true ? island : nil }

    /// The path that feeds the member. Once the stream has ended, the one that did last.
    private(set) var feedPath = FeedPath.tree { didSet { if feedPath != oldValue { changeCount += 1 } } }
    /// How often that has changed.
    private(set) var changeCount = 0

    /// Takes a group from its first packet on. A slow link cannot carry group and tree side by side for a second.
    func skipProbation() {
        isTrusting = true
        for feed in [group, island] { feed?.isTrusted = true }
        startDeadline = startDeadline.map { $0 + MulticastPaths.treeTimeout * 5 }
    }

    // MARK: In

    /// The feed of `path` if media from `sender` counts there: only the source's does, and the elected bridge's.
    func feed(_ path: FeedPath, from sender: PeerAddress) -> GroupFeed? {
        let isKnown =
            path == .group ? offer.source?.isSameHost(as: sender) ?? true : election?.bridge?.sender == sender
        let feed = path == .group ? group : island
        return isKnown && feed?.isJoined == true ? feed : nil
    }

    /// RTCP came on the island.
    func readNotice(_ datagram: RawSpan, from sender: PeerAddress, now: Instant) {
        guard let notice = BridgeNotice(in: datagram), notice.ssrc == epoch, notice.member != member else {
            return
        }
        election?.hear(notice, from: sender, now: now)
        if notice.state == .sending { bridge?.skip(to: liveSequence) }
    }

    // MARK: Time

    /// Does what is due.
    func advance(_ node: inout TreeNode, history: borrowing RepairSender, context: inout StageContext) {
        if isClosed { return }
        let now = context.now
        member = node.member
        liveSequence = node.highestSequence.map { max($0, node.parentSequence ?? $0) &+ 1 } ?? .min
        defer {
            if island != nil {
                node.delivery.paths.heardBridge = election?.bridge?.notice.member ?? MemberID.none
            }
        }
        guard hasStarted(node, now: now), !isSuspended else {
            leaveAll(node)
            feedPath = .tree
            return node.setParked([], now: now)
        }
        // After the last packet a group is silent for good reason, and NACKs fetch what is missing.
        isEnding = node.finalSequence != nil
        if !isEnding { choose(&node, context: &context) }
        if election != nil { elect(node, now: now) }
        bridge?.advance(history: history, flushes: isEnding, context: &context)
    }

    /// The burst from the parent comes first: the group would compete with it, and be far ahead of it.
    private func hasStarted(_ node: borrowing TreeNode, now: Instant) -> Bool {
        guard let deadline = startDeadline else { return true }
        // A slow replay is behind until the parent's next word on its position finds it level.
        if node.highestSequence != nil { replayStart = replayStart ?? now }
        let isSlow = isTrusting || now - (replayStart ?? now) > MulticastPaths.fastReplayDuration
        let isFresh = !isSlow || reportedSequence != nil && reportedSequence != node.parentSequence
        reportedSequence = node.parentSequence
        let hasCaughtUp = isFresh && node.highestSequence.map { $0 >= node.parentSequence ?? $0 } ?? false
        // History comes slowly into a site, and the group must not come beside it.
        if node.sharesUplink, !hasCaughtUp, now >= deadline, node.highestSequence != nil,
            !node.stripes[0].isStarving
        {
            startDeadline = now + MulticastPaths.treeTimeout
        } else if hasCaughtUp || now >= deadline {
            startDeadline = nil
        }
        return startDeadline == nil
    }

    private func choose(_ node: inout TreeNode, context: inout StageContext) {
        let (now, highest) = (context.now, node.highestSequence)
        group?.isLinkScarce = node.sharesUplink || hasQueue
        if node.avoidsGroup {
            group?.leave()
        } else {
            group?.advance(highest: highest, isUsable: true, context: &context)
        }
        var parked = StripeSet(first: node.stripeCount)
        if group?.isTaken == true {
            leaveIsland(node)
        } else if let island {
            if election == nil, now >= listenDeadline { listen(context: &context) }
            parked = parkable(node)
            if let sequence = island.quality.highest {
                bridge?.noteHeard(sequence, at: island.quality.lastArrival)
            }
            if election == nil || bridge?.isSending == true {
                island.leave()
            } else {
                island.advance(highest: highest, isUsable: !parked.isEmpty, context: &context)
            }
        }
        let feed = takenFeed
        feedPath = feed?.path ?? .tree
        node.setParked(feed?.isDelivering == true ? parked : [], now: now)
    }

    /// The stripes that may come from the bridge. One that is deeper in the tree could be waiting for this member.
    private func parkable(_ node: borrowing TreeNode) -> StripeSet {
        // Without a bridge the island falls silent, which is judged as such.
        guard let notice = election?.bridge?.notice else { return StripeSet(first: node.stripeCount) }
        var stripes = StripeSet()
        for stripe in 0..<node.stripeCount where notice[depthIn: stripe] <= node.path(of: stripe).count {
            stripes.insert(StripeSet(stripe))
        }
        return stripes
    }

    /// When ``advance(_:history:context:)`` is due if nothing comes.
    var nextDeadline: Instant? {
        if isClosed { return nil }
        let ofFeeds = isEnding ? nil : earliest(group?.nextDeadline, island?.nextDeadline)
        return earliest(
            earliest(ofFeeds, startDeadline), earliest(election?.nextDeadline, bridge?.nextDeadline))
    }

    // MARK: The island

    private func listen(context: inout StageContext) {
        guard let address = offer.island else { return }
        if let failure = output.open(.islandControl, group: address.controlAddress, source: nil) {
            if listenDeadline == .zero { context.report(.notice("the island is not joined: \(failure)")) }
            listenDeadline = context.now + .seconds(10)
            return
        }
        election = BridgeElection(now: context.now)
        guard volunteers, bridge == nil else { return }
        if let failure = output.open(.bridge, group: address, source: nil) {
            return context.report(.notice("this viewer cannot be a bridge: \(failure)"))
        }
        bridge = IslandBridge(island: address, output: output)
    }

    private func elect(_ node: borrowing TreeNode, now: Instant) {
        let starvation = isEnding ? nil : starvation(of: node, now: now)
        if starvation ?? .zero >= MulticastPaths.starvationTimeout {
            let state = election?.suspend(now: now)
            return announce(state, node, now: now)
        }
        let isInTree = (0..<node.stripeCount).allSatisfy { node.path(of: $0).count > 0 }
        let isNeeded = group?.isPromising(now: now) != true || bridge?.isSending == true
        let isFed = starvation == nil || bridge?.isSending == true
        let canBridge = volunteers && bridge != nil && isInTree && isNeeded && isFed
        let state = election?.advance(own: canBridge ? notice(.sending, node) : nil, now: now)
        announce(state, node, now: now)
        // At the end there is no time for an election.
        guard isEnding, volunteers, election?.isUncontested == true, bridge?.canResume(now: now) == true
        else { return }
        election?.resume(now: now)
        announce(.sending, node, now: now)
    }

    /// For how long no stripe has had a parent that sends; `nil` while one has.
    private func starvation(of node: borrowing TreeNode, now: Instant) -> Nanoseconds? {
        var latest = Instant.zero
        for stripe in 0..<node.stripeCount {
            guard let since = node.stripes[stripe].starvingSince else { return nil }
            latest = max(latest, since)
        }
        return now - latest
    }

    /// Announces `state` on the LAN, if there is one, and starts or stops sending to match.
    private func announce(_ state: BridgeNotice.State?, _ node: borrowing TreeNode, now: Instant) {
        guard let state, let bridge else { return }
        bridge.announce(notice(state, node))
        if state == .leaving { bridge.stop() }
        guard state == .sending, let deadline = election?.leaseDeadline else { return }
        bridge.send(until: deadline, live: liveSequence, now: now)
    }

    private func notice(_ state: BridgeNotice.State, _ node: borrowing TreeNode) -> BridgeNotice {
        var notice = BridgeNotice(ssrc: epoch, state: state, member: node.member)
        for stripe in 0..<node.stripeCount { notice[depthIn: stripe] = node.path(of: stripe).count }
        return notice
    }

    /// The member is about to leave the tree: a standby takes over as the bridge.
    func resign(_ node: borrowing TreeNode) {
        volunteers = false
        stopBridging(node)
    }

    private func stopBridging(_ node: borrowing TreeNode) {
        guard let state = election?.resign() else { return }
        let last = bridge?.isSending == true ? node.finalSequence : nil
        bridge?.announce(notice(state, node), last: last)
        bridge?.stop()
    }

    private func leaveIsland(_ node: borrowing TreeNode) {
        island?.leave()
        guard election != nil else { return }
        stopBridging(node)
        election = nil
        bridge?.stopListening(at: liveSequence)
        output.close(.islandControl)
    }

    private func leaveAll(_ node: borrowing TreeNode) {
        group?.leave()
        leaveIsland(node)
    }

    /// Leaves all groups for good, and activates the parents that are still there.
    func close(_ node: inout TreeNode, now: Instant) {
        if isClosed { return }
        isClosed = true
        leaveAll(node)
        if bridge.take() != nil { output.close(.bridge) }
        node.setParked([], now: now)
    }
}
