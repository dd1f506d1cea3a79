internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// A member's part in the peer cache: its ``PacketCache``, if it has one, and its reports to the coordinator's directory.
final class CacheMember {
    /// How often the cache and the directory are looked at.
    private static let pollInterval = Nanoseconds.milliseconds(100)
    private static let reportInterval = Nanoseconds.seconds(1)
    /// How long an era of tickets lasts, while the coordinator can be told.
    private static let eraInterval = Nanoseconds.seconds(60)
    /// A holder stays so long after the end and after its last client, for peers that miss the last packets or reconnect.
    private static let endGrace = Nanoseconds.seconds(2)

    let options: CacheOptions
    let cache: PacketCache?
    let directory: DirectoryClient
    /// The epoch that still arrives.
    var live: UInt32? { didSet { if live != oldValue { deadline = .zero } } }
    /// How far the member's own reader is.
    var reader: (epoch: UInt32, number: Int64)?
    /// Its number in the tree.
    var member = MemberID.none
    /// When ``run(context:)`` is due.
    private(set) var deadline = Instant.zero
    private let isSource: Bool
    private var era: UInt32 = 0
    private var eraDeadline = Instant.zero
    private var reported: (message: HoldsMessage, at: Instant)?
    private var advertised: PeerAddress?
    private var connectionCount = 0
    private var end: (at: Instant, lastClient: Instant, hasTold: Bool)?

    /// Connects to the directory at `url`.
    init(
        _ options: CacheOptions, cache: PacketCache?, url: ControlURL, role: IdleRole = .cache,
        isSource: Bool = false, context: inout StageContext
    ) throws(StageError) {
        self.options = options
        self.cache = cache
        self.isSource = isSource
        directory = try DirectoryClient(url, as: role, random: &context.random)
    }

    /// Stores a packet of the live stream, if the member stores all.
    func store(_ packet: borrowing Packet) {
        guard options.isStoring else { return }
        live = packet.info.ssrc
        cache?.store(packet.bytes, epoch: packet.info.ssrc, number: packet.info.extendedSequence)
    }

    /// A turn of a member that fetches nothing.
    func serve(context: inout StageContext) {
        guard context.now >= deadline else { return }
        while directory.next(context: &context) != nil {}
        if let failure = directory.failure.take(), options.address != nil {
            context.report(.notice("no peer can find this cache: \(failure)"))
        }
        run(context: &context)
    }

    /// Updates the counters and reports to the directory, when that is due.
    func run(context: inout StageContext) {
        let now = context.now
        guard now >= deadline else { return }
        deadline = now + CacheMember.pollInterval
        if directory.isConnected, now >= eraDeadline {
            (era, eraDeadline) = (era + 1, now + CacheMember.eraInterval)
        }
        cache?.update(live: live, reader: reader, era: era)
        cache?.refresh(context: &context)
        guard directory.isConnected else { return }
        if connectionCount != directory.connectionCount {
            (connectionCount, reported, advertised) = (directory.connectionCount, nil, nil)
        }
        let message = report(context: &context)
        // A new epoch and the end of one are told at once.
        func outline(_ message: HoldsMessage?) -> [Int64]? {
            message?.holdings.map { $0.isLive ? $0.began : -$0.began }
        }
        let isDue = reported.map { now - $0.at >= CacheMember.reportInterval } ?? true
        guard message != reported?.message, isDue || outline(message) != outline(reported?.message) else {
            return
        }
        directory.send(.holds(message))
        reported = (message, now)
    }

    private func report(context: inout StageContext) -> HoldsMessage {
        var message = HoldsMessage()
        (message.isSource, message.member) = (isSource, member)
        if let cache, let feed = cache.feed {
            if advertised == nil { advertise(feed.address, context: &context) }
            (message.address, message.pin, message.key, message.era) = (advertised, feed.pin, cache.key, era)
        }
        if options.isStoring { message.holdings = cache?.status.holdings ?? [] }
        message.served = Int64(context.counters[.served])
        message.fetched = Int64(context.counters[.fetched])
        message.healed = Int64(context.counters[.healed])
        return message
    }

    /// Chooses the address that peers are told of a feed that listens on `bound`.
    private func advertise(_ bound: SocketAddress, context: inout StageContext) {
        let seen = directory.seen.map { SocketAddress($0) } ?? .loopback(bound.family, port: 0)
        let isOwn = seen.isLoopback || NetworkInterface.isLocal(seen)
        var host = bound
        if bound.isAny {
            let fits = isOwn && !seen.isLoopback && (seen.family == .ipv4 || bound.family == .ipv6)
            host = fits ? seen : NetworkInterface.outside(bound.family) ?? .loopback(bound.family, port: 0)
        }
        advertised = host.with(port: bound.port).peerAddress
        guard !isOwn else { return }
        context.report(
            .notice(
                "this host is behind a NAT: it serves only its own network, unless TCP port \(bound.port) is forwarded"
            ))
    }

    /// The stream has ended here. True when the member need not stay for its peers any more; its cache is closed then.
    func finish(context: inout StageContext) -> Bool {
        let now = context.now
        (live, reader) = (nil, nil)
        serve(context: &context)
        var end = end ?? (now, now, false)
        let clientCount = cache?.status.clientCount ?? 0
        if clientCount > 0 { end.lastClient = now }
        let graceEnd = end.lastClient + (options.address == nil ? .zero : CacheMember.endGrace)
        guard context.isStopping || now >= max(end.at + options.linger, graceEnd) else {
            if !end.hasTold, options.linger > .zero || clientCount > 0 && now - end.at >= CacheMember.endGrace
            {
                end.hasTold = true
                context.report(.notice("the stream has ended; staying for peers that fetch it"))
            }
            self.end = end
            context.isLingering = true
            return false
        }
        self.end = end
        deadline = min(deadline, now + .milliseconds(10))
        return cache?.close(context: &context) ?? true
    }
}
