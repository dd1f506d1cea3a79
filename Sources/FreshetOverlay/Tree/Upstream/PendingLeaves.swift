import FreshetCore
import FreshetWire

/// LEAVE is not answered, and a lost one has the old parent send to nobody for seconds: it is sent three times.
struct PendingLeaves {
    private struct Leave {
        var address: PeerAddress
        var token: UInt32
        var stripes: StripeSet
        var keepsSlot: Bool
        var left: Int
        var due: Instant
    }

    /// How often it is repeated, and the time between two repetitions.
    static let repeatCount = 2
    static let interval = Nanoseconds.milliseconds(60)
    /// More at once are said once only.
    static let limit = 64

    private var pending: [Leave] = [] { didSet { due = pending.lazy.map(\.due).min() } }

    /// When one is to be said again; `nil` when none is.
    private(set) var due: Instant?

    /// `stripes` were left for the first time.
    mutating func note(
        _ stripes: StripeSet, to address: PeerAddress, token: UInt32, keepsSlot: Bool, now: Instant
    ) {
        if pending.count >= PendingLeaves.limit { return }
        pending.append(
            Leave(
                address: address, token: token, stripes: stripes, keepsSlot: keepsSlot,
                left: PendingLeaves.repeatCount, due: now + PendingLeaves.interval))
    }

    /// `stripes` are wanted of `address` after all: nothing more is said of them.
    mutating func takeBack(_ stripes: StripeSet, from address: PeerAddress) {
        for index in pending.indices where pending[index].address == address {
            pending[index].stripes.subtract(stripes)
        }
        pending.removeAll { $0.stripes.isEmpty }
    }

    /// One that is to be said again at `now`; `nil` when there is none.
    mutating func next(now: Instant) -> (message: LinkMessage, address: PeerAddress)? {
        guard due != nil, let index = pending.firstIndex(where: { $0.due <= now }) else { return nil }
        let leave = pending[index]
        pending[index].left -= 1
        pending[index].due = now + PendingLeaves.interval
        if leave.left <= 1 { pending.remove(at: index) }
        return (
            .leave(token: leave.token, stripes: leave.stripes, keepsSlot: leave.keepsSlot),
            leave.address
        )
    }
}
