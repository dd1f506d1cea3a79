import FreshetCore
import FreshetWire

/// A neighbour. It may be a parent on one stripe and a child on another; each direction has its own handshake and token.
struct TreeLink {
    var address: PeerAddress
    var member: MemberID
    /// Its address behind a shared NAT, until it has answered at one of the two.
    var privateAddress: PeerAddress?
    /// The neighbour as a parent or backup.
    var up: UpLink?
    /// The neighbour as a child.
    var down: DownLink?
    /// The smoothed RTT; 0 before the first sample.
    private(set) var roundTripMicroseconds: Int32 = 0
    private var leastSample = Int32.max
    private var sampleCount = 0

    /// The least RTT in microseconds; `nil` before the third sample.
    var leastRoundTrip: Int32? { sampleCount >= 3 ? leastSample : nil }

    init(address: PeerAddress, member: MemberID) {
        self.address = address
        self.member = member
    }

    var isIdle: Bool { up == nil && down == nil }

    /// Where the next request goes: to the private and the public address in turn.
    var requestAddress: PeerAddress { (up?.tryCount ?? 0) % 2 == 0 ? privateAddress ?? address : address }

    /// Returns the RTT sample in microseconds; `nil` unless `stamp` is that of the last PING.
    mutating func notePong(stamp: UInt64, now: Instant) -> Int32? {
        guard let elapsed = up?.notePong(stamp: stamp, now: now) else { return nil }
        let (sample, old) = (Int32(clamping: elapsed.count / 1_000), roundTripMicroseconds)
        roundTripMicroseconds = old == 0 ? sample : old + (sample - old) / 8
        leastSample = min(leastSample, sample)
        sampleCount += 1
        return sample
    }
}

/// The parent's side of a link.
struct DownLink {
    let token: UInt32
    /// The nonce of its requests, without which it ignores a refusal.
    let nonce: UInt64
    let admissionToken: AdmissionToken
    /// The stripes that the child has a slot for.
    var stripes: StripeSet = []
    /// Those of them that it gets by multicast, and is not sent.
    var parked: StripeSet = []
    /// The stripes for which the coordinator has given it another parent.
    var leaving: StripeSet = []
    /// The stripes that it got beyond the child limit.
    var borrowed: StripeSet = []
    /// The coordinator has removed it, so its slots may be taken at once.
    var isGone = false
    /// When the `leaving` stripes stop, because another child has their slots already.
    var stopDeadline: Instant?
    /// The stripes that the coordinator has taken away. A request that the child repeats does not start them again before
    /// the deadline, unless it has a new admission token.
    var revoked: (stripes: StripeSet, deadline: Instant) = ([], .zero)
    var heardAt: Instant
    var budget = ChildBudget()

    /// A child that subscribes again keeps the slots of its `former` subscription.
    init(token: UInt32, nonce: UInt64, admissionToken: AdmissionToken, former: DownLink?, now: Instant) {
        (self.token, self.nonce, self.admissionToken, heardAt) = (token, nonce, admissionToken, now)
        guard let former else { return }
        (stripes, parked, leaving) = (former.stripes, former.parked, former.leaving)
        (borrowed, stopDeadline) = (former.borrowed, former.stopDeadline)
        if admissionToken.serial == former.admissionToken.serial { revoked = former.revoked }
        // Only its budget gives a slow child its FEC stripe back.
        budget = former.budget
    }

    /// The stripes that are sent.
    var fed: StripeSet { stripes.subtracting(parked) }

    /// The stripes that a request does not start at `now`.
    func revokedStripes(at now: Instant) -> StripeSet { now < revoked.deadline ? revoked.stripes : [] }
}

extension AdmissionToken {
    /// The stripes that the child may request.
    var allowedStripes: StripeSet { stripes.union(backupStripes) }
}
