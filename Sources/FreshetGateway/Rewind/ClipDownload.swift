package import FreshetCore
internal import FreshetMedia
package import FreshetNet
internal import Synchronization

/// The response to `clip.mp4?from=&to=`: a span of a channel's recording as one MP4 file.
///
/// It keeps what its client was offered at the start, until the channel goes.
package final class ClipDownload: HTTPStream {
    /// The name of its path.
    package static let file = "clip.mp4"
    /// How long a request waits for the recording to be read after a start, and for the clip's first bytes.
    private static let timeout = Nanoseconds.seconds(30)

    private let job: RewindJob<ClipRemuxer.Output>
    private let slot: RewindOffer.Slot
    private let board: StreamBoard
    private let isServed: () -> Bool
    private var bytes: ArraySlice<UInt8> = []
    /// True after a failure. The client must not take what it has for the whole clip.
    package private(set) var isAborted = false

    private init(
        _ span: Range<Int64>, of first: RewindOffer, for client: SocketAddress, on board: StreamBoard,
        isServed: @escaping () -> Bool
    ) throws(RewindOffer.Refusal) {
        try first.check(span, subject: "in that time")
        slot = try first.takeSlot(in: first.workers.clips, at: client, time: span.lowerBound, on: board)
        let remuxer = ClipRemuxer(of: first.index, span: span, view: first.view)
        job = RewindJob(on: first.workers, view: first.view) { _ in remuxer.advance() }
        self.board = board
        self.isServed = isServed
    }

    /// The response to `request` for the channel `name`. `offer` gives what the client may have, and `isServed` whether the
    /// channel still has its HTTP output.
    package static func answer(
        _ request: HTTPRequest, of name: String, on board: StreamBoard, offer: @escaping () -> RewindOffer?,
        isServed: @escaping () -> Bool
    ) -> HTTPAnswer {
        let span: Range<Int64>
        do { span = try self.span(in: request.query) } catch { return .sentence(400, error.message) }
        let deadline = MonotonicClock.now + timeout
        let time = WallTime(milliseconds: span.lowerBound).text.prefix(19).filter { $0 != ":" }
        var download: ClipDownload?
        func attempt() throws(RewindOffer.Refusal) -> HTTPAnswer? {
            guard let current = offer() else {
                throw .init(status: 404, reason: "channel \(name) has no rewind")
            }
            let isOverdue = MonotonicClock.now >= deadline
            if download == nil, current.index.isLoaded || isOverdue {
                download = try ClipDownload(
                    span, of: current, for: request.client, on: board, isServed: isServed)
            }
            if let download, try download.begin(current) {
                return HTTPAnswer.stream(type: "video/mp4", download)
                    .with(header: "content-disposition", "attachment; filename=\"\(name)-\(time)Z.mp4\"")
            }
            if isOverdue {
                throw .init(status: 503, reason: "the recording's disk is too slow; try again later")
            }
            return nil
        }
        let poll = { () -> HTTPAnswer? in
            do throws(RewindOffer.Refusal) { return try attempt() } catch {
                return error.status == 503 ? .retryLater(error.reason) : .sentence(error.status, error.reason)
            }
        }
        return poll() ?? .later(poll)
    }

    /// The times that `from` and `to` of a `query` name.
    package static func span(in query: [String: String]) throws(StageError) -> Range<Int64> {
        guard let start = query["from"] else {
            throw .usage("a clip needs its start, as in clip.mp4?from=2030-05-17T14:30:00Z")
        }
        let from = try WallTime(parsing: start, name: "from").milliseconds
        guard let text = query["to"], !text.isEmpty else {
            return from..<max(from + 1, WallClock.milliseconds)
        }
        let to = try WallTime(parsing: text, name: "to").milliseconds
        guard from < to else { throw .usage("to must be later than from") }
        return from..<to
    }

    /// True once the first bytes are there. Throws why there will be none.
    private func begin(_ offer: RewindOffer) throws(RewindOffer.Refusal) -> Bool {
        switch job.pop() {
        case nil: return false
        case .bytes(let first): bytes = first[...]
        case .end, .empty: throw offer.nothing("in that time")
        case .failure(let reason): throw .init(status: 409, reason: "the clip cannot be made: \(reason)")
        case .trackChange(let time):
            throw .init(
                status: 409,
                reason:
                    "the tracks change at \(WallTime(milliseconds: time).text), which one MP4 file cannot hold; "
                    + "download the parts before and after that time")
        }
        return true
    }

    /// Raised when it has more bytes.
    package var signal: StreamSignal? { job.signal }

    /// Puts the next bytes in `buffer`.
    package func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
        if bytes.isEmpty {
            switch isServed() ? job.pop() : .failure("its channel is no longer served") {
            case nil: return .later
            case .bytes(let next): bytes = next[...]
            case .failure(let reason):
                board.notices.post("a clip has been cut off: \(reason)")
                isAborted = true
                return .later
            case .end, .empty, .trackChange: return .end
            }
        }
        let count = min(bytes.count, buffer.count)
        bytes.prefix(count).withUnsafeBytes(buffer.copyMemory)
        bytes = bytes.dropFirst(count)
        board.sentByteCount.add(count, ordering: .relaxed)
        return .bytes(count)
    }
}
