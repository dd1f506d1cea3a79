import FreshetCore

/// Gathers small pieces into large writes: at most ``capacity`` bytes wait, and no longer than ``interval``.
final class GatheredWriter {
    /// How long bytes may wait.
    static let interval = Nanoseconds.milliseconds(250)
    private let buffer: UnsafeMutableRawBufferPointer
    // Unchecked exclusivity: a writer belongs to one stage on one thread.
    @exclusivity(unchecked) private var count = 0
    @exclusivity(unchecked) private var firstByte: Instant?

    /// A writer that gathers up to `capacity` bytes.
    init(capacity: Int = 256 * 1024) { buffer = .allocate(byteCount: capacity, alignment: 4096) }

    deinit { buffer.deallocate() }

    /// When ``flush(to:)`` is due; `nil` when nothing waits.
    var deadline: Instant? { firstByte.map { $0 + GatheredWriter.interval } }

    /// Adds `bytes` when there is space for them; false when what was gathered must be written first.
    @inline(__always)
    private func add(_ bytes: UnsafeRawBufferPointer, now: Instant) -> Bool {
        guard let source = bytes.baseAddress, bytes.count <= buffer.count - count else { return false }
        (buffer.baseAddress! + count).copyMemory(from: source, byteCount: bytes.count)
        count += bytes.count
        if firstByte == nil { firstByte = now }
        return true
    }

    /// Adds `bytes`; writes what was gathered to `file` when there is no space for more.
    func append(_ bytes: UnsafeRawBufferPointer, to file: FileOutput, now: Instant) throws(StageError) {
        if bytes.isEmpty || add(bytes, now: now) { return }
        try flush(to: file)
        if !add(bytes, now: now) { try GatheredWriter.write(bytes, to: file) }
    }

    /// Writes what was gathered.
    func flush(to file: FileOutput) throws(StageError) {
        let waiting = UnsafeRawBufferPointer(rebasing: buffer[..<count])
        count = 0
        firstByte = nil
        try GatheredWriter.write(waiting, to: file)
    }

    private static func write(_ bytes: UnsafeRawBufferPointer, to file: FileOutput) throws(StageError) {
        if file.write(bytes) < 0 { throw file.failure ?? .failure("cannot write \(file.path)") }
    }
}
