import FreshetCore

/// Finds out whether a source can be read ahead, and says how long smoothing may wait for it.
///
/// A pipe or a server may deliver a file or a live stream. It counts as live unless it runs well ahead of real time.
struct SourceWatch {
    /// The longest wait for the look-ahead at the start.
    private static let startLimit = Nanoseconds.milliseconds(1500)
    /// At the start, a source that may be live must deliver at three times real time in each of these.
    private static let checkInterval = Nanoseconds.milliseconds(50)
    private static let leastProgress = 150 * SmoothingLimits.millisecond
    /// A source that is held back for so long is ahead.
    private static let blockedLimit = Nanoseconds.milliseconds(100)

    /// True when frames can only be delayed.
    private(set) var isLive: Bool
    /// When the wait at the start is looked at next; `nil` once it is over.
    private(set) var startDeadline: Instant?
    private let delivery: Delivery
    private let start: Instant
    private var checkedTime: Int64
    private var blockedSince: Instant?

    /// A watch for a source that has reached the media time `time` at `now`.
    init(_ delivery: Delivery, time: Int64, now: Instant) {
        self.delivery = delivery
        isLive = delivery == .realTime
        start = now
        checkedTime = time
        if !isLive {
            startDeadline = now + (delivery == .stored ? SourceWatch.startLimit : SourceWatch.checkInterval)
        }
    }

    /// True once the stream may begin. The source has reached `time`, which `isEnough` for the look-ahead or is its end.
    mutating func mayBegin(at time: Int64, isEnough: Bool, now: Instant) -> Bool {
        guard let deadline = startDeadline else { return true }
        guard isEnough || now >= deadline else { return false }
        startDeadline = nil
        if isEnough || now - start >= SourceWatch.startLimit { return true }
        isLive = time - exchange(&checkedTime, with: time) < SourceWatch.leastProgress
        if !isLive { startDeadline = now + SourceWatch.checkInterval }
        return isLive
    }

    /// Notes whether the later stages hold the source back.
    mutating func note(isBlocked: Bool, now: Instant) {
        if delivery != .realTime, let blockedSince, now - blockedSince >= SourceWatch.blockedLimit {
            isLive = false
        }
        blockedSince = isBlocked ? blockedSince ?? now : nil
    }
}
