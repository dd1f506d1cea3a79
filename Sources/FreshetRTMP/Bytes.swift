extension [UInt8] {
    /// Appends the lowest `byteCount` bytes of `value`, the most significant first.
    mutating func append(_ value: some BinaryInteger, byteCount: Int) {
        for index in (0..<byteCount).reversed() { append(UInt8(truncatingIfNeeded: value >> (8 * index))) }
    }
}

extension ArraySlice<UInt8> {
    /// Removes the first `count` bytes; `nil`, and nothing is removed, when there are fewer.
    mutating func take(_ count: Int) -> ArraySlice<UInt8>? {
        guard count <= self.count else { return nil }
        defer { self = dropFirst(count) }
        return prefix(count)
    }

    /// Removes a big-endian number of at most four bytes.
    mutating func takeNumber(byteCount: Int) -> UInt32? {
        take(byteCount)?.reduce(0) { $0 << 8 | UInt32($1) }
    }
}
