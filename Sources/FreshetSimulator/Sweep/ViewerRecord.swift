import FreshetCore
import FreshetOverlay
import FreshetWire

/// One run of the source in a fault sweep.
struct SourceRun {
    let first: Int64
    let beganAt: Instant
    /// The newest packet sent.
    var last: Int64
    /// When it ended with a BYE; `nil` while it goes on, and after a crash.
    var endedAt: Instant?
}

/// What one viewer's process has put out and said.
final class ViewerRecord {
    /// Its output of one run.
    struct Part {
        let run: Int
        let lowest: Int64
        var highest: Int64
        var count = 1

        var gapCount: Int64 { highest - lowest + 1 - Int64(count) }
    }

    let host: Int32
    let options: SweepPlan.Viewer
    let startedAt: Instant
    /// When a coordinator first welcomed it, and under which number it is in the tree.
    var admittedAt: Instant?, member: MemberID?
    var wasStopped = false
    /// It may change renditions, and has.
    var adapts = false, hasSwitched = false
    /// The last packet of its output, if that is of the scaled rendition.
    var scaled: (epoch: UInt32, number: Int64, at: Instant)?
    var notices: [String] = []
    private(set) var parts: [Part] = []
    private(set) var outputCount = 0

    init(host: Int32, options: SweepPlan.Viewer, startedAt: Instant) {
        (self.host, self.options, self.startedAt) = (host, options, startedAt)
    }

    /// Notes a packet of the output; false if it is out of order.
    func append(run: Int, number: Int64) -> Bool {
        outputCount += 1
        guard let last = parts.last, last.run >= run else {
            parts.append(Part(run: run, lowest: number, highest: number))
            return true
        }
        parts[parts.count - 1].highest = number
        parts[parts.count - 1].count += 1
        return last.run == run && number > last.highest
    }

    /// True if a notice contains `words`.
    func hasSaid(_ words: String) -> Bool { notices.contains { $0.contains(words) } }

    /// What its `lost` must be when it exits at `now`. The two ends differ only by what a viewer cannot know: the end of a
    /// run that crashed or that it says it may have missed, a run that it never heard of, and what was in flight at a stop.
    func expectedLoss(_ runs: [SourceRun], now: Instant, end: Instant) -> ClosedRange<Int64> {
        var (least, most): (Int64, Int64) = (0, 0)
        for (index, run) in runs.enumerated() {
            // A source's word on its beginning may have been delayed by a fault.
            let mayBeOwed = run.beganAt > startedAt - .seconds(20)
            guard let part = parts.first(where: { $0.run == index }) else {
                // A source that starts in a pause has announced a first packet, and sent none.
                if mayBeOwed { most += max(1, run.last - run.first + 1) }
                continue
            }
            let (head, tail) = (part.lowest - run.first, run.last - part.highest)
            let isOwed = admittedAt.map { $0 + .milliseconds(200) < run.beganAt } ?? false
            let isLast = index == parts.last?.run
            let knowsEnd =
                run.endedAt != nil && (isLast ? !wasStopped || now > end : !hasSaid("may be missing"))
            least += part.gapCount + (isOwed ? head : 0) + (knowsEnd ? tail : 0)
            most += part.gapCount + (mayBeOwed ? head : 0) + tail
        }
        return least...max(least, most)
    }
}
