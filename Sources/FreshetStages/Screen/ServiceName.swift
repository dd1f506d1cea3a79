import FreshetCore
import FreshetWire

/// Finds a transport stream's title, which is the name of its first service in the SDT.
package struct ServiceName: Sendable {
    /// FFmpeg, and so Freshet, writes this for a stream without a title.
    private static let placeholder = "Service01"

    /// `nil` for a stream without a title.
    package private(set) var title: String?
    /// True once an SDT has been read.
    package private(set) var isKnown = false
    private var assembler = SectionAssembler()
    private var checksum: UInt32?

    /// A reader that has seen nothing.
    package init() {}

    /// Takes whole TS packets.
    package mutating func take(_ bytes: RawSpan) {
        for offset in stride(from: 0, through: bytes.byteCount - TSPacket.byteCount, by: TSPacket.byteCount)
        where bytes.uint16(at: offset + 1) & 0x1FFF == ServiceTable.pid {
            let whole = bytes.extracting(offset..<offset + TSPacket.byteCount)
            guard let packet = TSPacket(parsing: whole) else { continue }
            var seen = checksum
            var name: String?
            assembler.take(packet, bytes: whole) { section in
                guard section.tableID == ServiceTable.tableID, section.number == 0 else { return }
                let sum = SectionChecksum.of(section.body)
                guard sum != seen else { return }
                seen = sum
                ServiceTable.forEachService(in: section) { name = name ?? ServiceTable.name(of: $1) }
            }
            guard seen != checksum else { continue }
            checksum = seen
            isKnown = true
            title = name == "" || name == ServiceName.placeholder ? nil : name
        }
    }
}
