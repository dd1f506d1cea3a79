import FreshetCore
import FreshetThreads
import Synchronization

/// Takes a recording's gaps from the thread that finds them to the one that writes its files, and gives files and gaps
/// their times of day. Times are in milliseconds.
final class GapLedger: @unchecked Sendable {
    // Safe to share: the lock guards the state, and a pipe may be asked from any thread.
    private struct Entry: @unchecked Sendable {
        var finding: GapFinder.Finding
        /// When it has ended; `nil` for an input that is not live.
        var end: Int64?
        /// It is due once a worker has read so far.
        var place: (pipe: BytePipe, byteCount: Int64)?
    }

    private struct State {
        var entries: [Entry] = []
        var tally = GapTally()
        var isClosed = false
        var timing = StreamGaps.Timing.stored
        /// How long ago the newest packet has arrived when the recorder got it.
        var delay: Int64 = 0
        /// When the first packet arrived, of the recording or after an outage.
        var firstArrival: Int64?

        /// The time of day of the newest packet.
        var now: Int64? { timing == .stored || timing == .past ? nil : WallClock.milliseconds - delay }

        /// The `expected` time by the stream's own clock, unless the `observed` one differs by more than arrivals vary.
        func time(expected: Int64?, observed: Int64?) -> Int64? {
            guard let expected, let observed else { return observed }
            return abs(expected - observed) < (timing == .segmented ? 60_000 : 1000) ? expected : observed
        }
    }

    private let state = Mutex(State())
    private let entryCount = Atomic(0)
    private let hasEnded = Atomic(false)
    private let run = UInt32.random(in: 0...UInt32.max)
    private let history: GapHistory?

    /// A ledger that also tells a channel's `history`.
    init(history: GapHistory?) { self.history = history }

    /// The gaps that are entered.
    var tally: GapTally { state.withLock { $0.tally } }

    // MARK: For the finder

    /// Packets come with this `timing`, `delay` after they have arrived. They may be the first, also after an outage.
    func noteArrival(timing: StreamGaps.Timing, delay: Nanoseconds, isFirst: Bool) {
        state.withLock { state in
            (state.timing, state.delay) = (timing, delay.count / 1_000_000)
            if isFirst { state.firstArrival = state.now }
        }
    }

    /// Adds a gap that ends now, behind what has been written to `pipe`.
    func add(_ finding: GapFinder.Finding, behind pipe: BytePipe?) {
        let place = pipe.map { (pipe: $0, byteCount: $0.markBoundary()) }
        state.withLock { state in
            guard !state.isClosed else { return }
            state.entries.append(Entry(finding: finding, end: state.now, place: place))
            entryCount.store(state.entries.count, ordering: .relaxed)
        }
    }

    /// The stream has ended.
    func noteEnd() { hasEnded.store(true, ordering: .relaxed) }

    // MARK: For the writer

    /// True when no gap follows those that are added.
    var isFinal: Bool { hasEnded.load(ordering: .relaxed) }

    /// The recording has reached its duration, so later gaps are not its own.
    func close() {
        state.withLock { ($0.entries, $0.isClosed) = ([], true) }
    }

    /// True when ``enter(into:at:isAtEnd:)`` may have something to do.
    var hasEntries: Bool { entryCount.load(ordering: .relaxed) > 0 }

    /// The mark of the next file. If the stream has gone on, that begins `offset` into the one with the `previous` mark.
    func nextMark(after previous: RecordMark?, offset: Int64?) -> RecordMark {
        let expected = offset.flatMap { previous?.time(at: $0) }
        let time = state.withLock { $0.time(expected: expected, observed: $0.now) }
        return RecordMark(run: run, number: (previous?.number ?? 0) + 1, time: time)
    }

    /// Corrects the time of a file whose first frames were held back, now that it has `played` so long.
    func backdate(_ mark: inout RecordMark, played: Int64) {
        guard let time = mark.time, mark.gaps.allSatisfy({ $0.to == 0 }) else { return }
        mark.time = state.withLock { min(time, max($0.firstArrival ?? time, ($0.now ?? time) - played)) }
    }

    /// Enters the gaps that are due into `mark`, at `offset` of its file. Returns true if it has more gaps then.
    func enter(into mark: inout RecordMark, at offset: Int64, isAtEnd: Bool = false) -> Bool {
        let formerCount = mark.gaps.count
        state.withLock { state in
            let due = state.entries.prefix {
                isAtEnd || $0.place.map { $0.pipe.readCount > $0.byteCount } != false
            }
            state.entries.removeFirst(due.count)
            entryCount.store(state.entries.count, ordering: .relaxed)
            for entry in due {
                var gap = RecordingGap(entry.finding, at: offset, isAtEnd: isAtEnd)
                let length = gap.length
                let expected =
                    offset > 0 ? mark.time(at: gap.from, before: gap) : mark.time.map { $0 - length }
                gap.time = state.time(expected: expected, observed: entry.end.map { $0 - length })
                let former = mark.add(gap)
                let entered = mark.gaps[mark.gaps.count - 1]
                state.tally.add(entered, replacing: former)
                history?.add(entered, replacing: former)
            }
        }
        return mark.gaps.count > formerCount
    }
}

extension RecordMark {
    /// The time of day at `offset` of its file. Gaps that `next` will be merged with do not count.
    func time(at offset: Int64, before next: RecordingGap? = nil) -> Int64? {
        let isMerged = next != nil && gaps.last?.to ?? .min >= offset
        return gaps.dropLast(isMerged ? 1 : 0).time(at: offset, inFileFrom: time)
    }
}

extension BidirectionalCollection<RecordingGap> {
    /// The time of day at `offset` of a file that begins at `start`, and has these gaps.
    func time(at offset: Int64, inFileFrom start: Int64?) -> Int64? {
        guard let gap = last(where: { (1...Swift.max(1, offset)).contains($0.to) }), let time = gap.time
        else {
            return start.map { $0 + offset }
        }
        return time + gap.length + offset - gap.to
    }
}
