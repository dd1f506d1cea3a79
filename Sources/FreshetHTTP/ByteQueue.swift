/// A queue of bytes that holds no memory while it is empty.
package struct ByteQueue {
    private var bytes: [UInt8]
    private var offset = 0

    /// A queue of `bytes`, which it shares until more are appended.
    package init(_ bytes: [UInt8] = []) { self.bytes = bytes }

    /// The number of bytes.
    package var count: Int { bytes.count - offset }

    /// True without bytes.
    package var isEmpty: Bool { bytes.isEmpty }

    /// Adds `more` at the end.
    package mutating func append(_ more: UnsafeRawBufferPointer) {
        if more.isEmpty { return }
        if offset > count {
            bytes.removeFirst(offset)
            offset = 0
        }
        bytes.append(contentsOf: more.assumingMemoryBound(to: UInt8.self))
    }

    /// Shows the bytes to `consumer`, if there are any, and removes as many as that returns.
    @discardableResult
    package mutating func consume(by consumer: (UnsafeRawBufferPointer) -> Int) -> Int {
        if isEmpty { return 0 }
        let taken = bytes.withUnsafeBytes { [offset] in
            consumer(UnsafeRawBufferPointer(rebasing: $0[offset...]))
        }
        offset += taken
        if offset == bytes.count { self = ByteQueue() }
        return taken
    }

    /// Moves as many bytes to `output` as fit. Returns true when none are left.
    mutating func drain(into output: inout OutputBuffer) -> Bool {
        consume { output.append($0) }
        return isEmpty
    }
}
