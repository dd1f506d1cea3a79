import FreshetCore
import FreshetWire

/// A paced replay can leave one stripe seconds behind the others, so that all its packets come too late. Its parent is
/// then asked for the live stream.
struct LaggingStripes {
    /// The stream's newest packet at the last check.
    private var lastCheck: (epoch: UInt32, newest: Int64, time: Instant)?

    /// Skips the rest of the history on the stripes that have not reached the packet of the last check in time.
    mutating func check(_ subscriptions: inout Subscriptions, in state: inout TreeNodeState) {
        guard let limit = state.configuration.lagLimit, let newest = state.received.window.highest else {
            return
        }
        if let lastCheck, state.now - lastCheck.time < limit { return }
        defer { lastCheck = (state.position.epoch, newest, state.now) }
        guard let lastCheck, lastCheck.epoch == state.position.epoch else { return }
        for stripe in 0..<state.stripeCount where Self.lags(stripe, behind: lastCheck.newest, in: state) {
            Self.skip(stripe, to: newest &+ 1, &subscriptions, in: &state)
        }
    }

    private static func lags(_ index: Int, behind sequence: Int64, in state: borrowing TreeNodeState) -> Bool
    {
        let stripe = state.stripes[index]
        guard let highest = stripe.reception.highest, stripe.candidate < 0, !stripe.isStarving,
            !stripe.isParked
        else { return false }
        return sequence &- highest > Int64(4 * state.stripeCount)
    }

    private static func skip(
        _ stripe: Int, to sequence: Int64, _ subscriptions: inout Subscriptions, in state: inout TreeNodeState
    ) {
        let link = state.stripes[stripe].parent
        guard let token = state.links[checking: link]?.up?.token else { return }
        // A parent takes a new start only for a stripe that it is not sending. Unlike LEAVE, PARK keeps the slot.
        state.send(.park(token: token, stripes: StripeSet(stripe)), on: link)
        state.links.entries[link]?.up?.forgetAcceptance(of: stripe)
        subscriptions.isBatching = true
        subscriptions.request(stripe, from: link, in: &state)
        subscriptions.isBatching = false
        state.links.entries[link]?.up?.skip(to: sequence)
        subscriptions.sendRequest(on: link, in: &state)
    }
}
