internal import FreshetCore
package import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// What one viewer can have of a channel's recording. Times are in Unix milliseconds.
package struct RewindOffer: Sendable {
    /// Why a replay or a clip is refused: an HTTP status, and a sentence.
    struct Refusal: Error {
        let status: Int
        let reason: String
    }

    /// Counts against a limit, and as memory in use, while it lives.
    final class Slot {
        private let limit: ClientLimit
        private let address: SocketAddress
        private let reservation: (any Sendable)?

        fileprivate init(in limit: ClientLimit, at address: SocketAddress, reservation: (any Sendable)?) {
            self.limit = limit
            self.address = address
            self.reservation = reservation
            limit.add(address)
        }

        deinit { limit.remove(address) }
    }

    /// What a remuxer takes beside the seconds of the stream that it holds.
    private static let remuxerByteCount = 1 << 20
    /// A sentence names at most so many spans.
    private static let namedSpanLimit = 3

    let index: RewindIndex
    let view: RewindView
    let workers: RewindWorkers

    /// What `view` has of `index`; `nil` for a channel without `rewind`.
    package init?(_ index: RewindIndex, view: RewindView, workers: RewindWorkers) {
        guard index.window > 0 else { return nil }
        self.index = index
        self.view = view
        self.workers = workers
    }

    /// The recorded spans within the window, oldest first.
    package var spans: [RecordedSpan] {
        let earliest = WallClock.milliseconds - index.window
        return index.spans(for: view).map { span in
            var span = span
            span.times = span.times.clamped(to: earliest..<Int64.max)
            return span
        }
    }

    /// About how many bytes the recording has of `times`.
    package func byteCount(of times: Range<Int64>) -> Int64 { index.byteCount(of: times, for: view) }

    /// Throws unless something of `span` is recorded. `subject` names the span in the sentence.
    func check(_ span: Range<Int64>, subject: String) throws(Refusal) {
        if view.isEmpty {
            throw Refusal(status: 403, reason: "this link is only for watching live; ask for a new one")
        }
        guard index.isLoaded else {
            throw Refusal(status: 503, reason: "the recording is still being read; try again")
        }
        if !spans.contains(where: { $0.times.overlaps(span) }) { throw nothing(subject) }
    }

    /// The refusal that says what there is instead of `subject`.
    func nothing(_ subject: String) -> Refusal {
        let texts = spans.map(\.times).map {
            "\(WallTime(milliseconds: $0.lowerBound).text) to \(WallTime(milliseconds: $0.upperBound).text)"
        }
        let named = texts.count > Self.namedSpanLimit ? [texts[0], "…"] + texts.suffix(2) : texts
        let rest = named.isEmpty ? "nor at any other time" : "only \(named.joined(separator: ", "))"
        return Refusal(status: 404, reason: "the recording has nothing \(subject) for this link, \(rest)")
    }

    /// A slot in `limit` for the client at `address`, who reads the recording at `time` from the server of `board`.
    func takeSlot(in limit: ClientLimit, at address: SocketAddress, time: Int64, on board: StreamBoard)
        throws(Refusal) -> Slot
    {
        var reason = limit.refusal(of: address)
        if reason == nil, board.server.isOverloaded { reason = "the server is too busy; try again later" }
        if reason == nil {
            let byteCount = Self.remuxerByteCount + 3 * index.rate(at: time)
            do {
                let reservation = try board.server.admission?.admitRemuxer(
                    byteCount: byteCount, at: MonotonicClock.now)
                return Slot(in: limit, at: address, reservation: reservation)
            } catch { reason = error.message }
        }
        board.refusedCount.add(1, ordering: .relaxed)
        board.notices.post("a replay or a clip was refused: \(reason ?? "")")
        throw Refusal(status: 503, reason: reason ?? "")
    }
}
