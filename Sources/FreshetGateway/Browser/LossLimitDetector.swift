internal import FreshetCore
internal import FreshetNet

/// Notices a connection without BBR that random loss and distance hold below its stream's rate.
///
/// Such a connection has data waiting and retransmits, as one on a full link does. But it builds no queue.
struct LossLimitDetector {
    /// What limits the connection.
    struct Finding: Equatable {
        let roundTrip: Nanoseconds
        /// The lost segments of each 10,000.
        let lossPerTenThousand: Int
    }

    /// On a shorter path, a connection recovers from a loss at once.
    private static let shortestRoundTrip = Nanoseconds.milliseconds(20)
    /// The samples that show the limit must lead the others by so many. A keyframe waits on any path.
    private static let requiredLead = 10

    private var lead = 0

    /// Takes the next sample of `path`. They come about four times a second.
    mutating func note(_ path: TCPPath) -> Finding? {
        let hasQueue = path.roundTrip * 4 > path.leastRoundTrip * 5
        let isLimited =
            path.unsentByteCount > 0 && path.retransmittedCount > 0 && !hasQueue
            && path.leastRoundTrip >= Self.shortestRoundTrip
        lead = min(max(lead + (isLimited ? 1 : -1), 0), 2 * Self.requiredLead)
        guard lead >= Self.requiredLead else { return nil }
        return Finding(
            roundTrip: path.leastRoundTrip,
            lossPerTenThousand: path.retransmittedCount * 10_000 / max(1, path.segmentCount))
    }
}
