import FreshetCore

/// Sizes the window of the random back-off before a NACK (RFC 5401 §3.2.2), and adapts it to how many members NACK.
struct NackBackoffWindow {
    private static var halvingLimit: UInt8 { 6 }
    /// In a smaller group, hardly a back-off ends before the designated requester's NACK is confirmed.
    static var largeSize: UInt64 { 500 }
    /// In a routed group of up to this size, it does no harm if all members NACK.
    private static var smallSize: UInt64 { 16 }
    private static var unknownSize: UInt64 { 10_000 }

    private var lanStretch = WindowStretch()
    /// Losses that nobody NACKed, less rounds in which somebody did. Each halves the group's window.
    private var halvings: UInt8 = 0

    /// Draws a back-off. The window doubles with each `round`, and shrinks with the `slack` to the deadline.
    func draw(
        _ scope: RepairScope, round: UInt8, wasNacked: Bool, slack: Nanoseconds,
        in session: inout GroupSession
    ) -> Nanoseconds {
        let measured = scope == .segment ? session.lanResponse.smoothed : session.roundTrip
        let trip = max(measured, session.configuration.reactionTime)
        let lanSize = session.configuration.segmentSizeEstimate
        var size = scope == .segment ? lanSize : session.size.value
        var base = session.configuration.backoffFactor
        // The time needed after the back-off: for the response, and for a round in the other scope.
        var reserve = measured + measured / 4
        if scope == .segment {
            reserve = reserve + session.roundTrip + session.roundTrip / 4
        } else if session.repairer.isElected {
            reserve = reserve + session.responseTimeout(.segment)
            // Only the other local repairers compete, so a smaller window will do.
            size = max(1, size / max(1, lanSize))
            let lambda = NackBackoff.naturalLogarithm(of: size) &+ (1 << 16)
            base = max(1, base &* lambda / (NackBackoff.naturalLogarithm(of: 10_000) &+ (1 << 16)))
        }
        var factor = base.doubled(times: Int(min(round, 4)))
        if scope == .segment { factor = factor &* lanStretch.factor }
        let useful = trip.count > 0 ? (slack - reserve).count / trip.count : factor
        // Below three RTTs, too many members would NACK before they hear each other. After a NACK, few lack the packet.
        let isSmall = scope == .group && session.path.isUnicast && session.size.value <= Self.smallSize
        let least = measured.count * min(base, round == 0 && !wasNacked && !isSmall ? 3 : 1)
        var window = max(trip.count * min(factor, useful), least)
        if scope == .group { window >>= Int64(halvings) }
        var offset = Nanoseconds.zero
        if scope == .group, round == 0, session.path.isUnicast, session.feedback == .multicast {
            // Only the source's confirmation suppresses these NACKs, a whole RTT after the first one.
            if session.hasGroupRequester {
                let spare = slack - reserve - Nanoseconds(window)
                if size >= Self.largeSize { offset = max(.zero, min(measured, spare)) }
            } else if session.path.isUntested {
                // The RTT and the size are guesses until the source has heard a volunteer.
                window = max(window, min(session.latency * 3 / 8, slack * 3 / 4).count)
                size = max(size, Self.unknownSize)
            }
        }
        return offset
            + NackBackoff.draw(window: Nanoseconds(window), groupSize: size, random: &session.random)
    }

    /// A NACK round has ended.
    mutating func noteRound(of gap: GroupGap, in session: inout GroupSession) {
        guard gap.scope == .group, gap.nackCount > 0 || gap.heard > 0 else { return }
        if halvings > 0 { halvings &-= 1 }
        // One member's retries are no sign of a larger group.
        let requestCount = Int(gap.nackCount) &+ Int(gap.heard)
        let retryCount = max(0, Int(gap.rounds) &- 1)
        session.size.note(requests: max(1, requestCount &- retryCount))
    }

    /// No more NACKs will be counted for a closed gap.
    mutating func noteFinalCount(of gap: SettledGaps.Entry) {
        if gap.scope == .segment, gap.requestCount > 0 { lanStretch.note(requests: gap.requestCount) }
    }

    /// `gap` is lost. If nobody NACKed it although there was time, the advertised size or RTT is too large.
    mutating func noteLoss(of gap: GroupGap, in session: borrowing GroupSession) {
        guard session.feedback == .multicast, !gap.isMuted, gap.scope == .group || gap.yields,
            gap.nackCount == 0,
            gap.heard == 0, gap.suppressions == 0, session.latency > session.groupResponse.smoothed * 2
        else { return }
        halvings = min(halvings &+ 1, Self.halvingLimit)
    }
}
