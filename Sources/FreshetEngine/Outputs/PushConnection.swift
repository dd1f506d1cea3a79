internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Glibc
internal import Synchronization

/// Sends a stream to an SRT or RTMP peer on a thread of its own, and connects again when the connection breaks.
///
/// It reads a ring, so a peer that is slow or away never slows the pipeline. After a break it goes on at a keyframe.
final class PushConnection: LiveRemuxerEnds, @unchecked Sendable {
    // Safe to share: `cursor`, `output` and `writeFailure` are the thread's own; the rest is atomic or locked.

    /// What the stage reads of it.
    struct Status {
        var notices: [String] = []
        var sentByteCount = 0
        var skippedByteCount = 0
        /// Why it is not connected.
        var failure: String?
        var hasEnded = false
    }

    private static let peerTimeout = Nanoseconds.seconds(10)
    /// A peer that connects before the stream is this long gets all of it.
    private static let earlyByteCount = 512 << 10

    let ring = BroadcastRing(capacity: (4 << 20) / 188 * 188, joints: .every(188))
    let status = Mutex(Status())
    /// Bytes put into the ring; written by the stage.
    let byteCount = Atomic<Int>(0)
    private let url: String
    private let scope: InterruptScope
    private let isClosed = Atomic<Bool>(false)
    private var thread: LoopThread?
    private var cursor = BroadcastRing.Cursor()
    private var output: ProtocolOutput?
    private var writeFailure: StageError?

    /// Starts to connect to `url`. The thread keeps this object until ``stop()``.
    init(url: String, random: PRNG) throws(StageError) {
        try ProtocolOutput.checkProtocol(of: url)
        self.url = url
        scope = try InterruptScope()
        super.init()
        // A TLS library writes without MSG_NOSIGNAL.
        signal(SIGPIPE, SIG_IGN)
        thread = LoopThread(name: "freshet-push") { [self] in scope.run { run(random) } }
        if thread == nil { throw .failure("cannot start a thread") }
    }

    /// The stream has ended: sends the rest, and does not connect again.
    func close() {
        isClosed.store(true, ordering: .releasing)
        ring.close()
    }

    /// Ends every wait of the thread.
    func interrupt() {
        close()
        scope.request()
    }

    /// Ends the thread, and waits for it.
    func stop() {
        interrupt()
        thread.take()?.join()
    }

    private var isSRT: Bool { url.hasPrefix("srt:") }

    /// A listener waits for its peer without a limit.
    private var isListener: Bool { url.contains("mode=listener") || url.contains("listen=1") }

    private func run(_ random: PRNG) {
        var (random, backOff) = (random, BackOff())
        repeat {
            let start = MonotonicClock.now
            do throws(StageError) { try connectAndSend() } catch { note(error) }
            output = nil
            if MonotonicClock.now - start > PushConnection.peerTimeout * 2 { backOff.reset() }
            // An SRT listener must be there when its next caller comes.
            if isListener, status.withLock({ $0.sentByteCount }) > 0 { backOff.reset() }
            sleep(backOff.next(&random)) { isClosed.load(ordering: .acquiring) }
        } while !isClosed.load(ordering: .acquiring) && !MediaInterrupt.isRequested
        status.withLock { $0.hasEnded = true }
    }

    private func sleep(_ span: Nanoseconds, unless isOver: () -> Bool = { false }) {
        let deadline = MonotonicClock.now + span
        while !isOver(), !MediaInterrupt.isRequested, MonotonicClock.now < deadline { usleep(50_000) }
    }

    private func note(_ error: StageError) {
        if MediaInterrupt.isRequested { return }
        status.withLock { status in
            if status.failure == nil {
                let next = isListener ? "listening again" : "trying again"
                status.notices.append("cannot send to \(url): \(error.message); \(next)")
            }
            status.failure = error.message
        }
    }

    private func connectAndSend() throws(StageError) {
        output = try ProtocolOutput(url: url, timeout: isListener ? .zero : PushConnection.peerTimeout)
        writeFailure = nil
        let isFirst = status.withLock { $0.sentByteCount == 0 }
        let isEarly = isFirst && byteCount.load(ordering: .relaxed) < PushConnection.earlyByteCount
        cursor = isEarly ? .atFirstByte : .atKeyframe
        if isSRT {
            let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1316 * 16, alignment: 16)
            defer { buffer.deallocate() }
            while case let count = read(into: buffer), count > 0, write(.init(rebasing: buffer[..<count])) {}
        } else {
            try FLVRemuxer.run(self) { _ in }
        }
        if let writeFailure { throw writeFailure }
        // An SRT receiver discards what it has not played when the connection closes.
        if isSRT { sleep(.seconds(1)) }
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        while !MediaInterrupt.isRequested {
            let skipped = cursor.skippedByteCount
            switch ring.read(&cursor, into: buffer, waiting: .milliseconds(100)) {
            case .bytes(let count):
                status.withLock { $0.skippedByteCount += Int(cursor.skippedByteCount - skipped) }
                return count
            case .ended: return 0
            case .nothing: continue
            }
        }
        return 0
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        do throws(StageError) { try output?.write(bytes) } catch {
            writeFailure = error
            return false
        }
        status.withLock { status in
            status.sentByteCount += bytes.count
            if status.failure.take() != nil { status.notices.append("sending to \(url)") }
        }
        return true
    }
}
