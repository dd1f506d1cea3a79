internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// Runs a ``StreamNode`` on real sockets: reads them into the node, and hands its packets to the pipeline.
///
/// A driver never blocks. It offers two descriptors and a deadline for a loop to wait on, so one loop can run any number of
/// nodes. Reading comes first in each turn, so that a process that was stalled does not mistake that for a silent source.
final class NodeDriver: NodeRunner {
    /// Which paths a node has.
    struct Plan {
        /// Its unicast and group paths.
        var direct: ReceiveOptions?
        /// Its tree, and the connection to that tree's coordinator.
        var tree: (options: TreeOptions, channel: MemberChannel)?
        /// False for a node that gives no packets to the pipeline.
        var delivers = true
        /// The node waits for the next stream when one ends.
        var stays = false
        /// What a receiver has requested.
        var request: NodeRequest?
        /// What the node does when its link is slower than the stream.
        var congestion = CongestionMonitor.Mode.on
        /// How often media is read; zero: whenever it comes.
        var batch = Nanoseconds.zero
        /// The channel that is told of the node's groups.
        var host: RunHost?
    }

    /// The most system calls of one turn that receive from one socket: a flood must not hold up the loop.
    private static let callLimit = 16
    /// With long read intervals, the pipeline gets so many packets at a time. The next ones reuse their slots, which
    /// keeps the pool small and in the processor's cache.
    private static let portion = 8
    /// So long a tree's member waits for space in the pipeline, before it goes on for its children's sake.
    private static let stallLimit = Nanoseconds.milliseconds(30)
    /// While media is read when it comes, so often is it decided whether it may wait again.
    private static let reviewInterval = Nanoseconds.milliseconds(250)
    /// Tags of the control poller beside the indexes of sockets.
    private static let (monitorTag, channelTag, mediaTag) = (UInt64.max, UInt64.max - 1, UInt64.max - 2)
    /// That of a socket beside the tree is this plus its descriptor.
    private static let multicastTag: UInt64 = 1 << 32

    // Unchecked exclusivity here and below: a driver belongs to one stage on one thread.
    @exclusivity(unchecked) var node: StreamNode
    let sockets = NodeSockets()
    /// True while the pipeline takes too little. Its packets then wait in the node, which drops those beyond its limit.
    @exclusivity(unchecked) private(set) var isStalled = false
    private let media: ObjectTable<NodeSocket>
    /// Tells which of several media sockets can be read.
    @exclusivity(unchecked) private var mediaPoller: Poller?
    @exclusivity(unchecked) private var controlPoller: Poller
    /// `nil` where the loop's monitor serves. That does not watch routes, which a tree's member needs.
    private var monitor: InterfaceMonitor?
    private var interfaceChangeCount: Int?
    @exclusivity(unchecked) private var buffer: ReceiveBuffer
    /// True while media that is read at intervals must be read when it comes. The control poller watches it then.
    @exclusivity(unchecked) private var isMediaWatched = false
    @exclusivity(unchecked) private var peak = PeakMeter()
    /// Set for a direct source without a `batch` of its own.
    @exclusivity(unchecked) private var batching: ReadBatching?
    @exclusivity(unchecked) private var batch: Nanoseconds
    /// Set where `batch` may grow.
    @exclusivity(unchecked) private var longerInterval: ReadInterval?
    /// Places of the output that stay free. A stage with a full output is not called, and a tree's member must be.
    private let reserve: Int
    @exclusivity(unchecked) private var readDeadline = Instant.zero
    /// When to read on, if the last read has left packets in the socket.
    @exclusivity(unchecked) private var backlogDeadline = Instant.distantFuture
    /// Only the packets that wait are left to deliver: the node runs no more.
    @exclusivity(unchecked) private var isDraining = false
    /// Since when the output has had no space.
    @exclusivity(unchecked) private var fullSince: Instant?
    /// Finds the routers towards the coordinator during the TLS handshake, which takes longer.
    @exclusivity(unchecked) private var route: RouteProbe?
    /// What a tree's member tells its coordinator of this host.
    private var addresses: MemberAddresses?
    /// Declared last, so that it goes last: the node and the sockets hold its packets.
    private let pool: PacketPool

    /// Opens the sockets and joins the groups.
    init(_ plan: Plan, context: inout StageContext) throws(StageError) {
        var configuration = plan.direct?.configuration ?? StreamNode.Configuration()
        configuration.authentication = plan.tree?.options.authentication ?? configuration.authentication
        configuration.delivers = plan.delivers
        configuration.stays = plan.stays
        configuration.congestion = plan.congestion
        configuration.isReadAtIntervals = plan.batch > .zero
        batch = plan.batch
        reserve = plan.tree == nil ? 0 : 1
        pool = context.pool
        sockets.host = plan.host
        interfaceChangeCount = plan.tree == nil ? context.interfaceChangeCount : nil
        if interfaceChangeCount == nil { monitor = InterfaceMonitor(hasRoutes: plan.tree != nil) }
        do throws(SystemCallError) {
            if let options = plan.direct {
                for (path, url) in options.urls.enumerated() {
                    configuration.paths.append(try sockets.open(url, path: path, options, context: &context))
                }
            }
            if let (options, channel) = plan.tree {
                let port = try sockets.openTree(at: options.address, dscp: options.dscp, channel: channel)
                let own = MemberAddresses(bound: options.address.with(port: port), coordinator: options.via)
                configuration.tree = options.configuration(at: own.current)
                addresses = own
                sockets.multicast.interface = options.interface
                sockets.multicast.coordinator = options.coordinator
            }
            controlPoller = try Poller()
        } catch { throw .failure(error.message) }
        media = ObjectTable(sockets.all.filter(\.port.carriesMedia))
        buffer = ReceiveBuffer(
            byteCount: sockets.all.filter(\.port.carriesMedia).map { $0.listening.bufferByteCount }.min()
                ?? 0,
            wantedByteCount: plan.direct?.bufferByteCount ?? NodeSockets.treeBufferByteCount)
        plan.request?.adjust(&configuration)
        if !configuration.hasAutomaticLatency {
            let latency = plan.tree?.options.member.repair.latency ?? configuration.latency
            context.counters[.repairMilliseconds] = Int(latency.count / 1_000_000)
        }
        node = StreamNode(configuration, output: sockets, context: &context)
        sockets.reportAddresses(to: &node)
        do { try watch() } catch { throw .failure(error.message) }
        if let options = plan.direct { planBatches(options, context: context) }
        if let address = plan.tree?.options.coordinator, !address.isLoopback,
            node.tree?.node.isSource == false
        {
            route = try? RouteProbe(to: address)
        }
    }

    private func planBatches(_ options: ReceiveOptions, context: borrowing StageContext) {
        if options.choosesBatch, context.gatherInterval > .zero {
            batching = ReadBatching(latency: options.latency)
        } else if options.longestBatch > .zero, options.repair != .designated {
            longerInterval = ReadInterval(
                longest: options.longestBatch, latency: options.latency, now: context.now)
        }
    }

    /// Changes the interval at which media is read. The loop does not watch such a socket, so zero stands for 1 ms.
    func changeBatch(to interval: Nanoseconds, mayGrow: Bool) {
        if batch > .zero { batch = max(interval, .milliseconds(1)) }
        if !mayGrow { longerInterval = nil }
    }

    private func watch() throws(SystemCallError) {
        if let number = monitor.peek({ $0.number }), number >= 0 {
            try controlPoller.add(number, tag: NodeDriver.monitorTag)
        }
        if let number = sockets.channel?.descriptor, number >= 0 {
            try controlPoller.add(number, tag: NodeDriver.channelTag)
        }
        for (index, socket) in sockets.all.enumerated() where !socket.port.carriesMedia {
            try controlPoller.add(socket.number, tag: UInt64(index))
        }
        guard media.count > 1, batch == .zero else { return }
        let poller = try Poller()
        for index in media.indices { try poller.add(media[index].number, tag: UInt64(index), onEdge: true) }
        mediaPoller = consume poller
    }

    /// The descriptors that the loop waits on cannot change, so sockets that open later join the control poller.
    private func watchMulticast() throws(StageError) {
        while let socket = sockets.multicast.unwatched.popLast() {
            if batch > .zero, socket.port.carriesMedia, buffer.headroom.holdsKeyframe { continue }
            do {
                try controlPoller.add(socket.number, tag: NodeDriver.multicastTag + UInt64(socket.number))
            } catch { throw .failure(error.message) }
        }
    }

    /// Becomes readable with media; -1 when media is read at intervals.
    var pollDescriptor: Int32 { batch > .zero ? -1 : mediaPoller?.number ?? media[0].number }

    /// Becomes readable with RTCP, FEC, the groups beside a tree, the coordinator's messages and changes of the network.
    var controlDescriptor: Int32 { controlPoller.number }

    /// When ``run(into:context:)`` is due if nothing comes.
    var nextDeadline: Instant? {
        if isDraining { return nil }
        var deadline = earliest(node.nextDeadline, sockets.retryDeadline)
        if let fullSince, !isStalled { deadline = earliest(deadline, fullSince + NodeDriver.stallLimit) }
        return batch > .zero ? earliest(deadline, min(readDeadline, backlogDeadline)) : deadline
    }

    var timeoutAdvice: String { sockets.silence.timeoutAdvice }

    func withNode<Result>(_ body: (inout StreamNode) -> Result) -> Result { body(&node) }

    /// Gives a tree's source its next packet.
    func originate(_ packet: borrowing Packet, context: inout StageContext) {
        peak.note(byteCount: packet.byteCount &- Int(packet.info.headerByteCount), at: context.now)
        node.originate(packet, context: &context)
    }

    // MARK: A turn

    /// Does all there is to do now. Packets go to `output` as far as it has space.
    @discardableResult
    func run(into output: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        if context.isControlReadable {
            findReadableControl(context: &context)
            try readChannel(context: &context)
        }
        deliver(into: &output)
        if reserve > 0 {
            fullSince = space(in: output) > 0 ? nil : fullSince ?? context.now
            isStalled = fullSince.map { context.now - $0 >= NodeDriver.stallLimit } ?? false
        }
        readMedia(into: &output, context: &context)
        // After the media: a source's RTCP counts once the source is known.
        if context.isControlReadable {
            readControl(into: &output, context: &context)
            // A heartbeat may have made NACKs due for packets that wait in the socket.
            if batch > .zero { readMedia(into: &output, context: &context) }
        }
        try node.advance(isDrained: !context.isReadable && sockets.multicast.isDrained, context: &context)
        if !sockets.multicast.unwatched.isEmpty { try watchMulticast() }
        sockets.report(context: &context)
        if sockets.hasMoved { sockets.reportAddresses(to: &node) }
        deliver(into: &output)
        if longerInterval != nil { followLoss(context: &context) }
        buffer.check(context: &context)
        peak.write(to: &context.counters, now: context.now)
        if let wanted = batching?.interval(after: context.counters, now: context.now) {
            let interval = wanted > .zero ? buffer.interval(upTo: wanted, now: context.now) : .zero
            context.batchDeadline = interval > .zero && !context.isReadable ? context.now + interval : .zero
        }
        defer { node.hasNews = false }
        return node.hasNews
    }

    /// The stream has ended, or the user asks to stop: a tree's member serves its children to the end or hands them over.
    /// True when the node is done.
    func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        guard node.tree != nil else {
            isDraining = true
            node.endProbation(context: &context)
            deliver(into: &output)
            return !node.hasPacket
        }
        try run(into: &output, context: &context)
        guard node.tree?.withdraw(context: &context) == true, !node.hasPacket || isStalled else {
            return false
        }
        while let packet = node.nextPacket() { context.drop(packet, .queueFull) }
        sockets.channel?.close()
        return true
    }

    @inline(__always)
    private func deliver(into output: inout PacketBatch) {
        while output.freeCount > reserve, let packet = node.nextPacket() {
            peak.note(
                byteCount: packet.byteCount &- Int(packet.info.headerByteCount), at: packet.info.arrival)
            output.append(packet)
        }
    }

    /// How many more packets the pipeline takes now.
    @inline(__always)
    private func space(in output: borrowing PacketBatch) -> Int {
        guard node.configuration.delivers else { return .max }
        return min(
            output.freeCount - reserve, longerInterval == nil ? .max : NodeDriver.portion - output.count)
    }

    private func readMedia(into output: inout PacketBatch, context: inout StageContext) {
        let now = context.now
        // What has come must be read before the node acts on a deadline, even beyond the pipeline's space.
        let isDue = batch > .zero && node.nextDeadline.map { $0 <= now } ?? false
        if isDue { context.isReadable = true }
        if batch > .zero, now >= readDeadline {
            context.isReadable = true
            let interval = readInterval(&context)
            watchMedia(interval == .zero)
            // A socket that cannot be watched is read as often as possible.
            let untilReview = isMediaWatched ? NodeDriver.reviewInterval : .milliseconds(1)
            readDeadline = now + (interval > .zero ? interval : untilReview)
        }
        guard context.isReadable else { return }
        if let count = try? mediaPoller?.wait(until: .zero) {
            for index in 0..<count { media[Int(mediaPoller?[index].tag ?? 0)].isReadable = true }
        }
        context.isReadable = false
        for index in media.indices {
            media.with(index) { socket in
                if mediaPoller == nil { socket.isReadable = true }
                read(
                    socket, within: isStalled ? .unlimited : isDue ? .nodeQueue : .pipeline, into: &output,
                    context: &context)
                if !socket.isDrained { context.isReadable = true }
            }
        }
        backlogDeadline =
            context.isReadable ? now + (isMediaWatched ? .milliseconds(1) : batch) : .distantFuture
        guard batch > .zero else { return }
        for socket in sockets.multicast.listening { socket.isReadable = true }
        readMulticast(into: &output, context: &context)
    }

    private func readMulticast(into output: inout PacketBatch, context: inout StageContext) {
        for socket in sockets.multicast.listening {
            read(socket, within: .unlimited, into: &output, context: &context)
            if !socket.isDrained { context.isControlReadable = true }
        }
    }

    /// The time to the next read of the media; zero if it must be read when it comes. Without repair, packets that the
    /// pipeline is in no hurry for may wait longer than `batch`.
    private func readInterval(_ context: inout StageContext) -> Nanoseconds {
        guard media.count == 1, node.tree == nil else {
            return buffer.interval(upTo: batch, now: context.now)
        }
        let longer = repairNeedsReads ? .zero : longerInterval?.next(context: context) ?? .zero
        let usual = node.direct.isRepairing ? batch : max(batch, context.gatherInterval)
        let interval = buffer.interval(upTo: longer > .zero ? longer : usual, now: context.now)
        let isRare = longer > .zero && (interval == longer || interval > batch)
        // A cache that is filled only until the long intervals begin would still set the size of the pool.
        node.direct.paths[0].group?.isReadRarely =
            isRare || longerInterval?.isStarting(context: context) == true
        context.readsControlWithMedia = isRare && node.direct.paths[0].group.peek { _ in true } == true
        return interval > .zero ? interval : buffer.interval(upTo: batch, now: context.now)
    }

    private func watchMedia(_ isWanted: Bool) {
        guard isWanted != isMediaWatched else { return }
        isMediaWatched = isWanted
        for index in media.indices {
            controlPoller.remove(media[index].number)
            if isWanted, (try? controlPoller.add(media[index].number, tag: NodeDriver.mediaTag)) == nil {
                isMediaWatched = false
            }
        }
    }

    private var repairNeedsReads: Bool { longerInterval?.allowsRepair != true && node.direct.isRepairing }

    /// Ends a long interval when a loss shows, here or at a neighbour.
    private func followLoss(context: inout StageContext) {
        let hadMargin = longerInterval?.allowsRepair == true
        let group = node.direct.paths[0].group.peek { path in
            // A gap alone is no loss: a heartbeat makes one of the packets that wait in the socket.
            let counts = path.link.node.counts
            let lostCount = counts.recoveredByNeighbour &+ counts.recoveredBySource &+ counts.lost
            return RepairMargin.Group(
                lossCount: Int(truncatingIfNeeded: lostCount) &+ path.neighbourRequestCount,
                roundTrip: path.link.node.groupRoundTripEstimate)
        }
        longerInterval?.noteTurn(group: group ?? RepairMargin.Group(), context: context)
        if hadMargin, repairNeedsReads { readDeadline = context.now }
        // A neighbour's NACK or retransmission must be heard at once while a packet is missing.
        if node.direct.paths[0].group.peek({ $0.link.node.isAtRest }) == false {
            context.readsControlWithMedia = false
        }
    }

    /// Whose space limits a read.
    private enum ReadLimit { case pipeline, nodeQueue, unlimited }

    /// Reads `socket` into the node.
    @inline(__always)
    private func read(
        _ socket: NodeSocket, within bound: ReadLimit, into output: inout PacketBatch,
        context: inout StageContext
    ) {
        var callsLeft = NodeDriver.callLimit
        while true {
            let limit = bound == .pipeline ? space(in: output) : bound == .nodeQueue ? node.freeCount : .max
            guard limit > 0, let packet = socket.next(limit: limit, callsLeft: &callsLeft, context: &context)
            else { return }
            if socket.port.carriesMedia { buffer.headroom.note(arrival: packet.info.arrival) }
            node.receive(packet, on: socket.port, from: socket.takeSender(), context: &context)
            deliver(into: &output)
        }
    }

    private func findReadableControl(context: inout StageContext) {
        if let known = interfaceChangeCount, known != context.interfaceChangeCount {
            interfaceChangeCount = context.interfaceChangeCount
            followInterfaces(context: &context)
        }
        for index in 0..<((try? controlPoller.wait(until: .zero)) ?? 0) {
            switch controlPoller[index].tag {
            case NodeDriver.channelTag: break
            case NodeDriver.mediaTag: context.isReadable = true
            case NodeDriver.monitorTag:
                if monitor.peek({ $0.drain() }) == true { followInterfaces(context: &context) }
            case let tag where tag >= NodeDriver.multicastTag:
                sockets.multicast.listening.first { $0.number == tag - NodeDriver.multicastTag }?.isReadable =
                    true
            case let tag: sockets.all[Int(tag)].isReadable = true
            }
        }
    }

    private func followInterfaces(context: inout StageContext) {
        sockets.confirm()
        sockets.reportAddresses(to: &node)
        followAddress(context: &context)
    }

    /// A tree's member whose address has changed joins again at once: TCP would take 40 s to notice.
    private func followAddress(context: inout StageContext) {
        let main = addresses?.follow()
        if let current = addresses?.current { node.tree?.move(to: current, now: context.now) }
        guard let main else { return }
        context.report(.notice("this host's address is \(main.host) now"))
        if node.tree?.isLeaving == false, sockets.reconnect() {
            node.receive(.disconnected, context: &context)
        }
    }

    private func readControl(into output: inout PacketBatch, context: inout StageContext) {
        context.isControlReadable = false
        readMulticast(into: &output, context: &context)
        for socket in sockets.all where !socket.port.carriesMedia {
            read(socket, within: .unlimited, into: &output, context: &context)
            if !socket.isDrained { context.isControlReadable = true }
        }
    }

    private func readChannel(context: inout StageContext) throws(StageError) {
        guard let channel = sockets.channel else { return }
        while let event = channel.next() {
            if event == .connected { try follow(channel, context: &context) }
            node.receive(
                try CoordinatorEvent(event, routers: route?.routers.map(\.host) ?? []), context: &context)
        }
        if let notice = channel.takeNotice(), node.tree?.node.isEnding == false, node.tree?.isLeaving == false
        {
            context.report(.notice(notice))
        }
    }

    /// The connection has opened, perhaps to another address than before.
    private func follow(_ channel: MemberChannel, context: inout StageContext) throws(StageError) {
        route?.read()
        guard let address = channel.address else { return }
        if node.tree?.followCoordinator(to: address.peerAddress) == false, node.tree?.wasEverAdmitted == false
        {
            throw .failure(
                "the coordinator answers at \(address.host), but the URL leads first to the other IP version; "
                    + "put that address in the URL")
        }
        addresses?.connect(to: address)
        if let current = addresses?.current { node.tree?.move(to: current, now: context.now) }
    }
}
