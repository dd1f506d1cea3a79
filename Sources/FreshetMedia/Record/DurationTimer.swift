import FreshetCore

/// Ends a recording of limited duration by the wall clock, when its stream no longer brings it to that end.
///
/// A stream that flows is recorded to its full duration, however long that takes. Silence is counted in checks, so a stall
/// of the recorder's own thread is no silence.
struct DurationTimer {
    private static let checkInterval = Nanoseconds.seconds(1)
    /// So many checks without a packet are a silent source.
    private static let silentCheckCount = 3
    /// So many without anything recorded are a stream without frames. The first frames may wait for a keyframe.
    private static let idleCheckCount = 10
    private static let firstIdleCheckCount = 35
    /// The first packet is awaited for the duration, and at least so long.
    private static let shortestWait = Nanoseconds.seconds(10)

    /// When ``hasExpired(packetCount:progress:now:)`` is to be called.
    private(set) var deadline: Instant?
    /// True for HLS and DASH, which are silent between their segments.
    var isSegmented = false
    private let duration: Nanoseconds
    private var end: Instant?
    private var packets = (count: 0, checkCount: 0)
    private var recorded = (progress: 0, checkCount: 0)

    /// A timer for `duration`. Unless it `waitsForStream`, it also runs before the first packet.
    init(duration: Nanoseconds, waitsForStream: Bool) {
        self.duration = duration
        deadline = waitsForStream ? nil : .zero
    }

    /// The first packet has come.
    mutating func begin(now: Instant) { schedule(end: now + duration) }

    /// True when the recording is to end. `packetCount` packets have come, and `progress` rises while they are recorded.
    mutating func hasExpired(packetCount: Int, progress: Int, now: Instant) -> Bool {
        guard let deadline, deadline <= now else { return false }
        guard let end else {
            schedule(end: now + max(duration, DurationTimer.shortestWait))
            return false
        }
        packets = (packetCount, packetCount == packets.count ? packets.checkCount + 1 : 0)
        recorded = (progress, progress == recorded.progress ? recorded.checkCount + 1 : 0)
        let idleLimit = progress == 0 ? DurationTimer.firstIdleCheckCount : DurationTimer.idleCheckCount
        let isSilent = !isSegmented && packets.checkCount >= DurationTimer.silentCheckCount
        let hasExpired = now >= end && (isSilent || recorded.checkCount >= idleLimit)
        self.deadline = hasExpired ? nil : now + DurationTimer.checkInterval
        return hasExpired
    }

    private mutating func schedule(end: Instant) {
        self.end = end
        deadline = end + DurationTimer.checkInterval * Int64(-DurationTimer.idleCheckCount)
        recorded.checkCount = 0
    }
}
