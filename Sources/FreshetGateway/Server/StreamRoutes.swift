package import FreshetCore
package import FreshetNet
package import FreshetWire
internal import Synchronization

/// The files of one stream: `stream.ts`, `stream.mp4`, the WebSocket `live`, `master.m3u8`, and `index.m3u8` with its
/// segments. A scaled rendition has routes of its own, and shares the source's HLS output.
package final class StreamRoutes: Sendable {
    private struct Remuxers {
        var movie: LiveMP4?
    }

    /// The stream.
    package let board: StreamBoard
    private let feed: BrowserFeed
    private let limits: [ClientLimit]
    private let servesMP4: Bool
    private let startTimeout: Nanoseconds
    private let remuxers = Mutex(Remuxers())
    private let hls: HLSOutput
    private let feedTokens = FeedTokens()
    private let scaled = Mutex<[Rendition: StreamRoutes]>([:])

    /// Routes for the stream of `board`. A request waits `startTimeout` for its first packet.
    package convenience init(
        _ board: StreamBoard, limits: [ClientLimit], servesMP4: Bool = true,
        startTimeout: Nanoseconds = .zero,
        transcodes: TranscodeLimit = TranscodeLimit(1)
    ) {
        self.init(
            board, limits: limits, servesMP4: servesMP4, startTimeout: startTimeout, transcodes: transcodes,
            hls: HLSOutput(board))
    }

    private init(
        _ board: StreamBoard, limits: [ClientLimit], servesMP4: Bool, startTimeout: Nanoseconds,
        transcodes: TranscodeLimit, hls: HLSOutput
    ) {
        feed = BrowserFeed(board, transcodes: transcodes)
        self.board = board
        self.limits = limits
        self.servesMP4 = servesMP4
        self.startTimeout = startTimeout
        self.hls = hls
    }

    deinit {
        remuxers.withLock {
            $0.movie?.stop()
        }
    }

    /// Keeps the media that arrives before `time` from new clients. Pages and HLS players go on at a later keyframe.
    package func withholdMedia(before time: Instant) {
        board.withholdMedia(before: time)
        feed.withdraw()
        hls.withdraw()
        // A remuxer of MP4 goes on for the clients that it has.
        for routes in [self] + scaled.withLock({ Array($0.values) }) {
            routes.remuxers.withLock { $0.movie = nil }
        }
    }

    /// The pages that watch the stream.
    package var audience: Audience { feed.audience }

    /// True when `file` is the name of one of a stream's files.
    package static func has(_ file: String) -> Bool {
        ["stream.ts", "stream.mp4"].contains(file) || isHLS(file)
    }

    /// True for the files of HLS. They stay for a while after the stream's end.
    package static func isHLS(_ file: String) -> Bool {
        file == HLSOutput.playlistName || file == MasterPlaylist.name || file.hasPrefix("segment-")
    }

    private func routes(of rendition: Rendition) -> StreamRoutes? {
        guard rendition != .source else { return self }
        guard let board = board.board(of: rendition) else { return nil }
        return scaled.withLock { all in
            if all[rendition]?.board !== board {
                all[rendition] = StreamRoutes(
                    board, limits: limits, servesMP4: servesMP4, startTimeout: startTimeout,
                    transcodes: TranscodeLimit(0), hls: hls)
            }
            return all[rendition]
        }
    }

    /// The response to a GET or HEAD of `file` of `rendition`, which ``has(_:)`` accepts. Playlists append
    /// `segmentQuery`, which is percent-encoded and has no "?", to each URI. The client gets no media from before `limit`.
    package func answer(
        _ file: String, of rendition: Rendition = .source, from client: SocketAddress,
        segmentQuery: String = "", reaching limit: LiveLimit = .unlimited
    ) -> HTTPAnswer {
        if let refusal = board.refusal.withLock({ $0 }), rendition != .source {
            return .sentence(503, refusal)
        }
        let start = MonotonicClock.now
        let attempt = { [self] () -> HTTPAnswer? in
            if let routes = routes(of: rendition) {
                guard StreamRoutes.isHLS(file) else {
                    return routes.answerOwn(file, from: client, reaching: limit)
                }
                return hls.answer(
                    file,
                    .init(
                        rendition: rendition, client: client, query: segmentQuery, limit: limit,
                        startTimeout: startTimeout)
                )
            }
            // A channel that starts on demand has made no stage yet.
            let isStarting = board.source.withLock { $0 == nil } && MonotonicClock.now - start < startTimeout
            return isStarting
                ? nil : .sentence(404, "the stream has no rendition \(rendition); master.m3u8 lists them")
        }
        return attempt() ?? .later(attempt)
    }

    private func answerOwn(_ file: String, from client: SocketAddress, reaching limit: LiveLimit)
        -> HTTPAnswer
    {
        if file == "stream.mp4", !servesMP4 {
            return .sentence(404, "MP4 is disabled (mp4=off); use stream.ts")
        }
        let start = MonotonicClock.now
        let attempt = { [self] () -> HTTPAnswer? in
            let waited = MonotonicClock.now - start
            if let refusal = board.refusal.withLock({ $0 }) { return .sentence(503, refusal) }
            guard let (ring, kind) = board.source.withLock({ $0 }) else {
                return waited < startTimeout
                    ? nil : .sentence(503, "the stream has not started yet; try again")
            }
            if file != "stream.ts", kind == .bytes {
                return .sentence(404, "\(file) is unavailable: the stream is not MPEG-TS")
            }
            if let refusal = refuseIfFull(client) { return refusal }
            if file == "stream.mp4" { return movie(of: ring, for: client, reaching: limit) }
            let type = kind == .bytes ? "application/octet-stream" : "video/mp2t"
            return .stream(
                type: type, StreamClient(.ts, of: ring, at: client, reaching: limit, board, limits))
        }
        return attempt() ?? .later(attempt)
    }

    /// The response to a request for `live`. The client is disconnected when `programme` gives `nil`.
    ///
    /// A page of another origin that may have sent its viewer's login needs a feed token, unless it `isTrusted`.
    package func live(_ request: HTTPRequest, isTrusted: Bool = false, programme: @escaping () -> Programme?)
        -> HTTPAnswer
    {
        guard servesMP4 else {
            return .sentence(404, "MP4 is disabled (mp4=off); open stream.ts in a player")
        }
        // A page cannot see why its WebSocket was refused, so it asks again without the upgrade.
        if let refusal = refuseIfFull(request.client) { return refusal }
        if !request.isWebSocket, request.query["status"] != nil, let programme = programme() {
            let now = MonotonicClock.now
            let status = BrowserStatus(programme, board, at: now)
            return .json(BrowserMessage.status(status, feedToken: feedTokens.current(at: now)).bytes)
        }
        guard request.isWebSocket else {
            return .sentence(426, "live is a WebSocket; open the page, or stream.ts in a player")
                .with(header: "upgrade", "websocket")
        }
        if request.mayHaveLogin, request.isCrossOrigin, !isTrusted,
            !feedTokens.accepts(request.query["ticket"], at: MonotonicClock.now)
        {
            return .sentence(403, "a page of another origin needs the ticket from live?status=1")
        }
        return .webSocket(
            BrowserSession(
                feed, at: request.client, slot: ClientSlot(.page, at: request.client, board, limits),
                programme: programme))
    }

    private func refuseIfFull(_ client: SocketAddress) -> HTTPAnswer? {
        refusal(of: client).map(HTTPAnswer.retryLater) ?? board.server.refuseIfOverloaded()
    }

    /// Why the limits allow no further client at `address`, which then counts as refused; `nil` when they do.
    package func refusal(of address: SocketAddress) -> String? {
        guard let refusal = limits.lazy.compactMap({ $0.refusal(of: address) }).first else { return nil }
        board.refusedCount.add(1, ordering: .relaxed)
        board.server.noteRefusedClient(refusal)
        return refusal
    }

    /// An SRT reader at `address`. It counts from now on, also if the stream has not begun.
    package func client(at address: SocketAddress, reaching limit: LiveLimit) -> StreamClient {
        StreamClient(.srt, of: nil, at: address, reaching: limit, board, limits)
    }

    private func movie(of ring: BroadcastRing, for client: SocketAddress, reaching limit: LiveLimit)
        -> HTTPAnswer
    {
        let movie = remuxers.withLock { remuxers in
            if let movie = remuxers.movie, movie.recentError != nil { return movie }
            if let movie = remuxers.movie, !movie.hasEnded, movie.source === ring { return movie }
            remuxers.movie?.stop()
            let movie = LiveMP4(of: ring, on: board)
            board.start(movie)
            remuxers.movie = movie
            return movie
        }
        if let error = movie.recentError {
            board.refusedCount.add(1, ordering: .relaxed)
            return .retryLater("cannot remux the stream to MP4: \(error.message)")
        }
        return .stream(
            type: "video/mp4",
            StreamClient(.mp4, of: movie.ring, movie: movie, at: client, reaching: limit, board, limits))
    }

    /// Why the last remuxing to each format failed.
    package var errors: (mp4: String?, hls: String?) {
        (remuxers.withLock { $0.movie?.error?.message }, hls.error?.message)
    }

    /// Frees the remuxers that have ended and that nobody asks for.
    package func releaseIdle() {
        feed.releaseIdle()
        remuxers.withLock { remuxers in
            if let movie = remuxers.movie, movie.hasEnded, movie.isIdle { remuxers.movie.take()?.stop() }
        }
        hls.advance()
        for routes in scaled.withLock({ Array($0.values) }) { routes.releaseIdle() }
    }
}
