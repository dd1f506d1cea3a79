internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Makes the chunks of a stream once for all browsers that need the same transcoding.
final class ChunkJob: RemuxJob, @unchecked Sendable {
    /// What a decoder and an encoder of HD video take.
    private static let transcoderByteCount = 96 << 20

    /// Raised for each chunk, and at the end.
    let signal = StreamSignal(.chunks)
    private let chunks: Mutex<ChunkRing>
    private let transcoding: ChunkRemuxer.Transcoding
    private let signer: ChunkSigner
    private let permit: Mutex<TranscodeLimit.Permit?>
    private let notices: StreamNotices
    private let isWithdrawn = Atomic(false)

    /// A job for the stream of `board`, which is in `source`. It holds `permit` until it ends.
    init(
        of source: BroadcastRing, on board: StreamBoard, transcoding: ChunkRemuxer.Transcoding,
        permit: TranscodeLimit.Permit?, signer: ChunkSigner
    ) {
        chunks = Mutex(ChunkRing(capacity: board.outputByteLimit))
        self.permit = Mutex(permit)
        self.transcoding = transcoding
        self.signer = signer
        notices = board.notices
        // Another channel may be waiting for the permit.
        super.init(of: source, idleTimeout: .seconds(permit == nil ? 10 : 2))
    }

    override var needsThread: Bool { transcoding != .off }

    override func expectedByteCount(at bytesPerSecond: Int) -> Int {
        super.expectedByteCount(at: bytesPerSecond) + (transcoding == .all ? Self.transcoderByteCount : 0)
    }

    override func makeOutput(of frames: FrameRing) throws(StageError) -> LiveOutput {
        try ChunkRemuxer.makeOutput(of: frames, transcoding: transcoding, output: add)
    }

    /// The next message for `cursor`; `nil` when there is none now.
    func next(_ cursor: inout ChunkRing.Cursor, since earliest: Instant, now: Instant) -> WebSocketMessage? {
        isWithdrawn.load(ordering: .relaxed)
            ? nil : chunks.withLock { $0.next(&cursor, since: earliest, now: now) }
    }

    /// Stops it, and gives its readers none of the chunks that they lack.
    func withdraw() {
        isWithdrawn.store(true, ordering: .relaxed)
        stop()
    }

    /// Lets `body` look at the chunks.
    func withRing<Result: Sendable>(_ body: (ChunkRing) -> Result) -> Result { chunks.withLock { body($0) } }

    private func add(_ output: ChunkRemuxer.Output) {
        switch output {
        case .notice(let text): notices.post("the page: \(text)")
        case .header(let header):
            // Random, so that a client's run is not taken for one of a restarted gateway.
            let run = UInt32(truncatingIfNeeded: SystemRandom.next())
            chunks.withLock { $0.begin(run: run, header) }
        case .chunk(let chunk):
            let arrival = chunk.arrival ?? self.output?.arrival
            chunks.withLock {
                $0.append(chunk, now: MonotonicClock.now, mediaArrival: arrival, key: signer.key)
            }
        }
        signal.raise()
    }

    override func finish() {
        permit.withLock { $0 = nil }
        super.finish()
        signal.raise()
    }
}

/// Limits how many streams have their video transcoded for browsers at once.
package final class TranscodeLimit: Sendable {
    /// Counts against the limit while it lives.
    final class Permit: Sendable {
        private let owner: TranscodeLimit

        fileprivate init(_ owner: TranscodeLimit) { self.owner = owner }

        deinit { owner.state.withLock { $0.count -= 1 } }
    }

    private let state: Mutex<(limit: Int, count: Int)>

    /// A limit of so many streams.
    package init(_ limit: Int) { state = Mutex((limit, 0)) }

    /// The most streams. A lower one does not end those that run.
    package var limit: Int {
        get { state.withLock { $0.limit } }
        set { state.withLock { $0.limit = newValue } }
    }

    /// A permit; `nil` at the limit.
    func take() -> Permit? {
        state.withLock { state in
            guard state.count < state.limit else { return nil }
            state.count += 1
            return Permit(self)
        }
    }
}
