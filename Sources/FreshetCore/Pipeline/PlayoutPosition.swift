internal import Synchronization

/// A file of an input, and a position in it.
package struct PlayingEntry: Equatable, Sendable {
    /// Its path or URL, which may have secrets.
    package var location: String
    /// Its place in its playlist or folder, from 1, and how many entries that has.
    package var number = 1
    package var count = 1
    package var position = Nanoseconds.zero
    /// `nil` where it is not known.
    package var length: Nanoseconds?

    /// The only entry of an input, at its beginning.
    package init(location: String) { self.location = location }
}

/// Tells which entry of an input is being sent. The source reads seconds ahead of the pacer, and on another thread.
///
/// Times count from the beginning of the stream.
package final class PlayoutPosition: Sendable {
    private struct State {
        /// The entries that are read and not yet over, and when each begins.
        var entries: [(start: Nanoseconds, entry: PlayingEntry)] = []
        /// How far the source has read, if it says so.
        var readEnd: Nanoseconds?
        /// What the pacer has sent beyond the source's stream, such as a backup.
        var surplus = Nanoseconds.zero
        /// The last time of the pacer that the source has seen, and since when.
        var seen: (elapsed: Nanoseconds, since: Instant)?
    }

    /// A source opens its next entry so long before that is sent.
    private static let lead = Nanoseconds.seconds(8)
    /// The stages before the pacer keep up to this much of a stream that pauses.
    private static let heldLimit = Nanoseconds.seconds(2)
    /// A source stops waiting for a pacer that has stood still for so long, with nothing to send or with something.
    private static let starvedTimeout = Nanoseconds.seconds(1)
    private static let blockedTimeout = Nanoseconds.seconds(5)

    private let state = Mutex(State())
    private let summary = Mutex<(@Sendable () -> String)?>(nil)
    /// The pacer's speed, rounded up; 0 without a pacer.
    private let speed = Atomic<Int64>(0)
    private let firstTicks = Atomic<Int64>(.min)
    private let elapsed = Atomic<Int64>(0)
    private let isStarved = Atomic(true)

    /// The position of a run that has not begun.
    package init() {}

    /// Keeps `text` for ``inputSummary``, unless the input has been described before.
    package func describeInput(_ text: @escaping @Sendable () -> String) {
        summary.withLock { $0 = $0 ?? text }
    }

    /// One sentence on what the input has begun with. Making it may read a file.
    package var inputSummary: String? { summary.withLock { $0 }?() }

    /// True when the run has a pacer.
    package var isPaced: Bool { speed.load(ordering: .relaxed) > 0 }

    /// The run has a pacer.
    package func notePacer(speedPartsPerMillion: Int64) {
        speed.store((speedPartsPerMillion + 999_999) / 1_000_000, ordering: .relaxed)
    }

    /// The pacer has sent the packet at `time`. If it `isStarved`, it holds no other.
    package func noteDeparture(of time: MediaTime, isStarved: Bool) {
        if firstTicks.load(ordering: .relaxed) == .min { firstTicks.store(time.ticks, ordering: .relaxed) }
        let first = MediaTime(ticks: firstTicks.load(ordering: .relaxed))
        elapsed.store(time.since(first).count, ordering: .relaxed)
        self.isStarved.store(isStarved, ordering: .relaxed)
    }

    /// The source has read `entry`, which is sent from `start` on.
    package func begin(_ entry: PlayingEntry, at start: Nanoseconds) {
        state.withLock { state in
            _ = played(&state)
            if speed.load(ordering: .relaxed) == 0 { state.entries.removeAll() }
            state.entries.append((start, entry))
        }
    }

    /// The source restarts, at the pacer's present time.
    package func restart() {
        state.withLock { $0 = State(surplus: Nanoseconds(elapsed.load(ordering: .relaxed))) }
    }

    /// The source has read up to `end`; with `nil` it does not say.
    package func noteRead(upTo end: Nanoseconds?) {
        state.withLock { state in
            _ = played(&state)
            state.readEnd = end
        }
    }

    /// True while the source is so far ahead that it should not open its next entry. The entry may still change.
    package func isFarAhead(at now: Instant) -> Bool {
        let speed = speed.load(ordering: .relaxed)
        let elapsed = Nanoseconds(elapsed.load(ordering: .relaxed))
        let isStarved = isStarved.load(ordering: .relaxed)
        return state.withLock { state in
            let ahead = (state.readEnd ?? .zero) - played(&state)
            guard speed > 0, ahead > PlayoutPosition.lead * speed else { return false }
            if state.seen?.elapsed != elapsed { state.seen = (elapsed, now) }
            let timeout = isStarved ? PlayoutPosition.starvedTimeout : PlayoutPosition.blockedTimeout
            if now - (state.seen?.since ?? now) < timeout { return true }
            // A stage has shortened the stream, as a muxer does at a long pause.
            if isStarved, elapsed > .zero { state.surplus = state.surplus - ahead }
            return false
        }
    }

    /// What is being sent; `nil` for a live source, without a pacer, and when all that was read is sent.
    package var current: PlayingEntry? {
        guard speed.load(ordering: .relaxed) > 0 else { return nil }
        return state.withLock { state in
            let played = played(&state)
            let unsent = state.readEnd.map { $0 - played } ?? PlayoutPosition.lead
            let isOver =
                unsent == .zero || unsent < PlayoutPosition.heldLimit && isStarved.load(ordering: .relaxed)
            guard let first = state.entries.first, !isOver else { return nil }
            var entry = first.entry
            let position = entry.position + max(.zero, played - first.start)
            entry.position = min(position, entry.length ?? position)
            return entry
        }
    }

    /// How much of the source's stream was sent. Removes the entries before that.
    private func played(_ state: inout State) -> Nanoseconds {
        let elapsed = Nanoseconds(elapsed.load(ordering: .relaxed))
        if let end = state.readEnd { state.surplus = max(state.surplus, elapsed - end) }
        let played = elapsed - state.surplus
        state.entries.removeFirst(state.entries.dropFirst().prefix { $0.start <= played }.count)
        return played
    }
}

extension Nanoseconds {
    /// The whole seconds as `H:MM:SS`.
    package var clockText: String {
        let seconds = count / 1_000_000_000
        let rest = [seconds / 60 % 60, seconds % 60].map { $0 < 10 ? ":0\($0)" : ":\($0)" }
        return "\(seconds / 3600)" + rest.joined()
    }
}
