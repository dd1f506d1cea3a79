/// What Freshet's own stages count beside ``Counter``, which is public API and cannot gain a case. The name of a case is
/// its key in the statistics.
package enum DetailCounter: Int, CaseIterable, Sendable {
    /// New packets that came from a tree parent, from the source's group, and from an island's group.
    case receivedByTree, receivedByGroup, receivedByIsland
    /// Packets that this host sent to an island's group as its bridge.
    case bridgedOut
    /// Times the tree took over from a group.
    case multicastFallbacks
    /// Seconds in which the line was congested.
    case congestedSeconds
    /// Signatures verified. A packet that matches a hash link needs none.
    case signatureChecks
    /// Packets dropped because they had no signature, an invalid one, or were replayed.
    case unsigned, forged, replayed
    /// Packets written to the cache, and packets that it could not take.
    case cached, cacheDrops
    /// Packets served to peers from the cache, fetched from peers, and of those, fetched to fill a gap.
    case served, fetched, healed
    /// Times that a live source's timestamps were corrected, and times that a backlog of it was sent early.
    case clockCorrections, delayCorrections
    /// Times that the backup source took over.
    case failovers
    /// Changes to a lower rendition or the fallback, and to a higher one or back.
    case switchesDown, switchesUp
    /// Video frames that renditions lack because their encoder was too slow.
    case skippedFrames
    /// Gauge: the path that feeds this host.
    case feedPath
    /// Gauge: 1 while this host is its island's bridge.
    case bridging
    /// Gauge: 1 while the backup source plays.
    case onBackup
    /// Gauge: the height of the rendition that is taken; -1 for the source of a stream that has renditions.
    case rendition
    /// Gauges: the recent peak rate on the network, and the highest one, in bits per second. See ``PeakMeter``.
    case peakBitRate, highestBitRate
    /// Gauge: how long a receiver waits for a missing packet, unless it finds that out by itself.
    case repairMilliseconds
    /// Gauge: by how much the player is ahead of the screen's clock; 0 if the player does not tell.
    case screenErrorNanoseconds

    /// True for a value that is set rather than added to.
    package var isGauge: Bool { rawValue >= DetailCounter.feedPath.rawValue }
}
