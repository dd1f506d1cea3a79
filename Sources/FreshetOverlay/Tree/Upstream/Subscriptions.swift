import FreshetCore
import FreshetWire

/// Opens and closes links to parents and backups, and requests and leaves stripes on them.
struct Subscriptions {
    private var leaves = PendingLeaves()
    /// While set, requests wait so that each parent gets one for all stripes, and unused links stay open.
    var isBatching = false

    /// When a LEAVE is to be repeated.
    var deadline: Instant? { leaves.due }

    /// Opens the link to an offered parent, or renews its admission token.
    func open(_ offer: ParentOffer, in state: inout TreeNodeState) -> Int? {
        guard offer.member != state.membership.member, offer.admissionToken.parent == offer.member else {
            return nil
        }
        guard
            let link = state.links.link(to: offer) ?? state.openLink(to: offer.address, member: offer.member)
        else { return nil }
        state.setMember(offer.member, of: link)
        if let address = offer.inside { state.links.addPrivateAddress(address, to: link) }
        var up =
            state.links[link]?.up
            ?? UpLink(admissionToken: offer.admissionToken, random: &state.random, now: state.now)
        up.renew(offer.admissionToken)
        up.isInSite = offer.isInSite
        state.links.entries[link]?.up = up
        return link
    }

    /// Requests `stripe` from `link`, starting after the last packet received.
    mutating func request(
        _ stripe: Int, from link: Int, fromKeyframe: Bool = false, in state: inout TreeNodeState
    ) {
        guard state.links[link]?.up != nil, let address = state.links[link]?.address else { return }
        leaves.takeBack(StripeSet(stripe), from: address)
        // FEC has no history, and must not move the start of the other stripes back.
        let highest =
            stripe < state.stripeCount
            ? state.stripes[stripe].reception.highest : state.received.window.highest
        let resumes =
            state.received.window.highest == nil && state.position.epoch == state.configuration.join.epoch
        let resumption = resumes ? state.configuration.firstMissing : nil
        let start =
            highest.map { $0 &+ 1 }
            ?? resumption ?? state.received.startOfLateStripe(stripeCount: state.stripeCount, now: state.now)
        let isReady =
            state.links.entries[link]?.up?.want(
                stripe, from: start, fromKeyframe: fromKeyframe && resumption == nil) == true
        if isReady, !isBatching { sendRequest(on: link, in: &state) }
    }

    /// Sends the next message of the handshake, and schedules its retry.
    func sendRequest(on link: Int, in state: inout TreeNodeState) {
        if let start = Self.firstNeeded(from: link, in: state) {
            state.links.entries[link]?.up?.skip(to: start)
        }
        let interval = state.configuration.retryInterval
        guard let address = state.links[link]?.requestAddress,
            let request = state.links.entries[link]?.up?.nextRequest(retryInterval: interval, now: state.now)
        else { return }
        state.send(request, to: address)
        state.checkLinks(by: state.links[link]?.up?.retryDeadline)
    }

    /// Where a request to `link` starts at the earliest. One that is repeated, or renews an admission token, would
    /// otherwise make a parent that has stopped sending replay all its history.
    private static func firstNeeded(from link: Int, in state: borrowing TreeNodeState) -> Int64? {
        guard let wanted = state.links[link]?.up?.wanted, var last = state.received.window.highest else {
            return nil
        }
        // The member's link has no capacity for history, which would only load the uplink.
        if state.membership.sharesUplink, state.congestion.isCongested {
            return max(last, state.position.atParent ?? last) &+ 1
        }
        for stripe in 0..<state.stripeCount where wanted.has(stripe) {
            guard let highest = state.stripes[stripe].reception.highest else { return nil }
            last = min(last, highest)
        }
        return last &+ 1
    }

    mutating func leave(_ stripes: StripeSet, on link: Int, keepsSlot: Bool, in state: inout TreeNodeState) {
        guard let up = state.links[link]?.up, let address = state.links[link]?.address else { return }
        for stripe in state.stripes.indices where stripes.has(stripe) {
            state.stripes[stripe].parking.unpark(link)
        }
        state.links.entries[link]?.up?.withdraw(stripes)
        guard up.phase != .hello else { return }
        state.send(.leave(token: up.token, stripes: stripes, keepsSlot: keepsSlot), to: address)
        leaves.note(stripes, to: address, token: up.token, keepsSlot: keepsSlot, now: state.now)
    }

    mutating func repeatLeaves(now: Instant, in state: inout TreeNodeState) {
        while let leave = leaves.next(now: now) { state.send(leave.message, to: leave.address) }
    }

    /// Withdraws the request to the candidate of `stripe`.
    mutating func cancelCandidate(of stripe: Int, in state: inout TreeNodeState) {
        let candidate = state.stripes[stripe].candidate
        state.stripes[stripe].clearCandidate()
        guard candidate >= 0, candidate != state.stripes[stripe].parent else { return }
        leave(StripeSet(stripe), on: candidate, keepsSlot: true, in: &state)
        if !isBatching { closeIfUnused(candidate, in: &state) }
    }

    mutating func closeIfUnused(_ link: Int, in state: inout TreeNodeState) {
        if state.links[link]?.up != nil, !state.isUpstream(link) { close(link, in: &state) }
    }

    /// Ends the subscription on `link`. Returns the stripes that have lost their parent.
    @discardableResult
    mutating func close(_ link: Int, in state: inout TreeNodeState) -> StripeSet {
        var orphaned = StripeSet()
        for stripe in state.stripes.indices where state.stripes[stripe].remove(link) {
            orphaned.insert(StripeSet(stripe))
        }
        leave(StripeSet(first: StripeSet.countLimit), on: link, keepsSlot: false, in: &state)
        state.links.entries[link]?.up = nil
        state.links.closeIfIdle(link, &state.outbox)
        return orphaned
    }
}
