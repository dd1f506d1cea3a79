internal import FreshetCore

/// Notices within a second that a path has become much slower than its stream, before repair has had time to work.
///
/// In every interval a queue must stand, and either grow or overflow. Random loss builds no queue, and a longer route
/// neither grows nor loses. A source that stalls raises the delay too, but in pauses, which a busy link does not have.
struct OverloadDetector {
    /// So many intervals in a row, of 250 ms, are an overload.
    private static let leastCount = 3
    /// A member's descendants see its overload too. They wait so much longer for each level, so that it leaves first.
    private static let levelCount = 2, levelLimit = 4

    /// How many members lie between this one and the source.
    var ancestorCount = 0
    private var streak = (count: 0, byteCount: 0, start: Instant.zero, end: Instant.zero)
    private var open = (originalCount: 0, byteCount: 0)
    private var last: (highest: Int64, delay: Nanoseconds, time: Instant)?

    /// What the path carries, in kilobits a second, while it is overloaded.
    var kilobits: Int? {
        let needed = Self.leastCount + Self.levelCount * min(ancestorCount, Self.levelLimit)
        guard streak.count >= needed else { return nil }
        return streak.byteCount * 8_000 / Int(max(1, (streak.end - streak.start).count / 1_000))
    }

    /// True when the last interval showed an overload.
    var isSuspected: Bool { streak.count > 0 }

    /// A packet came for the first time.
    @inline(__always)
    mutating func note(byteCount: Int, isOriginal: Bool) {
        open.byteCount &+= byteCount
        if isOriginal { open.originalCount &+= 1 }
    }

    /// An interval of `queue` has ended with packet `highest`.
    mutating func endInterval(_ queue: QueueDelay, highest: Int64, now: Instant) {
        defer { (last, open) = ((highest, queue.delay, now), (0, 0)) }
        guard let last, queue.isStanding, now - last.time < .seconds(1) else { return streak.count = 0 }
        let isGrowing = queue.delay - last.delay >= QueueDelay.threshold && !queue.hasPaused
        guard isGrowing || Int64(open.originalCount) * 10 < (highest &- last.highest) &* 9 else {
            return streak.count = 0
        }
        if streak.count == 0 { (streak.byteCount, streak.start) = (0, last.time) }
        (streak.count, streak.end) = (streak.count + 1, now)
        streak.byteCount += open.byteCount
    }

    /// The path is another one.
    mutating func restart() { (streak.count, last) = (0, nil) }
}
