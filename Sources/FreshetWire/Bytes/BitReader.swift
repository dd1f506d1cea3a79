/// Reads bits, most significant first. Past the end it reads zeros, and ``hasFailed`` says so.
package struct BitReader: ~Escapable {
    private let bytes: RawSpan
    /// Bits read so far.
    package private(set) var position = 0
    private var hasInvalidCode = false

    /// A reader at the start of `bytes`.
    @_lifetime(copy bytes)
    package init(_ bytes: RawSpan) { self.bytes = bytes }

    /// A read went past the end, or met a code that is too long.
    package var hasFailed: Bool { hasInvalidCode || position > bytes.byteCount * 8 }

    /// The next `count` bits, 32 at most.
    package mutating func read(_ count: Int) -> Int {
        var value = 0
        for bit in position..<position + count {
            let byte = bit >> 3 < bytes.byteCount ? bytes.uint8(at: bit >> 3) : 0
            value = value << 1 | Int(byte >> (7 - bit & 7) & 1)
        }
        position += count
        return value
    }

    /// Passes over `count` bits.
    package mutating func skip(_ count: Int) { position += count }

    /// The next `count` bytes, which need not be aligned; `nil` when there are fewer.
    package mutating func readBytes(_ count: Int) -> [UInt8]? {
        let first = position >> 3
        let shift = position & 7
        position += count * 8
        if hasFailed { return nil }
        if shift == 0 { return (first..<first + count).map { bytes.uint8(at: $0) } }
        return (first..<first + count).map {
            bytes.uint8(at: $0) << shift | bytes.uint8(at: $0 + 1) >> (8 - shift)
        }
    }

    /// An Exp-Golomb code (H.264 §9.1).
    package mutating func readCode() -> Int {
        for zeroCount in 0..<32 where read(1) == 1 { return 1 << zeroCount - 1 + read(zeroCount) }
        hasInvalidCode = true
        return 0
    }

    /// Passes over `count` Exp-Golomb codes.
    package mutating func skipCodes(_ count: Int) {
        for _ in 0..<count { _ = readCode() }
    }
}
