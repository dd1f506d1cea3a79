internal import FreshetCore
internal import FreshetWire

/// A receiver's use of the peer cache: its connection to the directory, its own cache, and the feed from holders. The
/// directory also reports how the stream stands while the tree does not: in a pause, and in an outage.
struct PeerCacheAccess {
    private static let locateInterval = Nanoseconds.seconds(1)

    /// `nil` while the directory is not needed.
    private(set) var member: CacheMember?
    /// `nil` while nothing is fetched.
    private(set) var feed: FeedReceiver?
    /// What shows that the tree has admitted the receiver.
    var credential: MemberCredential? { didSet { member?.directory.credential = credential } }
    /// The rendition whose directory is asked.
    var rendition = Rendition.source
    /// The directory's last word is that the stream is over.
    private(set) var hasStreamEnded = false
    private let configuration: ReceiverConfiguration
    private let host: any ReceiverHost
    /// The last answer to `locate`.
    private var answer: HoldersMessage?
    private var locateDeadline = Instant.zero
    private var hasReportedUnserved = false

    init(_ configuration: ReceiverConfiguration, host: any ReceiverHost) {
        (self.configuration, self.host) = (configuration, host)
    }

    /// Opens what a cache member has all the time.
    mutating func start(context: inout StageContext) throws(StageError) {
        guard configuration.isCacheMember else { return }
        let fetch = configuration.fetch
        let cache = configuration.cache.isStoring || fetch.transport != .tcp ? try host.openCache() : nil
        // One that is in the tree counts as a viewer there.
        try connect(
            stream: 0, cache: cache, as: fetch.transport == .tcp ? .viewer : .cache, context: &context)
        if fetch.mergesTree || fetch.transport == .tcp { try openFeed(stream: 0, now: context.now) }
    }

    private mutating func connect(
        stream: Int, cache: (any LocalCache)?, as role: IdleRole, context: inout StageContext
    )
        throws(StageError)
    {
        guard var access = configuration.streams[stream].access else { return }
        access.stream = rendition.tree(of: access.stream)
        let directory = DirectoryClient(
            try host.openDirectory(stream: stream, context: &context), access: access, as: role)
        directory.credential = credential
        member = CacheMember(configuration.cache, cache: cache, directory: directory)
    }

    /// Makes sure that there is a feed.
    mutating func openFeed(stream: Int, now: Instant) throws(StageError) {
        guard feed == nil, let member else { return }
        feed = FeedReceiver(
            configuration.fetch, stays: configuration.stays,
            authentication: configuration.streams[stream].authentication,
            member: member, link: try host.openFeedLink(), now: now)
    }

    /// Ends the feed.
    mutating func closeFeed() { feed.take()?.close() }

    /// Connects to the directory if need be, and asks it about the run `epoch` when that is due.
    mutating func inquire(about epoch: UInt32, stream: Int, context: inout StageContext) throws(StageError) {
        if member == nil { try connect(stream: stream, cache: nil, as: .viewer, context: &context) }
        guard let directory = member?.directory, directory.isConnected, context.now >= locateDeadline else {
            return
        }
        locateDeadline = context.now + PeerCacheAccess.locateInterval
        directory.send(.locate(epoch: epoch, from: 0))
    }

    /// There is nothing to ask. A connection that was opened only for that is closed.
    mutating func stopInquiring() {
        (answer, hasStreamEnded, locateDeadline) = (nil, false, .zero)
        if feed == nil, !configuration.isCacheMember { member.take()?.directory.close() }
    }

    /// Whether a holder has packets of `epoch` beyond `position`. Says once that none serves a stream that goes on.
    mutating func holders(
        of epoch: UInt32, after position: Int64?, cause: OutageDetector.Cause, context: inout StageContext
    )
        -> ReceiverState.Facts.Holders
    {
        if member?.directory.isClosed == true { return .nothingNewer }
        guard let answer, answer.epoch == epoch, let holders = answer.holders else { return .unknown }
        if holders.contains(where: { $0.holding.last > position ?? -1 }) { return .ahead }
        if holders.isEmpty, answer.highest ?? -1 > position ?? -1, cause == .noUDP, !hasReportedUnserved {
            hasReportedUnserved = true
            context.report(
                .notice(
                    "no UDP arrives, and no peer serves the stream over TCP (--serve); check the firewall"))
        }
        return .nothingNewer
    }

    /// Passes the directory's messages to the feed and to `ledger`.
    mutating func read(stream: Int, into ledger: inout DeliveryLedger?, context: inout StageContext)
        throws(StageError)
    {
        guard let directory = member?.directory else { return }
        // A cache member's directory is that of the first stream.
        while let message = directory.next(context: &context), stream == 0 || !configuration.isCacheMember {
            ledger?.noteAdmission(now: context.now)
            ledger?.note(RunState(message, now: context.now), now: context.now)
            hasStreamEnded = message.hasEnded
            if message.holders != nil { answer = message }
            try feed?.take(message, now: context.now)
        }
        guard let reason = directory.failure.take() else { return }
        if configuration.fetch.from != nil || configuration.fetch.transport == .tcp { throw .failure(reason) }
        if configuration.fetch.mergesTree {
            context.report(.notice("lost packets cannot be healed: \(reason)"))
        }
        if configuration.cache.serves { context.report(.notice("no peer can find this cache: \(reason)")) }
    }
}
