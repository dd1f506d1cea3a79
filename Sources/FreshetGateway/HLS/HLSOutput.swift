internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// Answers the requests of HLS players, and runs a segmenter while there are some. The playlists outlive the segmenter
/// and the stream.
final class HLSOutput: Sendable {
    /// The name of the playlist.
    static let playlistName = "index.m3u8"
    /// How long a request waits for a playlist that is long enough.
    static let playlistTimeout = Nanoseconds.seconds(30)
    /// How long a new player waits for a playlist in which it starts at a keyframe.
    private static let keyframeTimeout = Nanoseconds.seconds(12)
    /// How long a new player's reload waits for another segment. Chromium reloads at once when it starts to play with
    /// all segments loaded, and fails if there is none.
    private static let reloadTimeout = Nanoseconds.seconds(3)

    /// How far back the playlist of a running stream reaches for a viewer who can only watch live.
    private static let liveWindow = Nanoseconds.seconds(15)

    private struct State {
        let board: StreamBoard
        /// The last segmenter. It stays after its end, until players are gone.
        var segmenter: LiveHLS?
        var shared = LiveHLS.Shared()
        var players = RecentHosts(interval: .milliseconds(Int64(HLSPlaylist.shortestMilliseconds)))
        /// The hosts whose first playlist ended before the segment with this number.
        var newcomers: [Rendition: (nextNumber: Int, hosts: Set<SocketAddress>)] = [:]
    }

    /// A request for a file of `rendition`. Playlists append `query` to each URI.
    struct Request {
        let rendition: Rendition
        let client: SocketAddress
        let query: String
        var limit = LiveLimit.unlimited
        /// How long it waits for the stream's first packet.
        let startTimeout: Nanoseconds
        let start = MonotonicClock.now
    }

    private let state: Mutex<State>

    /// The output of the stream of `board`, and of its renditions.
    init(_ board: StreamBoard) { state = Mutex(State(board: board)) }

    deinit { state.withLock { $0.segmenter?.stop() } }

    /// Why the last segmenter failed.
    var error: StageError? { state.withLock { $0.segmenter?.error } }

    /// The response to `request` for `file`: a playlist or a segment.
    func answer(_ file: String, _ request: Request) -> HTTPAnswer {
        guard file == HLSOutput.playlistName || file == MasterPlaylist.name else {
            return segment(file, for: request)
        }
        let refusal = state.withLock { state in
            state.players.contains(request.client, now: request.start)
                ? nil : state.board.server.refuseIfOverloaded()
        }
        if let refusal { return refusal }
        let attempt = { [self] (isFirst: Bool) -> HTTPAnswer? in
            state.withLock { state in
                update(&state, retries: isFirst)
                return playlist(file, request, &state)
            }
        }
        return attempt(true) ?? .later { attempt(false) }
    }

    private func segment(_ name: String, for request: Request) -> HTTPAnswer {
        advance()
        let number = HLSPlaylist.number(ofSegment: name)
        let (shared, board) = state.withLock { ($0.shared, $0.board) }
        // A player fetches a segment some time after its playlist has listed it.
        let earliest = request.limit.earliest(
            at: request.start, window: .milliseconds(Int64(HLSPlaylist.longestMilliseconds)))
        let start = board.earliestStart(since: earliest) ?? earliest
        let playlist = shared.playlists.withLock { $0 }.since(start)[request.rendition]
        guard let bytes = number.flatMap(playlist.segment)?.bytes else {
            return .sentence(404, "this segment is not kept; load index.m3u8 again")
        }
        state.withLock { state in
            state.segmenter?.noteUse()
            state.board.sentByteCount.add(bytes.count, ordering: .relaxed)
        }
        return .content(type: "video/mp2t", body: bytes)
    }

    /// Forgets all playlists and segments, and what the segmenter still makes.
    func withdraw() {
        state.withLock { state in
            state.segmenter?.stop()
            state = State(board: state.board)
        }
    }

    /// Follows a restart of the stream, and frees what no player needs any more.
    func advance() { state.withLock { update(&$0, retries: false) } }

    /// Brings the segmenter and the playlist up to date. A segmenter that has failed is replaced only if it `retries`.
    private func update(_ state: inout State, retries: Bool) {
        let now = MonotonicClock.now
        let shared = state.shared
        shared.playlists.withLock { $0.updateEach { $0.expire(now: now) } }
        guard let segmenter = state.segmenter, segmenter.hasEnded else { return }
        let isOpen = state.board.isOpen.load(ordering: .acquiring)
        if segmenter.isIdle || isOpen && shared.playlists.withLock({ $0[.source].hasEnded }) {
            state.segmenter.take()?.stop()
            shared.playlists.withLock { $0.updateEach { $0.removeAll(now: now) } }
        } else if !isOpen {
            shared.playlists.withLock { $0.updateEach { $0.end() } }
        } else if let source = state.board.source.withLock({ $0 }), source.kind == .transportStream,
            source.ring !== segmenter.source || retries && segmenter.recentError == nil
        {
            state.segmenter = LiveHLS(of: source.ring, on: state.board, into: shared)
        }
    }

    /// `nil` while the request must wait.
    private func playlist(_ file: String, _ request: Request, _ state: inout State) -> HTTPAnswer? {
        let (board, waited) = (state.board, MonotonicClock.now - request.start)
        if let refusal = board.refusal.withLock({ $0 }) { return .sentence(503, refusal) }
        let source = board.source.withLock { $0 }
        if source?.kind == .bytes {
            return .sentence(404, "\(file) is unavailable: the stream is not MPEG-TS")
        }
        if state.segmenter == nil {
            guard board.isOpen.load(ordering: .acquiring) else {
                return .sentence(503, "the stream has ended")
            }
            guard let source else {
                return waited < request.startTimeout
                    ? nil : .sentence(503, "the stream has not started yet; try again")
            }
            state.segmenter = LiveHLS(of: source.ring, on: board, into: state.shared)
        }
        state.segmenter?.noteUse()
        let start = earliestStart(for: request, &state)
        let playlists = state.shared.playlists.withLock { $0 }.since(start)
        let playlist = playlists[request.rendition]
        let deadline =
            MonotonicClock.now
            + .milliseconds(Int64(max(playlist.milliseconds, HLSPlaylist.shortestMilliseconds)))
        board.hlsDeadline.store(deadline.nanoseconds, ordering: .relaxed)
        if playlist.isLongEnough {
            let text =
                file == MasterPlaylist.name
                ? master(of: playlists, request, on: board) : text(of: playlist, request, &state)
            return text.map { .content(type: "application/vnd.apple.mpegurl", body: Array($0.utf8)) }
        }
        if let error = state.segmenter?.error {
            board.refusedCount.add(1, ordering: .relaxed)
            return .retryLater("cannot remux the stream to HLS: \(error.message)")
        }
        if playlists[.source].hasEnded { return .sentence(503, "the stream has ended") }
        if waited < HLSOutput.playlistTimeout { return nil }
        return .sentence(
            503, "HLS needs a keyframe and the six seconds after it, which have not come; try again")
    }

    /// A player that is under way gets the end of a stream that has stopped, even if it can only watch live.
    private func earliestStart(for request: Request, _ state: inout State) -> Instant {
        let now = MonotonicClock.now
        let isWatching = state.board.isLive(at: now) || state.players.contains(request.client, now: now)
        let earliest = request.limit.earliest(at: now, window: isWatching ? HLSOutput.liveWindow : .zero)
        return state.board.earliestStart(since: earliest) ?? earliest
    }

    /// The master playlist; `nil` while it waits for a rendition's media playlist. That of a rendition lists only itself.
    private func master(of playlists: PlaylistSet, _ request: Request, on board: StreamBoard) -> String? {
        let others = request.rendition == .source ? board.offers.dropFirst().map(\.rendition) : []
        let variants = ([request.rendition] + others).compactMap { rendition in
            let rate = board.board(of: rendition)?.peakVideoRate.load(ordering: .relaxed) ?? 0
            return playlists[rendition].variant(peakVideoRate: rate).map {
                (rendition == request.rendition ? .source : rendition, $0)
            }
        }
        let isComplete = variants.count > others.count || playlists[.source].hasEnded
        guard isComplete || MonotonicClock.now - request.start >= HLSOutput.playlistTimeout / 2 else {
            return nil
        }
        return MasterPlaylist.text(variants, query: request.query)
    }

    /// The media playlist for the player of `request`; `nil` while that must wait.
    private func text(of playlist: HLSPlaylist, _ request: Request, _ state: inout State) -> String? {
        let now = MonotonicClock.now
        let waited = now - request.start
        let host = request.client.with(port: 0)
        let isReload = state.players.contains(request.client, now: now)
        guard let shown = isReload || waited >= HLSOutput.keyframeTimeout ? playlist : playlist.forNewPlayer
        else { return nil }
        if state.newcomers[request.rendition]?.nextNumber != playlist.nextNumber {
            state.newcomers[request.rendition] = (playlist.nextNumber, [])
        }
        if state.newcomers[request.rendition]?.hosts.contains(host) == true, !playlist.hasEnded,
            waited < HLSOutput.reloadTimeout
        {
            return nil
        }
        if !isReload, shown.nextNumber == playlist.nextNumber {
            state.newcomers[request.rendition]?.hosts.insert(host)
        }
        state.players.insert(request.client, now: now)
        return shown.text(query: request.query)
    }
}
