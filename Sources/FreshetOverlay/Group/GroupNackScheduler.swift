import FreshetCore

/// Keeps a member's gaps, and takes each through rounds of back-off, NACK and response timeout until it is filled or lost.
struct GroupNackScheduler: ~Copyable {
    private var gaps: GroupGaps
    private var digests = GroupDigestWriter()
    private var writer = GroupNackWriter()
    private let inPlace = InPlace()
    var scopes = NackScopeSelector()
    var role = GroupRequesterRole()
    private var closed = SettledGaps()
    var suppression = NackSuppression()
    /// A group's retransmissions load every member's link, so the cap is lower than on a unicast link.
    private var throttle = RepairThrottle(percent: 2)
    /// How long a new gap is taken for reordering.
    private var reorderWait: Nanoseconds
    private var window = NackBackoffWindow()

    init(_ configuration: GroupConfiguration) {
        gaps = GroupGaps(capacity: configuration.gapTableSize)
        reorderWait = configuration.reorderWait
    }

    var openCount: Int { gaps.openCount }
    var hasWork: Bool { writer.hasWork }
    @inline(__always)
    var deadline: Instant? { earliest(gaps.nextDue, digests.deadline) }

    func isMissing(_ sequence: Int64) -> Bool { gaps.index(of: sequence) != nil }

    /// Forgets the gaps, and keeps what was learnt about the group.
    mutating func restart(_ configuration: GroupConfiguration) {
        gaps = GroupGaps(capacity: configuration.gapTableSize)
        closed.removeAll()
        digests.restart()
        writer = GroupNackWriter()
    }

    /// Limits NACKs. A member whose NACKs are capped leaves the local repairer's role to any other.
    mutating func setThrottle(_ setting: RepairThrottle.Setting, in session: inout GroupSession) {
        if setting.isCapped != throttle.setting.isCapped {
            session.repairer.note(fractionLost: setting.isCapped ? 128 : 0)
        }
        throttle.setting = setting
    }

    // MARK: Opening and closing gaps

    /// Adds missing packets after all others. They share one back-off, since one NACK will list them all.
    mutating func append(_ range: Range<Int64>, in session: inout GroupSession, now: Instant) {
        session.counts.missing &+= UInt64(range.count)
        let first = max(range.lowerBound, range.upperBound &- Int64(session.configuration.gapCapacity))
        session.counts.lost &+= UInt64(first &- range.lowerBound)
        var (scope, yields, wait) = (RepairScope.segment, false, session.latency)
        if session.feedback == .digest {
            digests.startAtRandom(in: &session, now: now)
        } else {
            (scope, yields) = scopes.firstScope(&role, in: &session, now: now)
            wait = reorderWait + backoff(yields ? .group : scope, slack: session.latency, in: &session)
        }
        for sequence in first..<range.upperBound {
            var gap = GroupGap(sequence: sequence, noticed: now, due: now + wait, scope: scope)
            gap.yields = yields
            if !throttle.admits(at: sequence) { gap.mute(until: session.deadline(of: gap)) }
            if gaps.append(gap) != nil { session.counts.lost &+= 1 }
        }
        if session.feedback == .digest { return }
        if session.repairer.isElected, reorderWait == .zero { writer.queueLossNotice() }
        if wait == .zero { runTimers(in: &session, now: now) }
    }

    /// Adds missing packets before all others, as far as they fit.
    mutating func prepend(
        _ missing: GroupGapDetector.LeadingGap, in session: inout GroupSession, now: Instant
    ) {
        var (scope, due) = (RepairScope.segment, missing.detected + session.latency)
        if session.feedback == .digest {
            digests.start(at: now)
        } else {
            (scope, due) = (.group, now + reorderWait + backoff(.group, slack: due - now, in: &session))
        }
        for sequence in missing.range.reversed() {
            let gap = GroupGap(sequence: sequence, noticed: missing.detected, due: due, scope: scope)
            if gaps.prepend(gap) { session.counts.missing &+= 1 }
        }
    }

    /// A retransmission is about to fill its gap, if it has one. One from beyond this LAN shows how the feedback path
    /// works.
    func noteRetransmission(_ sequence: Int64, isLocal: Bool?, in session: inout GroupSession, now: Instant) {
        guard let index = gaps.index(of: sequence), !(isLocal ?? (gaps[index].scope == .segment)) else {
            return
        }
        let gap = gaps[index]
        session.path.noteRetransmission()
        guard gap.nackCount > 0 else { return }
        if gap.heard == 0 {
            session.path.noteAnswer(after: now - gap.firstNackTime)
        } else {
            session.path.noteSharedAnswer()
        }
    }

    /// An old packet arrived. Returns true if it was missing.
    mutating func fill(
        _ sequence: Int64, isRetransmission: Bool, isLocal: Bool?, in session: inout GroupSession,
        now: Instant
    ) -> Bool {
        guard let index = gaps.index(of: sequence) else { return false }
        let gap = gaps[index]
        if isRetransmission {
            let scope = isLocal.map { $0 ? .segment : .group } ?? gap.scope
            suppression.noteRecovery(of: gap, now: now)
            scopes.noteRecovery(from: scope)
            session.noteRecovery(of: gap, from: scope, now: now)
            endRound(of: gap, isAnswered: scope == gap.scope, in: &session)
            reorderWait = max(session.configuration.reorderWait, reorderWait - reorderWait / 16)
        } else {
            session.counts.reordered &+= 1
            reorderWait = min(max(reorderWait, (now - gap.noticed) * 5 / 4), session.latency / 4)
        }
        close(index)
        // The beginning is complete, and the stages downstream keep their latency again.
        if openCount == 0 { session.graceEnd = Instant(nanoseconds: .min) }
        return true
    }

    private mutating func close(_ index: Int) {
        if let evicted = closed.settle(gaps[index]) { window.noteFinalCount(of: evicted) }
        gaps.close(index)
    }

    // MARK: Messages

    /// Another member NACKed `sequence`.
    mutating func noteNack(
        _ sequence: Int64, from origin: inout NackOrigin, in session: inout GroupSession, now: Instant
    ) {
        if let index = gaps.index(of: sequence) {
            var gap = gaps[index]
            if suppression.noteNack(for: &gap, from: &origin, in: &session, now: now) {
                gaps.wake(at: gap.due)
            }
            gaps[index] = gap
        } else if closed.contains(sequence), !suppression.ignores(origin, now: now) {
            let hasPriority = origin.hasPriority(in: session)
            if let gap = closed.hear(sequence, origin.scope, isBetter: hasPriority), hasPriority {
                role.noteLateNack(for: gap, in: session)
            }
        }
    }

    /// The peer in `slot` of the promise table will repair `sequence` by `deadline`.
    mutating func noteLossNotice(
        _ sequence: Int64, from slot: UInt8, deadline: Instant, in session: inout GroupSession, now: Instant
    ) {
        guard let index = gaps.index(of: sequence),
            NackSuppression.noteLossNotice(
                for: &gaps[index], from: slot, deadline: deadline, in: &session, now: now)
        else { return }
        gaps.wake(at: gaps[index].due)
    }

    /// Writes the next NACK, loss notice or digest.
    mutating func write(
        highest: Int64?, into bytes: inout MutableRawSpan, in session: inout GroupSession, now: Instant
    ) -> GroupDatagram? {
        if writer.hasWork,
            let datagram = writer.write(
                &gaps, role: role, reorderWait: reorderWait, queueDelay: throttle.setting.queueDelay,
                highest: highest,
                into: &bytes, in: &session, now: now)
        {
            return datagram
        }
        return digests.write(gaps, highest: highest, into: &bytes, in: session, now: now)
    }

    // MARK: Timers

    @inline(__always)
    mutating func advance(in session: inout GroupSession, now: Instant) {
        if let due = gaps.nextDue, due <= now { runTimers(in: &session, now: now) }
    }

    private mutating func runTimers(in session: inout GroupSession, now: Instant) {
        var index = 0
        while index < gaps.count {
            let before = gaps.count
            let gap = gaps[index]
            if gap.phase != .closed {
                if now >= session.deadline(of: gap) {
                    suppression.noteLoss(of: gap, now: now)
                    window.noteLoss(of: gap, in: session)
                    session.noteLoss(of: gap, now: now)
                    close(index)
                } else if gap.due <= now {
                    fireTimer(index, in: &session, now: now)
                }
            }
            // Closing a gap may remove entries from the front.
            index = max(0, index &+ 1 &- (before &- gaps.count))
        }
        gaps.settle()
        for index in 0..<gaps.count where gaps[index].phase == .nackDue {
            gaps.wake(at: session.deadline(of: gaps[index]))
        }
    }

    private mutating func fireTimer(_ index: Int, in session: inout GroupSession, now: Instant) {
        var gap = gaps[index]
        defer { gaps[index] = gap }
        let (deadline, limits) = (session.deadline(of: gap), throttle.setting)
        if gap.isMuted || deadline - now < limits.queueDelay || limits.isCapped && gap.nackCount > 0 {
            return gap.mute(until: deadline)
        }
        if gap.phase == .quiet { retry(&gap, in: &session, now: now) }
        guard gap.phase == .waiting, gap.due <= now else { return }
        if gap.yields, NackScopeSelector.shouldEscalate(gap, in: session, now: now) { gap.escalate() }
        let response = gap.scope == .segment ? session.lanResponse.smoothed : session.groupResponse.smoothed
        // A retransmission that cannot arrive in time is not requested.
        if session.feedback == .digest || deadline - now < response / 4 {
            (gap.phase, gap.due) = (.quiet, deadline)
        } else {
            writer.queueNack(for: &gap)
        }
    }

    /// The response timeout has passed: starts the back-off of the next round.
    private mutating func retry(_ gap: inout GroupGap, in session: inout GroupSession, now: Instant) {
        suppression.noteTimeout(of: &gap, now: now)
        endRound(of: gap, isAnswered: false, in: &session)
        let wasNacked = gap.rounds > 0 && (gap.heard > 0 || gap.suppressions > 0)
        (gap.phase, gap.due, gap.wasAnnounced) = (.waiting, now, false)
        if gap.scope == .segment, NackScopeSelector.shouldEscalate(gap, in: session, now: now) {
            let hadGroupBackoff = gap.yields
            gap.escalate()
            if hadGroupBackoff { return }
        }
        // The requester with priority retries at once, which suppresses the others.
        let hasPriority = gap.betterHeard == 0
        if hasPriority, gap.scope == .group, gap.nackCount > 0, session.feedback == .multicast { return }
        // Extra time for the beginning is for its retransmissions, and not for longer back-offs.
        let slack = now < session.graceEnd ? session.latency / 4 : session.deadline(of: gap) - now
        let wait = backoff(
            gap.scope, round: gap.rounds, wasNacked: wasNacked, maySkip: hasPriority, slack: slack,
            in: &session)
        gap.due = now + wait
    }

    private mutating func endRound(of gap: GroupGap, isAnswered: Bool, in session: inout GroupSession) {
        guard session.feedback == .multicast else { return }
        role.noteRound(of: gap, isAnswered: isAnswered, in: session)
        window.noteRound(of: gap, in: &session)
    }

    private mutating func backoff(
        _ scope: RepairScope, round: UInt8 = 0, wasNacked: Bool = false, maySkip: Bool = true,
        slack: Nanoseconds, in session: inout GroupSession
    ) -> Nanoseconds {
        if maySkip, role.skipsBackoff(scope, in: &session) { return .zero }
        // Across routers, a retry or the fallback needs time. In a large group, other members' NACKs take their place.
        let isSmall = session.size.value < NackBackoffWindow.largeSize
        let slack =
            session.path.isUnicast && isSmall ? min(slack, session.latency / 2) : slack
        let wait = window.draw(scope, round: round, wasNacked: wasNacked, slack: slack, in: &session)
        // Where losses are shared, the local repairer's loss notice gets time to arrive.
        let awaitsNotice = scope == .segment && round == 0 && role.areLossesShared
        return awaitsNotice ? wait + session.lanResponse.smoothed : wait
    }
}
