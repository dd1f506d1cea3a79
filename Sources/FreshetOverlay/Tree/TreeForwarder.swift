internal import FreshetCore
internal import FreshetWire

/// Sends a member's packets to its children: live to those that are up to date, from the history to those that catch up.
struct TreeForwarder {
    /// A child that joins so soon after the first packet gets the stream from its beginning.
    private static let openingDuration = Nanoseconds.seconds(2)
    /// The same for a child that has waited for the trials of others.
    private static let waitedOpeningDuration = Nanoseconds.seconds(4)
    /// After so long without a packet, the next may begin a burst of history.
    private static let outageInterval = Nanoseconds.seconds(1)
    private static let pacedLimit = 16_384

    var replay = HistoryReplay()
    private(set) var start = StreamStart()
    /// When the first packet of this epoch came.
    private(set) var firstPacketAt: Instant?
    /// When the last new packet came.
    private(set) var lastPacketAt = Instant.zero
    private var lastSequence: Int64 = 0
    /// A child came, left, moved or caught up since ``updateChildren(_:_:now:)``.
    var haveChildrenChanged = false
    /// The tree is that of a scaled rendition, whose new members have slow links.
    var isScaled = false
    /// For each child that the coordinator has announced, whether its link crosses a site's uplink. A child that has
    /// been removed may come back before the coordinator knows.
    private var pacedChildren: [MemberID: Bool] = [:]
    /// The children that have waited for a parent since the stream began, and have not been served yet.
    private var waited: Set<MemberID> = []

    /// The coordinator announces or withdraws a child.
    mutating func note(_ message: ForwardMessage) {
        if pacedChildren.count >= TreeForwarder.pacedLimit { pacedChildren.removeAll() }
        if waited.count >= TreeForwarder.pacedLimit { waited.removeAll() }
        if message.hasWaited, !message.stripes.isEmpty { waited.insert(message.child) }
        if message.isPaced || !message.stripes.isEmpty { pacedChildren[message.child] = message.isPaced }
    }

    /// True if the link to `child` crosses a site's uplink.
    func isPaced(_ child: MemberID) -> Bool { pacedChildren[child] == true }

    /// The pace of the child on `link`, and the packets that it has yet to be sent.
    func pacing(of link: Int, _ node: borrowing TreeNode) -> LinkPacing {
        let job = replay.jobs.lazy.filter { $0.link == link && $0.pace != .fast }.min { $0.next < $1.next }
        let backlog = job.map {
            ReplayBacklog(first: $0.next, stripes: $0.stripes, stripeCount: node.stripeCount)
        }
        let crossesUplink = isPaced(node.member(of: link) ?? .none)
        return LinkPacing(interval: replay.packetInterval, crossesUplink: crossesUplink, backlog: backlog)
    }

    /// Forwards a new packet.
    @inline(__always)
    mutating func forward(
        _ packet: borrowing Packet, stripe: Int, _ node: borrowing TreeNode, _ output: any NodeOutput,
        now: Instant
    ) {
        let sequence = packet.info.extendedSequence
        if now - lastPacketAt >= Self.outageInterval, firstPacketAt != nil {
            pace(from: sequence, node, output, now: now)
        }
        lastPacketAt = now
        lastSequence = sequence
        if firstPacketAt == nil { firstPacketAt = now }
        start.note(packet.bytes, from: Int(packet.info.headerByteCount), sequence: sequence)
        replay.noteHighest(sequence, now: now)
        output.forward(packet, stripe: stripe, now: now)
        if replay.isEmpty { return }
        replay.missing(sequence, stripe) { _ = node.send(packet.bytes, on: Int($0), by: output) }
    }

    /// The stream resumes with packet `sequence` after an outage. Children behind an uplink get it from the history, since
    /// this member's parent may send seconds of it at once.
    @inline(never)
    private mutating func pace(
        from sequence: Int64, _ node: borrowing TreeNode, _ output: any NodeOutput, now: Instant
    ) {
        if node.isSource { return }
        let first = min(sequence, lastSequence &+ 1)
        for link in node.links.indices where isPaced(node.member(of: link) ?? .none) {
            let stripes = node.stripesFed(to: link).intersection(StripeSet(first: node.stripeCount))
            if stripes.isEmpty || replay.isCatchingUp(UInt16(link)) { continue }
            replay.begin(UInt16(link), stripes, from: first, pace: .rising, now: now)
            haveChildrenChanged = true
        }
        updateChildren(node, output, now: now)
    }

    /// Starts the child on `link` at packet `first`, or else at the last keyframe.
    mutating func serve(
        _ link: Int, _ requested: StripeSet, from first: Int64?, isOnTrial: Bool, _ node: borrowing TreeNode,
        _ history: inout RepairSender, now: Instant
    ) {
        haveChildrenChanged = true
        // FEC has no history, and is forwarded live from the start.
        let stripes = requested.intersection(StripeSet(first: node.stripeCount))
        if stripes.isEmpty { return }
        let (child, oldest) = (node.member(of: link) ?? .none, history.keptNumbers?.lowerBound)
        // Viewers that the source waited for get everything, however long their handshakes take.
        let openingDuration =
            waited.remove(child) != nil ? TreeForwarder.waitedOpeningDuration : TreeForwarder.openingDuration
        let isOpening = !isScaled && firstPacketAt.map { now - $0 < openingDuration } ?? false
        let usualStart = isOpening ? .min : start.sequence ?? oldest ?? .min
        // The stripes of a new child begin together, even if the opening has ended or a keyframe has come between them.
        let keyframe = first == nil ? replay.jobs.first { $0.link == link }?.first ?? usualStart : usualStart
        // A rising pace would fill the queue that a trial watches. But a stripe must soon be level with the others.
        let isSteady = isOnTrial && stripes.count == node.stripeCount
        // All the history would load an uplink for seconds, and still leave a gap. An unknown child may be behind one.
        let exceedsHistory = first ?? .max < oldest ?? .min
        let crossesUplink = pacedChildren[child] ?? (exceedsHistory && !isOpening)
        let pace: HistoryReplay.Pace =
            isScaled && first == nil ? .slow : !crossesUplink ? .fast : isSteady ? .slow : .rising
        let isOutOfReach = pace != .fast && exceedsHistory
        let peer = Peer(UInt32(link))
        if isOutOfReach { history.skipGap(before: keyframe, for: peer, now: now) }
        let next = isOutOfReach ? keyframe : first ?? keyframe
        history.noteStart(at: next, for: peer, now: now)
        replay.begin(UInt16(link), stripes, from: next, pace: pace, now: now)
    }

    /// `link` is closed.
    mutating func forget(_ link: Int) {
        replay.forget(UInt16(link))
        haveChildrenChanged = true
    }

    /// A new epoch begins.
    mutating func restart() {
        start.reset()
        firstPacketAt = nil
    }

    /// Tells `output` who gets each stripe live, if that has changed.
    mutating func updateChildren(_ node: borrowing TreeNode, _ output: any NodeOutput, now: Instant) {
        guard haveChildrenChanged else { return }
        haveChildrenChanged = false
        for job in replay.jobs { replay.stop(job.link, keeping: node.stripesFed(to: Int(job.link))) }
        for stripe in 0..<node.totalStripes {
            let live = node.forwardLinks(of: stripe).filter {
                node.stripesFed(to: Int($0)).has(stripe) && !replay.isCatchingUp($0, stripe)
            }
            output.setChildren(live.compactMap { node.address(of: Int($0)) }, stripe: stripe, now: now)
        }
    }

    /// Sends the children that catch up what is due from `history`.
    mutating func catchUp(
        from history: borrowing RepairSender, _ node: borrowing TreeNode, _ output: any NodeOutput,
        now: Instant
    ) {
        guard let due = replay.deadline, due <= now else { return }
        // What waits for the other children is in the history too. It goes first, so that nobody gets it twice.
        output.flush(now: now)
        let isStarving = node.stripes.indices.contains { node.stripes[$0].isStarving }
        let isBehind =
            !node.isSource && (isStarving || node.highestSequence ?? .min < node.parentSequence ?? .min)
        let hasCaughtUp = replay.run(history, stripeCount: node.stripeCount, isBehind: isBehind, now: now) {
            node.send($0.bytes, on: Int($1), by: output)
        }
        if hasCaughtUp { haveChildrenChanged = true }
    }
}
