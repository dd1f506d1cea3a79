import FreshetCore

/// Judges the end of a fault sweep whose links cannot serve all sites. As many must play as the links can serve, and the
/// coordinator must show who does not. The source keeps trying for more, so most intervals count and not each.
struct SweepShortage {
    /// What is seen of one viewer at the end of an interval.
    struct Viewer {
        let host: Int32
        let branch: Int?
        let plays: Bool
        /// The coordinator shows it as starved, congested or damaged.
        let isShown: Bool
        /// The coordinator has no record of it, as of a member that has left the tree.
        var isForgotten = false
    }

    static let interval = Nanoseconds.seconds(2)
    /// So many intervals before the end of the stream are judged.
    static let intervalCount = 11
    /// A viewer that does not play is shown within so many intervals.
    private static let unshownLimit = 4

    private let siteCount: Int
    private let servableCount: Int
    private var playingCounts: [Int] = []
    private var unshownCounts: [Int32: Int] = [:]
    /// The same, but with the intervals in which the viewer was forgotten.
    private var untoldCounts: [Int32: Int] = [:]
    /// The viewers that have passed only because the coordinator had no record of them.
    private(set) var excusedHosts: Set<Int32> = []

    /// `nil` if the links of `plan` can serve all its sites.
    init?(_ plan: SweepPlan) {
        guard let branches = plan.branches else { return nil }
        siteCount = branches.sites.count
        servableCount = branches.servableCount(of: plan.video)
        if servableCount == siteCount { return nil }
    }

    /// Takes the end of an interval. Returns what is wrong, and with which host.
    mutating func note(_ viewers: [Viewer]) -> (host: Int32, detail: String)? {
        for viewer in viewers {
            let isUntold = !viewer.plays && !viewer.isShown
            untoldCounts[viewer.host] = isUntold ? untoldCounts[viewer.host, default: 0] + 1 : 0
            if untoldCounts[viewer.host, default: 0] > Self.unshownLimit { excusedHosts.insert(viewer.host) }
            let count = isUntold && !viewer.isForgotten ? unshownCounts[viewer.host, default: 0] + 1 : 0
            unshownCounts[viewer.host] = count
            if count > Self.unshownLimit {
                return (viewer.host, "it does not play, and the coordinator does not show that")
            }
        }
        let playing = Set(viewers.map(\.branch)).subtracting(viewers.filter { !$0.plays }.map(\.branch))
        playingCounts.append(playing.count)
        guard playingCounts.count == Self.intervalCount else { return nil }
        let median = playingCounts.sorted()[Self.intervalCount / 2]
        return median < servableCount
            ? (-1, "\(median) sites play, and the links can serve \(servableCount)") : nil
    }
}
