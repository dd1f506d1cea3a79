import FreshetCore

/// Holds a NACK back when another member's NACK or loss notice promises the retransmission. Ignores peers whose promises
/// fail.
struct NackSuppression {
    /// How often one gap can be suppressed, so that nobody can prevent its NACK.
    private static var limit: UInt8 { 3 }

    private var promises = PromiseTable()

    /// The slot of `peer` in the promise table; `nil`, and counted, while the peer is ignored.
    mutating func admit(_ peer: Peer, in session: inout GroupSession, now: Instant) -> UInt8? {
        let slot = promises.slot(of: peer, now: now)
        if slot == nil { session.counts.ignored &+= 1 }
        return slot
    }

    /// Changes nothing; it is `mutating` so that the table is not copied.
    mutating func ignores(_ origin: NackOrigin, now: Instant) -> Bool {
        origin.scope == .group && promises.ignores(origin.peer, now: now)
    }

    /// Another member NACKed `gap`. Returns false if the NACK does not count for this round.
    mutating func noteNack(
        for gap: inout GroupGap, from origin: inout NackOrigin, in session: inout GroupSession, now: Instant
    ) -> Bool {
        guard let slot = slot(of: &origin, in: &session, now: now) else { return false }
        switch (origin.scope, gap.scope) {
        case (.segment, .group): return false
        case (.segment, .segment) where gap.yields && gap.phase == .waiting:
            // If the LAN has the packet, it comes before the back-off ends.
            gap.escalate()
            return false
        case (.group, .segment) where session.repairer.isElected:
            // The packet was lost upstream of both LANs.
            gap.escalate()
            if gap.phase == .quiet { gap.phase = .waiting }
        case (.group, .segment) where !origin.isLocal: return false
        default: break
        }
        if gap.heard < .max { gap.heard &+= 1 }
        // Retries after a lost retransmission do not compete for the designated requester's role.
        let competes = gap.scope == .segment || gap.rounds <= 1
        if origin.hasPriority(in: session), competes, gap.betterHeard < .max { gap.betterHeard &+= 1 }
        if gap.nackCount == 0, gap.heard == 1 { gap.firstNackTime = now }
        // A retry arrives about when the suppression by the first NACK ends.
        let isRetry =
            gap.phase == .quiet && gap.scope == .group && gap.due - now < session.responseTimeout(.group) / 4
        if gap.phase == .waiting || gap.phase == .nackDue || isRetry {
            gap.rounds = min(gap.rounds &+ 1, 200)
            let timeout = session.responseTimeout(origin.scope)
            // The margin lets the same requester retry first.
            let margin = origin.scope == .group ? timeout / 8 : .zero
            Self.suppress(&gap, until: now + timeout + margin, by: slot, in: &session)
        }
        return true
    }

    /// The peer in `slot` promises to repair `gap` by `deadline`. Returns true if that suppresses it.
    static func noteLossNotice(
        for gap: inout GroupGap, from slot: UInt8, deadline: Instant, in session: inout GroupSession,
        now: Instant
    ) -> Bool {
        guard gap.suppressions < limit, gap.liar != slot else { return false }
        // A failed promise must leave time for a NACK.
        let end = min(deadline, now + (session.deadline(of: gap) - now) / 2)
        if gap.phase == .quiet, gap.due >= end || gap.promiser == slot { return false }
        suppress(&gap, until: end, by: slot, in: &session)
        gap.wasPromised = true
        return true
    }

    /// No retransmission came in this round. One that a loss notice promised may only be late, so it is judged later.
    mutating func noteTimeout(of gap: inout GroupGap, now: Instant) {
        if gap.promiser != .max {
            if gap.wasPromised {
                gap.liar = gap.promiser
            } else {
                promises.breakPromise(gap.promiser, now: now)
            }
        }
        gap.promiser = .max
        gap.wasPromised = false
    }

    mutating func noteRecovery(of gap: GroupGap, now: Instant) {
        if gap.promiser != .max { promises.keep(gap.promiser) }
        if gap.liar != .max, gap.nackCount > 0 { promises.breakPromise(gap.liar, now: now) }
    }

    mutating func noteLoss(of gap: GroupGap, now: Instant) {
        if gap.promiser != .max { promises.breakPromise(gap.promiser, now: now) }
        if gap.liar != .max { promises.breakPromise(gap.liar, now: now) }
    }

    /// A NACK on the LAN promises nothing, since those who hear it decide on the response. Its slot is `.max`.
    private mutating func slot(of origin: inout NackOrigin, in session: inout GroupSession, now: Instant)
        -> UInt8?
    {
        if origin.scope == .segment { return .max }
        if case .unknown = origin.promise {
            origin.promise = admit(origin.peer, in: &session, now: now).map { .slot($0) } ?? .ignored
        }
        if case .slot(let slot) = origin.promise { return slot }
        return nil
    }

    private static func suppress(
        _ gap: inout GroupGap, until end: Instant, by slot: UInt8, in session: inout GroupSession
    ) {
        guard gap.suppressions < limit else { return }
        gap.suppressions &+= 1
        gap.phase = .quiet
        gap.due = min(end, session.deadline(of: gap))
        gap.promiser = slot
        session.counts.suppressed &+= 1
    }
}
