/// One 188-byte packet of MPEG-TS (ISO/IEC 13818-1 §2.4.3.2), inside the bytes of a ``Packet``.
///
/// A stage gets views from ``Packet/forEachTSPacket(_:)`` and ``Packet/filterTSPackets(_:)``. Nothing is copied.
public struct TSPacketView: ~Copyable {
    /// The size of a TS packet.
    @inlinable public static var byteCount: Int { 188 }
    /// The PID of null packets.
    @inlinable public static var nullPID: UInt16 { 0x1FFF }

    @usableFromInline let start: UnsafeMutablePointer<UInt8>

    @inlinable init(_ start: UnsafeMutableRawPointer) {
        self.start = start.assumingMemoryBound(to: UInt8.self)
    }

    /// The byte at `offset`, from 0 to 187. Any other offset traps.
    @inlinable public subscript(offset: Int) -> UInt8 {
        get {
            precondition(offset >= 0 && offset < TSPacketView.byteCount, "a TS packet has 188 bytes")
            return start[offset]
        }
        set {
            precondition(offset >= 0 && offset < TSPacketView.byteCount, "a TS packet has 188 bytes")
            start[offset] = newValue
        }
    }

    /// The elementary stream or table that the packet belongs to. Only the low 13 bits of a new value are used.
    @inlinable public var pid: UInt16 {
        get { UInt16(start[1] & 0x1F) << 8 | UInt16(start[2]) }
        set {
            start[1] = start[1] & 0xE0 | UInt8(newValue >> 8 & 0x1F)
            start[2] = UInt8(newValue & 0xFF)
        }
    }

    /// The `payload_unit_start_indicator`: a PES packet or a section begins in the payload.
    @inlinable public var startsPayloadUnit: Bool { start[1] & 0x40 != 0 }

    /// The `continuity_counter`. Only the low 4 bits of a new value are used.
    @inlinable public var continuityCounter: UInt8 {
        get { start[3] & 0x0F }
        set { start[3] = start[3] & 0xF0 | newValue & 0x0F }
    }

    /// The offsets of the payload, behind the header and the adaptation field; empty if there is none.
    @inlinable public var payloadRange: Range<Int> {
        let end = TSPacketView.byteCount
        guard start[3] & 0x10 != 0 else { return end..<end }
        let hasAdaptationField = start[3] & 0x20 != 0
        return (hasAdaptationField ? min(5 + Int(start[4]), end) : 4)..<end
    }
}

extension Packet {
    /// Calls `body` for each TS packet. An RTP header, and bytes that are no TS packet, are passed over.
    @inlinable public func forEachTSPacket(_ body: (borrowing TSPacketView) -> Void) {
        let bytes = storage + Int(start)
        var offset = Int(info.headerByteCount)
        while offset + TSPacketView.byteCount <= byteCount {
            if bytes.load(fromByteOffset: offset, as: UInt8.self) == 0x47 {
                body(TSPacketView(bytes + offset))
            }
            offset += TSPacketView.byteCount
        }
    }

    /// Keeps the TS packets for which `isKept` returns true, with the changes that it has made to them.
    ///
    /// An RTP header, and bytes that are no TS packet, stay. This traps if the packet is shared, so take it with
    /// ``StageContext/takeWritable(from:)``.
    @inlinable public mutating func filterTSPackets(_ isKept: (inout TSPacketView) -> Bool) {
        precondition(isUnique, "a shared packet is never written")
        let bytes = storage + Int(start)
        var end = min(Int(info.headerByteCount), byteCount)
        for offset in stride(from: end, to: byteCount, by: TSPacketView.byteCount) {
            let count = min(TSPacketView.byteCount, byteCount - offset)
            if count == TSPacketView.byteCount, bytes.load(fromByteOffset: offset, as: UInt8.self) == 0x47 {
                var view = TSPacketView(bytes + offset)
                if !isKept(&view) { continue }
            }
            if end != offset { (bytes + end).copyMemory(from: bytes + offset, byteCount: count) }
            end += count
        }
        setByteCount(end)
    }
}
