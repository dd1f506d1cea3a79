package import FreshetCore

/// Bytes from one TS packet to the next on the wire.
package enum TSStride: Int, CaseIterable, Sendable {
    /// ISO/IEC 13818-1 packets.
    case plain = 188
    /// Each behind a 4-byte timestamp, as in M2TS.
    case timestamped = 192
    /// Each before 16 bytes of Reed-Solomon parity or ISDB-T information.
    case withParity = 204

    /// Packets that a datagram must hold to show a stride other than 188 when they cross its borders.
    private static let witnessCount = 4

    /// The stride of `bytes` if they are whole packets from end to end, each with its sync byte.
    package init?(ofWhole bytes: RawSpan) {
        guard bytes.byteCount > 0 else { return nil }
        for stride in TSStride.allCases
        where bytes.byteCount % stride.rawValue == 0 && stride.hasSyncBytes(bytes, from: stride.syncOffset) {
            self = stride
            return
        }
        return nil
    }

    /// The stride of a raw datagram, whose packets may cross its borders.
    package init?(ofRaw bytes: RawSpan) {
        if let whole = TSStride(ofWhole: bytes) {
            self = whole
            return
        }
        if TSRealigner.isCut(bytes) {
            self = .plain
            return
        }
        for stride in TSStride.allCases
        where stride != .plain && bytes.byteCount >= TSStride.witnessCount * stride.rawValue {
            guard let first = stride.firstSyncByte(bytes) else { continue }
            // Whole packets behind something else, such as an RTP header.
            if (bytes.byteCount - first + stride.syncOffset) % stride.rawValue == 0 { continue }
            self = stride
            return
        }
        return nil
    }

    /// Where the sync byte stands in a whole packet.
    var syncOffset: Int { self == .timestamped ? 4 : 0 }

    /// True when every packet of `bytes` has its sync byte, if the first one is at `first`.
    package func hasSyncBytes(_ bytes: RawSpan, from first: Int) -> Bool {
        for offset in Swift.stride(from: first, to: bytes.byteCount, by: rawValue)
        where bytes.uint8(at: offset) != TSPacket.syncByte {
            return false
        }
        return true
    }

    /// The first place from which on every packet has its sync byte.
    func firstSyncByte(_ bytes: RawSpan) -> Int? {
        for first in 0..<min(rawValue, bytes.byteCount) where hasSyncBytes(bytes, from: first) {
            return first
        }
        return nil
    }
}

/// Reduces 192- and 204-byte packets to the 188 bytes inside, in place. Packets may cross the borders of datagrams.
package struct TSStripper {
    private let stride: TSStride
    /// Where the first sync byte of the next datagram stands, unless one is lost.
    private var expected: Int

    /// A stripper at the beginning of a packet; it finds any other place by itself.
    package init(_ stride: TSStride) {
        self.stride = stride
        expected = stride.syncOffset
    }

    /// Strips the next datagram of the stream, which is all payload and is not shared.
    @inline(__always)
    package mutating func strip(_ packet: inout Packet) {
        if stride != .plain { compact(&packet) }
    }

    @inline(never)
    private mutating func compact(_ packet: inout Packet) {
        let (size, count) = (stride.rawValue, packet.byteCount)
        var first = expected
        if !stride.hasSyncBytes(packet.bytes, from: first) {
            first = stride.firstSyncByte(packet.bytes) ?? first
        }
        expected = ((first - count) % size + size) % size
        var kept = 0
        packet.modify { bytes in
            for start in Swift.stride(from: first - size, to: count, by: size) {
                for offset in Swift.stride(
                    from: max(0, start), to: min(count, start + TSPacket.byteCount), by: 1)
                {
                    bytes.write(bytes.uint8(at: offset), at: kept)
                    kept += 1
                }
            }
        }
        packet.setByteCount(kept)
    }
}
