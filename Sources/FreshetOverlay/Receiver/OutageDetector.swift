package import FreshetCore

/// Notices that a tree may be keeping a running stream from its member. A parent answers also while the source pauses, so
/// silence alone is no outage. Whether the stream has gone on is for the directory of caches to say.
package struct OutageDetector {
    /// What the member sees.
    package enum Cause: String {
        /// Neither media nor an answer from a parent.
        case noUDP = "no UDP arrives"
        /// Datagrams, but no media.
        case noMedia = "the tree delivers nothing"
    }

    /// How long no datagram may come; and the same once the end has been announced.
    private static let datagramTimeout = Nanoseconds.seconds(2)
    private static let endTimeout = Nanoseconds.milliseconds(500)
    /// The same for a newcomer to a site. Where members are isolated, it gets a parent outside only after those inside.
    private static let siteTimeout = Nanoseconds.seconds(5)
    /// How long no media may come while other datagrams do.
    private static let mediaTimeout = Nanoseconds.seconds(8)

    /// How far the stream had come when the silence began; `nil` if the member has not been told.
    private(set) var position: Int64?
    /// When the silence began.
    private(set) var since = Instant.zero
    private var epoch: UInt32 = 0
    private var highest: Int64?
    private var hasSharedUplink = false
    /// When the member last lacked a parent for a known cause. Silence until then says nothing about UDP.
    private var unservedAt = Instant.zero

    /// A detector for a member that joins.
    package init() {}

    /// Follows `tree`; `nil` while there is no sign of an outage.
    package mutating func review(_ tree: TreeStatus, now: Instant) -> Cause? {
        if tree.run.epoch != epoch || tree.highest != highest {
            (epoch, highest, since, position) = (tree.run.epoch, tree.highest, now, nil)
        }
        guard epoch != 0 else { return nil }
        if tree.isUnserved { unservedAt = now }
        let quiet = now - max(since, tree.lastDatagramAt ?? since, unservedAt)
        if tree.run.hasEnded {
            position = highest
            // One that the coordinator has turned away for being too late has no outage.
            guard tree.credential != nil, highest ?? -1 < tree.run.newest ?? -1 else { return nil }
            return tree.isUnserved ? .noMedia : quiet >= OutageDetector.endTimeout ? .noUDP : nil
        }
        if position == nil, let known = tree.announced { position = max(known, highest ?? known) }
        if tree.sharesUplink { hasSharedUplink = true }
        let timeout =
            hasSharedUplink && highest == nil ? OutageDetector.siteTimeout : OutageDetector.datagramTimeout
        if tree.hasParentOffer, quiet >= timeout { return .noUDP }
        let hasGoneOn = tree.announced ?? -1 > position ?? .max
        return now - since >= OutageDetector.mediaTimeout
            && (hasGoneOn || !tree.hasParentOffer || tree.isUnserved)
            ? .noMedia : nil
    }
}
