internal import FreshetCore
internal import FreshetWire

extension Counters {
    /// Counts the control `datagram` if it requests packets. Reports and echoes take the same paths all the time.
    mutating func add(_ counter: Counter, ifRequest datagram: RawSpan) {
        guard let packets = CompoundPacket(parsing: datagram, allowsReducedSize: true) else { return }
        if packets.hasRequest { add(counter) }
    }
}
