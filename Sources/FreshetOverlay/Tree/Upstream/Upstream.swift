import FreshetCore
import FreshetWire

/// The child's side of the link protocol: takes what parents and backups send, and keeps their links alive.
struct Upstream {
    var failover = ParentFailover()
    private var laggingStripes = LaggingStripes()
    var subscriptions: Subscriptions {
        @inline(__always) _read { yield failover.subscriptions }
        @inline(__always) _modify { yield &failover.subscriptions }
    }

    @inline(__always)
    mutating func notePacket(_ sequence: Int64, stripe: Int, from link: Int, in state: inout TreeNodeState) {
        state.stripes[stripe].noteArrival(from: link, now: state.now)
        if link == state.stripes[stripe].parent {
            if state.stripes[stripe].isStarving { failover.noteRecovery(stripe, in: &state) }
        } else if link == state.stripes[stripe].candidate {
            if let end = state.stripes[stripe].candidateHistoryEnd, sequence <= end { return }
            failover.completeMove(stripe, in: &state)
        }
    }

    /// Takes the coordinator's choice of parents and warm backups.
    mutating func apply(_ assignment: AssignMessage, in state: inout TreeNodeState) {
        failover.failback.note(assignment)
        Assignments.apply(assignment, &failover.subscriptions, in: &state)
    }

    /// Takes a message with the token of the parent on `link`; false if parents send no such message. `ssrc` is the epoch
    /// of its sequence numbers.
    mutating func receive(
        _ message: LinkMessage, ssrc: UInt32, on link: Int, _ location: inout CoordinateEstimate,
        in state: inout TreeNodeState
    ) -> Bool {
        Parking.note(message, from: link, &failover, in: &state)
        switch message {
        case .accept(_, var acceptance):
            if ssrc != state.position.epoch { acceptance.highestSequence = 0 }
            note(acceptance, on: link, in: &state)
        case .keepalive(_, var keepalive):
            if ssrc != state.position.epoch { keepalive.highestSequence = 0 }
            note(keepalive, on: link, in: &state)
        case .refuse(_, let refusal): note(refusal, on: link, in: &state)
        case .path(_, let path): note(path, on: link, in: &state)
        case .pong(_, let stamp, let coordinate): location.notePong(stamp, coordinate, on: link, in: &state)
        case .handover(_, let stripes, _):
            for stripe in state.stripes.indices where stripes.has(stripe) {
                guard state.stripes[stripe].parent == link, state.stripes[stripe].candidate < 0 else {
                    continue
                }
                failover.tryNextBackup(stripe, reason: .handover, in: &state)
            }
        default: return false
        }
        return true
    }

    // MARK: The handshake

    func noteCookie(_ cookie: UInt64, nonce: UInt64, on link: Int, in state: inout TreeNodeState) {
        guard state.links.entries[link]?.up?.noteCookie(cookie, nonce: nonce, now: state.now) == true else {
            return state.reject()
        }
        // The candidate is alive, so it gets more time.
        for stripe in state.stripes.indices where state.stripes[stripe].candidate == link {
            state.stripes[stripe].candidateDeadline = state.now + state.configuration.activationTimeout * 3
        }
        subscriptions.sendRequest(on: link, in: &state)
    }

    private mutating func note(_ acceptance: Acceptance, on link: Int, in state: inout TreeNodeState) {
        let now = state.now
        guard state.links.entries[link]?.up?.note(acceptance, now: now) == true else { return }
        StreamTracking.noteHighest(acceptance.highestSequence, isFromParent: true, in: &state)
        if state.links[link]?.roundTripMicroseconds == 0 {
            // The first RTT is measured at once.
            state.links.entries[link]?.up?.pingedAt = now - state.configuration.pingInterval
            state.linkDeadline = now
        }
        for stripe in state.stripes.indices where acceptance.stripes.has(stripe) {
            if state.stripes[stripe].candidate == link {
                state.stripes[stripe].candidateHistoryEnd =
                    acceptance.starvingStripes.has(stripe) ? acceptance.highestSequence : nil
                state.stripes[stripe].candidateDeadline = now + state.configuration.activationTimeout * 2
            } else if state.stripes[stripe].parent != link {
                // The request was withdrawn meanwhile.
                subscriptions.leave(StripeSet(stripe), on: link, keepsSlot: true, in: &state)
            }
        }
    }

    private mutating func note(_ refusal: Refusal, on link: Int, in state: inout TreeNodeState) {
        guard let up = state.links[link]?.up, up.nonce == refusal.nonce else { return }
        switch refusal.reason {
        case .cookie:
            state.links.entries[link]?.up?.restartHandshake()
            return subscriptions.sendRequest(on: link, in: &state)
        case .full where up.tryCount < 3 * state.configuration.retryLimit:
            // In a planned move the slot is about to be free, since its holder is moving too.
            let isUrgent = state.stripes.enumerated().contains { index, stripe in
                stripe.candidate == link && refusal.stripes.has(index)
                    && (stripe.moveReason != nil || stripe.parent < 0)
            }
            if isUrgent { break }
            let retry = state.now + state.configuration.retryInterval
            state.links.entries[link]?.up?.retryDeadline = retry
            return state.checkLinks(by: retry)
        case .loop: state.tally.loopCount += 1
        default: break
        }
        state.links.entries[link]?.up?.noteRefused(refusal.stripes)
        for stripe in state.stripes.indices where refusal.stripes.has(stripe) {
            if state.stripes[stripe].candidate == link {
                failover.rejectCandidate(stripe, reason: .refused, in: &state)
            } else if state.stripes[stripe].parent == link {
                failover.tryNextBackup(stripe, reason: .refused, in: &state)
            }
        }
        if refusal.reason != .full, refusal.reason != .loop { failover.drop(link, in: &state) }
    }

    // MARK: Paths and keepalives

    private mutating func note(_ path: StripePath, on link: Int, in state: inout TreeNodeState) {
        let stripe = Int(path.stripe)
        guard state.stripes.indices.contains(stripe) else { return }
        let isParent = state.stripes[stripe].parent == link
        guard isParent || state.stripes[stripe].candidate == link else {
            // A former parent that is still a backup has missed every LEAVE, and would send and hold the slot for good.
            if state.links[link]?.up?.wanted.has(stripe) == false {
                subscriptions.leave(StripeSet(stripe), on: link, keepsSlot: true, in: &state)
            }
            return
        }
        let isLoop =
            path.ancestors.contains(state.membership.member)
            || !isParent && Self.hasChild(on: path, in: state)
        if isLoop || path.ancestors.isFull {
            state.tally.loopCount += 1
            subscriptions.leave(StripeSet(stripe), on: link, keepsSlot: true, in: &state)
            guard isParent else { return failover.rejectCandidate(stripe, reason: .loop, in: &state) }
            failover.tryNextBackup(stripe, reason: .loop, in: &state)
        } else if isParent {
            state.stripes[stripe].parking.notePath()
            if state.stripes[stripe].ancestry.update(path) { ChildKeepalives.sendPath(stripe, in: &state) }
        } else {
            state.stripes[stripe].ancestry.ofCandidate = path
        }
    }

    /// A child can be on a candidate's path while both are moving.
    private static func hasChild(on path: StripePath, in state: borrowing TreeNodeState) -> Bool {
        state.stripes[Int(path.stripe)].children.contains {
            path.ancestors.contains(state.links[Int($0)]?.member ?? .none)
        }
    }

    private mutating func note(_ keepalive: Keepalive, on link: Int, in state: inout TreeNodeState) {
        state.links.entries[link]?.up?.heardAt = state.now
        StreamTracking.noteHighest(keepalive.highestSequence, isFromParent: true, in: &state)
        for stripe in state.stripes.indices {
            let (isSent, isStarving) = (keepalive.stripes.has(stripe), keepalive.starvingStripes.has(stripe))
            if state.stripes[stripe].candidate == link, isSent, !isStarving {
                failover.completeMove(stripe, in: &state)
            }
            guard state.stripes[stripe].parent == link, !state.stripes[stripe].isParked else { continue }
            if !isSent {
                // The parent has forgotten the stripe.
                guard state.links[link]?.up?.accepted.has(stripe) == true else { continue }
                state.links.entries[link]?.up?.forgetAcceptance(of: stripe)
                subscriptions.request(stripe, from: link, in: &state)
            } else if isStarving {
                state.stripes[stripe].liveness.noteAlive(now: state.now)
                state.stripes[stripe].liveness.noteStarving(
                    level: keepalive.starvingLevel, isInSite: state.isInSite(link), now: state.now)
            } else if !Self.isWithheld(stripe, keepalive, in: state) {
                state.stripes[stripe].liveness.noteAlive(now: state.now)
                if state.stripes[stripe].isStarving { failover.noteRecovery(stripe, in: &state) }
            }
        }
    }

    /// True if the parent sends no media although the stream goes on, as its keepalive or the other stripes show.
    private static func isWithheld(_ stripe: Int, _ keepalive: Keepalive, in state: borrowing TreeNodeState)
        -> Bool
    {
        guard let last = state.stripes[stripe].liveness.packetAt,
            state.now - last > state.configuration.silenceLimit,
            let highest = state.stripes[stripe].reception.highest
        else { return false }
        let known = max(keepalive.highestSequence, state.received.window.highest ?? highest)
        return known &- highest >= Int64(4 * state.stripeCount)
    }

    // MARK: Links

    /// Retries the request on `link`, sends a PING, or drops the link after a timeout.
    mutating func maintain(_ link: Int, pingInterval: Nanoseconds, in state: inout TreeNodeState) {
        guard let up = state.links[link]?.up else { return }
        let now = state.now
        if let retry = up.retryDeadline, retry <= now {
            if up.hasExceeded(retryLimit: state.configuration.retryLimit) {
                return failover.noteTimeout(of: link, in: &state)
            }
            subscriptions.sendRequest(on: link, in: &state)
        }
        if up.phase == .open {
            var (heardAt, interval) = (up.heardAt, pingInterval)
            for stripe in state.stripes.indices {
                if state.stripes[stripe].parent == link {
                    heardAt = max(heardAt, state.stripes[stripe].liveness.heardAt)
                }
                if state.stripes[stripe].parking.link == link {
                    interval = min(interval, state.configuration.parkedPingInterval)
                }
            }
            if heardAt + state.configuration.neighbourLimit <= now {
                return failover.noteTimeout(of: link, in: &state)
            }
            if up.pingedAt + interval <= now, let ping = state.links.entries[link]?.up?.nextPing(now: now) {
                Parking.sendPark(on: link, in: &state)
                state.send(ping, on: link)
                laggingStripes.check(&failover.subscriptions, in: &state)
                failover.failback.attempt(awayFrom: link, &failover.subscriptions, in: &state)
            }
            state.checkLinks(by: (state.links[link]?.up?.pingedAt ?? now) + interval)
        }
        state.checkLinks(by: state.links[link]?.up?.retryDeadline)
    }

    /// See ``TreeNode/repairLink(stripe:detour:)``.
    static func repairLink(stripe: Int, detour: Int, in state: borrowing TreeNodeState) -> Int? {
        guard state.stripes.indices.contains(stripe) else { return nil }
        let candidate = state.stripes[stripe].candidate
        let first =
            state.stripes[stripe].isStarving && candidate >= 0 ? candidate : state.stripes[stripe].parent
        if detour == 0, first >= 0 { return first }
        let backups = state.stripes[stripe].backups.warm
        for step in backups.indices {
            let backup = backups[(max(detour - 1, 0) + step) % backups.count]
            // What the whole site lacks, only its entry requests.
            if state.isInSite(first), !state.isInSite(backup) { continue }
            if backup != first, state.links[backup]?.up?.phase == .open { return backup }
        }
        return first >= 0 ? first : nil
    }
}
