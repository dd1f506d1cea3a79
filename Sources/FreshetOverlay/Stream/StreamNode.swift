package import FreshetCore
package import FreshetWire

/// One stream at one host, without a socket or a clock.
///
/// Every media packet passes one intake: it is parsed, its source is admitted, it is numbered, and a duplicate is dropped.
/// Each new packet is then shown to every path, whichever brought it, and delivered. A node has direct paths (unicast and
/// multicast group), a tree path, or both. With a tree, the coordinator names the source and the tree reports the end.
///
/// The driver passes in datagrams and coordinator events, calls ``advance(isDrained:context:)`` after each batch of them
/// and at ``nextDeadline``, and takes the stream from ``nextPacket()``. The context brings the time, random numbers and
/// packet buffers, and collects counters and reports. What the node sends goes to its ``NodeOutput``.
package struct StreamNode: ~Copyable {
    /// The unicast and group paths.
    package var direct: DirectPaths
    /// The tree path.
    package var tree: TreePath?
    /// No more packets will come: the stream is complete, or has been given up.
    package private(set) var hasEnded = false
    /// The coordinator has spoken, or the stream has ended, since the owner last cleared this.
    package var hasNews = false
    /// The parameters, as given.
    package let configuration: Configuration
    /// Whether the path carries the stream.
    package private(set) var congestion: CongestionMonitor
    private var intake: Intake
    private var authenticator: Authenticator?
    private let output: any NodeOutput
    private let clock: ClockExchange
    private var queue: PacketBatch

    /// A node that has received nothing.
    package init(_ configuration: Configuration, output: any NodeOutput, context: inout StageContext) {
        self.configuration = configuration
        self.output = output
        clock = ClockExchange(output: output)
        intake = Intake(now: context.now, firstEpoch: configuration.firstEpoch)
        intake.isSwitch = configuration.tree?.node.join.isSwitching ?? false
        let latency = configuration.tree?.repair.latency ?? configuration.latency
        authenticator = configuration.authentication.map { Authenticator($0, latency: latency) }
        queue = PacketBatch(capacity: configuration.queueLimit)
        congestion = CongestionMonitor(
            configuration.congestion, latency: configuration.hasAutomaticLatency ? .seconds(1) : latency,
            isInGroup: configuration.tree == nil && configuration.paths.contains { $0.group != nil },
            isInTree: configuration.tree != nil)
        direct = DirectPaths(configuration, output: output, context: &context)
        guard var path = configuration.tree else { return }
        path.awaitsStream = configuration.stays
        tree = TreePath(path, output: output, context: &context)
    }

    // MARK: In

    /// A datagram came from `sender`. Its info says when.
    package mutating func receive(
        _ packet: consuming Packet, on port: NodePort, from sender: PeerAddress, context: inout StageContext
    ) {
        dispatch(packet, on: port, from: sender, context: &context)
        if direct.admission.candidates.hasReleased { takeReleased(context: &context) }
    }

    @inline(__always)
    private mutating func dispatch(
        _ packet: consuming Packet, on port: NodePort, from sender: PeerAddress, context: inout StageContext
    ) {
        switch port {
        case .tree: receiveFromTree(packet, sender, context: &context)
        case .multicast(.group): receiveMulticast(packet, by: .group, sender, context: &context)
        case .multicast(.island): receiveMulticast(packet, by: .island, sender, context: &context)
        case .multicast: tree?.multicast?.readNotice(packet.bytes, from: sender, now: context.now)
        case .media(let path): receiveMedia(packet, path, sender, context: &context)
        case .control(let path): receiveControl(packet, path, sender, context: &context)
        case .fec(let path): direct.readFEC(packet.bytes, path, sender, context: &context)
        case .member(let path), .segment(let path):
            if clock.read(packet, from: sender, direct.paths[path], context: &context) { return }
            direct.paths[path].group?.read(packet.bytes, from: sender, isSource: false, now: context.now)
        }
    }

    /// Takes in the packets that were held until their sender became the source.
    @inline(never)
    private mutating func takeReleased(context: inout StageContext) {
        while let held = direct.admission.candidates.nextReleased() {
            let id = held.id
            takeReleased(held.takePacket(), from: id, context: &context)
        }
    }

    private mutating func takeReleased(
        _ packet: consuming Packet, from id: SourceID, context: inout StageContext
    ) {
        if id.isRaw { return receiveRaw(packet, id.sender, context: &context) }
        guard let header = RTPHeader(parsing: packet.bytes),
            let flags = direct.admit(packet, header, id.path, id.sender, &intake, context: &context)
        else { return }
        take(packet, header, flags, from: .direct(id.path, .media), context: &context)
    }

    /// No more will be received: a stream too short to pass probation is delivered all the same.
    package mutating func endProbation(context: inout StageContext) {
        direct.endProbation(&intake, context: &context)
        takeReleased(context: &context)
    }

    /// Something happened on the connection to the coordinator.
    package mutating func receive(_ event: CoordinatorEvent, context: inout StageContext) {
        hasNews = true
        authenticator?.receive(event)
        if case .message(.streamState(let state)) = event { intake.note(state, context: context) }
        tree?.receive(event, context: &context)
    }

    /// A tree's source sends `packet`.
    package mutating func originate(_ packet: borrowing Packet, context: inout StageContext) {
        clock.noteDeparture(packet.info, isScaled: tree?.forwarder.isScaled == true, context: &context)
        tree?.originate(packet, context: &context)
    }

    /// The interface of direct path `path` has `prefixes`, and this host has the addresses `own`.
    package mutating func setLink(_ prefixes: [AddressPrefix], own: [PeerAddress], path: Int) {
        direct.paths[path].group?.setLink(prefixes, own: own)
    }

    @inline(__always)
    private mutating func receiveMedia(
        _ packet: consuming Packet, _ path: Int, _ sender: PeerAddress, context: inout StageContext
    ) {
        direct.paths[path].mtu.noteMedia(byteCount: packet.byteCount)
        guard direct.isRTP(packet, from: sender) else { return receiveRaw(packet, sender, context: &context) }
        receiveRTP(packet, path, sender, context: &context)
    }

    private mutating func receiveRTP(
        _ packet: consuming Packet, _ path: Int, _ sender: PeerAddress, context: inout StageContext
    ) {
        guard let header = RTPHeader(parsing: packet.bytes), header.payloadByteCount > 0 else {
            return direct.dropMalformed(packet, path, sender, context: &context)
        }
        if authenticator?.admits(packet.bytes, header, path, sender, direct, context: &context) == false {
            return
        }
        guard tree == nil || followsTree(header, context: &context) else {
            return context.drop(packet, .foreign)
        }
        guard let flags = direct.admit(packet, header, path, sender, &intake, context: &context) else {
            return
        }
        take(packet, header, flags, from: .direct(path, .media), context: &context)
    }

    private mutating func receiveRaw(
        _ packet: consuming Packet, _ sender: PeerAddress, context: inout StageContext
    ) {
        guard authenticator == nil else { return context.counters.add(.unsigned) }
        guard packet.byteCount > 0 else { return context.drop(packet, .malformed) }
        guard let whole = direct.admitRaw(packet, sender, &intake, context: &context) else { return }
        // A datagram may complete no transport packet.
        if whole.byteCount > 0 { deliver(whole, context: &context) }
    }

    /// RTCP, which in a group may wrap a retransmission or half of one.
    private mutating func receiveControl(
        _ packet: borrowing Packet, _ path: Int, _ sender: PeerAddress, context: inout StageContext
    ) {
        if clock.read(packet, from: sender, direct.paths[path], context: &context) { return }
        let arrival = packet.info.arrival
        if let bytes = GroupRetransmission.packet(in: packet.bytes) {
            return receiveRetransmission(bytes, path, sender, on: .control, at: arrival, context: &context)
        }
        if let half = RetransmissionHalf(in: packet.bytes) {
            guard direct.paths[path].selector.isChosenHost(sender),
                let whole = direct.paths[path].group?.assemble(half, in: packet, pool: context.pool)
            else { return }
            return receiveRetransmission(
                whole.bytes, path, sender, on: .controlInHalves, at: arrival, context: &context)
        }
        if let proven = authenticator?.proven(packet, from: sender, now: context.now) {
            direct.readControl(proven, path, sender, &intake, context: &context)
        } else {
            direct.readControl(packet, path, sender, &intake, context: &context)
        }
        direct.review(&intake, isDrained: false, context: &context)
    }

    private mutating func receiveRetransmission(
        _ bytes: RawSpan, _ path: Int, _ sender: PeerAddress, on port: RetransmissionPort,
        at arrival: Instant,
        context: inout StageContext
    ) {
        if authenticator?.admits(bytes, from: sender, as: .peer, context: &context) == false { return }
        // Without a free packet the gap stays open, and is requested again.
        guard let header = RTPHeader(parsing: bytes), header.payloadByteCount > 0,
            let flags = direct.admitRetransmission(header, path, sender, on: port, intake, context: &context),
            var unwrapped = context.allocate()
        else { return }
        unwrapped.append(bytes)
        unwrapped.info.arrival = arrival
        take(unwrapped, header, flags, from: .direct(path, port), context: &context)
    }

    private mutating func receiveFromTree(
        _ packet: consuming Packet, _ sender: PeerAddress, context: inout StageContext
    ) {
        // One byte opens a NAT mapping and means nothing.
        if packet.byteCount < 2 { return }
        guard TreePath.isRTP(packet.bytes) else {
            if let authenticator, tree?.upstreamLink(to: sender) != nil,
                !authenticator.ending.isProven(packet.bytes, from: sender, now: context.now)
            {
                return
            }
            if tree.peek({ clock.read(packet, from: sender, $0.node, context: &context) }) == true { return }
            tree?.read(packet, from: sender, context: &context)
            if let known = tree?.sequenceAfterOutage(intake, now: context.now) { intake.realign(near: known) }
            return
        }
        guard let header = RTPHeader(parsing: packet.bytes), header.payloadByteCount > 0 else {
            return context.drop(packet, .malformed)
        }
        guard let link = tree?.upstreamLink(to: sender) else { return context.drop(packet, .foreign) }
        let isFEC = RLCRepairHeader.isCarried(by: header) && tree?.node.hasFECStripe == true
        if !isFEC,
            authenticator?.admits(packet.bytes, from: sender, as: .parent, context: &context) == false
        {
            return
        }
        guard followsTree(header, context: &context) else { return context.drop(packet, .foreign) }
        if isFEC {
            tree?.takeFEC(packet, from: link, context: &context)
        } else {
            let flags: PacketFlags = header.isRetransmission ? .isRetransmission : []
            take(packet, header, flags, from: .tree(link), context: &context)
        }
        takeRecoveredByTree(context: &context)
    }

    /// RTP came from a group beside the tree. While the group is on probation, its packets are held back.
    private mutating func receiveMulticast(
        _ packet: consuming Packet, by path: FeedPath, _ sender: PeerAddress, context: inout StageContext
    ) {
        guard let header = RTPHeader(parsing: packet.bytes), header.payloadByteCount > 0 else {
            return context.drop(packet, .malformed)
        }
        guard let feed = tree?.multicast?.feed(path, from: sender) else {
            return context.drop(packet, .foreign)
        }
        if authenticator?.admits(packet.bytes, from: sender, as: .peer, context: &context) == false { return }
        guard followsTree(header, context: &context) else { return context.drop(packet, .foreign) }
        let (sequence, highest) = (intake.peek(header.sequenceNumber), tree?.node.highestSequence)
        guard feed.isTaken else { return feed.hold(packet, sequence, highest: highest, now: context.now) }
        take(packet, header, [], from: .multicast(path), context: &context)
        // A packet that the intake has refused shows nothing about the group.
        if tree?.node.hasReceived(sequence) == true { feed.note(sequence, now: context.now) }
        takeRecoveredByTree(context: &context)
    }

    /// A group has passed its probation: takes the packets by which it is ahead of the tree.
    private mutating func takeHeld(context: inout StageContext) {
        guard let feed = tree?.multicast?.takenFeed else { return }
        while !queue.isFull, let packet = feed.nextHeld() {
            take(held: packet, by: feed.path, context: &context)
        }
    }

    private mutating func take(held packet: consuming Packet, by path: FeedPath, context: inout StageContext)
    {
        guard let header = RTPHeader(parsing: packet.bytes) else { return }
        packet.info.arrival = context.now
        take(packet, header, [], from: .multicast(path), context: &context)
    }

    /// True when `header` is of the source that the coordinator names, and that source's numbers are known.
    @inline(__always)
    private mutating func followsTree(_ header: RTPHeader, context: inout StageContext) -> Bool {
        guard let ssrc = tree?.node.epoch, ssrc != 0, header.sourceSSRC == ssrc else { return false }
        if intake.hasSource, intake.ssrc == ssrc, !intake.needsAlignment { return true }
        return align(with: ssrc, context: &context)
    }

    @inline(never)
    private mutating func align(with ssrc: UInt32, context: inout StageContext) -> Bool {
        guard let known = tree?.node.knownSequence else { return false }
        if intake.hasSource, intake.ssrc == ssrc {
            intake.realign(near: known)
            return true
        }
        if intake.hasSource { tree?.forgetStream() }
        let name = "SSRC \(String(ssrc, radix: 16))"
        intake.begin(ssrc, near: known, at: context.now, name: name, context: &context)
        direct.restart(ssrc: ssrc)
        return true
    }

    // MARK: The intake

    /// Which path brought a packet.
    private enum Origin {
        case direct(Int, RetransmissionPort)
        /// By this link.
        case tree(Int)
        case multicast(FeedPath)
        case fec
    }

    /// Numbers an RTP packet of the admitted source.
    @inline(__always)
    private mutating func take(
        _ packet: consuming Packet, _ header: RTPHeader, _ flags: PacketFlags, from origin: Origin,
        context: inout StageContext
    ) {
        if authenticator != nil { intake.follow(signed: packet.bytes, isInTree: tree != nil) }
        // A tree would forward a forged jump to everybody below.
        if authenticator == nil, let highest = tree?.node.highestSequence,
            !intake.isConfirmed(intake.peek(header.sequenceNumber), after: highest)
        {
            return context.drop(packet, .foreign)
        }
        intake.number(&packet, header, flags: flags)
        intake.count(
            payloadByteCount: header.payloadByteCount, arrival: packet.info.arrival,
            counters: &context.counters)
        accept(packet, from: origin, context: &context)
    }

    /// Shows a numbered packet to the paths, and delivers it unless it is a duplicate.
    private mutating func accept(_ packet: consuming Packet, from origin: Origin, context: inout StageContext)
    {
        var (link, path, port): (Int?, Int?, RetransmissionPort) = (nil, nil, .media)
        if case .tree(let number) = origin { link = number }
        if case .direct(let number, let arrivedOn) = origin { (path, port) = (number, arrivedOn) }
        if configuration.hasAutomaticLatency { packet.info.latencyMilliseconds = direct.latencyMilliseconds }
        // A tree keeps the record of what has come itself, since duplicates too show that a parent is alive.
        let info = packet.info
        var isNew =
            tree?.note(packet, from: link, now: context.now)
            ?? intake.insert(info.extendedSequence, arrival: info.arrival)
        // A new epoch forgets what has come, but a signed packet is delivered once.
        if authenticator?.note(packet.bytes, now: context.now) == false { isNew = false }
        if isNew, link != nil { tree?.count(.tree, in: &context.counters) }
        if isNew, case .multicast(let feed) = origin { tree?.count(feed, in: &context.counters) }
        if isNew, congestion.note(info, byteCount: packet.byteCount, context: &context) {
            direct.setThrottle(congestion.throttle)
            tree?.follow(&congestion, now: context.now)
        }
        direct.note(packet, isNew: isNew, from: path, port, context: &context)
        if isNew { intake.noteProgress(info.arrival) }
        if isNew { deliver(packet, context: &context) } else { context.drop(packet, .duplicate) }
    }

    @inline(__always)
    private mutating func deliver(_ packet: consuming Packet, context: inout StageContext) {
        guard configuration.delivers else { return }
        if queue.isFull { context.drop(packet, .queueFull) } else { queue.append(packet) }
    }

    private mutating func takeRecoveredByTree(context: inout StageContext) {
        while let packet = tree?.fecStripe?.next(pool: context.pool) {
            guard isAuthentic(recovered: packet, context: &context) else { continue }
            let duplicateCount = context.counters[.duplicates]
            acceptRecovered(packet, context: &context)
            if context.counters[.duplicates] == duplicateCount { context.counters.add(.recoveredByFEC) }
        }
    }

    private mutating func takeRecoveredByDirectPaths(context: inout StageContext) {
        while !queue.isFull, let packet = direct.fec?.next(context: &context) {
            if isAuthentic(recovered: packet, context: &context) {
                acceptRecovered(packet, context: &context)
            }
        }
    }

    /// FEC is not signed, so what it recovers may be forged.
    private func isAuthentic(recovered packet: borrowing Packet, context: inout StageContext) -> Bool {
        guard let authenticator else { return true }
        return authenticator.admits(packet.bytes, from: nil, as: .source, context: &context)
    }

    private mutating func acceptRecovered(_ packet: consuming Packet, context: inout StageContext) {
        intake.number(recovered: packet, now: context.now)
        accept(packet, from: .fec, context: &context)
    }

    // MARK: Out

    /// The next packet for the pipeline, in the order of arrival.
    @inline(__always)
    package mutating func nextPacket() -> Packet? { queue.popFirst() }

    /// True while ``nextPacket()`` has something to give.
    package var hasPacket: Bool { !queue.isEmpty }

    /// How many more packets can wait for ``nextPacket()``.
    package var freeCount: Int { queue.freeCount }

    /// Does and sends what is due. Pass `isDrained` false while datagrams wait to be read: the node then decides neither
    /// that the stream is silent nor that it has ended.
    package mutating func advance(isDrained: Bool = true, context: inout StageContext) throws(StageError) {
        direct.review(&intake, isDrained: isDrained, context: &context)
        if direct.admission.candidates.hasReleased { takeReleased(context: &context) }
        direct.readEarlyControl(&intake, context: &context)
        takeRecoveredByDirectPaths(context: &context)
        direct.transmit(context: &context)
        let hasSignedEnd = authenticator?.advance(&tree, isDrained: isDrained, context: &context) == true
        if isDrained { tree?.judgeMulticast(context: &context) }
        takeHeld(context: &context)
        try tree?.advance(context: &context)
        if hasEnded { return }
        if context.now < context.shared.sourceClockDemand, intake.hasSource, intake.isRTP {
            tree.peek { clock.ask($0.node, now: context.now) }
                ?? clock.ask(direct, ssrc: intake.ssrc, now: context.now)
        }
        let isOver = direct.judge(&intake, isDrained: isDrained, context: &context)
        let isLastSource = hasSignedEnd && !configuration.stays && !direct.admission.hasStandby(context.now)
        guard isOver || isLastSource || tree?.isComplete == true else { return }
        end(context: &context)
        if configuration.stays {
            if intake.hasSource { context.report(DirectPaths.awaitingNextStream) }
        } else if tree?.node.isSource != true {
            context.report(.endOfStream)
        }
    }

    /// No more packets are waited for.
    package mutating func end(context: inout StageContext) {
        if hasEnded { return }
        (hasEnded, hasNews) = (true, true)
        direct.admission.candidates.dropHeld(counters: &context.counters)
        if tree == nil { direct.countLostEnds(intake, context: &context) }
    }

    /// When ``advance(isDrained:context:)`` is due if nothing comes.
    package var nextDeadline: Instant? {
        let isReadAtIntervals = configuration.isReadAtIntervals
        let ofTree = tree.peek { $0.nextDeadline(isReadAtIntervals: isReadAtIntervals) } ?? nil
        let deadline = earliest(earliest(direct.repairDeadline, ofTree), authenticator?.ending.deadline)
        return hasEnded ? deadline : earliest(deadline, direct.judgingDeadline(intake))
    }

    // MARK: Leaving and coming back

    /// What its owner decides by.
    package var status: NodeStatus {
        NodeStatus(
            lastProgress: intake.lastProgress, nextEpoch: intake.nextEpoch, hasEnded: hasEnded,
            hasTripped: congestion.hasTripped, isCongested: congestion.isCongested,
            overloadKilobits: congestion.overloadKilobits,
            tree: tree.peek { TreeStatus($0) })
    }

    /// Joins the tree again after leaving it, on the same socket and as the same member.
    package mutating func rejoin(_ rejoin: Rejoin, context: inout StageContext) {
        guard var next = configuration.tree, let former = tree?.node.configuration else { return }
        // The members of a site pause together. As leaves they would each bring a copy in.
        let isNeeded = rejoin.reason == .pause && tree?.node.sharesUplink == true
        let forwards = next.node.join.forwards && (!rejoin.isLeaf || isNeeded)
        next.node = former
        next.node.firstMissing = rejoin.firstMissing
        tree?.node.credential?.prove(in: &next.node.join)
        (next.node.join.epoch, next.node.join.forwards) = (rejoin.epoch, forwards)
        (next.awaitsStream, next.isProbe) = (rejoin.epoch == 0, rejoin.reason == .probe)
        tree = TreePath(next, output: output, context: &context)
        let isTrial = rejoin.reason == .pause && configuration.congestion != .off
        congestion = CongestionMonitor(
            isTrial ? .trial : configuration.congestion, latency: next.repair.latency, isInTree: true)
        if hasEnded || rejoin.epoch == 0 {
            intake = Intake(now: context.now, firstEpoch: intake.nextEpoch)
            authenticator = configuration.authentication.map {
                Authenticator($0, latency: next.repair.latency)
            }
        } else {
            intake.interrupt()
        }
        hasEnded = false
        tree?.connect(context: &context)
    }

    /// A member that has come back as a leaf forwards again, if it did before.
    package mutating func startForwarding(context: inout StageContext) {
        if configuration.tree?.node.join.forwards == true { tree?.startForwarding(context: &context) }
    }

    // MARK: Runs

    /// True while ``passRun(_:byteCount:from:lastArrival:)`` may replace receiving each packet: the node has one path,
    /// and no tree, no FEC and no unicast repair.
    package var takesRuns: Bool { tree == nil && intake.hasSource && direct.takesRuns }

    /// The packets `run`, which are in `sharedCache` under these extended numbers, came in order after the highest. They
    /// are not delivered. A simulator skips the packets of idle receivers this way.
    package mutating func passRun(
        _ run: ClosedRange<Int64>, byteCount: Int, from sharedCache: SharedPacketCache, lastArrival: Instant
    ) {
        intake.pass(run, lastArrival: lastArrival)
        congestion.pass(run, byteCount: byteCount, lastArrival: lastArrival)
        direct.admission.stopJudgingJumps()
        direct.paths[0].pass(run, byteCount: byteCount, from: sharedCache, lastArrival: lastArrival)
    }
}
