/// Reads bits, most significant first. Past the end it reads zeros, and ``isOverrun`` says so.
struct BitReader {
    private let bytes: UnsafeRawBufferPointer
    /// Bits read so far.
    private(set) var position = 0

    /// A reader of `bytes`, which must outlive it.
    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// True when more was read than there is.
    var isOverrun: Bool { position > bytes.count * 8 }

    /// The next `count` bits, 32 at most.
    mutating func read(_ count: Int) -> Int {
        var value = 0
        for bit in position..<position + count {
            value = value << 1 | (bit >> 3 < bytes.count ? Int(bytes[bit >> 3] >> (7 - bit & 7) & 1) : 0)
        }
        position += count
        return value
    }

    /// Passes over `count` bits.
    mutating func skip(_ count: Int) { position += count }

    /// The next `count` bytes, which need not be aligned; `nil` when there are fewer.
    mutating func readBytes(_ count: Int) -> [UInt8]? {
        let (first, shift) = (position >> 3, position & 7)
        position += count * 8
        if isOverrun { return nil }
        if shift == 0 { return Array(bytes[first..<first + count]) }
        return (first..<first + count).map { bytes[$0] << shift | bytes[$0 + 1] >> (8 - shift) }
    }
}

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
