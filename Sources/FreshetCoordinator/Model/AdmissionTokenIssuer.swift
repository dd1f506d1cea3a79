import FreshetCore
import FreshetWire

/// The members' keys, and the key period and serial number of admission tokens. On the wire, the key period is `era`.
struct AdmissionTokenIssuer {
    private static let period = Nanoseconds.seconds(60)

    private let key: SipKey
    private let firstKeyPeriod: UInt32
    private var announcedKeyPeriod: UInt32
    /// When the first key period began.
    var start: Instant?
    /// Counts admission tokens and pings.
    private(set) var serial: UInt32 = 0

    init(key: SipKey, firstKeyPeriod: UInt32) {
        (self.key, self.firstKeyPeriod, announcedKeyPeriod) = (key, firstKeyPeriod, firstKeyPeriod)
    }

    func key(of member: MemberID) -> SipKey { key.derived(for: UInt64(member.number)) }

    /// True when `join` proves that it comes from a former member.
    func isResuming(_ join: JoinMessage) -> Bool {
        join.resuming != .none
            && join.proof == JoinMessage.proof(of: join.resuming, under: key(of: join.resuming))
    }

    func keyPeriod(at now: Instant) -> UInt32 {
        firstKeyPeriod &+ UInt32(truncatingIfNeeded: (now - (start ?? now)).count / Self.period.count)
    }

    func nextKeyPeriod(after now: Instant) -> Instant? {
        start.map { $0 + Self.period * Int64(keyPeriod(at: now) &- firstKeyPeriod &+ 1) }
    }

    /// True once in each new key period.
    mutating func beginsKeyPeriod(at now: Instant) -> Bool {
        let keyPeriod = keyPeriod(at: now)
        return exchange(&announcedKeyPeriod, with: keyPeriod) != keyPeriod
    }

    mutating func nextSerial() -> UInt32 {
        serial &+= 1
        return serial
    }
}
