import FreshetCore
import FreshetWire

/// Decides whether this member is a designated requester, which skips the back-off, on its LAN and in the group.
struct GroupRequesterRole {
    private var lan = DesignatedRequester(limit: 2, sharedShare: DesignatedRequester.sharedStart)
    private var group = DesignatedRequester(limit: 1)
    /// The last advice named this member.
    private var wasNamed = false
    private var mayDrawRole = true

    /// True while the whole LAN shares many of this member's losses.
    var areLossesShared: Bool { lan.areLossesShared }

    func isDesignated(_ scope: RepairScope) -> Bool {
        scope == .segment ? lan.isDesignated : group.isDesignated
    }

    /// True when a NACK in `scope` is sent at once. Until the source names a requester, each local repairer draws for the
    /// role once. About four win, and one of them remains after the first loss.
    mutating func skipsBackoff(_ scope: RepairScope, in session: inout GroupSession) -> Bool {
        if scope == .segment { return session.repairer.isElected || lan.isDesignated }
        if session.repairer.isElected, mayDrawRole {
            mayDrawRole = false
            let winners = session.configuration.segmentSizeEstimate * 4
            if session.random.chance(winners, in: session.size.value) { group.appoint() }
        }
        return group.isDesignated
    }

    mutating func note(_ advice: GroupAdvice, ownSSRC: UInt32) {
        let isNamed = advice.designatedRequester == ownSSRC
        if isNamed, !wasNamed { group.appoint() }
        wasNamed = isNamed
        if advice.flags.contains(.hasGroupRequester) { mayDrawRole = false }
    }

    /// A NACK round has ended. A member whose LAN has another repairer leaves the group's role to that one.
    mutating func noteRound(of gap: GroupGap, isAnswered: Bool, in session: borrowing GroupSession) {
        if gap.scope == .segment {
            if gap.wasPromised { lan.meetSharedLoss() } else { lan.judge(gap, isAnswered: isAnswered) }
        } else if session.repairer.holder == nil {
            // Nobody takes the role over without being answered.
            var gap = gap
            if !isAnswered { gap.betterHeard = 0 }
            group.judge(gap, isAnswered: isAnswered)
        }
    }

    /// After a gap closed, a NACK for it came from a member with priority.
    mutating func noteLateNack(for gap: SettledGaps.Entry, in session: borrowing GroupSession) {
        guard gap.wasNacked else { return }
        if gap.scope == .segment {
            lan.judge(betterHeard: gap.betterHeard)
        } else if session.repairer.holder == nil {
            group.judge(betterHeard: gap.betterHeard)
        }
    }
}
