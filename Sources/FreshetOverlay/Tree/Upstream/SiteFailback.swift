import FreshetCore
import FreshetWire

/// Without a coordinator, nobody merges the two entries of a site. So a member that has failed over to a parent outside
/// tries to return to a former parent or backup in its site. It stays unless that one delivers.
struct SiteFailback {
    private static let offerLimit = 4

    /// The last offers within the site, the next to try first.
    private var offers: [ParentOffer] = []
    /// When the member failed over to a parent outside; `nil` once the coordinator has answered.
    private var leftSiteAt: Instant?

    /// Takes an assignment.
    mutating func note(_ message: AssignMessage) {
        let inSite = message.offers.filter(\.isInSite)
        let older = offers.filter { offer in !inSite.contains { $0.member == offer.member } }
        offers = Array((inSite + older).prefix(Self.offerLimit))
        leftSiteAt = nil
    }

    /// The member has failed over to a parent outside its site.
    mutating func noteEntry(now: Instant) { leftSiteAt = leftSiteAt ?? now }

    /// Starts a planned move for the stripes that come by `link`, if that leads outside and the coordinator is away.
    mutating func attempt(
        awayFrom link: Int, _ subscriptions: inout Subscriptions, in state: inout TreeNodeState
    ) {
        guard let leftSiteAt, !offers.isEmpty, !state.isInSite(link), !state.membership.isLeaving else {
            return
        }
        let isUnanswered =
            state.membership.coordinatorHeardAt < leftSiteAt
            && state.now - leftSiteAt >= state.configuration.coordinatorTimeout
        guard !state.outbox.isConnected || isUnanswered else { return }
        let stripes = state.stripes.indices.filter {
            state.stripes[$0].parent == link && state.stripes[$0].candidate < 0
                && !state.stripes[$0].isStarving
        }
        if stripes.isEmpty { return }
        let offer = offers.removeFirst()
        offers.append(offer)
        guard offer.admissionToken.epoch == state.position.epoch,
            let inside = subscriptions.open(offer, in: &state)
        else { return }
        for stripe in stripes where offer.admissionToken.allowedStripes.has(stripe) {
            state.stripes[stripe].moveReason = nil
            state.stripes[stripe].setCandidate(
                inside, until: state.now + state.configuration.activationTimeout * 4)
            subscriptions.request(stripe, from: inside, in: &state)
        }
        subscriptions.closeIfUnused(inside, in: &state)
    }
}
