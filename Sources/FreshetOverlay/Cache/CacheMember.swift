package import FreshetCore
package import FreshetWire

/// A member's part in the peer cache: its cache, if it has one, and its reports to the coordinator's directory.
package final class CacheMember {
    /// What a member stores and serves.
    package struct Configuration {
        /// Every packet is stored.
        package var isStoring = false
        /// The store outlasts the program.
        package var hasFolder = false
        /// Peers may fetch.
        package var serves = false
        /// How long they may after the stream's end.
        package var linger = Nanoseconds.zero
        /// The member is the stream's source.
        package var isSource = false

        /// Nothing is stored.
        package init() {}
    }

    /// How often the cache and the directory are looked at.
    private static let pollInterval = Nanoseconds.milliseconds(100)
    private static let reportInterval = Nanoseconds.seconds(1)
    /// How long a key period of admission tokens lasts, while the coordinator can be reached.
    private static let keyPeriodInterval = Nanoseconds.seconds(60)
    /// A holder stays so long after the end and after its last client, for peers that miss the last packets or reconnect.
    private static let endGrace = Nanoseconds.seconds(2)

    let configuration: Configuration
    let cache: (any LocalCache)?
    /// Its connection to the coordinator.
    package let directory: DirectoryClient
    /// The state for the cache. A new live epoch is reported at once.
    var state = CacheState() { didSet { if state.live != oldValue.live { deadline = .zero } } }
    /// Its number in the tree.
    package var member = MemberID.none
    /// When ``run(context:)`` is due.
    package private(set) var deadline = Instant.zero
    private var keyPeriodDeadline = Instant.zero
    private var reported: (message: HoldsMessage, at: Instant)?
    private var advertised: (address: PeerAddress, pin: String, key: SipKey)?
    private var connectionCount = 0
    private var end: (at: Instant, lastClient: Instant, hasReported: Bool)?

    /// A member that reports what `cache` holds to `directory`.
    package init(_ configuration: Configuration, cache: (any LocalCache)?, directory: DirectoryClient) {
        self.configuration = configuration
        self.cache = cache
        self.directory = directory
    }

    /// Stores a packet of the live stream, if the member stores all.
    package func store(_ packet: borrowing Packet) {
        guard configuration.isStoring else { return }
        if state.live != packet.info.ssrc { state.live = packet.info.ssrc }
        cache?.store(packet.bytes, epoch: packet.info.ssrc, number: packet.info.extendedSequence)
    }

    /// A turn of a member that fetches nothing.
    package func serve(context: inout StageContext) {
        guard context.now >= deadline else { return }
        while directory.next(context: &context) != nil {}
        if let failure = directory.failure.take(), configuration.serves {
            context.report(.notice("no peer can find this cache: \(failure)"))
        }
        run(context: &context)
    }

    /// Updates the counters and reports to the directory, when that is due.
    package func run(context: inout StageContext) {
        let now = context.now
        guard now >= deadline else { return }
        deadline = now + CacheMember.pollInterval
        if directory.isConnected, now >= keyPeriodDeadline {
            (state.keyPeriod, keyPeriodDeadline) = (state.keyPeriod + 1, now + CacheMember.keyPeriodInterval)
        }
        state.origin = directory.origin
        cache?.update(state, context: &context)
        guard directory.isConnected else { return }
        if connectionCount != directory.connectionCount {
            (connectionCount, reported, advertised) = (directory.connectionCount, nil, nil)
        }
        let message = report(context: &context)
        // A new epoch and the end of one are reported at once.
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
        (message.isSource, message.member) = (configuration.isSource, member)
        advertised = advertised ?? cache?.advertise(seen: directory.seen, context: &context)
        if let advertised {
            (message.address, message.pin, message.key) = advertised
            message.keyPeriod = state.keyPeriod
        }
        if configuration.isStoring { message.holdings = cache?.holdings ?? [] }
        message.served = Int64(context.counters[.served])
        message.fetched = Int64(context.counters[.fetched])
        message.healed = Int64(context.counters[.healed])
        return message
    }

    /// The stream has ended here. True when the member need not stay for its peers any more; its cache is closed then.
    package func finish(context: inout StageContext) -> Bool {
        let now = context.now
        // The source's own end is the stream's.
        if let live = state.live, !configuration.isSource { state.noteInterruption(of: live) }
        (state.live, state.reader) = (nil, nil)
        serve(context: &context)
        var end = end ?? (now, now, false)
        let clientCount = cache?.clientCount ?? 0
        if clientCount > 0 { end.lastClient = now }
        let graceEnd = end.lastClient + (configuration.serves ? CacheMember.endGrace : .zero)
        guard context.isStopping || now >= max(end.at + configuration.linger, graceEnd) else {
            if !end.hasReported,
                configuration.linger > .zero || clientCount > 0 && now - end.at >= CacheMember.endGrace
            {
                end.hasReported = true
                context.report(.notice("the stream has ended; staying for peers that fetch it"))
            }
            self.end = end
            context.isLingering = true
            return false
        }
        self.end = end
        deadline = min(deadline, now + .milliseconds(10))
        guard cache?.close(context: &context) != false else { return false }
        directory.close()
        return true
    }
}
