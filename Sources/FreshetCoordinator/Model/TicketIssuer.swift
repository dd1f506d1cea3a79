import FreshetCore
import FreshetWire

/// The members' keys, and the key period and serial number of admission tickets. The wire calls a key period an era.
struct TicketIssuer {
    private static let period = Nanoseconds.seconds(60)

    private let key: SipKey
    private let firstEra: UInt32
    private var announcedEra: UInt32
    /// When the first key period began.
    var start: Instant?
    /// Counts tickets and pings.
    private(set) var serial: UInt32 = 0

    init(key: SipKey, firstEra: UInt32) {
        (self.key, self.firstEra, announcedEra) = (key, firstEra, firstEra)
    }

    func key(of member: MemberID) -> SipKey { key.derived(for: UInt64(member.number)) }

    /// True when `join` proves that it comes from a former member.
    func isResuming(_ join: JoinMessage) -> Bool {
        join.resuming != .none
            && join.proof == JoinMessage.proof(of: join.resuming, under: key(of: join.resuming))
    }

    func era(at now: Instant) -> UInt32 {
        firstEra &+ UInt32(truncatingIfNeeded: (now - (start ?? now)).count / Self.period.count)
    }

    func nextEra(after now: Instant) -> Instant? {
        start.map { $0 + Self.period * Int64(era(at: now) &- firstEra &+ 1) }
    }

    /// True once in each new key period.
    mutating func beginsEra(at now: Instant) -> Bool {
        let era = era(at: now)
        return exchange(&announcedEra, with: era) != era
    }

    mutating func nextSerial() -> UInt32 {
        serial &+= 1
        return serial
    }
}
