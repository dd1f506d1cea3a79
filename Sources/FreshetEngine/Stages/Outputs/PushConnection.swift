internal import FreshetCore
internal import FreshetGateway
internal import FreshetMedia
internal import FreshetNet
internal import Glibc
internal import Synchronization

/// Sends a stream to an SRT or RTMP peer on a thread of its own, and connects again when the connection breaks.
///
/// It reads a ring, so a peer that is slow or away never slows the pipeline. After a break it goes on at a keyframe.
/// FFmpeg looks the host name up at each attempt. Nothing can interrupt that, so nobody waits for the thread.
final class PushConnection: @unchecked Sendable {
    // Safe to share: the variables but `thread` are the thread's own; the rest is atomic or locked.

    private static let peerTimeout = Nanoseconds.seconds(10)
    /// A peer that connects before the stream is this long gets all of it.
    private static let earlyByteCount = 512 << 10

    let ring = BroadcastRing(capacity: (4 << 20) / 188 * 188, joints: .every(188))
    let status: Mutex<Status>
    /// Bytes put into the ring; written by the stage.
    let byteCount = Atomic<Int>(0)
    private let url: String
    private let trust: TLSTrust
    private let transcodes: Bool
    /// A listener waits for its peer without a limit.
    private let isListener: Bool
    private let srtLog: SRTLog?
    private let scope: InterruptScope
    private let isClosed = Atomic<Bool>(false)
    private var thread: LoopThread?
    private var cursor = BroadcastRing.Cursor.atKeyframe
    private var output: ProtocolOutput?
    private var writeFailure: StageError?
    /// True once this attempt of a listener has bound its port.
    private var isBound = false

    /// Starts to connect to `url`. The thread keeps this object until ``stop()``.
    init(url: String, trust: TLSTrust, transcodes: Bool, random: PRNG) throws(StageError) {
        try ProtocolOutput.checkProtocol(of: url)
        self.url = url
        self.trust = trust
        self.transcodes = transcodes
        status = Mutex(Status(url: url))
        isListener = URLParts.isListener(url)
        srtLog = FFmpegURL.log(for: url)
        scope = try InterruptScope()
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

    /// Ends the thread, without waiting for it.
    func stop() {
        interrupt()
        if let thread = thread.take() { _ = BackgroundJob(name: "freshet-stop") { thread.join() } }
    }

    /// The status, with the notices since the last call.
    func takeStatus() -> Status {
        let logged = srtLog?.takeNotices().map { "\(url): \($0)" } ?? []
        return status.withLock { status in
            defer { status.notices = [] }
            status.notices += logged
            return status
        }
    }

    private var isSRT: Bool { url.hasPrefix("srt:") }

    private func run(_ random: PRNG) {
        var (random, backOff) = (random, BackOff())
        repeat {
            let start = MonotonicClock.now
            isBound = false
            do throws(StageError) {
                try connect()
                try send()
            } catch { note(error) }
            output = nil
            // A listener must be there when its next caller comes.
            if isBound || MonotonicClock.now - start > PushConnection.peerTimeout * 2 { backOff.reset() }
            sleep(backOff.next(&random)) { isClosed.load(ordering: .acquiring) }
        } while !isClosed.load(ordering: .acquiring) && !MediaInterrupt.isRequested
        status.withLock { $0.hasEnded = true }
    }

    private func sleep(_ duration: Nanoseconds, unless isOver: () -> Bool = { false }) {
        let deadline = MonotonicClock.now + duration
        while !isOver(), !MediaInterrupt.isRequested, MonotonicClock.now < deadline { usleep(50_000) }
    }

    private func note(_ error: StageError) {
        if MediaInterrupt.isRequested { return }
        status.withLock { status in
            guard isBound else { return status.fail(error.message, next: "trying again") }
            if output != nil { status.note("\(error.message); listening again") }
            status.listen()
        }
    }

    private func connect() throws(StageError) {
        do { try connect(trusting: trust) } catch {
            // A command's one ca-file may be meant for its input, so the system's authorities stay trusted.
            guard !trust.caFile.isEmpty, error.message.contains(TLSTrust.untrusted),
                (try? connect(trusting: .system)) != nil
            else { throw error }
        }
    }

    private func connect(trusting trust: TLSTrust) throws(StageError) {
        let timeout = isListener ? .zero : PushConnection.peerTimeout
        try SRTLog.capture(in: srtLog) { () throws(StageError) in
            output = try ProtocolOutput(url: url, trust: trust, timeout: timeout) { [self] in
                isBound = isListener
                if isBound { status.withLock { $0.listen() } }
            }
        }
    }

    private func send() throws(StageError) {
        writeFailure = nil
        let isFirst = status.withLock { $0.sentByteCount == 0 }
        let isEarly = isFirst && byteCount.load(ordering: .relaxed) < PushConnection.earlyByteCount
        cursor = isEarly ? .atFirstByte : .atKeyframe
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1316 * 16, alignment: 16)
        defer { buffer.deallocate() }
        if isSRT {
            while case let count = read(into: buffer), count > 0, write(.init(rebasing: buffer[..<count])) {}
        } else {
            do { try sendFLV(through: buffer) } catch { throw writeFailure ?? error }
        }
        if let writeFailure { throw writeFailure }
        // An SRT receiver discards what it has not played when the connection closes.
        if isSRT { sleep(.seconds(1)) }
    }

    /// It has a reader of its own, which waits with it for the peer and may begin at the stream's first byte.
    private func sendFLV(through buffer: UnsafeMutableRawBufferPointer) throws(StageError) {
        let reader = try FLVRemuxer.makeReader(transcodes: transcodes, write: write) { [self] report in
            switch report {
            case .notice(let text): status.withLock { $0.note(text) }
            case .failure(let reason): status.withLock { $0.fail(reason, next: nil) }
            }
        }
        while writeFailure == nil, case let count = read(into: buffer), count > 0 {
            try reader.append(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
        }
        try reader.finish()
    }

    private func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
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

    private func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        do throws(StageError) { try output?.write(bytes) } catch {
            writeFailure = error
            return false
        }
        status.withLock { $0.send(bytes.count, now: MonotonicClock.now) }
        return true
    }
}
