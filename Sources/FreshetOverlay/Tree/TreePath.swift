package import FreshetCore
package import FreshetWire

/// A node's membership in a relay tree: joins ``TreeNode`` (who sends to whom), ``HopRepair`` (history and NACKs) and
/// forwarding, and the ``MulticastPaths`` beside the tree. The history, the children and the pipeline share each
/// packet; none is copied.
package struct TreePath: ~Copyable {
    /// The parameters of its parts.
    package struct Configuration {
        /// The member's, with what it says of itself.
        package var node = TreeNodeConfiguration()
        /// Repair and history.
        package var repair = HopRepair.Configuration()
        /// What the member does with the groups that the source names.
        package var multicast = MulticastUse.off
        /// A coordinator that refuses because its stream is over is asked again, for the next.
        var awaitsStream = false
        /// The member does not know whether UDP reaches it, so it blames no parent before its first packet.
        var isProbe = false
        /// A group of another rendition has delivered, so this one's needs no probation.
        var trustsGroups = false

        /// The defaults.
        package init() {}
    }

    /// A parent's number so far ahead of the last packet indicates an outage: a quarter of the 16-bit range.
    private static let outageJump: Int64 = 1 << 14
    /// No parent changes the numbering unless new packets have stayed away so long.
    private static let outageTimeout = Nanoseconds.seconds(1)

    /// Parents, backups and children.
    package private(set) var node: TreeNode
    /// The history, and repair hop by hop.
    package private(set) var repair: HopRepair
    /// The stream has ended, and no more of it will come.
    package var isComplete: Bool { ending.isComplete }
    /// ``leave(context:)`` was called.
    package private(set) var isLeaving = false
    /// The children have been handed over.
    package private(set) var hasLeft = false
    /// Nobody needed the member at its last turn. Its owner may keep it longer.
    private var wasDone = false
    private(set) var forwarder = TreeForwarder()
    private(set) var fecStripe: FECStripe?
    /// The groups; `nil` while the stream has none, or the member uses none.
    private(set) var multicast: MulticastPaths?
    /// Probes, in the tree of a scaled rendition.
    let padding: PaddingExchange?
    private let uplink: UplinkTester
    private let multicastUse: MulticastUse
    private let trustsGroups: Bool
    /// The member has changed its rendition, so its link has little capacity to spare.
    private let hasSwitched: Bool
    private var pathChangeCount = 0
    private var offer = MulticastOffer()
    private(set) var session: CoordinatorSession
    private var meter: TreeMeter
    private(set) var starvation = StarvationNotice()
    private var ending: TreeEnding
    /// When a neighbour or a NAT reflector was last heard.
    private(set) var lastDatagramAt: Instant?
    /// At the source: the epoch of the packets that it is given.
    private var inputEpoch: UInt32 = 0
    private var monitor = InputMonitor()
    private var buffer = DatagramBuffer()
    private let latency: Nanoseconds
    private let output: any NodeOutput

    init(_ configuration: Configuration, output: any NodeOutput, context: inout StageContext) {
        self.output = output
        latency = configuration.repair.latency
        (multicastUse, trustsGroups) = (configuration.multicast, configuration.trustsGroups)
        hasSwitched = configuration.node.join.isSwitching
        let isScaled = Rendition.split(tree: configuration.node.join.stream).rendition != .source
        (padding, forwarder.isScaled) = (isScaled ? PaddingExchange(output: output) : nil, isScaled)
        meter = TreeMeter(now: context.now)
        ending = TreeEnding(latency: latency)
        session = CoordinatorSession(configuration)
        let isSource = configuration.node.join.role == .source
        node = TreeNode(
            configuration: configuration.node, random: context.random.split(by: 17), now: context.now)
        node.configuration.join.features.insert(.trial)
        node.configuration.lagLimit = max(latency, .seconds(1))
        uplink = UplinkTester(isSource: isSource, output: output, random: context.random.split(by: 18))
        repair = HopRepair(configuration.repair, isSource: isSource, random: &context.random)
        node.delivery.latencyMilliseconds = UInt32(clamping: latency.count / 1_000_000)
    }

    /// The coordinator has admitted this member since it last joined.
    package var isAdmitted: Bool { node.member != .none }

    /// Or before it last left.
    package var wasEverAdmitted: Bool { isAdmitted || node.configuration.join.resuming != .none }

    // MARK: Media

    /// True for RTP. Payload types 64 to 95 are RTCP's (RFC 5761 §4).
    static func isRTP(_ datagram: RawSpan) -> Bool {
        let head = datagram.uint16(at: 0)
        return head >> 14 == 2 && !(64...95).contains(head & 0x7F)
    }

    /// The link to `sender` if media is accepted from there: a parent, a candidate or a backup.
    func upstreamLink(to sender: PeerAddress) -> Int? {
        guard let link = node.link(to: sender), node.isAbove(link) else { return nil }
        return link
    }

    /// Keeps and forwards a packet that came by `link`, or from outside the tree; false for a duplicate.
    @inline(__always)
    mutating func note(_ packet: borrowing Packet, from link: Int?, now: Instant) -> Bool {
        let noted = node.note(packet.info.extendedSequence, from: link, now: now)
        guard noted.isNew else { return false }
        repair.note(packet, stripe: noted.stripe, now: now)
        if repair.isYoung { repair.noteBeginning(session.awaitedSequence, now: now) }
        meter.byteCount &+= packet.byteCount
        forwarder.forward(packet, stripe: noted.stripe, node, output, now: now)
        if fecStripe == nil, node.hasFECStripe {
            fecStripe = FECStripe(stripeCount: node.stripeCount, isSource: node.isSource)
        }
        fecStripe?.note(packet)
        multicast?.bridge?.forward(packet, now: now)
        return true
    }

    /// A packet of the FEC stripe came by `link`.
    mutating func takeFEC(_ packet: borrowing Packet, from link: Int, context: inout StageContext) {
        guard let fecStripe, let highest = node.highestSequence,
            let first = fecStripe.first(in: packet, ssrc: node.epoch, near: highest)
        else {
            node.noteUnusableFEC(from: link, now: context.now)
            return context.counters.add(.foreign)
        }
        guard forwardFEC(packet, first, from: link, now: context.now) else {
            return context.counters.add(.duplicates)
        }
        context.counters.add(.parityIn)
        // It may overtake the group, and would recover packets that are only in flight.
        if node.isParked(0) { return }
        let former = fecStripe.malformedCount
        fecStripe.take(packet)
        context.counters.add(.malformed, fecStripe.malformedCount - former)
    }

    private mutating func forwardFEC(
        _ packet: borrowing Packet, _ first: Int64, from link: Int?, now: Instant
    ) -> Bool {
        let noted = node.note(first, isFEC: true, from: link, now: now)
        if noted.isNew { output.forward(packet, stripe: noted.stripe, now: now) }
        return noted.isNew
    }

    /// Where a parent says the stream is, after an outage so long that 16 bits would place the next packet in the past.
    func sequenceAfterOutage(_ intake: borrowing Intake, now: Instant) -> Int64? {
        guard now - forwarder.lastPacketAt >= TreePath.outageTimeout, intake.ssrc == node.epoch,
            let reported = node.parentSequence, let highest = intake.highest,
            reported &- highest > TreePath.outageJump
        else { return nil }
        return reported
    }

    /// Limits NACKs as `congestion` says, and tells the coordinator of a change.
    mutating func follow(_ congestion: inout CongestionMonitor, now: Instant) {
        // The tree is slower than a group, and that is no queue. But a full link makes a member leave its group too.
        // Until a group is taken, the link carries two copies, so its overload says nothing.
        if session.renditions.isEmpty || !congestion.overload.isSuspected || multicast?.takenFeed != nil {
            pathChangeCount = multicast?.changeCount ?? 0
            // An island's bridge is at most as deep as its members.
            let (depth, path) = (node.path(of: 0).count, multicast?.takenFeed?.path)
            congestion.overload.ancestorCount =
                path == .group ? 0 : path == .island ? depth : max(0, depth - 1)
        }
        congestion.noteParents(
            node.tally.moveCount + pathChangeCount, keepsBottleneck: node.sharesUplink, now: now)
        repair.setThrottle(congestion.throttle)
        node.congestion.isCongested = congestion.isCongested
        multicast?.isSuspended = congestion.isCongested
        multicast?.hasQueue = congestion.throttle.isActive
    }

    /// A new epoch begins: nothing of the one before is kept.
    mutating func forgetStream() {
        repair.restart()
        forwarder.restart()
        fecStripe = nil
    }

    // MARK: The source

    /// The source's first packet will be `first`. Members must know its number before it comes.
    package mutating func begin(with first: PacketInfo) {
        inputEpoch = first.epoch
        session.noteBeginning(first.extendedSequence, now: node.now)
        node.begin(at: first.extendedSequence)
    }

    mutating func originate(_ packet: borrowing Packet, context: inout StageContext) {
        let info = packet.info
        // Late packets of the epoch before are dropped.
        guard info.epoch == inputEpoch || restart(with: info, context: &context) else { return }
        monitor.noteSent(by: &node, context: context)
        node.delivery.packetByteCount = max(node.delivery.packetByteCount, UInt16(clamping: packet.byteCount))
        if info.isDamaged { node.delivery.damagedCount &+= 1 }
        guard note(packet, from: nil, now: context.now),
            let repairSymbol = fecStripe?.repairSymbol(after: packet, pool: context.pool)
        else { return }
        _ = forwardFEC(repairSymbol, repairSymbol.info.extendedSequence, from: nil, now: context.now)
    }

    /// Returns true if the input has a new epoch from `first` on. To the tree that is a restart of its source.
    package mutating func restart(with first: PacketInfo, context: inout StageContext) -> Bool {
        guard Int32(bitPattern: first.epoch &- inputEpoch) > 0 else { return false }
        inputEpoch = first.epoch
        monitor.report(to: &node, isNew: true, context: context)
        guard first.ssrc != node.configuration.join.epoch else {
            let reason = "the source has restarted with the same SSRC, and viewers cannot tell"
            let remedy = "use freshet send, or put depacketize ! packetize before tree-send"
            context.report(.notice("\(reason): \(remedy)"))
            return true
        }
        forgetStream()
        session.noteBeginning(first.extendedSequence, now: context.now)
        node.begin(first.ssrc, at: first.extendedSequence)
        return true
    }

    /// The source has sent everything.
    package mutating func end() {
        if let highest = node.highestSequence { node.end(at: highest) }
    }

    // MARK: Control

    /// The coordinator that is in charge, and so its NAT reflectors, are at `address` now. False when the member's
    /// socket is of the other address family.
    package mutating func followCoordinator(to address: PeerAddress) -> Bool {
        guard let former = node.configuration.coordinator else { return true }
        guard former.isIPv4 == address.isIPv4 else { return false }
        node.configuration.coordinator = address
        return true
    }

    /// A link message or RTCP came from `sender`.
    mutating func read(_ packet: borrowing Packet, from sender: PeerAddress, context: inout StageContext) {
        let now = context.now
        lastDatagramAt = now
        if padding?.read(packet, from: sender, node, now: now) == true { return }
        if uplink.read(packet, from: sender) { return }
        switch node.read(packet.bytes, from: sender, now: now) {
        case .consumed: break
        case .rejected: if !ending.isKnown, !isLeaving { context.counters.add(.malformed) }
        case .neighbour(let link):
            let pacing = forwarder.pacing(of: link, node)
            repair.read(
                packet.bytes, from: link, node: node, pacing: pacing, arrival: packet.info.arrival, now: now)
        }
        handleEvents(context: &context)
    }

    /// Leaves the parent at `address`, which sends forged packets; false when it feeds no stripe.
    mutating func distrust(_ address: PeerAddress, now: Instant) -> Bool { node.distrust(address, now: now) }

    mutating func receive(_ event: CoordinatorEvent, context: inout StageContext) {
        // The coordinator hangs up on a member that leaves or has seen the end, which must not join again.
        if case .connected = event, isLeaving || ending.isKnown && !node.isSource { return }
        let former = (node.stripeCount, node.hasFECStripe)
        session.receive(event, &node, context: &context)
        if case .message(let message) = event {
            noteGroups(in: message, context: &context)
            uplink.note(message, node, now: context.now)
            starvation.note(message, context: &context)
        }
        if case .message(.forward(let child)) = event { forwarder.note(child) }
        // Another coordinator may use other stripes.
        guard former != (node.stripeCount, node.hasFECStripe) else { return }
        repair.split(into: node.stripeCount)
        fecStripe = nil
    }

    /// This host has other addresses from now on.
    package mutating func move(to addresses: HostAddresses, now: Instant) {
        node.move(to: addresses, now: now)
    }

    /// Follows the groups that the coordinator names. One that has restarted and waits for its source knows of none.
    private mutating func noteGroups(in message: ControlMessage, context: inout StageContext) {
        let named: MulticastOffer
        switch message {
        case .welcome(let welcome) where node.isSource:
            if welcome.features.contains(.hybrid) || node.configuration.join.multicast.isEmpty { return }
            return context.report(
                .notice(
                    "the coordinator is too old to tell viewers of multicast groups; they use only the tree"))
        case .welcome(let welcome) where welcome.epoch != 0: named = welcome.multicast
        case .streamState(let state) where state.epoch != 0: named = state.multicast
        default: return
        }
        guard multicastUse != .off, !isLeaving, !node.isEnding,
            named != offer || multicast?.epoch != node.epoch
        else { return }
        if multicastUse == .bridge, named.island == nil, multicast == nil, !forwarder.isScaled {
            context.report(.notice("this viewer cannot be a bridge: the source was started without --island"))
        }
        offer = named
        multicast?.close(&node, now: context.now)
        multicast = MulticastPaths(
            named, use: multicastUse, epoch: node.epoch, latency: latency, output: output, context: &context)
        if trustsGroups { multicast?.skipProbation() }
    }

    private mutating func handleEvents(context: inout StageContext) {
        while let event = node.nextEvent() { handle(event, context: &context) }
        forwarder.updateChildren(node, output, now: context.now)
    }

    private mutating func handle(_ event: TreeEvent, context: inout StageContext) {
        repair.follow(event, of: node, now: context.now)
        switch event {
        case .linkOpened, .parentChanged: break
        case .linkMoved, .childrenChanged: forwarder.haveChildrenChanged = true
        case .linkClosed(let link): forwarder.forget(link)
        case .serve(let link, let stripes, let first):
            let isOnTrial = uplink.isOnTrial(node.member(of: link) ?? .none)
            forwarder.serve(
                link, stripes, from: first, isOnTrial: isOnTrial, node, &repair.sender, now: context.now)
        case .parentReplaced(_, let noticed, let replaced):
            let times = (noticed.count / 1_000_000, replaced.count / 1_000_000)
            context.report(
                .notice("a parent fell silent: noticed after \(times.0) ms, replaced after \(times.1) ms"))
        case .ended(let sequence): ending.note(last: sequence, now: context.now)
        case .punch(let peer):
            buffer.write { $0.write(0 as UInt8, at: 0) }
            send(1, to: peer)
        case .probeBurst(let peer, let nonce, let count):
            for index in 0..<count {
                let (message, ssrc) = (LinkMessage.probePacket(nonce: nonce, index: UInt8(index)), node.epoch)
                send(buffer.write { message.write(into: &$0, ssrc: ssrc) }, to: peer)
            }
        case .left: hasLeft = true
        case .refused(let reason): session.noteRefusal(reason, node)
        }
    }

    // MARK: Time

    /// Does and sends what is due; fails when the coordinator has refused a member that it never admitted.
    mutating func advance(context: inout StageContext) throws(StageError) {
        if !isLeaving { session.advance(output, context: &context) }
        monitor.report(to: &node, context: context)
        run(context: &context)
        if let failure = session.failure { throw .failure(failure) }
    }

    /// Chooses the path that feeds the member. All datagrams must have been read, or a group would seem silent.
    mutating func judgeMulticast(context: inout StageContext) {
        if node.isSource { return }
        // Only packets can end a suspension, and a member without a parent gets none outside the group.
        if context.now - forwarder.lastPacketAt >= .seconds(3) { multicast?.isSuspended = false }
        multicast?.advance(&node, history: repair.sender, context: &context)
        node.noteFeedPath(multicast?.feedPath ?? .tree, now: context.now)
        node.delivery.paths.isBridge = multicast?.bridge?.isSending == true
        context.counters[.feedPath] = node.delivery.paths.fed.rawValue
        context.counters[.bridging] = node.delivery.paths.isBridge ? 1 : 0
    }

    /// `path` has brought a new packet.
    @inline(__always)
    mutating func count(_ path: FeedPath, in counters: inout Counters) {
        switch path {
        case .tree:
            node.delivery.paths.byTree &+= 1
            counters.add(.receivedByTree)
        case .group:
            node.delivery.paths.byGroup &+= 1
            counters.add(.receivedByGroup)
        case .island:
            node.delivery.paths.byIsland &+= 1
            counters.add(.receivedByIsland)
        }
    }

    private mutating func run(context: inout StageContext) {
        let now = context.now
        if hasLeft {
            node.repeatLeaves(now: now)
            return transmit()
        }
        // A child hears of a change before the packets that follow from it, here and below.
        transmit()
        output.flush(now: now)
        uplink.advance(&node, repair, forwarder, now: now)
        if let deadline = node.nextDeadline, deadline <= now { node.advance(to: now) }
        handleEvents(context: &context)
        transmit()
        if ending.isKnown { forwarder.replay.hurry() }
        forwarder.catchUp(from: repair.sender, node, output, now: now)
        runRepair(context: &context)
        padding?.advance(node, now: now)
        handleEvents(context: &context)
        if !node.isSource, let connectedAt = session.connectedAt {
            meter.timeStart(forwarder, connectedAt: connectedAt, context: &context)
            if !ending.isKnown, isAdmitted, !isLeaving, !node.isEnding, !session.isProbe {
                let lastPacket = forwarder.lastPacketAt == .zero ? nil : forwarder.lastPacketAt
                starvation.watch(node, connectedAt: connectedAt, lastPacket: lastPacket, context: &context)
            }
        }
        if meter.isDue(now) { meter.report(to: &node, &repair, forwarder.replay, output, now: now) }
        if ending.completes(node, repair, now: now) { node.releaseParents(now: now) }
        wasDone = isDone(now: now)
        if isComplete || hasLeft { multicast?.close(&node, now: now) }
        transmit()
    }

    /// Sends the node's link messages and its messages to the coordinator.
    private mutating func transmit() {
        guard node.hasOutput else { return }
        while let transmit = buffer.write({ node.nextTransmit(into: &$0) }) {
            send(transmit.byteCount, to: transmit.address)
        }
        while let message = node.nextMessage() { session.sendControl(message, of: node, by: output) }
    }

    private func send(_ byteCount: Int, to address: PeerAddress) {
        buffer.read(byteCount) { output.send($0, from: .tree, to: address) }
    }

    /// Sends the retransmissions, NACKs and reports that are due.
    private mutating func runRepair(context: inout StageContext) {
        let now = context.now
        guard let due = repair.nextDeadline, due <= now else { return }
        if node.sharesUplink || hasSwitched { repair.limitBursts() }
        repair.advance(to: now)
        if !node.isSource { context.counters[.roundTripNanoseconds] = Int(repair.roundTrip.count) }
        while let answer = repair.nextRepair(pool: context.pool, now: now) {
            let link = Int(answer.peer.number)
            forwarder.replay.noteRetransmission(on: UInt16(link), now: now)
            retransmit(answer.takePacket(), link: link, context: &context)
        }
        while let transmit = buffer.write({ repair.nextTransmit(into: &$0, node: node, now: now) }) {
            // A child that catches up must not take the packets that are still to come for lost.
            if !transmit.isRequest, forwarder.replay.isCatchingUp(UInt16(transmit.link)) { continue }
            if transmit.isRequest { context.counters.add(.requestsOut) }
            if let address = node.address(of: transmit.link) { send(transmit.byteCount, to: address) }
        }
    }

    /// A function of its own: in the loop the compiler puts each packet on the heap.
    private func retransmit(_ packet: borrowing Packet, link: Int, context: inout StageContext) {
        context.counters.add(.repairsOut)
        context.counters.add(.repairBytesOut, packet.byteCount)
        node.send(packet.bytes, on: link, by: output)
    }

    func nextDeadline(isReadAtIntervals: Bool) -> Instant? {
        if hasLeft { return node.leaveRepeatDeadline }
        var deadline = isReadAtIntervals ? repair.nextDeadlineInFlow : repair.nextDeadline
        deadline = earliest(earliest(deadline, node.nextDeadline), forwarder.replay.deadline)
        deadline = earliest(earliest(deadline, ending.deadline), uplink.deadline)
        if !isLeaving { deadline = earliest(deadline, earliest(session.deadline, wasDone ? nil : departure)) }
        return earliest(earliest(deadline, padding?.probe?.deadline), multicast?.nextDeadline)
    }

    // MARK: The end

    /// Leaves the tree after handing the children over; without children, at once.
    package mutating func leave(context: inout StageContext) {
        isLeaving = true
        multicast?.resign(node)
        node.leave(now: context.now)
        node.advance(to: context.now)
        run(context: &context)
    }

    /// Takes the next step out of the tree: serves the children to the end of a complete stream, or else hands them over.
    /// True when that is done.
    package mutating func withdraw(context: inout StageContext) -> Bool {
        if node.isSource { return isDone(now: context.now) }
        let hasFinished = !ending.isKnown || context.isStopping && !isComplete || isDone(now: context.now)
        if !isLeaving, hasFinished { leave(context: &context) }
        return hasLeft
    }

    /// The member has been admitted on another connection, and joins as that one.
    mutating func prove(_ credential: MemberCredential) { credential.prove(in: &node.configuration.join) }

    /// Opens the connection to the coordinator, for a member that comes back.
    mutating func connect(context: inout StageContext) { session.connect(output, context: &context) }

    /// The member forwards from now on. Its coordinator learns that with the next join; its parents stay.
    mutating func startForwarding(context: inout StageContext) {
        node.configuration.join.forwards = true
        if output.reconnect() { receive(.disconnected, context: &context) }
    }

    private var departure: Instant? { ending.departure(node, repair, connectedAt: session.connectedAt) }

    /// True when the stream is complete and nobody needs the member any more.
    package func isDone(now: Instant) -> Bool { departure.map { now >= $0 } ?? false }
}
