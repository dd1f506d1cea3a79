package import FreshetCore
internal import FreshetNet
package import FreshetWire
package import Synchronization

/// A stream on its way to HTTP clients: what the pipeline's thread and the server's tell each other.
package final class StreamBoard: Sendable {
    /// Only its own thread keeps a reader.
    private struct Reader { weak var thread: ReaderThread? }

    /// Without packets for so long, the source is away.
    private static let silenceLimit = Nanoseconds.milliseconds(2500)

    /// The longest that a packet takes from the source's buffers through the smoother and the scaler.
    private static let scalerDelay = Nanoseconds.milliseconds(2500)

    /// The size of the stream's ring, and what it keeps. Without a policy it keeps all that fits.
    private let buffer: Mutex<(byteCount: Int, policy: BufferPolicy?)>
    /// The server of its clients.
    package let server: ServerHandle
    /// For the clients of `stream.ts`, and for the pages that read no chunks.
    let streamSignal = StreamSignal(.stream)
    let statusSignal = StreamSignal(.chunks)
    /// The stream's ring, from its first packet on.
    let source = Mutex<(ring: BroadcastRing, kind: StreamFeed.Kind)?>(nil)
    /// Bytes of the stream, packets missing in it, and whether it goes on.
    let byteCount = Atomic<Int>(0)
    let missingCount = Atomic<Int>(0)
    let isOpen = Atomic<Bool>(true)
    private let liveUntil = Atomic<Int64>(0)
    /// Bytes given to clients, and bytes they were too slow for.
    let sentByteCount = Atomic<Int>(0)
    let skippedByteCount = Atomic<Int>(0)
    /// Clients now, those of them that get MP4, clients in all, and clients turned away.
    let clientCount = Atomic<Int>(0)
    let movieClientCount = Atomic<Int>(0)
    let servedCount = Atomic<Int>(0)
    let refusedCount = Atomic<Int>(0)
    let viewerList = ViewerList()
    /// Pages that read this stream now, and how often pages have changed between its renditions.
    let pageCount = Atomic<Int>(0)
    let switchCount = Atomic<Int>(0)
    /// The mean bit rate in kilobits a second, within an eighth.
    let kilobits = Atomic<Int>(0)
    private let scaled = Mutex<[Rendition: StreamBoard]>([:])
    /// Until when HLS players may request what their playlists list, in nanoseconds of the monotonic clock.
    let hlsDeadline = Atomic<Int64>(0)
    /// The highest bit rate that its video has had, or that its encoder allows.
    let peakVideoRate = Atomic<Int>(0)
    /// The shorter of the last two GOPs, in milliseconds; 0 before. A pause of the source lengthens only one.
    package let gopMilliseconds = Atomic(0)
    let notices = StreamNotices()
    private let reader = Mutex(Reader())
    /// New clients get no media that has arrived before this time; `nil` once later media has come.
    private let cutoff = Mutex<Instant?>(nil)
    /// The last such time for its renditions, also for those that are made later.
    private let scaledCutoff = Mutex<Instant?>(nil)
    /// `cutoff` is not `nil`. The writer reads this without a lock.
    let isWithholding = Atomic(false)
    /// Why clients cannot have the stream.
    package let refusal = Mutex<String?>(nil)

    /// What the clients of a stream have got.
    package struct Counts: Sendable {
        /// Clients of `stream.ts`, `stream.mp4` and `live`: now, in all, and turned away.
        package var clients = 0, served = 0, refused = 0
        /// Bytes given to clients, and bytes they were too slow for.
        package var sentBytes = 0, skippedBytes = 0
        /// Pages' changes between renditions.
        package var switches = 0
    }

    /// A board for a stream that has not begun.
    package init(ringByteCount: Int, policy: BufferPolicy? = nil, server: ServerHandle = ServerHandle()) {
        buffer = Mutex((ringByteCount / 188 * 188, policy))
        self.server = server
    }

    var ringByteCount: Int { buffer.withLock { $0.byteCount } }
    var policy: BufferPolicy? { buffer.withLock { $0.policy } }

    /// Changes the ring of the stream and those of its renditions, while their clients read on.
    package func resize(to byteCount: Int, policy: BufferPolicy) {
        buffer.withLock { $0 = (byteCount / 188 * 188, policy) }
        source.withLock { $0?.ring }?.resize(to: ringByteCount, policy: policy)
        for board in scaledBoards { board.resize(to: byteCount, policy: policy) }
    }

    /// The counts as they are now, those of its renditions included.
    package var counts: Counts {
        var counts = Counts()
        func add(_ board: StreamBoard) {
            counts.clients += board.clientCount.load(ordering: .relaxed)
            counts.served += board.servedCount.load(ordering: .relaxed)
            counts.refused += board.refusedCount.load(ordering: .relaxed)
            counts.sentBytes += board.sentByteCount.load(ordering: .relaxed)
            counts.skippedBytes += board.skippedByteCount.load(ordering: .relaxed)
            counts.switches += board.switchCount.load(ordering: .relaxed)
        }
        add(self)
        for board in scaledBoards { add(board) }
        return counts
    }

    /// Its clients and those of its renditions, the oldest first.
    package var viewers: [StreamViewer] {
        ([self] + scaledBoards).flatMap(\.viewerList.connected).sorted { $0.id < $1.id }
    }

    /// The most that an output keeps of the stream: a GOP fits, whatever the stream's own ring holds.
    var outputByteLimit: Int { max(ringByteCount, BufferPolicy.growthLimit) }

    /// Runs `job` on the thread that reads the stream's frames, which is started if need be. A job for which the
    /// process has no memory fails at once.
    func start(_ job: RemuxJob, afterAdmission prepare: () -> Void = {}) {
        let byteCount = job.expectedByteCount(at: kilobits.load(ordering: .relaxed) * 125)
        do {
            job.hold(try server.admission?.admitRemuxer(byteCount: byteCount, at: MonotonicClock.now))
        } catch {
            notices.post("a viewer was refused: \(error.message)")
            job.fail(error)
            return job.finish()
        }
        prepare()
        reader.withLock { reader in
            if let thread = reader.thread, thread.source === job.source, thread.add(job) { return }
            let thread = ReaderThread(for: job, frameByteLimit: outputByteLimit) { [notices] in
                notices.post("the page, HLS and stream.mp4: \($0)")
            }
            reader.thread = thread
        }
    }

    /// The boards of the scaled renditions.
    var renditionBoards: [Rendition: StreamBoard] { scaled.withLock { $0 } }

    private var scaledBoards: [StreamBoard] { scaled.withLock { Array($0.values) } }

    /// The board of `rendition`, which is this one for the source; `nil` if no stage has made it.
    func board(of rendition: Rendition) -> StreamBoard? {
        rendition == .source ? self : scaled.withLock { $0[rendition] }
    }

    /// The board of the scaled `rendition`, made if need be.
    package func makeBoard(of rendition: Rendition) -> StreamBoard {
        scaled.withLock { boards in
            if let board = boards[rendition] { return board }
            let board = StreamBoard(ringByteCount: ringByteCount, policy: policy, server: server)
            if let time = scaledCutoff.withLock({ $0 }) { board.withholdMedia(before: time) }
            boards[rendition] = board
            return board
        }
    }

    /// Ends the scaled renditions other than `kept`, and forgets them.
    package func keep(_ kept: [Rendition]) {
        let gone = scaled.withLock { boards in
            boards.keys.filter { !kept.contains($0) }.compactMap { boards.removeValue(forKey: $0) }
        }
        for board in gone {
            board.setOpen(false)
            board.endStream()
        }
    }

    /// The source and the renditions that are being made, the best first; none without any of those.
    package var offers: [RenditionOffer] {
        let now = MonotonicClock.now
        let live = scaled.withLock { $0.filter { $0.value.isLive(at: now) } }.sorted { $0.key > $1.key }
        return (live.isEmpty ? [] : [(key: .source, value: self)] + live).map {
            RenditionOffer($0.key, kilobits: $0.value.kilobits.load(ordering: .relaxed))
        }
    }

    /// How many pages read `rendition`.
    package func pageCount(of rendition: Rendition) -> Int {
        board(of: rendition)?.pageCount.load(ordering: .relaxed) ?? 0
    }

    /// A feed for a stream that begins with `first`. Clients of the run before go on with it.
    func feed(first: borrowing Packet) -> StreamFeed {
        let feed = StreamFeed(
            first: first, capacity: ringByteCount, policy: policy, continuing: source.withLock { $0 })
        let next = (ring: feed.ring, kind: feed.kind)
        cutoff.withLock { cutoff in
            if cutoff != nil { next.ring.seal() }
            source.withLock { source in
                if source?.ring !== next.ring { source?.ring.close() }
                source = next
            }
        }
        return feed
    }

    /// Keeps the media that arrives before `time` from the clients and remuxers that begin from now on.
    package func withholdMedia(before time: Instant) {
        cutoff.withLock { cutoff in
            cutoff = time
            isWithholding.store(true, ordering: .relaxed)
            source.withLock { $0?.ring }?.seal()
        }
        reader.withLock { $0.thread = nil }
        let scaledTime = time == .distantFuture ? time : time + StreamBoard.scalerDelay
        scaledCutoff.withLock { $0 = scaledTime }
        for board in scaledBoards { board.withholdMedia(before: scaledTime) }
    }

    /// The next packet has arrived at `arrival`. If that is late enough, new clients get the stream from there on.
    func endWithholding(ifBefore arrival: Instant, now: Instant) {
        cutoff.withLock { cutoff in
            guard let time = cutoff, time <= arrival else { return }
            cutoff = nil
            isWithholding.store(false, ordering: .relaxed)
            guard let (ring, kind) = source.withLock({ $0 }) else { return }
            ring.unseal(waitingForKeyframeUntil: kind == .bytes ? now : now + BroadcastRing.keyframeTimeout)
        }
    }

    /// From when on a viewer whose earliest time is `earliest` may start; `nil` until that can be told.
    func earliestStart(since earliest: Instant) -> Instant? {
        guard earliest > .zero, let ring = source.withLock({ $0?.ring }) else { return earliest }
        return ring.earliestStart(since: earliest, now: MonotonicClock.now)
    }

    /// Packets have been added to the ring at `now`.
    func notePackets(at now: Instant) {
        let before = liveUntil.exchange((now + StreamBoard.silenceLimit).nanoseconds, ordering: .relaxed)
        if before <= now.nanoseconds { statusSignal.raise() }
    }

    /// True while packets come.
    func isLive(at now: Instant) -> Bool { now.nanoseconds < liveUntil.load(ordering: .relaxed) }

    /// Tells the server that there is something new, if anybody waits for it.
    package func wakeClients() {
        guard clientCount.load(ordering: .relaxed) > 0 else { return }
        streamSignal.raise()
        server.wakeOtherServer()
    }

    /// True while HLS players may request what their playlists list.
    package func hasHLSPlayers(at now: Instant) -> Bool {
        now.nanoseconds < hlsDeadline.load(ordering: .relaxed)
    }

    /// Ends the stream for its clients, and frees the ring once they have gone. Another stream may follow.
    package func endStream() {
        // HLS waits only for the renditions that have ended before their source.
        for board in scaledBoards { board.endStream() }
        source.withLock { $0.take() }?.ring.close()
        liveUntil.store(0, ordering: .relaxed)
        wakeClients()
    }

    /// Says whether more of the stream can come. When none can, the HLS playlist ends.
    package func setOpen(_ isOpen: Bool) {
        for board in [self] + scaledBoards { board.isOpen.store(isOpen, ordering: .releasing) }
    }

    /// Adds a line for the log, unless that has had it.
    package func post(notice: String) { notices.post(notice) }

    /// The next line that a person should be told, once.
    package func takeNotice() -> String? { notices.pop() }
}
