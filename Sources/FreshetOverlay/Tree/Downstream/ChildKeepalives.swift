import FreshetCore
import FreshetWire

/// Sends children a keepalive (PULSE) while a stripe is idle, and their path from the source (PATH).
enum ChildKeepalives {
    @inline(__always)
    static func deadline(of stripe: Int, in state: borrowing TreeNodeState) -> Instant? {
        if state.stripes[stripe].children.isEmpty { return nil }
        return state.stripes[stripe].forwardedAt + state.configuration.keepaliveInterval
    }

    /// Sends keepalives on all stripes, idle or not.
    static func sendAll(in state: inout TreeNodeState) {
        for stripe in state.stripes.indices { state.stripes[stripe].forwardedAt = .zero }
        sendDue(in: &state)
    }

    static func sendDue(in state: inout TreeNodeState) {
        var (due, starving, paths) = (StripeSet(), StripeSet(), StripeSet())
        var level: Int64 = 0
        let (now, timeout) = (state.now, state.configuration.silenceLimit)
        for stripe in state.stripes.indices {
            guard let deadline = deadline(of: stripe, in: state), deadline <= now else { continue }
            due.insert(StripeSet(stripe))
            state.stripes[stripe].forwardedAt = now
            if state.isSource { continue }
            let parent = state.stripes[stripe].liveness
            // Members in a loop keep each other alive. Only a PATH reveals that, so it is repeated while no media comes.
            if now - (parent.packetAt ?? .zero) >= timeout,
                state.stripes[stripe].ancestry.takeRepeat(every: state.configuration.pathInterval, now: now)
            {
                paths.insert(StripeSet(stripe))
            }
            let silence = state.stripes[stripe].isParked ? .zero : now - parent.heardAt
            if state.stripes[stripe].isStarving || silence >= timeout / 2 {
                starving.insert(StripeSet(stripe))
            }
            if parent.starvingSince != nil { level = max(level, parent.starvingLevel + 1) }
        }
        if due.isEmpty { return }
        for link in state.links.indices {
            guard let down = state.links[link]?.down, !down.fed.isDisjoint(with: due) else { continue }
            sendPaths(paths.intersection(down.stripes), on: link, in: &state)
            let keepalive = Keepalive(
                stripes: down.fed, starvingStripes: starving.intersection(down.fed),
                starvingLevel: UInt8(clamping: level), highestSequence: state.advertisedSequence)
            state.send(.keepalive(token: down.token, keepalive), on: link)
        }
    }

    /// Sends a PATH to every child of `stripe`.
    static func sendPath(_ stripe: Int, in state: inout TreeNodeState) {
        for child in state.stripes[stripe].children {
            sendPaths(StripeSet(stripe), on: Int(child), in: &state)
        }
    }

    static func sendPaths(_ stripes: StripeSet, on link: Int, in state: inout TreeNodeState) {
        for stripe in state.stripes.indices where stripes.has(stripe) {
            guard let token = state.links[link]?.down?.token else { return }
            let path = state.stripes[stripe].ancestry.message(stripe: stripe, member: state.membership.member)
            state.send(.path(token: token, path), on: link)
        }
    }
}
