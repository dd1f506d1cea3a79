internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire
internal import Synchronization

/// What the owner of a stream knows of it, beside its packets.
package struct Programme: Sendable {
    let title: String
    let hasEnded: Bool
    /// The server is about to stop, and waits for its clients to leave.
    let isClosing: Bool
    let peers: PeerSettings

    /// A programme called `title`, which may be empty.
    package init(title: String, hasEnded: Bool, isClosing: Bool = false, peers: PeerSettings = PeerSettings())
    {
        (self.title, self.hasEnded, self.isClosing, self.peers) = (title, hasEnded, isClosing, peers)
    }
}

/// One browser on `/NAME/live`. It stays connected while the stream comes and goes.
final class BrowserSession: WebSocketSession {
    private static let statusInterval = Nanoseconds.milliseconds(250)
    /// Status codes of RFC 6455 §7.4.1.
    private static let (goingAway, policyViolation): (UInt16, UInt16) = (1001, 1008)

    private let feed: BrowserFeed
    private let slot: ClientSlot
    private let member: AudienceMember
    private let programme: () -> Programme?
    /// What it has asked for; `nil` while it wants no chunks.
    private var transcoding: ChunkRemuxer.Transcoding?
    private var wanted = Rendition.source
    private let reader: FeedReader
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
    private var closeCode: UInt16?

    /// A client of `feed` at `address`. It is disconnected when `programme` gives `nil`.
    init(
        _ feed: BrowserFeed, at address: SocketAddress, slot: ClientSlot,
        programme: @escaping () -> Programme?
    ) {
        (self.feed, self.slot, self.programme) = (feed, slot, programme)
        member = AudienceMember(of: feed.audience, at: address)
        reader = FeedReader(feed)
    }

    var isAborted: Bool { slot.viewer.isDisconnected }

    func receive(_ message: UnsafeRawBufferPointer, isText: Bool) {
        let request: BrowserRequest?
        do { request = try BrowserRequest(parsing: message.bytes) } catch {
            closeCode = BrowserSession.policyViolation
            return
        }
        switch request {
        case .play(let next, let run, let number):
            (transcoding, statusDeadline) = (next, .zero)
            reader.stop()
            reader.cursor = number.map { ChunkRing.Cursor(run: run, number: $0) } ?? ChunkRing.Cursor()
        case .stop:
            (transcoding, statusDeadline) = (nil, .zero)
            reader.stop()
        case .rendition(let rendition): (wanted, statusDeadline) = (rendition, .zero)
        case .padding(let byteCount):
            // A probe takes a little more than the source's rate, for a tenth of a second at a time.
            guard let source = status?.offers.first, status?.rendition != .source, padding.count < 16,
                paddingLimit.take(at: MonotonicClock.now), member.mayProbe(at: MonotonicClock.now)
            else { return }
            padding.append(min(byteCount, source.kilobits * 18))
        case .park(let run, let hold): reader.cursor.park(run: run, hold: hold)
        case .resume(let run, let number, let hold):
            reader.cursor.resume(run: run, number: number, hold: hold)
        case .peer(let request):
            if case .share = request { statusDeadline = .zero }
            if !member.handle(request, at: MonotonicClock.now) { closeCode = BrowserSession.policyViolation }
        case .time(let id): timeRequest = id
        case nil: break
        }
    }

    func next() -> WebSocketOutput {
        if let closeCode { return .close(code: closeCode) }
        let (board, now) = (feed.board, MonotonicClock.now)
        if let id = timeRequest.take() { return .message(BrowserMessage.time(id: id, now: now)) }
        let hasReturned = (status?.state == .waiting || status?.state == .away) && board.isLive(at: now)
        if now >= statusDeadline || hasReturned {
            guard let programme = programme() else { return .close(code: BrowserSession.goingAway) }
            let offers = board.offers
            let rendition = offers.contains { $0.rendition == wanted } ? wanted : .source
            var next = update(programme, rendition, now: now)
            (statusDeadline, isClosing) = (now + BrowserSession.statusInterval, programme.isClosing)
            // A page has no peers while it changes.
            let isSettled = !isRefused && reader.rendition ?? rendition == rendition
            member.update(
                programme.peers, transcoding: isSettled ? transcoding : nil, rendition: rendition, at: now)
            (next.offers, next.rendition) = (offers, reader.rendition ?? rendition)
            next.shared = offers.map(\.rendition).filter { member.hasPeers(on: $0, transcoding: transcoding) }
            if next != status { (status, statusMessage) = (next, BrowserMessage.status(next)) }
        }
        // A page asks for chunks at its first status, and must know its site by then.
        if let message = member.nextMessage() ?? statusMessage.take() { return .message(message) }
        var message = reader.next(now: now)
        while isRefused, message?.isText == false { message = reader.next(now: now) }
        if message == nil, !padding.isEmpty {
            message = BrowserMessage.padding(byteCount: padding.removeFirst())
        }
        guard let message else {
            return isClosing && !reader.isReading ? .close(code: BrowserSession.goingAway) : .later
        }
        board.sentByteCount.add(message.bytes.count, ordering: .relaxed)
        slot.viewer.addSent(message.bytes.count)
        member.sentByteCount += message.bytes.count
        board.skippedByteCount.add(reader.cursor.skippedByteCount, ordering: .relaxed)
        reader.cursor.skippedByteCount = 0
        return .message(message)
    }

    /// The status now. Joins a job if the client wants chunks and the stream is live.
    private func update(_ programme: Programme, _ rendition: Rendition, now: Instant) -> BrowserStatus {
        func status(_ state: BrowserStatus.State, _ reason: String = "") -> BrowserStatus {
            BrowserStatus(title: programme.title, state: state, reason: SafeText.line(reason))
        }
        let board = feed.board
        if programme.hasEnded { return status(.ended) }
        if let refusal = board.refusal.withLock({ $0 }) { return status(.unavailable, refusal) }
        guard let kind = board.source.withLock({ $0?.kind }) else { return status(.waiting) }
        if kind == .bytes { return status(.unavailable, "the stream is not MPEG-TS") }
        // The ring still has the last seconds before the source left, which a new viewer must not see.
        guard board.isLive(at: now) else { return status(.away) }
        guard let transcoding else { return status(.live) }
        if isRefused { reader.stop() }
        do {
            try reader.follow(rendition, transcoding)
            isRefused = false
        } catch {
            // A page that cannot have another rendition keeps its own.
            if reader.isReading { return status(.live) }
            try? reader.follow(rendition, .off)
            isRefused = true
            var refusal = status(.unavailable, error.message)
            refusal.isRefusal = true
            return refusal
        }
        return status(.live)
    }
}
