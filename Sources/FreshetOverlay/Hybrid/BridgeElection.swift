internal import FreshetCore
internal import FreshetWire

/// Elects one bridge among the volunteers of a LAN, and tells every member which one it is.
///
/// The bridge sends a notice every 100 ms. When three are missed, each volunteer claims the role, and one that hears no
/// better claim for 100 ms begins to send. The shallowest wins, because members may depend only on a bridge that is no
/// deeper in the tree than they are. A shallower volunteer that comes later takes over.
///
/// A notice is a lease. A member that has sent none for 300 ms, as after a freeze, has lost the role. It listens, and
/// then claims it like any other.
struct BridgeElection {
    /// Between two notices, and from a claim to the first packet.
    static let interval = Nanoseconds.milliseconds(100)
    /// A bridge or candidate is gone after so long without a notice.
    static let timeout = Nanoseconds.milliseconds(300)
    /// A member that may have missed notices listens so long before it claims: one interval, and a margin.
    private static let listenInterval = Nanoseconds.milliseconds(120)

    /// A notice, and when and from where it came.
    struct Heard {
        var notice: BridgeNotice
        var sender: PeerAddress
        var at: Instant
    }

    /// The other member that sends to the island.
    private(set) var bridge: Heard?
    /// What this member does; `nil` while it only listens.
    private(set) var state: BridgeNotice.State?
    /// Until then the other members count on this one's last notice.
    private(set) var leaseDeadline = Instant.zero
    /// The best other member that claims the role.
    private var candidate: Heard?
    /// When this member next speaks, or may first claim.
    private var speakDeadline: Instant

    /// A member that begins to listen at `now`.
    init(now: Instant) { speakDeadline = now + BridgeElection.timeout }

    /// Another member's notice came.
    mutating func hear(_ notice: BridgeNotice, from sender: PeerAddress, now: Instant) {
        let heard = Heard(notice: notice, sender: sender, at: now)
        // To take over from a bridge, a member must first receive some of its packets.
        if state == nil, bridge == nil, notice.state == .sending {
            listen(for: BridgeElection.interval * 2, now: now)
        }
        if bridge?.notice.member == notice.member { bridge = nil }
        if candidate?.notice.member == notice.member { candidate = nil }
        switch notice.state {
        case .sending: if bridge.map({ notice.beats($0.notice) }) ?? true { bridge = heard }
        case .claiming: if candidate.map({ notice.beats($0.notice) }) ?? true { candidate = heard }
        case .leaving: break
        }
    }

    /// Does what is due, and returns what to announce on the LAN now. `own` is this member's notice if it can be the
    /// bridge.
    mutating func advance(own: BridgeNotice?, now: Instant) -> BridgeNotice.State? {
        expire(now: now)
        if state != nil, now >= leaseDeadline { return suspend(now: now) }
        guard let own, !isBeaten(own) else { return resign() }
        guard now >= speakDeadline else { return nil }
        speakDeadline = now + BridgeElection.interval
        leaseDeadline = now + BridgeElection.timeout
        state = state == nil ? .claiming : .sending
        return state
    }

    /// Gives the role up; returns what to announce on the LAN.
    mutating func resign() -> BridgeNotice.State? { state.take() == nil ? nil : .leaving }

    /// This member has been out of touch. It gives the role up, and listens before it claims it again.
    mutating func suspend(now: Instant) -> BridgeNotice.State? {
        expire(now: now)
        listen(for: BridgeElection.listenInterval, now: now)
        return resign()
    }

    /// True while no other member is heard to send or claim.
    var isUncontested: Bool { bridge == nil && candidate == nil }

    /// Takes the role back without a claim.
    mutating func resume(now: Instant) {
        state = .sending
        speakDeadline = now + BridgeElection.interval
        leaseDeadline = now + BridgeElection.timeout
    }

    private mutating func expire(now: Instant) {
        if let at = bridge?.at, now - at >= BridgeElection.timeout { bridge = nil }
        if let at = candidate?.at, now - at >= BridgeElection.timeout { candidate = nil }
    }

    private mutating func listen(for duration: Nanoseconds, now: Instant) {
        speakDeadline = max(speakDeadline, now + duration)
    }

    private func isBeaten(_ own: BridgeNotice) -> Bool {
        // Only a lower rank unseats a bridge. It stops at the claim, so its successor knows where to go on.
        if state == .sending {
            return bridge?.notice.beats(own) ?? false || candidate.map { $0.notice.rank < own.rank } ?? false
        }
        return bridge.map { $0.notice.rank <= own.rank } ?? false || candidate?.notice.beats(own) ?? false
    }

    /// When ``advance(own:now:)`` is due.
    var nextDeadline: Instant? {
        let expiry = earliest(bridge?.at, candidate?.at).map { $0 + BridgeElection.timeout }
        return state == nil ? expiry : earliest(expiry, speakDeadline)
    }
}
