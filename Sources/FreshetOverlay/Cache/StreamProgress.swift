internal import FreshetCore

/// How far an epoch had come at what time. It shows since when a packet has been missing.
struct StreamProgress {
    /// Marks are at least this far apart.
    private static let grain = Nanoseconds.milliseconds(50)

    private var marks: [(highest: Int64, at: Instant)] = []

    /// The newest packet that is known to exist.
    var highest: Int64? { marks.last?.highest }

    /// Packet `number` exists.
    mutating func note(_ number: Int64, at time: Instant) {
        guard number > highest ?? -1 else { return }
        if let last = marks.last, time <= last.at {
            marks[marks.count - 1].highest = number
        } else {
            marks.append((number, time + StreamProgress.grain))
        }
    }

    /// The newest packet that was known at `time`; -1 when none was.
    func highest(at time: Instant) -> Int64 { marks.last { $0.at <= time }?.highest ?? -1 }

    /// When packet `number` became known.
    func time(of number: Int64) -> Instant? { marks.first { $0.highest >= number }?.at }

    /// Merges the marks before `time` into one.
    mutating func forget(before time: Instant) {
        if let index = marks.firstIndex(where: { $0.at >= time }) ?? marks.indices.last, index > 1 {
            marks.removeFirst(index - 1)
        }
    }
}
