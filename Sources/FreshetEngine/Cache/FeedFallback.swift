internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// `transport=auto`: decides whether a member that gets nothing from the tree should follow a holder's feed instead.
struct FeedFallback {
    /// What the member is to do.
    enum Verdict { case undecided, useTree, useFeed }

    /// How long the stream may run without a datagram arriving here.
    private static let datagramTimeout = Nanoseconds.seconds(2)
    /// And without a media packet, where other datagrams do arrive.
    private static let mediaTimeout = Nanoseconds.seconds(8)
    private static let pollInterval = Nanoseconds.milliseconds(50)

    /// Since when the coordinator has had a stream for this member.
    private(set) var liveSince: Instant?
    /// The member was admitted before the stream began.
    private(set) var wasEarly = false
    /// When ``run(_:url:isEnding:context:)`` is due.
    private(set) var deadline: Instant?
    private var hasHeard = false
    private var directory: DirectoryClient?
    private var locateDeadline = Instant.zero
    /// The stream has ended: the directory's answer is waited for until then.
    private var endDeadline: Instant?
    private var hasTold = false

    /// Looks at the tree, and asks the directory for a holder when the time has come.
    mutating func run(
        _ driver: NodeDriver?, url: ControlURL, isEnding: Bool, context: inout StageContext
    ) throws(StageError) -> Verdict {
        let now = context.now
        if let driver {
            if driver.node.tree?.node.highestSequence != nil { return .useTree }
            if driver.hasReceived { hasHeard = true }
            if driver.node.tree?.isAdmitted == true {
                if driver.node.tree?.node.epoch == 0 { wasEarly = true } else { liveSince = liveSince ?? now }
            }
        }
        guard let liveSince, !isEnding || !hasHeard else { return isEnding ? .useTree : .undecided }
        deadline = liveSince + (hasHeard ? FeedFallback.mediaTimeout : FeedFallback.datagramTimeout)
        if isEnding { endDeadline = endDeadline ?? now + FeedFallback.datagramTimeout }
        guard isEnding || now >= deadline ?? now else { return .undecided }
        deadline = now + FeedFallback.pollInterval
        if directory == nil { directory = try DirectoryClient(url, as: .cache, random: &context.random) }
        guard let directory else { return .undecided }
        var isUnserved = directory.failure != nil || now >= endDeadline ?? .distantFuture
        while let message = directory.next(context: &context) {
            guard let holders = message.holders else { continue }
            isUnserved = holders.isEmpty
            if isUnserved { continue }
            let cause = hasHeard ? "the tree delivers nothing" : "no UDP arrives"
            context.report(.notice("\(cause): following a peer's cache over TCP"))
            return .useFeed
        }
        if directory.isConnected, now >= locateDeadline {
            locateDeadline = now + .seconds(1)
            directory.send(.locate(epoch: 0, from: 0))
        }
        if isUnserved, !hasHeard, !hasTold {
            hasTold = true
            context.report(
                .notice(
                    "no UDP arrives, and no peer serves the stream over TCP (--serve); check the firewall"))
        }
        return isUnserved && isEnding ? .useTree : .undecided
    }
}
