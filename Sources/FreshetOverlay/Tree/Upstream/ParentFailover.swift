import FreshetCore
import FreshetWire

/// Failover: replaces a parent that fails, refuses or leaves. A backup is activated first, and the coordinator is informed
/// afterwards. The old parent stays until the candidate delivers.
struct ParentFailover {
    var subscriptions = Subscriptions()
    var coldBackups = ColdBackups()
    var failback = SiteFailback()

    // MARK: Timeouts

    /// When the parent or the candidate of `stripe` times out.
    @inline(__always)
    static func deadline(of stripe: Int, in state: borrowing TreeNodeState) -> Instant? {
        // Field by field, since a copy of the stripe would retain its arrays.
        let candidateDeadline = state.stripes[stripe].candidateDeadline
        if state.stripes[stripe].parent < 0 { return candidateDeadline }
        if candidateDeadline != nil, !state.stripes[stripe].isInPlannedMove { return candidateDeadline }
        let isParked = state.stripes[stripe].isParked
        return earliest(
            candidateDeadline,
            state.stripes[stripe].liveness.deadline(isParked: isParked, state.configuration))
    }

    mutating func advance(_ stripe: Int, in state: inout TreeNodeState) {
        let (now, limit) = (state.now, state.configuration.silenceLimit)
        guard let deadline = Self.deadline(of: stripe, in: state), deadline <= now else { return }
        if let due = state.stripes[stripe].candidateDeadline, due <= now {
            noteCandidateTimeout(stripe, in: &state)
        } else if !state.stripes[stripe].liveness.extendAfterStall(deadline, limit: limit, now: now) {
            noteSilence(stripe, in: &state)
        }
    }

    private mutating func noteCandidateTimeout(_ stripe: Int, in state: inout TreeNodeState) {
        if state.stripes[stripe].isInPlannedMove { return cancelPlannedMove(stripe, in: &state) }
        let isServed = state.stripes[stripe].parent >= 0 && state.stripes[stripe].starvingSince == nil
        subscriptions.cancelCandidate(of: stripe, in: &state)
        if isServed, state.stripes[stripe].moveReason == nil { return }
        while let offer = coldBackups.next(for: stripe, in: &state) {
            if let link = subscriptions.open(offer, in: &state) { return activate(link, stripe, in: &state) }
        }
        tryNextBackup(stripe, reason: state.stripes[stripe].moveReason ?? .silence, in: &state)
    }

    /// The parent of `stripe` has failed. The candidate of a planned move replaces it if it has accepted; else a backup.
    mutating func noteSilence(_ stripe: Int, in state: inout TreeNodeState) {
        let candidate = state.stripes[stripe].candidate
        guard candidate < 0 || state.stripes[stripe].isInPlannedMove else { return }
        state.tally.silenceCount += 1
        if state.stripes[stripe].outage == nil {
            state.stripes[stripe].outage = (state.stripes[stripe].liveness.heardAt, state.now)
            // In a mass failure, the coordinator must know before all backups have timed out.
            state.outbox.reportMove(of: stripe, from: state.parent(of: stripe), to: .none, reason: .silence)
        }
        state.stripes[stripe].liveness.forgetStarvation()
        let movesInside = Self.movesInside(stripe, in: state)
        guard candidate >= 0, movesInside || state.links[candidate]?.up?.accepted.has(stripe) == true else {
            return tryNextBackup(stripe, reason: .silence, in: &state)
        }
        state.stripes[stripe].moveReason = .silence
        state.stripes[stripe].beginStarvation(now: state.now)
        if movesInside { return }
        state.stripes[stripe].candidateDeadline = state.now + Self.timeout(of: candidate, in: state)
    }

    /// True while the coordinator moves an entry into its site. Whatever the old parent does, that move goes on.
    private static func movesInside(_ stripe: Int, in state: borrowing TreeNodeState) -> Bool {
        let candidate = state.stripes[stripe].candidate
        return state.isInSite(candidate) && !state.isInSite(state.stripes[stripe].parent)
            && !state.stripes[stripe].backups.warm.contains(candidate)
    }

    /// The parent of `stripe` works again, so no backup is needed.
    mutating func noteRecovery(_ stripe: Int, in state: inout TreeNodeState) {
        state.stripes[stripe].endStarvation()
        state.stripes[stripe].outage = nil
        guard state.stripes[stripe].moveReason == .silence else { return }
        if !Self.movesInside(stripe, in: state) { subscriptions.cancelCandidate(of: stripe, in: &state) }
        state.stripes[stripe].moveReason = nil
        state.stripes[stripe].backups.rewindWarm()
    }

    // MARK: Backups

    /// Activates the next backup. When all have failed, asks the coordinator for a parent and starts over after a pause.
    mutating func tryNextBackup(_ stripe: Int, reason: MovedMessage.Reason, in state: inout TreeNodeState) {
        state.stripes[stripe].moveReason = reason
        subscriptions.cancelCandidate(of: stripe, in: &state)
        if reason != .handover { state.stripes[stripe].beginStarvation(now: state.now) }
        while let backup = state.stripes[stripe].backups.nextWarm() {
            guard backup != state.stripes[stripe].parent, state.links[backup]?.up != nil,
                state.links[backup]?.down?.stripes.has(stripe) != true
            else { continue }
            return activate(backup, stripe, in: &state)
        }
        if coldBackups.isNeeded(for: stripe, in: state) {
            // By the timer, since a new link could reuse a number that the driver still holds.
            state.stripes[stripe].candidateDeadline = state.now
            return
        }
        state.stripes[stripe].backups.rewindWarm()
        state.stripes[stripe].backups.rewindCold()
        state.stripes[stripe].candidateDeadline = state.now + state.configuration.starvingInterval
        let message = StarvingMessage(stripes: StripeSet(stripe), parent: state.parent(of: stripe))
        state.outbox.report(.starving(message))
    }

    private mutating func activate(_ backup: Int, _ stripe: Int, in state: inout TreeNodeState) {
        state.stripes[stripe].setCandidate(backup, until: state.now + Self.timeout(of: backup, in: state))
        subscriptions.request(stripe, from: backup, in: &state)
    }

    /// How long an activated backup may take to answer.
    private static func timeout(of link: Int, in state: borrowing TreeNodeState) -> Nanoseconds {
        let trip = Nanoseconds.microseconds(Int64(state.links[link]?.roundTripMicroseconds ?? 0))
        if trip == .zero { return state.configuration.activationTimeout * 3 / 2 }
        return max(state.configuration.activationTimeout / 2, trip * 3 / 2 + .milliseconds(40))
    }

    /// Closes `link`, and starts a failover on the stripes that it fed.
    mutating func drop(_ link: Int, in state: inout TreeNodeState) {
        let orphaned = subscriptions.close(link, in: &state)
        if state.end.hasEnded { return }
        for stripe in state.stripes.indices where orphaned.has(stripe) {
            if state.stripes[stripe].candidate < 0, state.stripes[stripe].candidateDeadline == nil {
                tryNextBackup(stripe, reason: .silence, in: &state)
            }
        }
    }

    /// Drops a link that has timed out. If it was a backup, another is requested from the coordinator.
    mutating func noteTimeout(of link: Int, in state: inout TreeNodeState) {
        var lost = StripeSet()
        var firstParent = -1
        for stripe in state.stripes.indices {
            let parent = state.stripes[stripe].parent
            if state.stripes[stripe].backups.warm.contains(link), parent >= 0, parent != link {
                if firstParent < 0 { firstParent = parent }
                if parent == firstParent { lost.insert(StripeSet(stripe)) }
            }
            if state.stripes[stripe].candidate == link,
                parent < 0 || state.stripes[stripe].starvingSince != nil
            {
                state.stripes[stripe].candidateDeadline = state.now
            }
        }
        if let from = state.links.member(of: link), let to = state.links.member(of: firstParent) {
            state.outbox.report(.moved(MovedMessage(stripes: lost, from: from, to: to, reason: .silence)))
        }
        drop(link, in: &state)
    }

    /// Replaces a neighbour that sends forged packets; false if it feeds no stripe. It stays the parent until another
    /// delivers, since its authentic packets are better than none.
    mutating func distrust(_ link: Int, in state: inout TreeNodeState) -> Bool {
        var isFeeding = false
        for stripe in state.stripes.indices {
            let candidate = state.stripes[stripe].candidate
            guard candidate == link || state.stripes[stripe].parent == link else { continue }
            isFeeding = true
            if candidate >= 0, candidate != link { continue }
            // In a handover, packets of the old parent do not cancel the move.
            tryNextBackup(stripe, reason: .handover, in: &state)
            // A move for silence is a complaint. Without a backup, `starving` has just been one.
            state.stripes[stripe].moveReason = state.stripes[stripe].candidate >= 0 ? .silence : nil
        }
        return isFeeding
    }

    // MARK: The end of a move

    /// The candidate of `stripe` has refused, or would form a loop.
    mutating func rejectCandidate(_ stripe: Int, reason: MovedMessage.Reason, in state: inout TreeNodeState) {
        if state.stripes[stripe].isInPlannedMove { return cancelPlannedMove(stripe, in: &state) }
        tryNextBackup(stripe, reason: state.stripes[stripe].moveReason ?? reason, in: &state)
    }

    /// Keeps the old parent, and reports that so that the coordinator assigns another.
    private mutating func cancelPlannedMove(_ stripe: Int, in state: inout TreeNodeState) {
        let candidate = state.links.member(of: state.stripes[stripe].candidate) ?? .none
        subscriptions.cancelCandidate(of: stripe, in: &state)
        guard candidate != .none else { return }
        state.outbox.reportMove(of: stripe, from: candidate, to: state.parent(of: stripe), reason: .refused)
    }

    /// The candidate of `stripe` delivers, and becomes the parent.
    mutating func completeMove(_ stripe: Int, in state: inout TreeNodeState) {
        let (old, new) = (state.stripes[stripe].parent, state.stripes[stripe].candidate)
        let (from, reason) = (state.parent(of: stripe), state.stripes[stripe].moveReason)
        let wasStarving = state.stripes[stripe].starvingSince != nil
        let wasEntry = old >= 0 && !state.isInSite(old)
        state.stripes[stripe].promoteCandidate(now: state.now)
        state.tally.moveCount += 1
        if reason != nil, !state.isInSite(new) { failback.noteEntry(now: state.now) }
        if old >= 0, old != new {
            let isBackup = state.stripes[stripe].backups.warm.contains(old)
            subscriptions.leave(StripeSet(stripe), on: old, keepsSlot: isBackup, in: &state)
            subscriptions.closeIfUnused(old, in: &state)
        }
        if let reason {
            state.outbox.reportMove(of: stripe, from: from, to: state.parent(of: stripe), reason: reason)
        } else if wasStarving || wasEntry, state.membership.sharesUplink {
            // The coordinator must know at once which entry receives, and which feed it may stop.
            state.outbox.reportMove(of: stripe, from: from, to: state.parent(of: stripe), reason: .handover)
        }
        if state.stripes[stripe].ancestry.adoptCandidate() { ChildKeepalives.sendPath(stripe, in: &state) }
        state.outbox.post(.parentChanged(stripe: stripe, link: new))
        guard let (start, detectedAt) = state.stripes[stripe].outage.take() else { return }
        state.outbox.post(
            .parentReplaced(
                stripe: stripe, noticedAfter: detectedAt - start, replacedAfter: state.now - start))
    }
}
