internal import FreshetCoding
internal import FreshetCore
internal import FreshetWire

/// The last stripe, which carries FEC. After every k packets, one of each other stripe, the source sends a repair symbol
/// (RFC 8681 over a window of k). A member that lacks one of them recovers it from the others and the symbol, without a
/// NACK. So a stripe whose parent has failed is bridged until another parent sends.
///
/// A class, because it holds a move-only coder and is used once a packet.
final class FECStripe {
    /// Packets remembered to be made whole.
    static let window = 256
    private static let packetByteCount = 1_472

    private let stripeCount: Int64
    private var encoder: RLCEncoder?
    private var decoder: RLCDecoder?
    /// The first packet that came: what is found before it is not wanted.
    private var lowest: Int64?
    /// Packets that FEC recovered.
    var recoveredCount: Int { decoder?.totals.recovered ?? 0 }
    /// FEC that cannot be what it says.
    var malformedCount: Int { decoder?.totals.malformed ?? 0 }

    /// The FEC of `stripeCount` stripes, made here by the source and used by everybody else.
    init(stripeCount: Int, isSource: Bool) {
        self.stripeCount = Int64(stripeCount)
        let byteCount = FECStripe.packetByteCount + 2
        if isSource {
            encoder = RLCEncoder(maximumWindow: stripeCount, symbolByteCount: byteCount)
        } else {
            decoder = RLCDecoder(window: FECStripe.window, symbolByteCount: byteCount)
        }
    }

    /// Learns a packet of the stream.
    func note(_ packet: borrowing Packet) {
        encoder?.add(packet)
        if decoder == nil || packet.info.flags.contains(.isFromParity) { return }
        lowest = min(lowest ?? packet.info.extendedSequence, packet.info.extendedSequence)
        decoder?.addSource(packet)
    }

    /// The repair symbol that is due after packet `last`; `nil` when none is. Its number is that of the first packet in it.
    func repairSymbol(after last: borrowing Packet, pool: PacketPool) -> Packet? {
        let info = last.info
        let first = info.extendedSequence &- stripeCount &+ 1
        guard first >= 0, first % stripeCount == 0, var packet = pool.allocate() else { return nil }
        var byteCount = 0
        let space = packet.spareByteCount
        packet.append(byteCount: space) { bytes in
            RTPHeader.write(
                payloadType: RLCRepairHeader.payloadType,
                sequenceNumber: UInt16(truncatingIfNeeded: first / stripeCount), timestamp: info.rtpTimestamp,
                ssrc: info.ssrc, into: &bytes)
            var symbol = bytes._mutatingExtracting(droppingFirst: RTPHeader.fixedByteCount)
            let key = UInt16(truncatingIfNeeded: first)
            byteCount =
                encoder?.repair(first: first, count: Int(stripeCount), key: key, density: 15, into: &symbol)
                ?? 0
        }
        guard byteCount > 0 else { return nil }
        packet.removeLast(space - RTPHeader.fixedByteCount - byteCount)
        packet.info.extendedSequence = first
        packet.info.ssrc = info.ssrc
        packet.info.headerByteCount = UInt16(RTPHeader.fixedByteCount)
        return packet
    }

    /// The number of the first packet in a repair symbol for the stream `ssrc`, which has come to `highest`; `nil` when
    /// `packet` is none of this one's, or its packets are long gone or far ahead.
    func first(in packet: borrowing Packet, ssrc: UInt32, near highest: Int64) -> Int64? {
        let bytes = packet.bytes
        guard bytes.byteCount > RTPHeader.fixedByteCount,
            let header = RLCRepairHeader(parsing: bytes.extracting(droppingFirst: RTPHeader.fixedByteCount)),
            header.ssrc == ssrc, header.first >= 0, header.first % stripeCount == 0,
            header.count == Int(stripeCount),
            (header.first &- highest).magnitude <= UInt64(FECStripe.window)
        else { return nil }
        return header.first
    }

    /// Learns a repair symbol that has come.
    func take(_ packet: borrowing Packet) {
        decoder?.addRepair(packet.bytes.extracting(droppingFirst: RTPHeader.fixedByteCount))
    }

    /// The next packet that was given back, of those that are wanted; `nil` when there is none.
    func next(pool: PacketPool) -> Packet? {
        while decoder?.hasRecovered == true, var packet = pool.allocate() {
            guard let sequence = decoder?.nextRecovered(into: &packet) else { return nil }
            if let lowest, sequence > lowest { return packet }
        }
        return nil
    }
}
