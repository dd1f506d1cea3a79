import FreshetCore
import FreshetWire

/// Transport stream packets that wait to be sent: tables that were written here, and a packet that the output had no
/// space for.
struct TablePackets {
    /// One input packet completes at most one long section and 15 short ones.
    private static let packetLimit = 24
    private static let payloadByteCount = TSPacket.byteCount - 4

    private var storage = [UInt8](repeating: 0, count: packetLimit * TSPacket.byteCount)
    private var (start, end) = (0, 0)

    /// Passes the packets to `emit` until it refuses one; true when none is left.
    @inline(__always)
    mutating func drain(_ emit: (RawSpan) -> Bool) -> Bool {
        while start < end {
            guard emit(RawSpan(_elements: storage.span).extracting(start..<start + TSPacket.byteCount)) else {
                return false
            }
            start += TSPacket.byteCount
        }
        (start, end) = (0, 0)
        return true
    }

    /// Adds a packet as it is.
    mutating func add(packet: RawSpan) {
        for index in 0..<TSPacket.byteCount { storage[end + index] = packet.uint8(at: index) }
        end += TSPacket.byteCount
    }

    /// Adds `section` in packets of its own. `counter` is the last continuity counter of `pid`.
    mutating func add(section: RawSpan, pid: UInt16, counter: inout UInt8) {
        // A pointer field, 0, stands in front of the section.
        var position = -1
        while position < section.byteCount {
            counter = (counter &+ 1) & 0x0F
            storage[end] = TSPacket.syncByte
            storage[end + 1] = UInt8(truncatingIfNeeded: pid >> 8) | (position < 0 ? 0x40 : 0)
            storage[end + 2] = UInt8(truncatingIfNeeded: pid)
            storage[end + 3] = 0x10 | counter
            for index in 0..<TablePackets.payloadByteCount {
                storage[end + 4 + index] =
                    position < 0 ? 0 : position < section.byteCount ? section.uint8(at: position) : 0xFF
                position += 1
            }
            end += TSPacket.byteCount
        }
    }
}

/// Writes a table of one section in place of one of the source. Its version changes with its own content only.
struct TableWriter {
    private let pid: UInt16
    private var section: [UInt8] = []
    private var counter: UInt8 = 0x0F
    private var last: (version: UInt8, checksum: UInt32)?

    init(pid: UInt16) {
        self.pid = pid
        section.reserveCapacity(TableSection.byteCountLimit)
    }

    /// Adds to `packets` a table with the identifiers of `original`, and the body that `fill` appends.
    mutating func write(
        replacing original: borrowing TableSection, into packets: inout TablePackets,
        _ fill: (inout [UInt8]) -> Void
    ) {
        section.removeAll(keepingCapacity: true)
        for index in 0..<8 { section.append(index < 5 ? original.bytes.uint8(at: index) : 0) }
        fill(&section)
        let length = section.count + 1
        section[1] = section[1] & 0xF0 | UInt8(truncatingIfNeeded: length >> 8)
        section[2] = UInt8(truncatingIfNeeded: length)
        let content = SectionChecksum.of(RawSpan(_elements: section.span))
        let version =
            last.map { $0.checksum == content ? $0.version : ($0.version + 1) & 0x1F } ?? original.version
        last = (version, content)
        section[5] = 0xC1 | version << 1
        let checksum = SectionChecksum.of(RawSpan(_elements: section.span))
        for index in 0..<4 { section.append(UInt8(truncatingIfNeeded: checksum >> (24 - 8 * index))) }
        let whole = section
        packets.add(section: RawSpan(_elements: whole.span), pid: pid, counter: &counter)
    }
}
