package import FreshetCore
package import FreshetNet
internal import Synchronization

/// The files of one stream: `stream.ts`, `stream.mp4`, the WebSocket `live`, and `index.m3u8` with its segments.
package final class StreamRoutes: Sendable {
    /// How long a request for the playlist waits for the first segment.
    private static let playlistTimeout = Nanoseconds.seconds(30)
    /// A remuxer that has failed is not started again so soon.
    private static let retryInterval = Nanoseconds.seconds(5)
    /// The ring of the MP4 holds two fragments at least, whatever the stream's own holds.
    private static let movieRingByteCount = 8 << 20

    private struct Remuxers {
        var movie: LiveMP4?
        var hls: LiveHLS?
        /// Segment names are never used twice.
        var nextSegment = 0
    }

    /// The stream.
    package let board: StreamBoard
    private let feed: BrowserFeed
    private let limits: [ClientLimit]
    private let servesMP4: Bool
    private let startTimeout: Nanoseconds
    private let remuxers = Mutex(Remuxers())

    /// Routes for the stream of `board`. A request waits `startTimeout` for its first packet.
    package init(
        _ board: StreamBoard, limits: [ClientLimit], servesMP4: Bool = true,
        startTimeout: Nanoseconds = .zero,
        transcodes: TranscodeLimit = TranscodeLimit(1)
    ) {
        feed = BrowserFeed(board, transcodes: transcodes)
        self.board = board
        self.limits = limits
        self.servesMP4 = servesMP4
        self.startTimeout = startTimeout
    }

    deinit {
        remuxers.withLock {
            $0.movie?.stop()
            $0.hls?.stop()
        }
    }

    /// True when `file` is the name of one of a stream's files.
    package static func has(_ file: String) -> Bool {
        ["stream.ts", "stream.mp4", "index.m3u8"].contains(file) || file.hasPrefix("segment-")
    }

    /// The response to a GET or HEAD of `file`, which ``has(_:)`` accepts. `segmentQuery` follows each URL in the
    /// playlist.
    package func answer(_ file: String, from client: SocketAddress, segmentQuery: String = "") -> HTTPAnswer {
        if file.hasPrefix("segment-") { return segment(file) }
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
            if file == "index.m3u8" { return playlist(of: ring, waited: waited, query: segmentQuery) }
            if let refusal = refusal(of: client) { return .sentence(503, refusal) }
            if file == "stream.mp4" { return movie(of: ring, for: client) }
            let type = kind == .bytes ? "application/octet-stream" : "video/mp2t"
            return .stream(type: type, StreamClient(of: ring, at: client, board, limits))
        }
        return attempt() ?? .later(attempt)
    }

    /// The response to a request for `live`. The client is disconnected when `programme` gives `nil`.
    package func live(_ request: HTTPRequest, programme: @escaping () -> Programme?) -> HTTPAnswer {
        guard servesMP4 else {
            return .sentence(404, "MP4 is disabled (mp4=off); open stream.ts in a player")
        }
        // A page cannot see why its WebSocket was refused, so it asks again without the upgrade.
        if let refusal = refusal(of: request.client) { return .sentence(503, refusal) }
        guard request.isWebSocket else {
            return .sentence(426, "live is a WebSocket; open the page, or stream.ts in a player")
                .with(header: "upgrade", "websocket")
        }
        return .webSocket(
            BrowserSession(feed, slot: ClientSlot(at: request.client, board, limits), programme: programme))
    }

    /// Why the limits allow no further client at `address`, which then counts as refused; `nil` when they do.
    package func refusal(of address: SocketAddress) -> String? {
        let refusal = limits.lazy.compactMap { $0.refusal(of: address) }.first
        if refusal != nil { board.refusedCount.add(1, ordering: .relaxed) }
        return refusal
    }

    /// A client of the stream at `address`. It counts from now on, also if the stream has not begun.
    package func client(at address: SocketAddress) -> StreamClient {
        StreamClient(of: nil, at: address, board, limits)
    }

    /// The error of `remuxer`, while it is too soon for another try.
    private static func recentError(of remuxer: RemuxThread?) -> StageError? {
        guard let remuxer, remuxer.hasEnded, MonotonicClock.now - remuxer.start < retryInterval else {
            return nil
        }
        return remuxer.error
    }

    private func movie(of ring: BroadcastRing, for client: SocketAddress) -> HTTPAnswer {
        if let error = StreamRoutes.recentError(of: remuxers.withLock { $0.movie }) {
            return .sentence(503, "cannot remux the stream to MP4: \(error.message)")
        }
        let movie = remuxers.withLock { remuxers in
            if let movie = remuxers.movie, !movie.hasEnded, movie.source === ring { return movie }
            remuxers.movie?.stopInBackground()
            let capacity = max(board.ringByteCount, StreamRoutes.movieRingByteCount)
            let movie = LiveMP4(of: ring, capacity: capacity, waker: board.waker)
            remuxers.movie = movie
            return movie
        }
        return .stream(
            type: "video/mp4", StreamClient(of: movie.ring, movie: movie, at: client, board, limits))
    }

    /// `nil` while the first segment is being made.
    private func playlist(of ring: BroadcastRing, waited: Nanoseconds, query: String) -> HTTPAnswer? {
        if let error = StreamRoutes.recentError(of: remuxers.withLock { $0.hls }) {
            return .sentence(503, "cannot remux the stream to HLS: \(error.message)")
        }
        let hls = remuxers.withLock { remuxers in
            let isOpen = board.isOpen.load(ordering: .relaxed)
            if let hls = remuxers.hls, !hls.hasEnded || !isOpen, hls.source === ring { return hls }
            remuxers.hls?.stopInBackground()
            let number = remuxers.hls?.nextNumber ?? remuxers.nextSegment
            let hls = LiveHLS(of: ring, firstNumber: number, after: remuxers.hls)
            remuxers.hls = hls
            return hls
        }
        hls.noteUse()
        if let playlist = hls.playlist {
            let body = playlist.replacing(
                Array(".ts\n".utf8), with: Array(".ts\(query.isEmpty ? "" : "?")\(query)\n".utf8))
            return .content(type: "application/vnd.apple.mpegurl", body: body)
        }
        if waited < StreamRoutes.playlistTimeout { return nil }
        return .sentence(503, "the first HLS segment is not complete yet; try again")
    }

    private func segment(_ name: String) -> HTTPAnswer {
        guard let bytes = remuxers.withLock({ $0.hls })?.segment(name) else {
            return .sentence(404, "this segment is not kept; load index.m3u8 again")
        }
        board.sentByteCount.add(bytes.count, ordering: .relaxed)
        return .content(type: "video/mp2t", body: bytes)
    }

    /// Why the last remuxing to each format failed.
    package var errors: (mp4: String?, hls: String?) {
        remuxers.withLock { ($0.movie?.error?.message, $0.hls?.error?.message) }
    }

    /// Frees the remuxers that have ended and that nobody asks for.
    package func releaseIdle() {
        feed.releaseIdle()
        remuxers.withLock { remuxers in
            if let movie = remuxers.movie, movie.hasEnded, movie.isIdle { remuxers.movie.take()?.stop() }
            if let hls = remuxers.hls, hls.hasEnded, hls.isIdle {
                remuxers.nextSegment = hls.nextNumber
                remuxers.hls.take()?.stop()
            }
        }
    }
}
