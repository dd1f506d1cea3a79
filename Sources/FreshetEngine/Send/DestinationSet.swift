internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay

/// One place to send to, as it was asked for.
struct DestinationRequest: Equatable {
    var url: StreamURL
    /// Filled in from the stage's parameters where the address does not say.
    var ttl: Int?
    var interface: String?
    var dscp: Int?
    var hasLoopback: Bool?
    var hasControl: Bool
    /// `interface` has a route to this unicast destination, and is used for it; see ``routed()``.
    var isSteered = false

    /// The request as this host's routes allow it. A link-local address gets its interface. Unicast is steered by the
    /// interface only if that has a route there, so that one `--interface` can serve a group beside other destinations.
    func routed() -> DestinationRequest {
        var request = self
        let address = url.address
        let named = interface.flatMap { try? NetworkInterface.named($0) }
        if address.isMulticast {
            if address.needsScope, interface == nil {
                request.interface = NetworkInterface.sending(to: address)?.name
            }
        } else if let named, !address.isLimitedBroadcast, !address.isLoopback {
            if address.scope == 0 { request.url.address = address.with(scope: named.index) }
            request.isSteered =
                (try? Route(to: address))?.isLocal != true && (try? Route(to: address, by: named)) != nil
        }
        return request
    }

    /// The interface that unicast is held to.
    func steeringInterface() throws(SystemCallError) -> NetworkInterface? {
        guard isSteered, let interface else { return nil }
        return try NetworkInterface.named(interface)
    }

    /// The address to send unicast from, where the interface is named by one.
    var localAddress: SocketAddress? {
        guard isSteered, let local = interface.flatMap({ SocketAddress($0, port: 0) }) else { return nil }
        return local.family == url.address.family && !local.needsScope ? local : nil
    }

    /// A group whose members ask each other and their source (``GroupSource``).
    var hasMembers: Bool { url.scheme == .rtp && hasControl && url.address.isMulticast }

    /// How long the stream waits for this RIST receiver's first report; `nil` if it does not wait.
    var helloTimeout: Nanoseconds? {
        guard url.scheme == .rist, hasControl, !url.address.isMulticast || url.hello != nil else {
            return nil
        }
        let timeout = url.hello ?? SenderOpening.defaultTimeout
        return timeout > .zero ? timeout : nil
    }

    /// Only a socket's own address says by which interface it sends to everybody.
    private var needsAddress: Bool { url.address.isLimitedBroadcast && interface != nil }

    /// Destinations that can share a socket: the options of a socket hold for all that it sends. A group with members
    /// shares none: only the control port that they speak to tells which group they are of.
    func canShare(with other: DestinationRequest) -> Bool {
        !hasMembers && !other.hasMembers && !needsAddress && !other.needsAddress
            && url.address.family == other.url.address.family
            && ttl == other.ttl && interface == other.interface && dscp == other.dscp
            && hasLoopback == other.hasLoopback && isSteered == other.isSteered
    }
}

/// The destinations of a sending stage: their sockets, and the one ``SendQueue`` in front of them.
struct DestinationSet: ~Copyable {
    private let queue = SendQueue()
    private let groups: ObjectTable<SocketGroup>
    /// The requests of each of `groups`.
    let requests: [[DestinationRequest]]
    private let hasRTP: Bool
    private let datagram: UnsafeMutableRawBufferPointer

    /// Opens the sockets of `requests`.
    init(_ requests: [DestinationRequest], sendBufferByteCount: Int) throws(StageError) {
        var sorted: [[DestinationRequest]] = []
        for request in requests {
            if let index = sorted.firstIndex(where: { $0[0].canShare(with: request) }) {
                sorted[index].append(request)
            } else {
                sorted.append([request])
            }
        }
        var groups: [SocketGroup] = []
        for (index, requests) in sorted.enumerated() {
            groups.append(
                try SocketGroup(requests, in: queue, channel: index, sendBufferByteCount: sendBufferByteCount)
            )
        }
        self.groups = ObjectTable(groups)
        self.requests = sorted
        hasRTP = requests.contains { $0.url.scheme != .udp }
        datagram = .allocate(byteCount: FECSender.datagramByteCount, alignment: 8)
    }

    deinit { datagram.deallocate() }

    /// When packets that found no room are tried again; `nil` if none wait.
    var retryDeadline: Instant? { queue.retryDeadline }

    /// Interfaces or addresses have changed: follows them; false when some socket has no route now, and this is to be
    /// tried again.
    func follow(context: inout StageContext) -> Bool {
        var hasWays = true
        for index in groups.indices where !groups[index].follow(context: &context) { hasWays = false }
        return hasWays
    }

    /// Sends the packets at the front of `packets` that are due, as far as the queue has room, and returns how many. The
    /// caller takes them out.
    func send(_ packets: borrowing PacketBatch, context: inout StageContext) throws(StageError) -> Int {
        // What waits goes first, and makes room.
        if !queue.isEmpty { flush(hasBacklog: queue.freeCount < packets.count, context: &context) }
        let limit = min(packets.count, queue.freeCount)
        var count = 0
        while count < limit, DestinationSet.departure(of: packets[count]) <= context.now {
            if hasRTP && !packets[count].info.flags.contains(.hasSequence) {
                throw .usage(
                    "an rtp:// or rist:// destination needs RTP packets; put packetize before it, or send to udp://"
                )
            }
            queue.append(packets[count], now: context.now)
            count &+= 1
        }
        if count > 0 { flush(hasBacklog: limit < packets.count, context: &context) }
        return count
    }

    /// The time before which `packet` must not be sent.
    static func departure(of packet: borrowing Packet) -> Instant {
        packet.info.flags.contains(.hasDeparture) ? packet.info.departure : Instant(nanoseconds: .min)
    }

    /// Sends what waits in the queue, or drops it if the user has asked to stop; true if nothing is left.
    func drain(context: inout StageContext) -> Bool {
        flush(hasBacklog: false, context: &context)
        if context.isStopping {
            queue.discard(now: context.now)
            context.counters[.queueDrops] = queue.droppedCount
        }
        return queue.isEmpty
    }

    private func flush(hasBacklog: Bool, context: inout StageContext) {
        // With an empty pool the stages before wait for the queue, though they offer nothing.
        queue.flush(hasBacklog: hasBacklog || context.pool.freeCount == 0, now: context.now)
        context.counters[.queueDrops] = queue.droppedCount
        queue.takeFailures { DestinationSet.report($1, of: $0, context: &context) }
    }

    @inline(never)
    private static func report(
        _ failure: SendQueue.Failure, of address: SocketAddress, context: inout StageContext
    ) {
        switch failure {
        case .refused(let errno): context.report(.notice("\(address) refuses: \(errno)"))
        case .congested:
            context.report(
                .notice("packets for \(address) are dropped: the host is down, or the link to it is too slow")
            )
        }
    }

    /// Sends the FEC packets that are due.
    func send(_ parity: FECSender, context: inout StageContext) {
        while true {
            var bytes = MutableRawSpan(_unsafeBytes: datagram)
            guard let due = parity.next(into: &bytes) else { return }
            let written = UnsafeRawBufferPointer(rebasing: datagram[..<due.byteCount])
            sendBeside(RawSpan(_unsafeBytes: written), portOffset: due.offset)
            context.counters.add(.parityOut)
        }
    }

    /// Sends `bytes` to the control port of every destination that wants control.
    func sendBeside(_ bytes: RawSpan) {
        for index in groups.indices {
            let group = groups[index]
            for address in group.controlAddresses { group.control.send(bytes, to: address) }
        }
    }

    /// Sends `bytes` to every RTP destination, `portOffset` after its port.
    func sendBeside(_ bytes: RawSpan, portOffset: UInt16) {
        for index in groups.indices {
            let group = groups[index]
            for address in group.mediaAddresses where address.port <= .max - portOffset {
                group.sendMedia(bytes, to: address.with(port: address.port + portOffset))
            }
        }
    }

    /// Sends `packet` to RIST's receivers once more, beside its turn.
    func sendAgain(_ packet: borrowing Packet) {
        for index in groups.indices {
            let group = groups[index]
            for address in group.repairedAddresses { group.sendMedia(packet.bytes, to: address) }
        }
    }

    /// The sockets that the control port `index` belongs to.
    func channel(_ index: Int) -> SocketGroup { groups[index] }

    /// How many channels there are: each has its sockets, and a control port.
    var channelCount: Int { groups.count }

    /// See ``StreamSender/unsent``.
    var unsent: (count: Int, cause: Errno?) {
        queue.destinations.reduce((queue.droppedCount, nil)) {
            ($0.0 + $1.blocked.count, $0.1 ?? $1.blocked.cause)
        }
    }

    /// Datagrams that the kernel refused so far, of all destinations.
    var errorCount: Int {
        groups.indices.reduce(queue.refusedCount) { $0 + groups[$1].control.failures.count }
    }

    /// Reports RTCP, FEC and retransmissions that the kernel refused, unless their host's media fails too.
    func reportFailures(context: inout StageContext) {
        for index in groups.indices {
            let notice = groups[index].control.failures.takeNotice(now: context.now) { address in
                queue.destinations.contains {
                    $0.address.isSameHost(as: address) && $0.refusedCount + $0.droppedCount > 0
                }
            }
            if let notice { context.report(.notice(notice)) }
        }
    }
}
