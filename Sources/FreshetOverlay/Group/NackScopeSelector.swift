import FreshetCore

/// Local repair, as a requester sees it: chooses whether a NACK goes to the LAN or to the group.
struct NackScopeSelector {
    /// From this score on, a local repairer tries its LAN first: about two of three losses were recovered there. At one
    /// of two, every other loss would need a second NACK, and other members would send theirs meanwhile.
    private static var scoreThreshold: UInt8 { 128 }

    private var neighbourHeard: Instant?
    /// Rises with recoveries from the LAN, and falls with those from the source. The first recovery decides.
    private var lanScore = Self.scoreThreshold - 1

    mutating func noteNeighbour(now: Instant) { neighbourHeard = now }

    mutating func noteRecovery(from scope: RepairScope) {
        lanScore = scope == .segment ? UInt8(min(255, Int(lanScore) &+ 16)) : lanScore &- lanScore / 4
    }

    /// The scope of a new gap: the LAN, if it has a repairer that is not much slower than the source.
    ///
    /// A local repairer whose LAN seldom has its packets `yields`: it waits a group back-off first, in which a shared loss
    /// is NACKed by others. If it is the designated requester, it NACKs to the group, which its LAN hears too.
    func firstScope(
        _ role: inout GroupRequesterRole, in session: inout GroupSession, now: Instant
    ) -> (scope: RepairScope, yields: Bool) {
        guard session.feedback == .multicast, session.repairer.hasRepairer,
            session.lanResponse.smoothed < session.roundTrip * 2
        else { return (.group, false) }
        guard session.repairer.isElected else { return (.segment, false) }
        guard let neighbourHeard, now - neighbourHeard < .seconds(10) else { return (.group, false) }
        let isLANPoor = lanScore < Self.scoreThreshold
        return role.skipsBackoff(.group, in: &session) && isLANPoor ? (.group, false) : (.segment, isLANPoor)
    }

    /// True when `gap` has used its LAN rounds, or another would leave no time for the group.
    static func shouldEscalate(_ gap: GroupGap, in session: borrowing GroupSession, now: Instant) -> Bool {
        // If nobody answers the local repairer, all who heard it lack the packet too.
        if gap.rounds >= (session.repairer.isElected ? 1 : session.configuration.segmentRounds) {
            return true
        }
        let needed = session.responseTimeout(.segment) + session.roundTrip + session.roundTrip / 4
        return session.deadline(of: gap) - now < needed
    }
}
