internal import FreshetCore
internal import FreshetNet

/// Notices a connection without BBR that random loss and distance hold below its stream's rate.
///
/// Such a connection has data waiting and retransmits, as one on a full link does. But its round trip is steady, whereas
/// a queue grows before each loss and shrinks after it.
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
    private static let requiredLead = 6
    private static let sampleLimit = 20

    private var samples: [TCPPath] = []
    private var lead = 0

    /// Takes the next sample of `path`. They come up to five times a second.
    mutating func note(_ path: TCPPath) -> Finding? {
        if samples.count == Self.sampleLimit { samples.removeFirst() }
        samples.append(path)
        let least = samples.map(\.roundTrip).min() ?? .zero
        let hasQueue = samples.contains { $0.roundTrip * 4 > least * 5 }
        let hasLoss = path.retransmittedCount > samples[0].retransmittedCount
        let isLimited = path.unsentByteCount > 0 && hasLoss && !hasQueue && least >= Self.shortestRoundTrip
        lead = min(max(lead + (isLimited ? 1 : -1), 0), 2 * Self.requiredLead)
        guard lead >= Self.requiredLead else { return nil }
        return Finding(
            roundTrip: least, lossPerTenThousand: path.retransmittedCount * 10_000 / max(1, path.segmentCount)
        )
    }
}
