import FreshetCore

/// The ping on a member's control connection. It measures the RTT, and tells whether the member has failed.
package struct MemberPing: Sendable {
    /// What a reply may take beyond the RTT.
    private static let margin = Nanoseconds.milliseconds(50)

    /// A moving average; 0 before the first reply.
    package private(set) var roundTripMicroseconds: Int32 = 0
    /// Without a reply by then, the member has failed.
    var deadline: Instant?
    /// The member is in ``MemberTable/watched``.
    var isWatched = false
    private var pending: (serial: UInt32, sent: Instant)?

    private var roundTrip: Nanoseconds {
        .microseconds(Int64(roundTripMicroseconds == 0 ? 125_000 : roundTripMicroseconds))
    }

    mutating func noteSent(serial: UInt32, now: Instant) { pending = (serial, now) }

    /// No reply to the last ping is expected.
    mutating func forgetPending() { pending = nil }

    mutating func cancel() { (pending, deadline) = (nil, nil) }

    /// False if `serial` is not that of the pending ping.
    mutating func noteReply(serial: UInt32, now: Instant) -> Bool {
        guard let pending, pending.serial == serial else { return false }
        let sample = Int32(clamping: max(1, (now - pending.sent).count / 1_000))
        roundTripMicroseconds += roundTripMicroseconds == 0 ? sample : (sample - roundTripMicroseconds) / 4
        cancel()
        return true
    }

    /// True when a ping with a deadline has had no reply for two RTTs.
    func isSilent(now: Instant) -> Bool {
        guard let pending, deadline != nil else { return false }
        return now - pending.sent > roundTrip * 2 + Self.margin
    }

    /// How much of `timeout` has passed; zero without a deadline, and after it.
    func elapsed(of timeout: Nanoseconds, now: Instant) -> Nanoseconds {
        guard let deadline, deadline > now else { return .zero }
        return timeout - (deadline - now)
    }

    /// True when half of `timeout` has passed, and more than a reply takes.
    func isOverdue(timeout: Nanoseconds, now: Instant) -> Bool {
        elapsed(of: timeout, now: now) >= max(timeout / 2, roundTrip + Self.margin)
    }
}
