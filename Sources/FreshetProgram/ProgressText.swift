import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetWire

/// A run's counters as text for people.
enum ProgressText {
    /// The progress line: time, bit rate, loss, repaired, latency; of a sender its retransmissions.
    static func line(_ totals: RunTotals, elapsed: Nanoseconds, bitRate: Int) -> String {
        let counters = totals.counters
        let seconds = elapsed.count / 1_000_000_000
        let clock = [seconds / 3600, seconds / 60 % 60, seconds % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }
        var parts = [clock.joined(separator: ":"), "\(decimal(millionths: bitRate, places: 2)) Mbit/s"]
        if totals.isSender {
            parts.append("retransmitted \(counters[.repairsOut])")
        } else {
            parts += ["lost \(counters[.lost])", "recovered \(counters[.recovered])"]
        }
        if counters[.latencyNanoseconds] != 0 {
            parts.append("latency \(decimal(millionths: counters[.latencyNanoseconds], places: 1)) ms")
        }
        if let path = FeedPath(rawValue: counters[.feedPath]) { parts.append(paths(counters, fed: path)) }
        let switchCount = counters[.switchesDown] + counters[.switchesUp]
        if let rendition = totals.rendition { parts.append("quality \(rendition)") }
        if switchCount != 0 { parts.append("switches \(switchCount)") }
        if counters[.skippedFrames] != 0 { parts.append("frames not scaled \(counters[.skippedFrames])") }
        if counters[.onBackup] != 0 { parts.append("backup") }
        if counters[.late] != 0 { parts.append("late \(counters[.late])") }
        if counters[.queueDrops] != 0 { parts.append("dropped \(counters[.queueDrops])") }
        return parts.joined(separator: "  ")
    }

    /// What a sender is playing: the position, the entry's number, and as much of its name as fits in `width` columns.
    static func text(of entry: PlayingEntry, width: Int) -> String {
        let time = entry.position.clockText + (entry.length.map { "/\($0.clockText)" } ?? "")
        let number = entry.count > 1 ? " #\(entry.number)/\(entry.count)" : ""
        let name =
            entry.location.contains("://") ? entry.location[...] : entry.location.split(separator: "/").last
        var columnCount = 0
        let text = "  at \(time)\(number) \(SafeText.line(String(name ?? "")))"
        let fitting = text.prefix {
            columnCount += $0.isASCII ? 1 : 2
            return columnCount < width
        }
        return fitting.isEmpty || fitting.count == text.count ? String(fitting) : fitting + "…"
    }

    /// The path that feeds a member of a tree, and where multicast has had a part, the packets by path.
    private static func paths(_ counters: Counters, fed: FeedPath) -> String {
        let text = "via \(fed.name)" + (counters[.bridging] != 0 ? " as bridge" : "")
        let counts = zip(
            FeedPath.allCases, [DetailCounter.receivedByTree, .receivedByGroup, .receivedByIsland]
        )
        .filter { $0 == .tree || counters[$1] != 0 }.map { "\($0.name) \(counters[$1])" }
        return counts.count > 1 ? "\(text) (\(counts.joined(separator: ", ")))" : text
    }

    /// One stage's counters that are not zero.
    static func line(_ stage: StageReport) -> String {
        let counters = stage.counters
        var counts = Counter.allCases.filter { counters[$0] != 0 }.map { "\($0) \(counters[$0])" }
        counts += DetailCounter.allCases.filter { counters[$0] != 0 }.map { "\($0) \(counters[$0])" }
        return "  \(HelpText.padded(stage.name, 18))\(counts.joined(separator: "  "))"
    }

    private static func decimal(millionths value: Int, places: Int) -> String {
        let fraction = String(1_000_000 + value.magnitude % 1_000_000).dropFirst().prefix(places)
        return "\(value < 0 ? "-" : "")\(value.magnitude / 1_000_000).\(fraction)"
    }
}
