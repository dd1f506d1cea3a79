import FreshetWire

/// Writes bits, most significant first.
struct BitWriter {
    /// What was written; the last byte is filled with zeros.
    private(set) var bytes: [UInt8] = []
    private var position = 0

    /// Appends the low `count` bits of `value`.
    mutating func write(_ value: Int, _ count: Int) {
        for bit in (0..<count).reversed() {
            if position & 7 == 0 { bytes.append(0) }
            bytes[position >> 3] |= UInt8(value >> bit & 1) << (7 - position & 7)
            position += 1
        }
    }

    /// Appends the next `count` bits of `reader`, and gives the last 32 of them.
    @discardableResult
    mutating func copy(_ count: Int, from reader: inout BitReader) -> Int {
        var value = 0
        for start in stride(from: 0, to: count, by: 32) {
            value = reader.read(min(32, count - start))
            write(value, min(32, count - start))
        }
        return value
    }

    /// Fills the last byte.
    mutating func align() { position = bytes.count * 8 }
}
