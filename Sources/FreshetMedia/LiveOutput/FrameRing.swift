import CFFmpeg
package import FreshetCore
import FreshetThreads

/// The newest frames of a live stream, once for all its outputs, each of which has a ``Cursor``.
///
/// The writer never waits for an output. The ring keeps what a new output starts with, and what the others have not yet
/// read. An output that stays too far behind goes on at the newest keyframe.
package final class FrameRing: @unchecked Sendable {
    // Safe to share: all state is accessed with the condition locked, and a stored frame is only copied.

    /// What an output is given.
    enum Item {
        case frame(Sample, MediaFormat)
        /// A picture that is probably whole. The next picture says whether it was (``Sample/confirmsGuess``).
        case guess(Sample, MediaFormat)
        case captions([CaptionTrack])
        /// The PCR, in microseconds.
        case clock(Int64)
        /// The stream has stalled.
        case stall
        case end

        var isGuessedKeyframe: Bool {
            if case .guess(let sample, _) = self { sample.isKeyframe } else { false }
        }
    }

    /// An output's position. It holds the frames from there on while it lives.
    final class Cursor {
        fileprivate var number = 0
        fileprivate var needsStart = false
        /// When the output last had all frames.
        fileprivate var caughtUp = FrameRing.now
        /// True once frames were skipped.
        fileprivate(set) var hasSkipped = false
        /// For how long the frames after the last one that was read play, in microseconds.
        fileprivate(set) var backlogMicroseconds: Int64 = 0
        /// When the last item that was read has reached the channel.
        fileprivate(set) var arrival = Instant.zero
    }

    private struct Entry {
        /// `nil` for a guess that a later one has replaced.
        var item: Item?
        var isStart = false
        var byteCount = InterleaveLimits.frameOverhead
        /// How long the stream had played by then, in microseconds.
        var played: Int64
        var arrival = Instant.zero
    }

    /// How far back the first playlist of HLS reaches, from where it needs the keyframe before.
    package static let history = Nanoseconds.milliseconds(7500)
    /// An older keyframe is from before an outage, or of video that has stopped.
    package static let longestHistory = Nanoseconds.seconds(30)
    private static let lagLimit = Nanoseconds.seconds(5)
    private static var now: Instant { Instant(nanoseconds: SilenceTimeout.now()) }

    private let condition = Condition()
    private let byteLimit: Int
    private let report: @Sendable (String) -> Void
    /// The entries by number, of which `numbers` are kept.
    private var entries: [Int: Entry] = [:]
    private var numbers = 0..<0
    private var byteCount = 0
    /// The keyframes among them.
    private var starts: [(number: Int, arrival: Instant)] = []
    private var guessNumber: Int?
    private var cursors: [Cursor] = []
    private var played: Int64 = 0
    private var stamps = ArrivalStamps()
    private var keepsHistory = true
    private var isClosed = false

    /// A ring of at most `byteLimit` bytes, which passes its reader's notices to `report`.
    package init(byteLimit: Int, report: @escaping @Sendable (String) -> Void) {
        self.byteLimit = byteLimit
        self.report = report
    }

    /// Says whether the ``history`` is kept, or only the newest GOP.
    package func setKeepsHistory(_ keeps: Bool) { condition.withLock { keepsHistory = keeps } }

    /// Its reader is given bytes that have reached the channel at `time`, in which so many keyframes begin.
    package func noteArrival(_ time: Instant, keyframeCount: Int) {
        condition.withLock { stamps.note(time, keyframeCount: keyframeCount) }
    }

    /// No more frames come.
    package func close() {
        condition.withLock {
            isClosed = true
            condition.broadcast()
        }
    }

    /// The writer through which one reader fills the ring.
    func makeWriter() -> FrameWriter { Writer(self) }

    /// A cursor at the newest keyframe, or at the start of the history if it begins `inThePast`.
    func makeCursor(inThePast: Bool) -> Cursor {
        condition.withLock {
            let cursor = Cursor()
            let start = inThePast ? historyStart : starts.last?.number
            cursor.number = start ?? numbers.upperBound
            cursor.needsStart = start == nil && numbers.upperBound > 0
            cursors.append(cursor)
            return cursor
        }
    }

    /// Moves `cursor` to the newest keyframe, also backwards.
    func restart(_ cursor: Cursor) {
        condition.withLock {
            cursor.number = starts.last?.number ?? numbers.upperBound
            cursor.needsStart = true
        }
    }

    /// The next item for `cursor`, after waiting up to `timeout` for one.
    func next(_ cursor: Cursor, waiting timeout: Nanoseconds) -> Item? {
        condition.withLock {
            if cursor.number == numbers.upperBound {
                condition.wait(timeout: timeout) { cursor.number < numbers.upperBound || isClosed }
                cursor.caughtUp = FrameRing.now
            }
            let newest = starts.last?.number
            let isLagging =
                newest ?? 0 > cursor.number && FrameRing.now - cursor.caughtUp > FrameRing.lagLimit
            if isLagging || cursor.number < numbers.lowerBound {
                cursor.number = newest ?? numbers.upperBound
                cursor.needsStart = true
                cursor.hasSkipped = true
                cursor.caughtUp = FrameRing.now
            }
            while let entry = entries[cursor.number] {
                cursor.number += 1
                guard let item = entry.item, entry.isStart || !cursor.needsStart else { continue }
                cursor.needsStart = false
                cursor.backlogMicroseconds = played - entry.played
                cursor.arrival = entry.arrival
                return item
            }
            return isClosed ? .end : nil
        }
    }

    private var historyStart: Int? {
        let now = FrameRing.now
        let recent = starts.drop { now - $0.arrival > FrameRing.longestHistory }
        return (recent.last { now - $0.arrival >= FrameRing.history } ?? recent.first ?? starts.last)?.number
    }

    private func append(_ entry: Entry) {
        condition.withLock {
            var entry = entry
            entry.arrival = stamps.time(isKeyframe: entry.isStart || entry.item?.isGuessedKeyframe == true)
            if entry.isStart { stamps.removeKeyframe() }
            if entry.isStart { starts.append((numbers.upperBound, FrameRing.now)) }
            if case .guess = entry.item, let former = exchange(&guessNumber, with: numbers.upperBound) {
                entries[former]?.item = nil
            }
            entries[numbers.upperBound] = entry
            numbers = numbers.lowerBound..<numbers.upperBound + 1
            byteCount += entry.byteCount
            played = entry.played
            removeUnneeded()
            condition.broadcast()
        }
    }

    private func removeUnneeded() {
        for index in cursors.indices.reversed() where isKnownUniquelyReferenced(&cursors[index]) {
            cursors.remove(at: index)
        }
        let start = (keepsHistory ? historyStart : starts.last?.number) ?? numbers.upperBound
        let needed = cursors.reduce(start) { min($0, $1.number) }
        while numbers.count > 1, numbers.lowerBound < needed || byteCount > byteLimit {
            guard let entry = entries.removeValue(forKey: numbers.removeFirst()) else { continue }
            byteCount -= entry.byteCount
            if entry.isStart { starts.removeFirst() }
        }
    }

    private final class Writer: FrameWriter {
        private let ring: FrameRing
        private var format = MediaFormat([], .init())
        private var played: Int64 = 0
        private var lastTime: Int64?

        init(_ ring: FrameRing) { self.ring = ring }

        override func take(_ event: FrameEvent) -> Bool {
            switch event {
            case .notice(let text): ring.report(text)
            case .format(let next): format = next
            case .frame(let sample):
                if sample.track == 0 {
                    let time = format.tracks[0].microseconds(sample.packet.pointee.dts)
                    played += min(max(0, time - (lastTime ?? time)), 1_000_000)
                    lastTime = time
                }
                var entry = Entry(
                    item: .frame(sample, format), isStart: sample.track == 0 && sample.isKeyframe,
                    played: played)
                entry.byteCount += sample.bytes.count
                ring.append(entry)
            }
            return true
        }

        override func take(guess: TrackFrame) {
            guard format.tracks.first === guess.track else { return }
            guess.sample.track = 0
            ring.append(Entry(item: .guess(guess.sample, format), played: played))
        }

        override func take(captions: [CaptionTrack]) {
            ring.append(Entry(item: .captions(captions), played: played))
        }

        override func advance(to microseconds: Int64) {
            ring.append(Entry(item: .clock(microseconds), played: played))
        }
        override func flush() { ring.append(Entry(item: .stall, played: played)) }
        override func finish() { ring.close() }
    }
}
