package import FreshetCore

/// What is logged about packets that are lost or dropped: a line at the first, then at a limited rate, and a summary.
package struct LossLog {
    /// The time between two lines doubles within this range while the loss goes on.
    private static let intervals = Nanoseconds.seconds(10)...Nanoseconds.seconds(300)
    private static let counted: [(counter: Counter, one: String, many: String)] = [
        (.lost, "packet lost", "packets lost"),
        (
            .kernelDrops, "datagram dropped by a full receive buffer",
            "datagrams dropped by a full receive buffer"
        ),
        (.queueDrops, "packet dropped by a full queue", "packets dropped by a full queue"),
        (.oversized, "datagram dropped as too large", "datagrams dropped as too large"),
        (
            .continuityErrors, "continuity error from missing packets",
            "continuity errors from missing packets"
        ),
    ]

    /// The counters at the last line.
    private var reported = Counters()
    private var interval = Doubling(LossLog.intervals)
    private var nextDeadline: Instant?

    /// A log that has been told nothing.
    package init() {}

    /// The line that is due at `now`, if the totals `counters` have grown since the last.
    package mutating func line(_ counters: Counters, now: Instant) -> String? {
        if let nextDeadline, now < nextDeadline { return nil }
        guard let news = LossLog.describe(counters, since: reported) else {
            interval.reset()
            return nil
        }
        let total =
            reported[.lost] > 0 && counters[.lost] > reported[.lost]
            ? " (\(counters[.lost]) lost in all)" : ""
        reported = counters
        nextDeadline = now + interval.next()
        return news + total
    }

    /// The last line of a run with the totals `counters`; `nil` when nothing was lost.
    package static func summary(_ counters: Counters) -> String? {
        guard var text = describe(counters, since: Counters()) else { return nil }
        let arrived = counters[.received] - counters[.duplicates] - counters[.late]
        if counters[.lost] > 0, arrived > 0 {
            let perMille = max(1, counters[.lost] * 1000 / (arrived + counters[.lost]))
            text += "; \(perMille / 10).\(perMille % 10) % of the stream is missing"
        }
        if counters[.recovered] > 0 { text += "; \(counters[.recovered]) recovered" }
        return "in all, \(text)"
    }

    private static func describe(_ counters: Counters, since former: Counters) -> String? {
        let parts = counted.compactMap { counter, one, many -> String? in
            let count = counters[counter] - former[counter]
            return count > 0 ? "\(count) \(count == 1 ? one : many)" : nil
        }
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }
}
