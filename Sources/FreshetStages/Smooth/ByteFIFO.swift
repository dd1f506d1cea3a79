/// A queue of bytes. Its storage grows to twice the most that it has held, and is then reused.
struct ByteFIFO {
    private var storage: [UInt8] = []
    private var head = 0

    /// How many bytes it holds.
    var count: Int { storage.count - head }

    mutating func append(_ bytes: RawSpan) {
        if head > count {
            storage.removeFirst(head)
            head = 0
        }
        unsafe bytes.withUnsafeBytes { unsafe storage.append(contentsOf: $0) }
    }

    /// Appends a TS packet with another continuity counter.
    mutating func append(packet: RawSpan, counter: UInt8) {
        append(packet)
        let control = storage.count - packet.byteCount + 3
        storage[control] = storage[control] & 0xF0 | counter
    }

    /// Calls `body` with the first `byteCount` bytes.
    func withFirst<Result>(_ byteCount: Int, _ body: (RawSpan) -> Result) -> Result {
        body(RawSpan(_elements: storage.span).extracting(head..<head + byteCount))
    }

    mutating func removeFirst(_ byteCount: Int) { head += byteCount }
}
