internal import FreshetCore
package import FreshetNet
internal import Synchronization

/// Limits the clients of one or several streams. No single address gets all slots: see ``SharedSlots``.
package final class ClientLimit: Sendable {
    private let slots: Mutex<SharedSlots>
    private let noun: String

    /// Space for `limit` clients, which messages call `noun`.
    package init(_ limit: Int, of noun: String = "clients") {
        self.noun = noun
        slots = Mutex(SharedSlots(limit: limit))
    }

    /// The most clients. A lower number disconnects nobody.
    package var limit: Int {
        get { slots.withLock { $0.limit } }
        set { slots.withLock { $0.limit = newValue } }
    }

    /// Why a client at `address` has no space; `nil` when it has.
    func refusal(of address: SocketAddress) -> String? {
        slots.withLock { slots in
            guard slots.count < slots.limit else {
                return "the limit of \(slots.limit) \(noun) is reached; try again later"
            }
            // A proxy on this host speaks for many.
            if slots.hasSpace(for: address) || address.isLoopback { return nil }
            return "too many \(noun) from your address; try again later"
        }
    }

    func add(_ address: SocketAddress) { slots.withLock { $0.take(for: address) } }
    func remove(_ address: SocketAddress) { slots.withLock { $0.giveBack(from: address) } }
}

/// Counts a client of a stream, also against its limits, while it lives.
final class ClientSlot {
    let viewer: StreamViewer
    private let board: StreamBoard
    private let address: SocketAddress
    private let limits: [ClientLimit]

    init(_ kind: StreamViewer.Kind, at address: SocketAddress, _ board: StreamBoard, _ limits: [ClientLimit])
    {
        viewer = StreamViewer(kind, at: address)
        (self.address, self.board, self.limits) = (address, board, limits)
        for limit in limits { limit.add(address) }
        board.viewerList.add(viewer)
        board.servedCount.add(1, ordering: .relaxed)
        board.clientCount.add(1, ordering: .relaxed)
    }

    deinit {
        for limit in limits { limit.remove(address) }
        board.viewerList.remove(viewer)
        board.clientCount.subtract(1, ordering: .relaxed)
    }
}

/// One client of `stream.ts` or `stream.mp4`, or one SRT reader. It is counted while it lives.
package final class StreamClient: HTTPStream {
    private let board: StreamBoard
    private var ring: BroadcastRing?
    private let movie: LiveMP4?
    private let slot: ClientSlot
    private var cursor = BroadcastRing.Cursor()
    private var start: StartLimit
    private var hasFailed = false

    /// A reader of `ring`, which is that of `movie` if there is one. Without a ring it waits for the stream to begin.
    init(
        _ kind: StreamViewer.Kind, of ring: BroadcastRing?, movie: LiveMP4? = nil, at address: SocketAddress,
        reaching limit: LiveLimit, _ board: StreamBoard, _ limits: [ClientLimit]
    ) {
        start = StartLimit(limit)
        self.board = board
        self.ring = ring
        self.movie = movie
        slot = ClientSlot(kind, at: address, board, limits)
        // The first client gets the first fragment, however many are made at once.
        if movie != nil { cursor.earliestStart = MonotonicClock.now }
        count(1)
    }

    deinit { count(-1) }

    private func count(_ change: Int) {
        guard let movie else { return }
        movie.readerCount.add(change, ordering: .relaxed)
        board.movieClientCount.add(change, ordering: .relaxed)
    }

    private var currentRing: BroadcastRing? {
        if ring == nil { ring = board.source.withLock { $0?.ring } }
        return ring
    }

    /// True when an operator has disconnected it, or it has had all of a remuxer that has failed.
    package var isAborted: Bool { slot.viewer.isDisconnected || hasFailed }

    /// Raised when its stream has grown.
    package var signal: StreamSignal? { movie?.signal ?? board.streamSignal }

    /// The length of the stream so far; `nil` until it has begun.
    package var streamByteCount: Int? { currentRing?.byteCount }

    /// Goes on at the newest keyframe, if that lies ahead.
    package func skipAhead() {
        let skipped = cursor.skippedByteCount
        ring?.skipAhead(&cursor)
        board.skippedByteCount.add(Int(cursor.skippedByteCount - skipped), ordering: .relaxed)
    }

    /// Puts the next bytes in `buffer`.
    package func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
        guard !isAborted, let ring = currentRing, let earliest = start.time(on: board) else { return .later }
        cursor.earliestArrival = earliest
        let skipped = cursor.skippedByteCount
        let outcome = ring.read(&cursor, into: buffer)
        board.skippedByteCount.add(Int(cursor.skippedByteCount - skipped), ordering: .relaxed)
        switch outcome {
        case .bytes(let count):
            board.sentByteCount.add(count, ordering: .relaxed)
            slot.viewer.addSent(count)
            return .bytes(count)
        case .nothing: return .later
        case .ended:
            guard let error = movie?.error else { return .end }
            board.notices.post("cannot remux the stream to MP4: \(error.message)")
            hasFailed = true
            return .later
        }
    }
}
