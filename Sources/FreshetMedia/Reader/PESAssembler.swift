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
    /// True when the stream has ended with it, and nothing shows whether it is whole.
    var mayBeCutShort = false
}

/// Puts the PES packets of one PID together. It loses no payload: what follows a PES packet that it has ended too early
/// is given as the rest of that.
///
/// Only the beginning of the next PES packet proves an end. The stated length is a hint, since encoders let it overflow.
/// So is the stuffing with which muxers fill the last TS packet (§2.4.3.5): the standard allows stuffing anywhere. That
/// rule is used after it has held for some frames. A hint that has failed for video is never used again.
struct PESAssembler {
    private static let probationCount = 4
    /// A larger PES packet is no frame, and is dropped.
    private static let byteLimit = 32 << 20
    /// The continuity counter does not show a loss of 16 TS packets, which carry more than this.
    private static let hiddenLossByteCount = 15 * 184
    /// libavcodec's parsers lose the times of a frame whose first part does not reach its first header.
    private static let leastPartByteCount = 8

    private enum State {
        /// It waits for a PES packet to begin.
        case idle
        case collecting
        /// A PES packet was ended, and may still go on.
        case ended
    }

    private let isVideo: Bool
    private var state = State.idle
    private var bytes: [UInt8] = []
    private var isDamaged = false
    private var continuity = PESContinuity()
    /// True when the last TS packet had stuffing.
    private var hasStuffing = false
    /// How often stuffing was followed by a new PES packet; `nil` where the rule is not used.
    private var confirmedCount: Int?
    private var hasHadRightLength = false
    private var ignoresLength = false
    /// Bytes of 0xFF behind the stated length, which are padding unless the PES packet goes on.
    private var paddingCount = 0

    /// An assembler that ends a PES packet at its stuffing if it `isImmediate`.
    init(isVideo: Bool, isImmediate: Bool) {
        self.isVideo = isVideo
        confirmedCount = isImmediate ? 0 : nil
    }

    /// Adds the next TS packet, which has the header `packet`. Returns the PES packets that it completes.
    mutating func append(_ packet: TSPacket, bytes whole: RawSpan) -> [PESPacket] {
        guard packet.flags.contains(.hasPayload) else {
            continuity.noteEmpty(packet, bytes: whole)
            return []
        }
        if isDuplicate(packet, bytes: whole) { return [] }
        let isContinuous = continuity.check(packet)
        let isStart = packet.flags.contains(.startsUnit)
        if hasStuffing, isContinuous, state != .idle {
            confirmedCount = isStart ? confirmedCount.map { $0 + 1 } : nil
        }
        var complete: [PESPacket] = []
        if isStart {
            if isContinuous, isVideo, (1...PESAssembler.hiddenLossByteCount).contains(missingByteCount) {
                ignoresLength = true
            }
            if let last = end(isWhole: isContinuous || hasStuffing) { complete.append(last) }
            state = .collecting
            if !isVideo { ignoresLength = false }
        } else if state == .ended, bytes.isEmpty {
            resume(isContinuous: isContinuous)
        } else if !isContinuous, !packet.flags.contains(.isDiscontinuity) {
            isDamaged = true
        }
        paddingCount = 0
        hasStuffing = packet.hasStuffing(whole)
        guard state != .idle else { return complete }
        if packet.flags.contains(.hasTransportError) { isDamaged = true }
        whole.withUnsafeBytes {
            bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[packet.payloadOffset...]))
        }
        if bytes.count > PESAssembler.byteLimit {
            bytes = []
            state = .idle
        } else if let last = endByHint(isFirstPacket: isStart) {
            complete.append(last)
        }
        return complete
    }

    /// The PES packet so far. One without a length or stuffing may be cut short, unless it is known that it `isWhole`.
    mutating func finish(isWhole: Bool) -> PESPacket? {
        let isOpen = !isWhole && !hasStuffing
        var packet = end(isWhole: !isOpen || missingByteCount <= 0)
        packet?.mayBeCutShort = isOpen
        return packet
    }

    /// True when the last TS packet may have been the last of a PES packet.
    var isAtBoundary: Bool { bytes.isEmpty || (hasStuffing && statedByteCount == nil) }

    /// A packet may be sent twice (§2.4.3.3).
    private func isDuplicate(_ packet: TSPacket, bytes whole: RawSpan) -> Bool {
        continuity.isRepeated(packet) && !isDamaged
            && whole.withUnsafeBytes {
                bytes.suffix(packet.payloadByteCount).elementsEqual($0[packet.payloadOffset...])
            }
    }

    /// The PES packet that was ended goes on.
    private mutating func resume(isContinuous: Bool) {
        guard isContinuous else { return state = .idle }
        bytes += repeatElement(0xFF, count: paddingCount)
        ignoresLength = true
    }

    private var statedByteCount: Int? {
        guard state == .collecting, !ignoresLength, bytes.count >= 6 else { return nil }
        let length = Int(bytes[4]) << 8 | Int(bytes[5])
        return length == 0 ? nil : 6 + length
    }

    private var missingByteCount: Int { statedByteCount.map { $0 - bytes.count } ?? 0 }

    /// The length of the PES header; more than has come, until the header is complete.
    private var headerByteCount: Int {
        state == .ended ? 0 : PESHeader(leniently: bytes.span.bytes)?.headerByteCount ?? bytes.count + 1
    }

    private mutating func endByHint(isFirstPacket: Bool) -> PESPacket? {
        if let stated = statedByteCount {
            guard bytes.count >= stated else { return nil }
            // Some muxers fill the last TS packet behind the PES packet.
            let isPadded = bytes[stated...].allSatisfy { $0 == 0xFF } || (isFirstPacket && !isVideo)
            if isPadded, stated > headerByteCount {
                paddingCount = bytes.count - stated
                bytes.removeLast(paddingCount)
                hasHadRightLength = true
                defer { if !isVideo { state = .idle } }
                return end(isWhole: true)
            }
            ignoresLength = true
        }
        guard hasStuffing, confirmedCount ?? 0 >= PESAssembler.probationCount,
            bytes.count >= headerByteCount + PESAssembler.leastPartByteCount
        else { return nil }
        return end(isWhole: true)
    }

    private mutating func end(isWhole: Bool) -> PESPacket? {
        defer {
            bytes = []
            isDamaged = false
        }
        if bytes.isEmpty { return nil }
        var packet = PESPacket(payload: bytes[...])
        packet.isDamaged = isDamaged || !isWhole || (hasHadRightLength && missingByteCount > 0)
        if state == .ended { return bytes.allSatisfy { $0 == 0xFF } ? nil : packet }
        state = .idle
        // 0xBE is padding.
        guard let header = PESHeader(leniently: bytes.span.bytes), header.streamID != 0xBE else { return nil }
        state = .ended
        packet.streamID = header.streamID
        packet.payload = packet.payload.dropFirst(header.headerByteCount)
        packet.times = header.presentationTime.map { ($0, header.decodingTime ?? $0) }
        return packet.payload.isEmpty ? nil : packet
    }
}
