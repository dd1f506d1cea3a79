import FreshetCore
import FreshetEngine
import FreshetGateway

/// Why a channel needs an operator's attention, from the least to the worst.
enum ChannelTrouble: Comparable {
    /// Its backup cannot be played.
    case unusableBackup
    /// Its transport stream has had so many errors that are damage in the last ten seconds.
    case damage(Int)
    /// It has lost this share of its packets in the last ten seconds.
    case loss(Double)
    /// The uplinks of so many sites are full, among them that of `first`.
    case fullUplink(count: Int, first: String)
    /// An output has failed, or the backup plays.
    case degraded
    /// No program of its source is in the clear.
    case scrambled
    case sourceLost
    case failed

    /// A single stray packet is no trouble.
    private static let leastLostCount = 2
    /// A longer error is cut.
    private static let byteLimit = 120

    /// The worst trouble of the channel with `status`; `nil` when it has none.
    init?(_ status: ChannelStatus) {
        switch status.state {
        case .idle, .ended, .stopping: return nil
        case .failed: self = .failed
        case .running, .degraded:
            guard let trouble = ChannelTrouble(ofPlaying: status) else { return nil }
            self = trouble
        case .starting, .waiting:
            if status.hasLostSource, !status.hasPublisherLeft {
                self = .sourceLost
            } else if status.outputs.contains(where: { $0.state == .failed }) {
                self = .degraded
            } else if !status.error.isEmpty, status.publishPoint == nil {
                // It tries again after a failure, and no packet has come since.
                self = .failed
            } else if status.backupError != nil {
                self = .unusableBackup
            } else {
                return nil
            }
        }
    }

    private init?(ofPlaying status: ChannelStatus) {
        if status.totals.health?.isScrambled == true || status.host?.isSourceScrambled == true {
            self = .scrambled
            return
        }
        if status.state == .degraded,
            !status.hasPublisherLeft || status.outputs.contains(where: { $0.state == .failed })
        {
            self = .degraded
            return
        }
        let sites = status.routes.audience.fullSites
        if let first = sites.first {
            self = .fullUplink(count: sites.count, first: first)
            return
        }
        if status.recent.lostCount >= ChannelTrouble.leastLostCount {
            self = .loss(status.recent.lossShare)
            return
        }
        // A stray loss breaks the continuity of each PID that the datagram had. A rare PID shows that much later.
        let health = status.recent.health
        let hasLost = status.recent.lostCount > 0 || status.totals.counters[.lost] > 0
        let isStray = hasLost && health[.continuity] <= RecentErrors.Counts.datagram.packetCount
        let count = health.damageCount - (isStray ? health[.continuity] : 0)
        guard count > 0 || status.backupError != nil else { return nil }
        self = count > 0 ? .damage(count) : .unusableBackup
    }

    /// One short sentence about the channel with `status`. `shown` gives what the reader may see of an error.
    func sentence(of status: ChannelStatus, showing shown: (String) -> String) -> String {
        switch self {
        case .failed:
            return status.error.isEmpty
                ? "the source has failed" : shown(status.error).cut(toByteCount: ChannelTrouble.byteLimit)
        case .sourceLost:
            return "the source is lost"
                + (status.sourceError.map { ": " + shown($0).cut(toByteCount: ChannelTrouble.byteLimit) }
                    ?? "")
        case .scrambled:
            return "the source is scrambled"
                + (status.totals.counters[.onBackup] == 0 ? "" : "; the backup plays")
        case .unusableBackup:
            return "the backup cannot be played: "
                + shown(status.backupError ?? "").cut(toByteCount: ChannelTrouble.byteLimit)
        case .degraded:
            let output = status.outputs.first { $0.state == .failed }
            return output.map { "output \($0.id) has failed" } ?? "the source is away; the backup plays"
        case .fullUplink(1, let site): return "the uplink of site \(site) is full"
        case .fullUplink(let count, let site):
            return "the uplinks of site \(site) and \(count - 1) more are full"
        case .damage:
            return "TS errors in the last 10 s: \(status.recent.health.text(of: \.isDamage) ?? "")"
        case .loss(let share):
            let perMille = Int((share * 1000).rounded())
            let amount =
                perMille == 0
                ? "\(status.recent.lostCount) packets" : "\(perMille / 10).\(perMille % 10) % of the packets"
            return "\(amount) were lost in the last 10 s"
        }
    }
}
