import FreshetCore
import FreshetWire

/// A member asks the coordinator's reflectors from where its datagrams come, at once after the welcome and again every
/// ``renewInterval`` while it is behind a NAT: that keeps the mapping open too (RFC 4787 REQ-5 has it last two minutes,
/// worse ones thirty seconds).
struct OutsideSearch {
    /// Between the ends of two rounds.
    static let renewInterval = Nanoseconds.seconds(20)
    /// A reflector is asked again after this interval, doubled each time…
    static let retryInterval = Nanoseconds.milliseconds(100)
    /// …and so many times in a round.
    static let tryLimit = 5

    private var reflectors: [PeerAddress] = []
    private(set) var nonce: UInt64 = 0
    private var seen: [OutsideMessage.Seen?] = []
    private var nextIndex = 0
    private var tries = 0
    /// What was last reported to the coordinator.
    private var reported: OutsideMessage?
    /// When to ask next.
    private(set) var deadline: Instant?

    /// Asks the reflectors at `ports` of `coordinator`'s host from now on; those it asks already it goes on asking.
    mutating func begin(_ coordinator: PeerAddress, _ ports: [UInt16], nonce: UInt64, now: Instant) {
        let given = ports.map { PeerAddress(high: coordinator.high, low: coordinator.low, port: $0) }
        if nonce == self.nonce, reflectors == given { return }
        self.nonce = nonce
        reflectors = given
        reported = nil
        startRound(now)
    }

    private mutating func startRound(_ now: Instant) {
        seen = Array(repeating: nil, count: reflectors.count)
        tries = 0
        nextIndex = 0
        deadline = reflectors.isEmpty ? nil : now
    }

    /// The next reflector to ask at `now`; `nil` when none is due.
    mutating func next(now: Instant) -> PeerAddress? {
        guard let due = deadline, due <= now else { return nil }
        if nextIndex == 0, tries > OutsideSearch.tryLimit { startRound(now) }
        guard tries < OutsideSearch.tryLimit else { return nil }
        while nextIndex < reflectors.count {
            nextIndex += 1
            if seen[nextIndex - 1] == nil { return reflectors[nextIndex - 1] }
        }
        nextIndex = 0
        deadline = now + OutsideSearch.retryInterval.doubled(times: tries)
        tries += 1
        return nil
    }

    /// Takes an answer that came from `reflector`; false when nobody requested it.
    mutating func note(_ sighting: Sighting, from reflector: PeerAddress) -> Bool {
        guard sighting.nonce == nonce, let index = reflectors.firstIndex(of: reflector) else { return false }
        seen[index] = OutsideMessage.Seen(
            reflector: UInt8(index), address: sighting.address, cookie: sighting.cookie)
        return true
    }

    /// What to report to the coordinator, once the round is over and there is something new; `own` is the address that the
    /// member gives itself.
    mutating func news(own: PeerAddress?, now: Instant) -> OutsideMessage? {
        guard let due = deadline, !reflectors.isEmpty, tries <= OutsideSearch.tryLimit else { return nil }
        let isWhole = !seen.contains { $0 == nil }
        guard isWhole || tries == OutsideSearch.tryLimit && due <= now else { return nil }
        tries = OutsideSearch.tryLimit + 1
        nextIndex = 0
        let isInside = isWhole && seen.allSatisfy { $0?.address == own }
        deadline = isInside ? nil : now + OutsideSearch.renewInterval
        var message = OutsideMessage()
        message.seen = seen.compactMap { $0 }
        if message.seen.isEmpty || message == reported { return nil }
        reported = message
        return message
    }
}
