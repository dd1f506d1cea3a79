import FreshetCore
import FreshetWire

/// Parking: while multicast brings a stripe, its parent sends only retransmissions. The link and the child's slot stay, so
/// the tree can carry everybody if multicast fails everywhere at once. Pings take the place of the parent's pulses.
extension TreeNode {
    /// PONGs since the last PATH at which a parked slot counts as lost. The PATH of the last one may still come.
    private static let pathlessPongLimit = 6

    // MARK: The child

    /// Parks the parents of `wanted` as far as they are settled, and activates those of all other stripes.
    mutating func setParked(_ wanted: StripeSet, now: Instant) {
        self.now = now
        var activated = StripeSet()
        for stripe in 0..<stripeCount where wanted.has(stripe) != stripes[stripe].isParked {
            if wanted.has(stripe) { park(stripe) } else { activated.insert(StripeSet(stripe)) }
        }
        if !activated.isEmpty { activate(activated) }
    }

    /// True while the parent of `stripe` is parked.
    func isParked(_ stripe: Int) -> Bool { stripes.indices.contains(stripe) && stripes[stripe].isParked }

    /// True if `link` leads to a parked parent.
    func isParked(at link: Int) -> Bool { stripes.indices.contains { stripes[$0].parkedLink == link } }

    private mutating func park(_ stripe: Int) {
        let link = stripes[stripe].parent
        guard link >= 0, stripes[stripe].reason == nil, stripes[stripe].starvingSince == nil,
            links[link]?.up?.phase == .open
        else { return }
        calm(stripe)
        stripes[stripe].parkedLink = link
        stripes[stripe].hasParkedParentSent = true
        links[link]?.up?.wanted.remove(StripeSet(stripe))
        links[link]?.up?.accepted.remove(StripeSet(stripe))
        repeatPark(link)
        linkDeadline = earliest(linkDeadline, now + configuration.parkedPingInterval)
    }

    /// PARK has no answer, so it is repeated with each ping while the parent sends anything.
    mutating func repeatPark(_ link: Int) {
        var told = StripeSet()
        for stripe in stripes.indices
        where stripes[stripe].parkedLink == link && stripes[stripe].hasParkedParentSent {
            stripes[stripe].hasParkedParentSent = false
            told.insert(StripeSet(stripe))
        }
        guard !told.isEmpty, let token = links[link]?.up?.token, let address = links[link]?.address else {
            return
        }
        send(.park(token: token, stripes: told), to: address)
    }

    private mutating func activate(_ activated: StripeSet) {
        isGathering = true
        for stripe in 0..<stripeCount where activated.has(stripe) {
            let link = stripes[stripe].parent
            stripes[stripe].parkedLink = -1
            // The parent's silence counts from when its answer can be here.
            stripes[stripe].heard = now + (roundTrip(of: link) ?? configuration.silenceLimit) * 3 / 2
            stripes[stripe].packetAt = now
            links[link]?.up?.accepted.remove(StripeSet(stripe))
            want(stripe, from: link)
        }
        isGathering = false
        for link in links.indices where links[link]?.up?.mustAsk == true {
            // Twice: the retry of a lost ACTIVATE would come when the parent is already taken for silent.
            ask(link)
            ask(link)
        }
    }

    /// The parent on `link` has said something. That is all the sign of life that a parked one gives.
    ///
    /// Each PONG comes with a PATH for every stripe that the child has a slot for. If five do not, the parent has given
    /// the slot away. It is asked for it again, and counts as silent until it sends that PATH.
    mutating func noteParkedParent(_ link: Int, _ message: LinkMessage) {
        for stripe in 0..<stripeCount where stripes[stripe].parkedLink == link {
            if case .pong = message {
                stripes[stripe].pongsWithoutPath += 1
                if stripes[stripe].pongsWithoutPath == TreeNode.pathlessPongLimit {
                    activate(StripeSet(stripe))
                }
            }
            guard stripes[stripe].pongsWithoutPath < TreeNode.pathlessPongLimit else { continue }
            stripes[stripe].heard = now
            if stripes[stripe].reason == .silence { stay(stripe) }
        }
    }

    // MARK: The parent

    mutating func notePark(_ link: Int, _ parked: StripeSet) {
        links[link]?.down?.heard = now
        guard let stopped = links[link]?.down?.fed.intersection(parked), !stopped.isEmpty else { return }
        links[link]?.down?.parked.formUnion(stopped)
        events.append(.childrenChanged)
    }

    /// The stripes that the child on `link` has a slot for and has not parked.
    func stripesFed(to link: Int) -> StripeSet {
        links.indices.contains(link) ? links[link]?.down?.fed ?? [] : []
    }

    /// True if the child on `link` has parked a stripe.
    func hasParkedChild(at link: Int) -> Bool { links[link]?.down?.parked.isEmpty == false }
}
