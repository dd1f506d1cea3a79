import FreshetCore
import FreshetWire

/// Decides when a segment ends because its input has stopped.
///
/// Silence is counted from when the stream that has arrived would have been played, so a server that delivers ahead of
/// time (HLS) has no outage between its bursts.
struct OutageTimer {
    /// A silence of this length ends a segment whose time is up.
    private static let shortTimeout = Nanoseconds.seconds(3)
    /// A silence of this length ends any segment. A longer step of the stream's clock is a jump.
    private static let longTimeout = Nanoseconds.seconds(10)
    /// How far the stream may be ahead of real time.
    private static let leadLimit = Nanoseconds.seconds(20)
    /// After a stall of this thread, packets that have waited for it arrive within this time.
    private static let confirmationInterval = Nanoseconds.milliseconds(500)

    /// True while the silence may be a still screen, which is waited for longer.
    var mayStandStill = false
    private let segment: Nanoseconds
    private var segmentDeadline = Instant.zero
    /// When what has arrived would have been played; `nil` before the first packet and during an outage.
    private var playedUntil: Instant?
    private var confirmationDeadline: Instant?
    /// The stream's last time in 27 MHz ticks, and the PID whose PCRs give it.
    private var lastTicks: Int64?
    private var clockPID: UInt16?

    /// A timer for segments of the length `segment`.
    init(segment: Nanoseconds) { self.segment = segment }

    /// When ``hasExpired(now:)`` is to be called.
    var deadline: Instant? {
        guard let playedUntil else { return nil }
        if mayStandStill { return confirmationDeadline ?? playedUntil + StillPause.liveTimeout }
        let due = max(segmentDeadline, playedUntil + OutageTimer.shortTimeout)
        return confirmationDeadline ?? min(due, playedUntil + OutageTimer.longTimeout)
    }

    /// Notes that a file has begun.
    mutating func beginSegment(now: Instant) { segmentDeadline = now + segment }

    /// Notes a coded frame, or packets of a transport stream.
    mutating func note(_ packet: borrowing Packet, now: Instant) {
        if playedUntil == nil { beginSegment(now: now) }
        var until = playedUntil ?? now
        if let ticks = time(of: packet) {
            let step = Nanoseconds(ClockReference.step(from: lastTicks ?? ticks, to: ticks) * 1000 / 27)
            if abs(step.count) <= OutageTimer.longTimeout.count { until = until + step }
            lastTicks = ticks
        }
        playedUntil = min(max(until, now), now + OutageTimer.leadLimit)
        confirmationDeadline = nil
    }

    /// True once for each outage, when the segment is to end.
    mutating func hasExpired(now: Instant) -> Bool {
        guard let deadline, deadline <= now else { return false }
        guard confirmationDeadline != nil else {
            confirmationDeadline = now + OutageTimer.confirmationInterval
            return false
        }
        self = OutageTimer(segment: segment)
        return true
    }

    private mutating func time(of packet: borrowing Packet) -> Int64? {
        if packet.unsafeAttachment != nil {
            return packet.info.flags.contains(.hasMediaTime) ? packet.info.mediaTime.ticks : nil
        }
        var ticks: Int64?
        for offset in stride(from: 0, to: packet.byteCount, by: TSPacket.byteCount) {
            guard let header = TSPacket(parsing: packet.bytes, at: offset),
                header.flags.contains(.hasClockReference), header.pid == clockPID ?? header.pid
            else { continue }
            (clockPID, ticks) = (header.pid, header.clockReference)
        }
        return ticks
    }
}
