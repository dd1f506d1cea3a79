import FreshetCore
import FreshetWire

/// Checks the CRC of each section on one PID without storing it (ISO/IEC 13818-1 §2.4.4).
struct SectionChecker {
    /// DVB's time offset table has a CRC although it has the short form (ETSI EN 300 468 §5.2.6).
    private static let timeOffsetTable: UInt8 = 0x73

    /// The bytes of the section so far; `nil` outside a section.
    private var count: Int?
    /// Its first three bytes: the table ID, flags and the length of the rest.
    private var head: UInt32 = 0
    private var checksum = SectionChecksum.initial

    /// Takes a packet's `payload`, and calls `body` with the table ID of each section that ends in it, and whether that
    /// is intact.
    mutating func take(_ payload: RawSpan, startsUnit: Bool, _ body: (UInt8, Bool) -> Void) {
        guard startsUnit else { return append(payload, body) }
        guard payload.byteCount > 0 else { return }
        let start = min(1 + Int(payload.uint8(at: 0)), payload.byteCount)
        append(payload.extracting(1..<start), body)
        // Its length was wrong.
        if let count, count >= 3 { body(UInt8(head >> 16), false) }
        begin()
        append(payload.extracting(start..<payload.byteCount), body)
    }

    /// Forgets the section that has lost a packet.
    mutating func drop() { count = nil }

    private mutating func begin() { (count, head, checksum) = (0, 0, SectionChecksum.initial) }

    private mutating func append(_ bytes: RawSpan, _ body: (UInt8, Bool) -> Void) {
        for offset in 0..<bytes.byteCount {
            let byte = bytes.uint8(at: offset)
            // 0xFF in place of a table ID is stuffing.
            guard let before = count, before > 0 || byte != 0xFF else { return drop() }
            if before < 3 { head = head << 8 | UInt32(byte) }
            (count, checksum) = (before + 1, SectionChecksum.adding(byte, to: checksum))
            guard before >= 2, before == 2 + Int(head & 0x0FFF) else { continue }
            let table = UInt8(head >> 16)
            body(
                table,
                checksum == 0 || head & 0x8000 == 0 && table > 3 && table != SectionChecker.timeOffsetTable)
            begin()
        }
    }
}
