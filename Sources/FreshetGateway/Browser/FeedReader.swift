internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// One browser's position in a ``BrowserFeed``. It changes to another rendition at a keyframe that the browser has not
/// had the time of.
final class FeedReader {
    /// Counts as a reader of a job while it lives.
    private final class Use {
        let job: ChunkJob
        let rendition: Rendition
        let start = MonotonicClock.now

        init(_ job: ChunkJob, _ rendition: Rendition) {
            (self.job, self.rendition) = (job, rendition)
            job.readerCount.add(1, ordering: .relaxed)
        }

        deinit { job.readerCount.subtract(1, ordering: .relaxed) }
    }

    /// How long a keyframe is held back while the next rendition has not made its own. An encoder may be a second behind.
    private static let keyframeTimeout = Nanoseconds.milliseconds(1200)
    /// The next rendition begins as a new run if no keyframe fits for so long. It may be one that the page must have
    /// transcoded.
    private static let changeTimeout = Nanoseconds.seconds(12)

    var cursor = ChunkRing.Cursor()
    /// How far back the browser may reach.
    var limit = LiveLimit.unlimited {
        didSet { if limit != oldValue { start = StartLimit(limit) } }
    }
    private var start = StartLimit(.unlimited)
    private let feed: BrowserFeed
    private var current: Use? {
        didSet {
            if let oldValue {
                feed.board.board(of: oldValue.rendition)?.pageCount.subtract(1, ordering: .relaxed)
            }
            if let current { feed.board.board(of: current.rendition)?.pageCount.add(1, ordering: .relaxed) }
        }
    }
    private var coming: Use?

    init(_ feed: BrowserFeed) { self.feed = feed }

    deinit { stop() }

    /// The rendition that it reads; `nil` while it reads none.
    var rendition: Rendition? { current?.rendition }
    /// The bytes a second of its chunks.
    var rate: Int? { current?.job.withRing(\.rate.bytesPerSecond) }
    /// True while chunks can come.
    var isReading: Bool { current?.job.hasEnded == false }

    /// Raised when there may be something to read.
    var signal: StreamSignal? { isReading ? current?.job.signal : feed.board.statusSignal }

    func stop() { (current, coming) = (nil, nil) }

    /// Reads `rendition` with `transcoding`: at once if it reads nothing, or else from a keyframe on.
    func follow(_ rendition: Rendition, _ transcoding: ChunkRemuxer.Transcoding) throws(StageError) {
        if isReading, rendition == current?.rendition { return coming = nil }
        if isReading, rendition == coming?.rendition, coming?.job.hasEnded == false { return }
        guard let ring = feed.board.board(of: rendition)?.source.withLock({ $0?.ring }) else { return }
        // Every browser decodes the video of a scaled rendition.
        let transcoding = transcoding == .all && rendition != .source ? .audio : transcoding
        let use = Use(try feed.job(transcoding, of: ring, rendition), rendition)
        if isReading { coming = use } else { (current, coming) = (use, nil) }
    }

    /// The next message, with the chunks that `grant` allows; `nil` when there is none now.
    func next(_ grant: FeedGrant?, now: Instant) -> WebSocketMessage? {
        cursor.grant = grant
        guard let job = current?.job else { return nil }
        let earliest = start.time(on: feed.board) ?? .distantFuture
        guard let coming else { return job.next(&cursor, since: earliest, now: now) }
        // A page that gets no chunks from here has no keyframe to wait for.
        let position = job.withRing { $0.position(of: grant == nil ? ChunkRing.Cursor() : cursor) }
        let (continuation, hasChunks) = coming.job.withRing {
            (position.flatMap($0.continuation), $0.hasChunks)
        }
        guard continuation != nil || now - coming.start > FeedReader.changeTimeout else {
            let isHeld = position?.keyframeArrival.map { now - $0 < FeedReader.keyframeTimeout } ?? false
            return isHeld && hasChunks ? nil : job.next(&cursor, since: earliest, now: now)
        }
        (current, self.coming, cursor) = (coming, nil, continuation?.cursor ?? ChunkRing.Cursor())
        feed.board.switchCount.add(1, ordering: .relaxed)
        guard let shift = continuation?.shiftMicroseconds else {
            return coming.job.next(&cursor, since: earliest, now: now)
        }
        return BrowserMessage.change(to: coming.rendition, shiftMicroseconds: shift)
    }
}
