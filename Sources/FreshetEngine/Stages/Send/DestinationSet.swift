internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// One destination, as it was requested.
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

    /// The interface that packets leave by.
    private var outgoing: NetworkInterface? {
        let usesNamed = url.address.isMulticast || url.address.isLimitedBroadcast || isSteered
        let named = usesNamed ? interface.flatMap { try? NetworkInterface.named($0) } : nil
        return named ?? NetworkInterface.routing(to: url.address)
    }

    /// True for a group whose packets may pass a router.
    var passesRouters: Bool { url.address.isMulticast && ttl ?? 1 > 1 && outgoing?.isLoopback != true }

    /// The address, the interface that packets leave by, and their TTL if it is a group's or was given.
    var summary: String {
        let address = url.address
        let ttl = ttl ?? (address.isMulticast ? 1 : nil)
        return "\(address)" + (outgoing.map { " on \($0.name)" } ?? "") + (ttl.map { ", TTL \($0)" } ?? "")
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

    /// The request as a ``SenderNode`` knows it, when the sockets of `channel` serve it.
    func destination(channel: Int = 0) -> SenderDestination {
        var destination = SenderDestination(
            url.address.peerAddress, scheme: url.scheme == .udp ? .udp : url.scheme == .rist ? .rist : .rtp,
            channel: channel)
        (destination.hasControl, destination.hello) = (hasControl, url.hello)
        return destination
    }

    private var hasMembers: Bool { destination().hasMembers }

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
final class DestinationSet: SenderOutput {
    private let queue = SendQueue()
    private let groups: ObjectTable<SocketGroup>
    private let hasRTP: Bool
    /// The last flush left packets in the queue. Unchecked exclusivity: the set belongs to one stage on one thread.
    @exclusivity(unchecked) private var hasQueued = false
    /// The destinations in the node's order, each with its index in `groups`.
    let destinations: [(request: DestinationRequest, channel: Int)]
    private var clock = ClockMapping()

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
        destinations = sorted.enumerated().flatMap { channel, requests in requests.map { ($0, channel) } }
        hasRTP = requests.contains { $0.url.scheme != .udp }
    }

    /// When packets that found no space are tried again; `nil` if none wait.
    var retryDeadline: Instant? { hasQueued ? queue.retryDeadline : nil }

    /// Interfaces or addresses have changed: follows them; false when some socket has no route now, and this is to be
    /// tried again.
    func follow(context: inout StageContext) -> Bool {
        var hasEgress = true
        for index in groups.indices where !groups[index].follow(context: &context) { hasEgress = false }
        return hasEgress
    }

    func send(_ packets: borrowing PacketBatch, limit: Int, context: inout StageContext) throws(StageError)
        -> Int
    {
        // What waits goes first, and makes space.
        if hasQueued { flush(hasBacklog: queue.freeCount < packets.count, context: &context) }
        guard limit > 0 else { return 0 }
        let freeCount = queue.freeCount
        let count = min(limit, freeCount)
        for index in 0..<count {
            if hasRTP && !packets[index].info.flags.contains(.hasSequence) {
                throw .usage(
                    "an rtp:// or rist:// destination needs RTP packets; put packetize ! pace before it"
                )
            }
            queue.append(packets[index], now: context.now)
        }
        if count > 0 { flush(hasBacklog: freeCount < packets.count, context: &context) }
        return count
    }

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
        hasQueued = !queue.isEmpty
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

    func send(_ bytes: RawSpan, from socket: SenderSocket, of destination: Int, to address: PeerAddress) {
        let address = socketAddress(address, of: destination)
        let group = groups[destinations[destination].channel]
        switch socket {
        case .media: group.sendMedia(bytes, to: address)
        case .control: group.control.send(bytes, to: address)
        }
    }

    /// `address` with its IPv6 zone, which a node does not know.
    private func socketAddress(_ address: PeerAddress, of destination: Int) -> SocketAddress {
        let media = destinations[destination].request.url.address
        if media.peerAddress.isSameHost(as: address) { return media.with(port: address.port) }
        let member = SocketAddress(address)
        return member.needsScope
            ? member.with(scope: groups[destinations[destination].channel].replyScope) : member
    }

    func describe(_ address: PeerAddress, of destination: Int?) -> String {
        (destination.map { socketAddress(address, of: $0) } ?? SocketAddress(address)).description
    }

    func wallTime(at now: Instant) -> NTPTime {
        clock.refresh(at: now)
        return NTPTime(unixNanoseconds: clock.wallTime(now).nanoseconds)
    }

    /// The sockets that the control port `index` belongs to.
    func channel(_ index: Int) -> SocketGroup { groups[index] }

    /// True if `address` is that of one of its own media sockets.
    func isOwn(_ address: SocketAddress) -> Bool {
        queue.localAddresses.contains { $0.port == address.port }
    }

    /// How many channels there are: each has its sockets, and a control port.
    var channelCount: Int { groups.count }

    /// See ``SenderDriver/unsent``.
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
        context.counters[.sendErrors] = errorCount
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
