import FreshetCore
import FreshetWire

/// A PES packet (ISO/IEC 13818-1 §2.4.3.6), or the rest of one that was ended too early.
struct PESPacket {
    var streamID: UInt8 = 0
    /// The PTS and the DTS: 33 bits of 90 kHz. Without a DTS, both are the PTS.
    var times: (presentation: Int64, decode: Int64)?
    var payload: ArraySlice<UInt8>
    /// True when it lacks a TS packet, or may do so.
    var isDamaged = false
}

/// Puts the PES packets of one PID together.
///
/// A video PES packet often has no length, and ends where the next one begins, a frame later. Muxers fill its last TS
/// packet with stuffing bytes (§2.4.3.5), which tells the end at once. The standard allows stuffing anywhere, so that rule
/// is used only after it has held for some frames, and never again once it has failed.
struct PESAssembler {
    private static let probationCount = 4
    /// A larger PES packet is no frame, and is dropped.
    private static let byteLimit = 32 << 20

    private enum State {
        /// It waits for a PES packet to begin.
        case idle
        case collecting
        /// A PES packet without a length was ended, and may still go on.
        case ended
    }

    private var state = State.idle
    private var bytes: [UInt8] = []
    private var isDamaged = false
    private var counter: UInt8?
    /// True when the last TS packet had stuffing.
    private var hasStuffing = false
    /// How often stuffing was followed by a new PES packet; `nil` where the rule is not used.
    private var confirmedCount: Int?

    /// An assembler that ends a PES packet at its stuffing if it `isImmediate`.
    init(isImmediate: Bool) { confirmedCount = isImmediate ? 0 : nil }

    /// Adds the next TS packet, which has the header `packet`. Returns the PES packets that it completes.
    mutating func append(_ packet: TSPacket, bytes whole: RawSpan) -> [PESPacket] {
        guard packet.flags.contains(.hasPayload), !isDuplicate(packet, bytes: whole) else { return [] }
        let isContinuous = counter.map { ($0 + 1) & 15 == packet.continuityCounter } ?? true
        let isStart = packet.flags.contains(.startsUnit)
        if hasStuffing, isContinuous, state != .idle {
            confirmedCount = isStart ? confirmedCount.map { $0 + 1 } : nil
        }
        var complete: [PESPacket] = []
        if isStart {
            if let last = end(isWhole: isContinuous || hasStuffing) { complete.append(last) }
            state = .collecting
        } else if !isContinuous, state == .ended, bytes.isEmpty {
            state = .idle
        } else if !isContinuous, !packet.flags.contains(.isDiscontinuity) {
            isDamaged = true
        }
        counter = packet.continuityCounter
        hasStuffing = packet.hasStuffing(whole)
        guard state != .idle else { return complete }
        if packet.flags.contains(.hasTransportError) { isDamaged = true }
        whole.withUnsafeBytes {
            bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[packet.payloadOffset...]))
        }
        let endsAtStuffing = hasStuffing && confirmedCount ?? 0 >= PESAssembler.probationCount
        if bytes.count > PESAssembler.byteLimit {
            bytes = []
            state = .idle
        } else if statedByteCount.map({ bytes.count >= $0 }) ?? endsAtStuffing, let last = end(isWhole: true)
        {
            complete.append(last)
        }
        return complete
    }

    /// The PES packet so far. One without a length or stuffing counts as damaged, unless it is known that it `isWhole`.
    mutating func finish(isWhole: Bool) -> PESPacket? { end(isWhole: isWhole || hasStuffing) }

    /// True when the last TS packet may have been the last of a PES packet.
    var isAtBoundary: Bool { bytes.isEmpty || (hasStuffing && statedByteCount == nil) }

    /// A packet may be sent twice (§2.4.3.3).
    private func isDuplicate(_ packet: TSPacket, bytes whole: RawSpan) -> Bool {
        packet.continuityCounter == counter && !isDamaged
            && whole.withUnsafeBytes {
                bytes.suffix(packet.payloadByteCount).elementsEqual($0[packet.payloadOffset...])
            }
    }

    private var statedByteCount: Int? {
        guard state == .collecting, bytes.count >= 6 else { return nil }
        let length = Int(bytes[4]) << 8 | Int(bytes[5])
        return length == 0 ? nil : 6 + length
    }

    private mutating func end(isWhole: Bool) -> PESPacket? {
        let stated = statedByteCount
        defer {
            bytes = []
            isDamaged = false
        }
        if bytes.isEmpty { return nil }
        var packet = PESPacket(payload: bytes.prefix(stated ?? .max))
        packet.isDamaged = isDamaged || stated.map { bytes.count < $0 } ?? !isWhole
        if state == .ended { return packet }
        state = .idle
        guard let header = PESHeader(parsing: bytes.span.bytes) else { return nil }
        if stated == nil { state = .ended }
        packet.streamID = header.streamID
        packet.payload = packet.payload.dropFirst(header.headerByteCount)
        if header.headerByteCount > 9, bytes[7] & 0x80 != 0 {
            packet.times = (time(at: 9), time(at: bytes[7] & 0x40 != 0 ? 14 : 9))
        }
        // 0xBE is padding.
        return packet.payload.isEmpty || header.streamID == 0xBE ? nil : packet
    }

    /// A timestamp, whatever its marker bits are: some encoders set them wrongly, and players do not mind.
    private func time(at offset: Int) -> Int64 {
        let low = bytes.span.bytes.uint32(at: offset + 1)
        return Int64(bytes[offset] >> 1 & 7) << 30 | Int64(low >> 17) << 15 | Int64(low >> 1 & 0x7FFF)
    }
}
