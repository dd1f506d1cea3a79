import CFFmpeg
import FreshetCore
import FreshetThreads
import Glibc

/// A bounded pipe of bytes from one thread to another, for libavformat, which pulls what the pipeline pushes.
///
/// A full pipe takes no more: the writer leaves its input where it is, which is back-pressure.
final class BytePipe: MediaBytes, @unchecked Sendable {
    // Safe to share: every access to the state below is made with the condition locked.
    private let condition = Condition()
    private let storage: UnsafeMutableRawBufferPointer
    private var head = 0
    private var count = 0
    private var totalCount: Int64 = 0
    /// The counts of written bytes at which a read ends, rising.
    private var boundaries: ArraySlice<Int64> = []
    private var isClosed = false
    private var isClosedEarly = false
    private var isAbandoned = false
    private let wakeup: Int32

    /// A pipe that holds up to `capacity` bytes. `wakeup` is an event descriptor to signal when an empty pipe
    /// has something to read, or has been closed; -1 for none.
    init(capacity: Int, wakeup: Int32 = -1) {
        self.wakeup = wakeup
        storage = .allocate(byteCount: capacity, alignment: 64)
        super.init()
    }

    deinit { storage.deallocate() }

    /// Puts in as many of `bytes` as there is space for, after waiting up to `milliseconds` for any space; returns how
    /// many. A reader that has gone takes everything, and throws it away.
    func write(_ bytes: UnsafeRawBufferPointer, waiting milliseconds: Int) -> Int {
        condition.lock()
        defer { condition.unlock() }
        condition.wait(timeout: .milliseconds(Int64(milliseconds))) { count < storage.count || isAbandoned }
        if isAbandoned { return bytes.count }
        let taken = min(bytes.count, storage.count - count)
        let tail = (head + count) % storage.count
        let first = min(taken, storage.count - tail)
        copy(bytes, 0, first, to: tail)
        copy(bytes, first, taken - first, to: 0)
        if count == 0 && taken > 0 { announce() }
        count += taken
        totalCount += Int64(taken)
        return taken
    }

    private func announce() {
        condition.broadcast()
        if wakeup >= 0 {
            var one: UInt64 = 1
            _ = Glibc.write(wakeup, &one, 8)
        }
    }

    private func copy(_ bytes: UnsafeRawBufferPointer, _ from: Int, _ byteCount: Int, to offset: Int) {
        guard byteCount > 0 else { return }
        UnsafeMutableRawBufferPointer(rebasing: storage[offset..<offset + byteCount])
            .copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[from..<from + byteCount]))
    }

    /// The writer has given everything, or it stops in the middle of a stream that `isCutShort`.
    func close(isCutShort: Bool = false) {
        condition.lock()
        if !isClosed { isClosedEarly = isCutShort }
        isClosed = true
        announce()
        condition.unlock()
    }

    /// The reader wants no more.
    func abandon() {
        condition.lock()
        isAbandoned = true
        count = 0
        condition.broadcast()
        condition.unlock()
    }

    /// True when the reader wants no more.
    var hasNoReader: Bool {
        condition.lock()
        defer { condition.unlock() }
        return isAbandoned
    }

    /// Keeps what was put in so far from being read together with what follows. Returns how many bytes that is.
    func markBoundary() -> Int64 {
        condition.withLock {
            if count > 0, boundaries.last != totalCount { boundaries.append(totalCount) }
            return totalCount
        }
    }

    /// How many bytes are out again.
    var readCount: Int64 { condition.withLock { totalCount - Int64(count) } }

    /// True when the writer has given everything.
    var hasNoWriter: Bool { condition.withLock { isClosed } }

    override var isCutShort: Bool { condition.withLock { isClosedEarly } }

    /// Waits for bytes, without limit: the writer closes the pipe at its end.
    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        condition.lock()
        defer { condition.unlock() }
        condition.wait { count > 0 || isClosed }
        return take(into: buffer)
    }

    /// As many bytes as there are, without waiting; 0 when there are none now.
    func readAvailable(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        condition.lock()
        defer { condition.unlock() }
        return take(into: buffer)
    }

    private func take(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        let available = boundaries.first.map { count - Int(totalCount - $0) } ?? count
        let taken = min(buffer.count, available, storage.count - head)
        if taken <= 0 { return 0 }
        if taken == available { _ = boundaries.popFirst() }
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: storage[head..<head + taken]))
        if count == storage.count { condition.broadcast() }
        head = (head + taken) % storage.count
        count -= taken
        return taken
    }
}
