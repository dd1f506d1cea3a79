import FreshetWire

/// Tells by the continuity counter of one PID whether packets are missing, as far as its writer counts.
///
/// Some writers never count, and some start again with each PES packet.
struct PESContinuity {
    /// After so many PES packets in a row that begin with a gap, the gap is the writer's.
    private static let restartLimit = 3

    private var last: UInt8?
    private var hasCounted = false
    private var restartCount = 0

    /// True when `packet` has the counter of the one before, although the writer counts.
    func isRepeated(_ packet: TSPacket) -> Bool { hasCounted && packet.continuityCounter == last }

    /// Takes a packet with a payload; false when some are missing before it.
    mutating func check(_ packet: TSPacket) -> Bool {
        let counter = packet.continuityCounter
        defer { last = counter }
        guard let last, hasCounted || counter != last else { return true }
        hasCounted = true
        let follows = (last + 1) & 15 == counter
        guard packet.flags.contains(.startsUnit) else { return follows }
        restartCount = follows ? 0 : restartCount + 1
        return follows || restartCount > PESContinuity.restartLimit
    }

    /// Takes a packet without a payload. One that announces a payload, and is filled by its adaptation field, counts.
    mutating func noteEmpty(_ packet: TSPacket, bytes: RawSpan) {
        if bytes.uint8(at: 3) & 0x10 != 0, last.map({ ($0 + 1) & 15 }) == packet.continuityCounter {
            last = packet.continuityCounter
        }
    }
}
