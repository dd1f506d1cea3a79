import FreshetCore
import FreshetWire

/// The other side of ``NaiveRepair``: sends whatever is requested, at once, as often as it is requested.
struct NaiveHistory: ~Copyable {
    private static let capacity: Int64 = 4096
    private var packets = FixedSlots<Packet>(capacity: Int(capacity))
    private var highest: Int64 = -1
    private let ssrc: UInt32

    /// Of the stream `ssrc`.
    init(ssrc: UInt32) { self.ssrc = ssrc }

    /// Keeps a packet that is sent.
    mutating func note(_ packet: borrowing Packet) {
        highest = packet.info.extendedSequence
        packets.put(packet.share(), at: Int(highest & (NaiveHistory.capacity - 1)))
    }

    /// Sends what `datagram` requests.
    mutating func retransmit(_ datagram: RawSpan, to peer: Int32, _ hostContext: inout HostContext) {
        var requested = RequestedNumbers(near: highest)
        requested.read(datagram, ssrc: ssrc)
        for number in requested.numbers { retransmit(number, to: peer, &hostContext) }
    }

    private func retransmit(_ number: Int64, to peer: Int32, _ hostContext: inout HostContext) {
        guard number <= highest, highest - number < NaiveHistory.capacity else { return }
        var copy = hostContext.allocateMedia()
        let isHeld: Void? = packets.withElement(Int(number & (NaiveHistory.capacity - 1))) {
            copy.append($0.bytes)
        }
        if isHeld == nil { return }
        copy.modify { RTPHeader.markRetransmission(true, in: &$0) }
        hostContext.outbox.send(copy, .media, to: .peer(peer))
    }
}
