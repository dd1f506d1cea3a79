internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetTrust

/// The newest chunks of a run, as messages that all clients share. Each client has a ``Cursor``.
struct ChunkRing {
    /// What a client gets next.
    struct Cursor {
        fileprivate var run: UInt32?
        /// How many of the run's first messages it has.
        fileprivate var beginningCount = 0
        /// Its next chunk; `nil` for the newest keyframe.
        fileprivate var number: Int?
        /// It gets no chunks of its run.
        fileprivate var isParked = false
        /// How old its next chunk must be, so that a parent can deliver it first.
        fileprivate var hold = Nanoseconds.zero
        /// Bytes that it was too slow for, until they are taken.
        var skippedByteCount = 0
        /// Which chunks its site's budget allows; `nil` for none.
        var grant: FeedGrant? = .unlimited
        /// When the last chunk that it was given had arrived, until that is taken.
        var chunkArrival: Instant?

        /// A client that begins at the newest keyframe.
        init() {}

        /// A client that has the beginning of `run`, and its chunks before `number`.
        init(run: UInt32, number: Int) { (self.run, beginningCount, self.number) = (run, .max, number) }

        /// Stops the chunks of `run`, if that is still its run. The first of the next one is held for `hold`.
        mutating func park(run: UInt32, hold: Nanoseconds) {
            if run == self.run { (isParked, self.hold) = (true, hold) }
        }

        /// Holds its next chunk for `hold`. With its own `run`, that is chunk `number` or the newest keyframe.
        mutating func resume(run: UInt32?, number: Int?, hold: Nanoseconds) {
            self.hold = hold
            if run != nil, run == self.run { (isParked, self.number) = (false, number) }
        }
    }

    private struct Entry {
        let message: WebSocketMessage
        let isKeyframe: Bool
        let arrival: Instant
        /// When its media has reached the channel, which may be long before the chunk was made.
        let mediaArrival: Instant
        /// The bytes of the run's chunks before it.
        let position: Int
        /// Its time in the run, and in the source; in microseconds.
        let times: (run: Int64, source: Int64)
        let hasVideo: Bool
    }

    /// Where a client is, in terms that all renditions share.
    struct Position {
        /// The times of the newest video frame that it has been sent.
        fileprivate let times: (run: Int64, source: Int64)
        /// When its next chunk arrived, if that is a keyframe.
        let keyframeArrival: Instant?
    }

    /// Timestamps of 33 bits wrap after so many microseconds.
    private static let wrapMicroseconds: Int64 = (1 << 33) * 100 / 9

    /// A client that is so far behind skips to a newer keyframe.
    private static let lagLimit = Nanoseconds.seconds(3)

    private let capacity: Int
    private var run: UInt32 = 0
    private var beginning: [WebSocketMessage] = []
    private var entries: [Entry] = []
    private var firstNumber = 0
    private var newestKeyframe: Int?
    private var byteCount = 0
    private var clock = ArrivalClock()
    private(set) var rate = ChunkRate()
    /// The ring of the run that this one continues, while clients may lack its last chunks. It has one element at most.
    private var predecessor: [ChunkRing] = []

    /// A ring that keeps at most `capacity` bytes, or one chunk.
    init(capacity: Int) { self.capacity = capacity }

    /// Begins run number `run`. The chunks of the last one are dropped, unless this one continues it.
    mutating func begin(run: UInt32, _ header: ChunkHeader) {
        var last = self
        last.predecessor = []
        self = ChunkRing(capacity: capacity)
        self.run = run
        beginning = BrowserMessage.beginning(
            of: run, header, continuing: header.continuesRun ? last.run : nil)
        guard header.continuesRun else { return }
        clock = last.clock
        predecessor = [last]
    }

    /// Adds `chunk`, which has arrived at `now`. It is signed if there is a `key`.
    mutating func append(_ chunk: MediaChunk, now: Instant, mediaArrival: Instant? = nil, key: KeyPair? = nil)
    {
        let number = firstNumber + entries.count
        let time = clock.time(of: chunk.microseconds, arrivingAt: now)
        let message = BrowserMessage.chunk(chunk, run: run, number: number, time: time, key: key)
        entries.append(
            Entry(
                message: message, isKeyframe: chunk.isKeyframe, arrival: now,
                mediaArrival: mediaArrival ?? now, position: byteCount,
                times: (chunk.microseconds, chunk.sourceMicroseconds), hasVideo: !chunk.video.isEmpty))
        rate.noteChunk(at: chunk.microseconds, after: byteCount, isKeyframe: chunk.isKeyframe)
        byteCount += message.bytes.count
        if now - entries[0].arrival > ChunkRing.lagLimit || firstNumber > 0 { predecessor = [] }
        if chunk.isKeyframe {
            newestKeyframe = number
            drop(before: entries.firstIndex { now - $0.arrival <= ChunkRing.lagLimit })
        }
        if byteCount - entries[0].position > capacity {
            drop(before: entries.firstIndex { byteCount - $0.position <= capacity * 3 / 4 })
        }
    }

    private mutating func drop(before index: Int?) {
        let count = index ?? entries.count - 1
        entries.removeFirst(count)
        firstNumber += count
        if newestKeyframe ?? 0 < firstNumber { newestKeyframe = nil }
    }

    /// The next message for `cursor`; `nil` when there is none now. It has no media that has come before `earliest`.
    func next(_ cursor: inout Cursor, since earliest: Instant = .zero, now: Instant) -> WebSocketMessage? {
        if beginning.isEmpty { return nil }
        if cursor.run != run {
            if let last = predecessor.first, cursor.run == last.run,
                let message = last.next(&cursor, since: earliest, now: now)
            {
                return message
            }
            (cursor.run, cursor.beginningCount, cursor.number, cursor.isParked) = (run, 0, nil, false)
        }
        if cursor.beginningCount < beginning.count {
            cursor.beginningCount += 1
            return beginning[cursor.beginningCount - 1]
        }
        var moved = cursor
        guard !cursor.isParked, let grant = cursor.grant, let number = number(for: &moved, now: now) else {
            return nil
        }
        let entry = entries[number - firstNumber]
        guard entry.mediaArrival >= earliest else {
            // The client's place is kept while its limit is not known.
            if earliest == .distantFuture { return nil }
            if let newestKeyframe, newestKeyframe > number {
                cursor.number = nil
            } else if entry.hasVideo || entry.isKeyframe {
                return nil
            } else {
                // Audio from before a pause may follow the first keyframe after it.
                cursor.number = number + 1
            }
            return next(&cursor, since: earliest, now: now)
        }
        let arrival = entry.arrival
        if let limit = grant.ageLimit, now - arrival > limit {
            // The client waits for a keyframe that is new enough.
            if let newestKeyframe, newestKeyframe > number { cursor.number = nil }
            return nil
        }
        cursor = moved
        cursor.number = number
        if cursor.hold > .zero, now - arrival < cursor.hold { return nil }
        cursor.chunkArrival = arrival
        (cursor.number, cursor.hold) = (number + 1, .zero)
        return entry.message
    }

    /// False before the run's first chunk.
    var hasChunks: Bool { !entries.isEmpty }

    /// Where `cursor` is; `nil` before the first chunk. One that has fallen out of the ring is before its oldest.
    func position(of cursor: Cursor) -> Position? {
        guard let first = entries.first else { return nil }
        let index = cursor.run == run ? min(max(0, (cursor.number ?? 0) - firstNumber), entries.count) : 0
        let times =
            entries[..<index].last(where: \.hasVideo)?.times ?? (
                first.times.run - 1000, first.times.source - 1000
            )
        let next = entries[index...].first
        return Position(times: times, keyframeArrival: next?.isKeyframe == true ? next?.arrival : nil)
    }

    /// A cursor at the newest keyframe, if that is later than `position` in another rendition; and what must be added to
    /// this run's times to continue that one's.
    func continuation(of position: Position) -> (cursor: Cursor, shiftMicroseconds: Int64)? {
        guard let newestKeyframe else { return nil }
        let (times, wrap) = (entries[newestKeyframe - firstNumber].times, ChunkRing.wrapMicroseconds)
        let ahead = ((times.source - position.times.source) % wrap + wrap * 3 / 2) % wrap - wrap / 2
        // No keyframe is a minute behind, unless the source's clock has jumped.
        let isJump = abs(ahead) > 60_000_000
        guard ahead > 500 || isJump else { return nil }
        var cursor = Cursor(run: run, number: newestKeyframe)
        cursor.beginningCount = 0
        return (cursor, position.times.run + (isJump ? 100_000 : ahead) - times.run)
    }

    private func number(for cursor: inout Cursor, now: Instant) -> Int? {
        guard let wanted = cursor.number else { return newestKeyframe }
        let index = wanted - firstNumber
        if index == entries.count { return nil }
        let isKept = entries.indices.contains(index)
        if isKept, now - entries[index].arrival <= ChunkRing.lagLimit || newestKeyframe ?? 0 <= wanted {
            return wanted
        }
        guard let newestKeyframe else { return nil }
        // The size of what has left the ring is not known.
        let from = entries[isKept ? index : 0].position
        cursor.skippedByteCount += entries[newestKeyframe - firstNumber].position - from
        return newestKeyframe
    }
}
