import FreshetCore
import FreshetWire

/// Measures the capacity of a member's uplink by packet dispersion (Dovrolis, Ramanathan, Moore, INFOCOM 2001). A burst of
/// packets leaves back to back, the narrowest link spreads them, and a reflector reports when each came. The result is the
/// median of three bursts, 28.8 KB in all. They are a second apart, and follow the first subscriptions.
///
/// It says what the link lets through in a burst: a link that is shaped by a token bucket lets the burst through and
/// carries less for long, so it is used only to promise less than usual, never more.
struct DispersionProbe {
    /// Packets of a burst.
    static let packetCount = 8
    static let burstCount = 3
    static let interval = Nanoseconds.seconds(1)
    /// Those who request their first packets are not kept waiting.
    static let delay = Nanoseconds.milliseconds(500)
    /// More is not told apart from the time that sending takes.
    static let kilobitLimit: UInt32 = 1_000_000
    /// A slower link gets no second burst, since control messages wait for half a second behind each.
    private static let repeatKilobits: UInt32 = 160
    /// IPv4 and UDP headers.
    private static let headerByteCount = 28

    private var reflector: PeerAddress?
    private var nonce: UInt64 = 0
    private var burstsLeft = 0
    private var arrivals = [UInt64?](repeating: nil, count: DispersionProbe.packetCount)
    private var results: [UInt32] = []
    /// When the next burst leaves; `nil` when none does.
    private(set) var deadline: Instant?
    /// Kilobits a second; 0 before it is known.
    private(set) var kilobits: UInt32 = 0

    /// Measures the path to `reflector`, once.
    mutating func begin(_ reflector: PeerAddress, now: Instant) {
        if self.reflector != nil { return }
        self.reflector = reflector
        burstsLeft = DispersionProbe.burstCount
        deadline = now + DispersionProbe.delay
    }

    /// Puts off the first burst, if it is due.
    mutating func postpone(now: Instant) {
        guard let due = deadline, due <= now, burstsLeft == DispersionProbe.burstCount else { return }
        deadline = now + DispersionProbe.interval
    }

    /// The burst that leaves at `now`, whose nonce nobody can guess; `nil` when none is due.
    mutating func next(now: Instant, _ random: inout PRNG) -> (reflector: PeerAddress, nonce: UInt64)? {
        guard let due = deadline, due <= now, let reflector else { return nil }
        evaluate()
        guard burstsLeft > 0, !isTooSlowToRepeat else {
            deadline = nil
            nonce = 0
            conclude()
            return nil
        }
        burstsLeft -= 1
        deadline = now + DispersionProbe.interval
        nonce = random.next() | 1
        return (reflector, nonce)
    }

    /// A packet of the burst came at `stamp` of the reflector's clock; false when it belongs to no burst of ours.
    mutating func note(_ nonce: UInt64, _ index: UInt8, _ stamp: UInt64, from address: PeerAddress) -> Bool {
        guard address == reflector, nonce == self.nonce, nonce != 0, Int(index) < arrivals.count else {
            return false
        }
        arrivals[Int(index)] = arrivals[Int(index)] ?? stamp
        return true
    }

    /// What came after the first to come, in the time that it took.
    private mutating func evaluate() {
        let came = arrivals.compactMap { $0 }
        arrivals = Array(repeating: nil, count: DispersionProbe.packetCount)
        guard came.count >= DispersionProbe.packetCount / 2, let first = came.min(), let last = came.max()
        else {
            return
        }
        let bits =
            UInt64(came.count - 1)
            * UInt64(LinkMessage.probePacketByteCount + DispersionProbe.headerByteCount) * 8
        let duration = last - first
        // Bits a nanosecond, times a million.
        let rate =
            duration == 0
            ? UInt64(DispersionProbe.kilobitLimit) : bits * 1_000_000 / max(1, min(duration, 1 << 40))
        results.append(UInt32(clamping: min(rate, UInt64(DispersionProbe.kilobitLimit))))
    }

    private var isTooSlowToRepeat: Bool { results.contains { $0 < DispersionProbe.repeatKilobits } }

    private mutating func conclude() {
        guard results.count >= 2 || isTooSlowToRepeat else { return }
        results.sort()
        kilobits = max(1, results[(results.count - 1) / 2])
    }
}
