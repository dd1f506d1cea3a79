/// Gathers bytes for one write, in memory that its caller owns. All connections of a thread can use the same memory.
package struct OutputBuffer {
    private let storage: UnsafeMutableRawBufferPointer
    /// How many bytes have been written.
    package var count = 0

    /// An empty buffer in `storage`.
    package init(_ storage: UnsafeMutableRawBufferPointer) { self.storage = storage }

    /// What has been written.
    package var bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: storage.baseAddress, count: count)
    }

    /// The memory behind that.
    var free: UnsafeMutableRawBufferPointer { UnsafeMutableRawBufferPointer(rebasing: storage[count...]) }

    /// Adds as many of `more` as fit, and returns their number.
    @discardableResult
    package mutating func append(_ more: UnsafeRawBufferPointer) -> Int {
        let taken = min(more.count, storage.count - count)
        free.copyMemory(from: UnsafeRawBufferPointer(start: more.baseAddress, count: taken))
        count += taken
        return taken
    }

    /// Adds `text`, for which the caller has made sure of space.
    mutating func append(_ text: StaticString) {
        append(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Adds `number` in network byte order. The caller has made sure of space.
    mutating func append(integer number: some FixedWidthInteger) {
        withUnsafeBytes(of: number.bigEndian) { _ = append($0) }
    }
}
