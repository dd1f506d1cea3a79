import FreshetCore
import FreshetWire

/// Failover without the coordinator: when the warm backups have failed, the cold ones are tried in turn. They are not used
/// while the coordinator answers, since it knows where slots are free.
struct ColdBackups {
    var offers: [ParentOffer] = []

    /// True if a cold backup is the next to try for `stripe`.
    func isNeeded(for stripe: Int, in state: borrowing TreeNodeState) -> Bool {
        guard state.stripes[stripe].moveReason != nil, !state.membership.isLeaving,
            state.stripes[stripe].backups.isColdNext(coldCount: offers.count)
        else { return false }
        guard state.outbox.isConnected else { return true }
        // A host that has lost power closes no connection.
        guard let since = state.stripes[stripe].starvingSince else { return false }
        let silence = state.now - max(since, state.membership.coordinatorHeardAt)
        return silence >= state.configuration.coordinatorTimeout
    }

    /// The next offer to try. Skips those of other epochs, members that were tried already, and children.
    func next(for stripe: Int, in state: inout TreeNodeState) -> ParentOffer? {
        while isNeeded(for: stripe, in: state) {
            let offer = offers[state.stripes[stripe].backups.nextCold()]
            guard offer.admissionToken.epoch == state.position.epoch else { continue }
            guard let link = state.links.link(to: offer) else { return offer }
            if state.links[link]?.member == offer.member, state.stripes[stripe].parent != link,
                !state.stripes[stripe].backups.warm.contains(link),
                state.links[link]?.down?.stripes.has(stripe) != true
            {
                return offer
            }
        }
        return nil
    }
}
