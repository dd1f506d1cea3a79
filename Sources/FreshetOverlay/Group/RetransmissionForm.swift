import FreshetCore

/// Decides whether a member requests its retransmissions in halves.
///
/// A whole retransmission is a little longer than the media, so a tunnel may drop it in silence (RFC 2923 §2.1). Two halves
/// are lost twice as often as one datagram, so they are requested only while whole ones seem not to arrive.
struct RetransmissionForm {
    private static var halvesDuration: Nanoseconds { .seconds(30) }

    private var hasWholeArrived = false
    private var halvesEnd: Instant?

    /// True if the NACK for a gap that has had `roundCount` rounds is to request halves.
    func wantsHalves(after roundCount: UInt8, now: Instant) -> Bool {
        halvesEnd.map { now < $0 } ?? false || roundCount >= (hasWholeArrived ? 3 : 1)
    }

    /// The source's retransmission of a full-sized packet has filled a gap, on `port`.
    mutating func noteRecovery(on port: RetransmissionPort, now: Instant) {
        switch port {
        case .media: break
        case .control:
            hasWholeArrived = true
            halvesEnd = nil
        case .controlInHalves:
            hasWholeArrived = false
            useHalves(now: now)
        }
    }

    /// A packet is lost although it was requested.
    mutating func noteLoss(now: Instant) {
        if !exchange(&hasWholeArrived, with: false) { useHalves(now: now) }
    }

    /// The period is not prolonged, so that a whole retransmission is tried again after it.
    private mutating func useHalves(now: Instant) {
        if halvesEnd ?? now <= now { halvesEnd = now + Self.halvesDuration }
    }
}
