import FreshetCore
import FreshetWire

/// Joining and leaving: who a member is to its coordinator, and whether it is still in the tree.
struct TreeMembership {
    /// `.none` before the welcome.
    private(set) var member = MemberID.none
    /// The current key period of admission tokens.
    private(set) var keyPeriod: UInt32 = 0
    private(set) var admissionKey = SipKey(low: 0, high: 0)
    /// While the member leaves: when it stops forwarding at the latest.
    private(set) var leaveDeadline: Instant?
    private(set) var hasLeft = false
    var coordinatorHeardAt = Instant.zero
    var routers: [String] = []
    /// Other members are behind the same uplink.
    var sharesUplink = false
    /// The entry of its site takes the stream from the tree, so the source's group would be a second copy.
    var avoidsGroup = false

    var isAdmitted: Bool { member != .none }
    /// Stays true after the member has left.
    var isLeaving: Bool { leaveDeadline != nil || hasLeft }
    var credential: MemberCredential? {
        isAdmitted ? MemberCredential(member: member, key: admissionKey) : nil
    }

    /// Completes the configured `join`. A member that comes back adds its proof and its `positions`.
    func join(_ configured: JoinMessage, epoch: UInt32, positions: [StripeReport]) -> JoinMessage {
        var join = configured
        if !routers.isEmpty { join.routers = routers }
        guard let credential else { return join }
        credential.prove(in: &join)
        join.stripeReports = positions
        // A viewer of one stream does not wait for the next.
        if join.role != .source { join.epoch = epoch }
        return join
    }

    mutating func note(_ welcome: WelcomeMessage) {
        (member, keyPeriod, admissionKey) = (welcome.member, welcome.keyPeriod, welcome.admissionKey)
    }

    mutating func note(_ message: StreamStateMessage) {
        if message.keyPeriod != 0 { keyPeriod = message.keyPeriod }
    }

    mutating func beginLeaving(until deadline: Instant) { leaveDeadline = deadline }

    /// True once: when a leaving member has no more children, or its time is up.
    mutating func finishLeaving(hasChildren: Bool, now: Instant) -> Bool {
        guard let deadline = leaveDeadline, !hasChildren || deadline <= now else { return false }
        (leaveDeadline, hasLeft) = (nil, true)
        return true
    }
}
