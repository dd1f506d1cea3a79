import FreshetCore

/// The reading side of a ``Publisher``. It disconnects one that stays silent, and one that is no longer read.
final class PublisherBytes: MediaBytes {
    private let publisher: Publisher
    private let timeout: Nanoseconds
    private var bytes: [UInt8] = []
    private var position = 0
    private let name: String?
    private var failure: StageError?

    /// Reads `publisher`, which may be silent for `timeout`. With a `name`, longer silence is a failure of that input.
    init(_ publisher: Publisher, timeout: Nanoseconds, name: String?) {
        self.name = name
        self.publisher = publisher
        self.timeout = timeout
    }

    deinit { publisher.end("its stream is no longer read") }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        while !fill(within: .max) {}
        let count = min(buffer.count, bytes.count - position)
        if count == 0, let failure { throw failure }
        bytes.withUnsafeBytes { buffer.copyMemory(from: .init(rebasing: $0[position..<position + count])) }
        position += count
        return count
    }

    override func isReady(within milliseconds: Int32) throws(StageError) -> Bool {
        fill(within: milliseconds)
    }

    /// Waits once, up to `milliseconds`; true when there are bytes, at the end, and when interrupted.
    private func fill(within milliseconds: Int32) -> Bool {
        if refill() { return true }
        let left = timeout - publisher.silence
        if left <= .zero {
            let problem = "nothing came for \(timeout.count / 1_000_000) ms"
            publisher.end(problem)
            failure = name.map { .failure("\($0) broke off: \(problem)") }
        }
        let limit = Int32(clamping: max(0, left.count) / 1_000_000 + 1)
        let isInterrupted = !publisher.wait(milliseconds: min(milliseconds, limit))
        return refill() || isInterrupted
    }

    /// True when there are bytes, or none will come.
    private func refill() -> Bool {
        if position < bytes.count { return true }
        // The memory that a burst has needed is given back.
        bytes.removeAll(keepingCapacity: bytes.capacity <= Publisher.backPressureByteCount)
        position = 0
        return !publisher.take(into: &bytes) || !bytes.isEmpty
    }
}
