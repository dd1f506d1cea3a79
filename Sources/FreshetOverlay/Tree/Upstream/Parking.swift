import FreshetCore
import FreshetWire

/// The parking state of one stripe.
struct ParkedParent {
    /// The parked link, or -1.
    fileprivate(set) var link = -1
    fileprivate var pongsSincePath = 0
    /// PARK has no answer, so it is repeated while the parent sends packets.
    fileprivate var needsPark = false

    mutating func notePacket() { needsPark = true }
    mutating func notePath() { pongsSincePath = 0 }
    mutating func unpark(_ link: Int) { if link == self.link { self.link = -1 } }
}

/// Parking: while multicast delivers a stripe, its parent sends only retransmissions. The link and the slot stay, so the
/// tree can carry everybody if multicast fails everywhere at once. PINGs replace the parent's keepalives.
enum Parking {
    /// A PATH follows each PONG while the child has a slot. After five without one, the slot counts as lost.
    private static let pongLimit = 6

    /// Parks the parents of `stripes`, except during a failover, and activates those of all other stripes.
    static func set(_ stripes: StripeSet, _ subscriptions: inout Subscriptions, in state: inout TreeNodeState)
    {
        var activated = StripeSet()
        for stripe in 0..<state.stripeCount where stripes.has(stripe) != state.stripes[stripe].isParked {
            if stripes.has(stripe) { park(stripe, in: &state) } else { activated.insert(StripeSet(stripe)) }
        }
        if !activated.isEmpty { activate(activated, &subscriptions, in: &state) }
    }

    private static func park(_ stripe: Int, in state: inout TreeNodeState) {
        let link = state.stripes[stripe].parent
        // A stripe whose slot is lost stays active until it has one again.
        guard state.stripes[stripe].parking.pongsSincePath < pongLimit else { return }
        guard link >= 0, state.stripes[stripe].moveReason == nil, state.stripes[stripe].starvingSince == nil,
            state.links[link]?.up?.phase == .open
        else { return }
        state.stripes[stripe].endStarvation()
        state.stripes[stripe].parking.link = link
        state.stripes[stripe].parking.needsPark = true
        state.links.entries[link]?.up?.withdraw(StripeSet(stripe))
        sendPark(on: link, in: &state)
        state.checkLinks(by: state.now + state.configuration.parkedPingInterval)
    }

    /// Sends a PARK for the stripes that need one.
    static func sendPark(on link: Int, in state: inout TreeNodeState) {
        var stripes = StripeSet()
        for stripe in state.stripes.indices where state.stripes[stripe].parking.link == link {
            if state.stripes[stripe].parking.needsPark { stripes.insert(StripeSet(stripe)) }
            state.stripes[stripe].parking.needsPark = false
        }
        guard !stripes.isEmpty, let token = state.links[link]?.up?.token else { return }
        state.send(.park(token: token, stripes: stripes), on: link)
    }

    private static func activate(
        _ stripes: StripeSet, _ subscriptions: inout Subscriptions, in state: inout TreeNodeState
    ) {
        subscriptions.isBatching = true
        for stripe in 0..<state.stripeCount where stripes.has(stripe) {
            let link = state.stripes[stripe].parent
            let roundTrip = state.links.roundTrip(of: link) ?? state.configuration.silenceLimit
            state.stripes[stripe].parking.link = -1
            state.stripes[stripe].liveness.noteActivation(roundTrip: roundTrip, now: state.now)
            state.links.entries[link]?.up?.forgetAcceptance(of: stripe)
            subscriptions.request(stripe, from: link, in: &state)
        }
        subscriptions.isBatching = false
        for link in state.links.indices where state.links[link]?.up?.hasNewRequest == true {
            // Twice, since the retry of a lost ACTIVATE would come after the parent's timeout.
            for _ in 0..<2 { subscriptions.sendRequest(on: link, in: &state) }
        }
    }

    /// Any message shows that a parked parent is alive. One that has given the slot away is asked for it again, and
    /// counts as silent until it sends a PATH.
    static func note(
        _ message: LinkMessage, from link: Int, _ failover: inout ParentFailover,
        in state: inout TreeNodeState
    ) {
        for stripe in 0..<state.stripeCount where state.stripes[stripe].parking.link == link {
            if case .pong = message {
                state.stripes[stripe].parking.pongsSincePath += 1
                if state.stripes[stripe].parking.pongsSincePath == pongLimit {
                    activate(StripeSet(stripe), &failover.subscriptions, in: &state)
                }
            }
            guard state.stripes[stripe].parking.pongsSincePath < pongLimit else { continue }
            state.stripes[stripe].liveness.noteAlive(now: state.now)
            if state.stripes[stripe].moveReason == .silence { failover.noteRecovery(stripe, in: &state) }
        }
    }
}
