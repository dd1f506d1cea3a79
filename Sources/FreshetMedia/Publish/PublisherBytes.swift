import FreshetCore

/// The reading side of a ``Publisher``. It disconnects one that stays silent, and one that cannot be read.
final class PublisherBytes: MediaBytes {
    private let publisher: Publisher
    private let timeout: Nanoseconds
    private var bytes: [UInt8] = []
    private var position = 0
    private let name: String?
    private var failure: StageError?
    private var configuration = FLVConfiguration()
    private let scope = InterruptScope.current
    private let point: PublishPoint?

    /// Reads `publisher`, which may be silent for `timeout`. With a `name`, longer silence is a failure of that input.
    /// When its run is stopped, `point` keeps the publisher for the next run.
    init(_ publisher: Publisher, timeout: Nanoseconds, name: String?, point: PublishPoint?) {
        self.point = point
        self.name = name
        self.publisher = publisher
        self.timeout = timeout
    }

    deinit {
        guard let point, scope?.isRequested == true, !publisher.isEnded else {
            publisher.end("its stream is no longer read")
            return
        }
        publisher.prepend(configuration.bytes)
        point.keep(publisher)
    }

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
        let hasMore = publisher.take(into: &bytes)
        if publisher.peer.container == .flv { configuration.take(bytes) }
        return !hasMore || !bytes.isEmpty
    }
}
