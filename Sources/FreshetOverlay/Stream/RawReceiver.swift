internal import FreshetCore
internal import FreshetWire

/// Turns the datagrams of a raw transport stream into whole 188-byte packets, and counts their continuity errors: without
/// sequence numbers nothing else shows a loss.
struct RawReceiver: ~Copyable {
    private var stripper: TSStripper?
    private var realigner = TSRealigner()
    /// Made with the first packet.
    private var continuity: ContinuityChecker?

    /// Another stream begins.
    mutating func restart() {
        stripper = nil
        realigner.restart()
        continuity?.reset()
    }

    /// The packets that `datagram` completes, which may be none.
    mutating func take(_ datagram: consuming Packet, context: inout StageContext) -> Packet {
        if stripper == nil, let stride = TSStride(ofRaw: datagram.bytes) { stripper = TSStripper(stride) }
        stripper?.strip(&datagram)
        let whole = realigner.realign(datagram, context: &context)
        count(whole, counters: &context.counters)
        return whole
    }

    private mutating func count(_ packet: borrowing Packet, counters: inout Counters) {
        let bytes = packet.bytes
        if continuity == nil { continuity = ContinuityChecker() }
        for offset in stride(from: 0, to: bytes.byteCount, by: TSPacket.byteCount) {
            guard let head = TSPacket(parsing: bytes, at: offset) else { continue }
            if case .gap = continuity?.check(head) { counters.add(.continuityErrors) }
        }
    }
}
