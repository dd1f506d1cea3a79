internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// What the owner of a stream knows of it, beside its packets.
package struct Programme: Sendable {
    let title: String
    let hasEnded: Bool
    /// The server is about to stop, and waits for its clients to leave.
    let isClosing: Bool
    let peers: PeerSettings
    let rewind: RewindOffer?
    let limit: LiveLimit

    /// A programme called `title`, which may be empty.
    package init(
        title: String, hasEnded: Bool, isClosing: Bool = false, peers: PeerSettings = PeerSettings(),
        rewind: RewindOffer? = nil, limit: LiveLimit = .unlimited
    ) {
        (self.title, self.hasEnded, self.isClosing, self.peers) = (title, hasEnded, isClosing, peers)
        self.rewind = rewind
        self.limit = limit
    }
}

/// One browser on `/NAME/live`. It stays connected while the stream comes and goes.
final class BrowserSession: WebSocketSession {
    private static let statusInterval = Nanoseconds.milliseconds(250)
    private static let pathInterval = Nanoseconds.milliseconds(150)

    private let feed: BrowserFeed
    private let slot: ClientSlot
    private let member: AudienceMember
    private let programme: () -> Programme?
    /// What it has asked for; `nil` while it wants no chunks.
    private var transcoding: ChunkRemuxer.Transcoding?
    private var wanted = Rendition.source
    private let reader: FeedReader
    private let replays: ReplayFeed
    /// The sizes of the padding that is still to be sent.
    private var padding: [Int] = []
    private var paddingLimit = RateLimit(interval: .milliseconds(30), burst: 16)
    /// It cannot have what it has asked for. It gets only the descriptions of the source's runs, and may choose again.
    private var isRefused = false
    private var timeRequest: Int64?
    private var status: BrowserStatus?
    private var statusMessage: WebSocketMessage?
    private var statusDeadline = Instant.zero
    private var isClosing = false
    private var closeCode: CloseCode?
    private var socket: MediaSocket?
    private var lossLimit = LossLimitDetector()
    private var pathDeadline = Instant.zero

    /// A client of `feed` at `address`. It is disconnected when `programme` gives `nil`.
    init(
        _ feed: BrowserFeed, at address: SocketAddress, slot: ClientSlot,
        programme: @escaping () -> Programme?
    ) {
        (self.feed, self.slot, self.programme) = (feed, slot, programme)
        member = AudienceMember(of: feed.audience, at: address)
        reader = FeedReader(feed)
        replays = ReplayFeed(for: member, at: address, on: feed.board)
    }

    var isAborted: Bool { slot.viewer.isDisconnected }

    var signal: StreamSignal? { replays.signal ?? reader.signal }

    var ownSignal: StreamSignal? { member.signal }

    func begin(on socket: MediaSocket) { self.socket = socket }

    func receive(_ message: UnsafeRawBufferPointer, isText: Bool) {
        let request: BrowserRequest?
        do { request = try BrowserRequest(parsing: message.bytes) } catch {
            closeCode = .policyViolation
            return
        }
        switch request {
        case .play(let next, let run, let number):
            (transcoding, statusDeadline) = (next, .zero)
            reader.stop()
            replays.stop()
            reader.cursor = number.map { ChunkRing.Cursor(run: run, number: $0) } ?? ChunkRing.Cursor()
            member.feedRequest = number == nil ? .start : .continuation
        case .stop:
            stopLive()
            replays.stop()
        case .replay(let request):
            replays.play(request)
            statusDeadline = .zero
        case .position(let time): replays.notePosition(time)
        case .rendition(let rendition): (wanted, statusDeadline) = (rendition, .zero)
        case .padding(let byteCount):
            // A probe takes a little more than the source's rate, for a tenth of a second at a time.
            guard let source = status?.offers.first, status?.rendition != .source, padding.count < 16,
                paddingLimit.take(at: MonotonicClock.now), member.mayProbe(at: MonotonicClock.now)
            else { return }
            padding.append(min(byteCount, source.kilobits * 18))
        case .park(let run, let hold):
            reader.cursor.park(run: run, hold: hold)
            member.feedRequest = .parked
        case .resume(let run, let number, let hold):
            reader.cursor.resume(run: run, number: number, hold: hold)
            member.feedRequest = number == nil ? .start : .continuation
        case .peer(let request):
            if case .share = request { statusDeadline = .zero }
            if case .received = request { reviewPath(at: MonotonicClock.now) }
            if !member.handle(request, at: MonotonicClock.now) { closeCode = .policyViolation }
        case .time(let id): timeRequest = id
        case nil: break
        }
    }

    func next() -> WebSocketOutput {
        if let closeCode { return .close(code: closeCode.rawValue) }
        let (board, now) = (feed.board, MonotonicClock.now)
        if let id = timeRequest.take() { return .message(BrowserMessage.time(id: id, now: now)) }
        let hasReturned = (status?.state == .waiting || status?.state == .away) && board.isLive(at: now)
        if now >= statusDeadline || hasReturned {
            let programme = programme()
            feed.audience.isClosing.store(programme?.isClosing ?? true, ordering: .relaxed)
            guard let programme else { return .close(code: CloseCode.goingAway.rawValue) }
            update(programme, now: now)
        }
        // A page asks for chunks at its first status, and must know its site by then.
        if let message = member.nextMessage(at: now) ?? statusMessage.take() { return .message(message) }
        guard let message = nextOfReplay(now: now) ?? nextOfRun(now: now) ?? nextPadding(now: now) else {
            return isClosing && !reader.isReading ? .close(code: CloseCode.goingAway.rawValue) : .later
        }
        board.sentByteCount.add(message.bytes.count, ordering: .relaxed)
        slot.viewer.addSent(message.bytes.count)
        member.sentByteCount += message.bytes.count
        board.skippedByteCount.add(reader.cursor.skippedByteCount, ordering: .relaxed)
        reader.cursor.skippedByteCount = 0
        return .message(message)
    }

    /// This follows the page's acknowledgements, because a slow connection seldom asks for more to send.
    private func reviewPath(at now: Instant) {
        guard socket?.usesBBR == false, now >= pathDeadline, let path = socket?.path else { return }
        pathDeadline = now + BrowserSession.pathInterval
        if let finding = lossLimit.note(path) { member.noteLossLimit(finding, at: now) }
    }

    private func stopLive() {
        (transcoding, statusDeadline) = (nil, .zero)
        reader.stop()
    }

    /// A page keeps its live feed until its replay begins, so a refusal costs it nothing.
    private func nextOfReplay(now: Instant) -> WebSocketMessage? {
        defer { if replays.hasBegun, transcoding != nil { stopLive() } }
        return replays.next(now: now)
    }

    private func nextOfRun(now: Instant) -> WebSocketMessage? {
        let grant = isRefused ? nil : member.grant
        guard member.mediaByteCount < grant?.byteLimit ?? .max else { return nil }
        var message = reader.next(grant, now: now)
        while isRefused, message?.isText == false { message = reader.next(grant, now: now) }
        if let message, let arrival = reader.cursor.chunkArrival.take() {
            member.noteMedia(message.bytes.count, dueAt: arrival, at: now)
        }
        return message
    }

    private func nextPadding(now: Instant) -> WebSocketMessage? {
        guard let byteCount = padding.isEmpty ? member.takePadding() : padding.removeFirst() else {
            return nil
        }
        let message = BrowserMessage.padding(byteCount: byteCount)
        member.noteMedia(message.bytes.count, dueAt: now, at: now)
        return message
    }

    /// Follows the programme and the site's choice of a rendition, and notes a change of the status.
    private func update(_ programme: Programme, now: Instant) {
        statusDeadline = now + BrowserSession.statusInterval
        isClosing = programme.isClosing
        replays.update(programme.rewind)
        reader.limit = programme.limit
        var next = BrowserStatus(programme, feed.board, at: now)
        var selection = PageSelection()
        selection.transcoding = isRefused ? nil : transcoding?.rawValue
        selection.wanted = wanted
        selection.current = reader.rendition
        selection.rate = reader.rate
        let rendition = member.update(programme.peers, selection, offers: next.offers, at: now)
        if next.state == .live, let refusal = follow(rendition) {
            next.state = .unavailable
            next.reason = SafeText.line(refusal.message)
            next.isRefusal = true
        }
        next.rendition = reader.rendition ?? rendition
        next.shared = next.offers.isEmpty ? [] : member.sharedRenditions
        guard next != status else { return }
        status = next
        statusMessage = BrowserMessage.status(next)
    }

    /// Joins a job of `rendition` if the client wants chunks. Returns why it cannot have any.
    private func follow(_ rendition: Rendition) -> StageError? {
        guard let transcoding else { return nil }
        if isRefused { reader.stop() }
        do {
            try reader.follow(rendition, transcoding)
            isRefused = false
            return nil
        } catch {
            // A page that cannot have another rendition keeps its own.
            if reader.isReading { return nil }
            try? reader.follow(rendition, .off)
            isRefused = true
            return error
        }
    }
}
