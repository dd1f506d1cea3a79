import FreshetCore
import FreshetWire

/// Applies the coordinator's choice of parents and warm backups. Moves are make-before-break.
enum Assignments {
    static func apply(
        _ message: AssignMessage, _ subscriptions: inout Subscriptions, in state: inout TreeNodeState
    ) {
        guard !state.membership.isLeaving else { return }
        if state.position.epoch == 0 {
            guard let offer = message.offers.first else { return }
            StreamTracking.follow(offer.admissionToken.epoch, in: &state)
        }
        state.membership.sharesUplink = message.sharesUplink
        state.membership.avoidsGroup = message.avoidsGroup
        var parents = [Int](repeating: -1, count: state.stripes.count)
        var backups = [[Int]](repeating: [], count: state.stripes.count)
        for offer in message.offers {
            guard let link = subscriptions.open(offer, in: &state) else { continue }
            for stripe in state.stripes.indices {
                if offer.admissionToken.stripes.has(stripe) { parents[stripe] = link }
                if offer.admissionToken.backupStripes.has(stripe) { backups[stripe].append(link) }
            }
        }
        let fromKeyframe = message.fromSequence == nil && state.received.window.highest == nil
        subscriptions.isBatching = true
        for stripe in state.stripes.indices where message.stripes.has(stripe) {
            state.stripes[stripe].backups.assign(backups[stripe])
            move(stripe, to: parents[stripe], fromKeyframe: fromKeyframe, &subscriptions, in: &state)
        }
        subscriptions.isBatching = false
        for link in state.links.indices { subscriptions.closeIfUnused(link, in: &state) }
        for offer in message.offers {
            guard let link = state.links.link(to: offer) else { continue }
            if state.links[link]?.up?.hasNewRequest == true {
                subscriptions.sendRequest(on: link, in: &state)
            }
        }
    }

    private static func move(
        _ stripe: Int, to link: Int, fromKeyframe: Bool, _ subscriptions: inout Subscriptions,
        in state: inout TreeNodeState
    ) {
        let isStarving = state.stripes[stripe].starvingSince != nil
        if link < 0 || link == state.stripes[stripe].parent {
            if !isStarving {
                subscriptions.cancelCandidate(of: stripe, in: &state)
                // A stripe is not parked while it has a reason to move.
                state.stripes[stripe].moveReason = nil
            }
            // If the parent has stopped the stripe, it would otherwise go back to where the first request began.
            if isStarving, link >= 0, !state.stripes[stripe].isParked {
                subscriptions.request(stripe, from: link, in: &state)
            }
            return
        }
        let candidate = state.stripes[stripe].candidate
        // A failover to a warm backup is not interrupted, unless it would bring a second copy into the site.
        let savesCopy = state.isInSite(link) && !state.isInSite(candidate)
        if isStarving, !savesCopy, state.stripes[stripe].backups.warm.contains(candidate) { return }
        state.stripes[stripe].moveReason = nil
        if candidate != link { subscriptions.cancelCandidate(of: stripe, in: &state) }
        // The offered parent may have failed too, so a starving member does not wait long.
        let timeout = state.configuration.activationTimeout * (isStarving ? 3 : 8) / 2
        // In a site, backups change often. That must not prolong the wait for a parent that cannot be reached.
        let isWaiting = candidate == link && state.isInSite(link) && state.stripes[stripe].parent < 0
        if !isWaiting { state.stripes[stripe].setCandidate(link, until: state.now + timeout) }
        subscriptions.request(stripe, from: link, fromKeyframe: fromKeyframe, in: &state)
    }
}
