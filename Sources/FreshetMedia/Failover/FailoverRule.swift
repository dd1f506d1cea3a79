import FreshetCore

/// Decides which of two sources plays. Every change is made at a keyframe of the source that takes over.
///
/// The backup takes over when the primary has been silent for the timeout, and the primary returns at its next keyframe.
/// What the backup has hidden of the primary until then lengthens the timeout. So a primary that stalls again and again
/// stays on air.
struct FailoverRule {
    /// One of the two sources.
    enum Side { case primary, backup }

    private struct Source {
        var lastFrame: Instant?
        /// The shorter of the last two distances of its frames.
        var interval = Nanoseconds.zero
        var lastDistance: Nanoseconds?

        mutating func noteFrame(at now: Instant) {
            if let lastFrame {
                let distance = now - lastFrame
                interval = min(distance, lastDistance ?? distance)
                lastDistance = distance
            }
            lastFrame = now
        }
    }

    /// The timeout grows by at most this much.
    static let longestExtension = Nanoseconds.seconds(10)
    /// No more hidden time is remembered.
    private static let hiddenLimit = Nanoseconds.seconds(30)
    /// Frames may come in bursts at this interval.
    private static let burstInterval = Nanoseconds.milliseconds(100)
    /// One second that was hidden is forgotten after so many on air.
    static let recoveryFactor: Int64 = 9
    /// A primary that has failed within this time after its return must deliver for as long before the next.
    static let hold = Nanoseconds.seconds(2)

    /// The source whose frames pass; `nil` before the first.
    private(set) var active: Side?
    var timeout: Nanoseconds
    private let start: Instant
    private var primary = Source()
    private var backup = Source()
    private var lastPacket = Instant.zero
    private var hidden = Nanoseconds.zero
    private var remainingHold = Nanoseconds.zero
    private var lastReturn: Instant?

    /// A rule that begins at `now`, while `active` plays.
    init(timeout: Nanoseconds, active: Side? = nil, now: Instant) {
        self.timeout = timeout
        self.active = active
        start = now
    }

    /// When the primary counts as away unless something comes.
    var primaryDeadline: Instant {
        let usual = deadline(of: primary)
        return min(max(usual + hidden, lastPacket + timeout), usual + Self.longestExtension)
    }

    /// True while the backup plays, or is to take over.
    func needsBackup(at now: Instant) -> Bool { active == .backup || now >= primaryDeadline }

    /// A part of a frame of the primary has arrived at `time`. On a thin link, a keyframe takes longer than the timeout.
    mutating func notePacket(at time: Instant) { lastPacket = max(lastPacket, time) }

    /// Takes a frame of `side`, at which decoding can begin if it `isStart`; true when the frame passes.
    mutating func take(_ side: Side, isStart: Bool, now: Instant) -> Bool {
        if side == .primary { notePrimary(at: now) } else { backup.noteFrame(at: now) }
        // A primary that is joined between keyframes has audio at once, as it has without a backup.
        if side == .primary, active == nil { active = .primary }
        guard side != active, isStart else { return side == active }
        if side == .backup {
            guard now >= primaryDeadline else { return false }
            let isFlapping = lastReturn.map { (primary.lastFrame ?? now) - $0 < Self.hold } ?? false
            remainingHold = isFlapping ? Self.hold : .zero
        } else if active == .backup {
            guard remainingHold <= .zero || now >= deadline(of: backup) else { return false }
            lastReturn = now
        }
        active = side
        return true
    }

    private mutating func notePrimary(at now: Instant) {
        // A frame behind a pause stands for no more of the stream than those before it.
        let delivered = min(
            now - (primary.lastFrame ?? now),
            max(primary.interval, Self.burstInterval))
        primary.noteFrame(at: now)
        if active == .backup {
            hidden = min(hidden + delivered, Self.hiddenLimit)
            remainingHold = remainingHold - delivered
        } else {
            hidden = max(.zero, hidden - delivered / Self.recoveryFactor)
        }
    }

    /// Video of a few frames a minute is not away between them.
    private func deadline(of source: Source) -> Instant {
        (source.lastFrame ?? start)
            + max(timeout, min(source.interval * 2, .seconds(20)))
    }
}
