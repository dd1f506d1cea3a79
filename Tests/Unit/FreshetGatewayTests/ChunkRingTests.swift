import FreshetCoordinator
import FreshetCore
import FreshetMedia
import FreshetNet
import Testing

@testable import FreshetGateway

@Suite struct ChunkRingTests {
    private var ring = ChunkRing(capacity: 1 << 20)
    private var count = 0
    private var now: Instant { .zero + .milliseconds(Int64(count) * 100) }

    init() { ring.begin(run: 7, ChunkHeader()) }

    /// Adds chunks of 100 bytes and 100 ms.
    private mutating func append(_ added: Int, keyframeInterval: Int = 10) {
        for _ in 0..<added {
            let chunk = MediaChunk(
                isKeyframe: count % keyframeInterval == 0, microseconds: Int64(count) * 100_000,
                video: Array(repeating: 0, count: 70))
            ring.append(chunk, now: now)
            count += 1
        }
    }

    /// The numbers of the chunks that `cursor` gets; -1 for a run's description, -2 for its initialisation.
    private func read(_ cursor: inout ChunkRing.Cursor, since earliest: Instant = .zero) -> [Int] {
        var numbers: [Int] = []
        while numbers.count < 100_000, let message = ring.next(&cursor, since: earliest, now: now) {
            numbers.append(message.isText ? -1 : message.bytes[0] == 2 ? -2 : Int(message.bytes[9]))
        }
        return numbers
    }

    @Test(arguments: [false, true])
    mutating func `a chunk from before the earliest time is left out and nothing is repeated`(hasVideo: Bool)
    {
        let earliest = Instant.zero + .seconds(1)
        func chunk(isKeyframe: Bool = false, hasVideo: Bool = true) -> MediaChunk {
            MediaChunk(isKeyframe: isKeyframe, microseconds: 0, video: hasVideo ? [0] : [])
        }
        ring.append(chunk(isKeyframe: true), now: now, mediaArrival: earliest)
        ring.append(chunk(hasVideo: hasVideo), now: now, mediaArrival: .zero)
        ring.append(chunk(), now: now, mediaArrival: earliest)
        var cursor = ChunkRing.Cursor()
        #expect(read(&cursor, since: earliest) == [-1, -2, 0] + (hasVideo ? [] : [2]))
        ring.append(chunk(isKeyframe: true), now: now, mediaArrival: earliest)
        #expect(read(&cursor, since: earliest) == [3])
    }

    @Test(arguments: [(true, 10, [3, 4]), (false, 10, []), (true, 40, [])])
    mutating func `a client gets the rest of a run that is continued, unless it is far behind`(
        continuesRun: Bool, laterCount: Int, rest: [Int]
    ) throws {
        append(5)
        var header = ChunkHeader()
        header.continuesRun = continuesRun
        ring.begin(run: 8, header)
        append(laterCount, keyframeInterval: 5)
        var cursor = ChunkRing.Cursor(run: 7, number: 3)
        #expect(read(&cursor) == rest + [-1, -2] + Array(laterCount - 5..<laterCount))
        var newcomer = ChunkRing.Cursor()
        let description = try #require(ring.next(&newcomer, now: now))
        let text = String(decoding: description.bytes, as: UTF8.self)
        #expect(text.contains(#""run":8"#) && text.contains(#""continues":7"#) == continuesRun)
    }

    @Test(arguments: [0, (1 << 33) * 100 / 9 as Int64])
    func `another rendition goes on at the first keyframe that a client has not had`(wrap: Int64) throws {
        func ring(_ frames: Range<Int64>, wrap: Int64) -> ChunkRing {
            var ring = ChunkRing(capacity: 1 << 20)
            ring.begin(run: UInt32(frames.lowerBound), ChunkHeader())
            for frame in frames {
                var chunk = MediaChunk(
                    isKeyframe: frame % 10 == 0, microseconds: (frame - frames.lowerBound) * 100_000,
                    video: [0])
                chunk.sourceMicroseconds = frame * 100_000 + wrap
                ring.append(chunk, now: .zero)
            }
            return ring
        }
        let (old, new) = (ring(0..<22, wrap: wrap), ring(10..<22, wrap: 0))
        let before = try #require(old.position(of: ChunkRing.Cursor(run: 0, number: 20)))
        var (cursor, shift) = try #require(new.continuation(of: before))
        let messages = (0..<3).compactMap { _ in new.next(&cursor, now: .zero) }
        #expect(before.keyframeArrival != nil && shift == 1_000_000 && messages.last?.bytes[9] == 10)
        #expect(
            new.continuation(of: try #require(old.position(of: ChunkRing.Cursor(run: 0, number: 21)))) == nil)
    }

    @Test mutating func `clients begin at the newest keyframe, and share its message`() {
        append(13)
        var (one, two) = (ChunkRing.Cursor(), ChunkRing.Cursor())
        #expect(read(&one) == [-1, -2, 10, 11, 12] && read(&two) == [-1, -2, 10, 11, 12])
        append(1)
        #expect(ring.next(&one, now: now) === ring.next(&two, now: now))
    }

    @Test mutating func `a parked client gets nothing, and resumes when its chunk is old enough`() {
        append(3)
        var cursor = ChunkRing.Cursor()
        #expect(read(&cursor) == [-1, -2, 0, 1, 2])
        cursor.park(run: 8, hold: .seconds(1))
        append(1)
        #expect(read(&cursor) == [3])
        cursor.park(run: 7, hold: .zero)
        append(4)
        #expect(read(&cursor).isEmpty)
        cursor.resume(run: 7, number: 7, hold: .milliseconds(150))
        #expect(read(&cursor).isEmpty)
        append(1)
        #expect(read(&cursor) == [7, 8])
    }

    @Test mutating func `a parked client hears of a new run, and its first chunk is held`() {
        var cursor = ChunkRing.Cursor(run: 7, number: 0)
        cursor.park(run: 7, hold: .milliseconds(150))
        ring.begin(run: 8, ChunkHeader())
        append(1, keyframeInterval: 1)
        #expect(read(&cursor) == [-1, -2])
        append(1, keyframeInterval: 1)
        #expect(read(&cursor) == [0, 1])
    }

    @Test(arguments: [
        (7, 48, [48, 49, 50, 51]), (7, 52, []), (7, 3, [50, 51]), (7, 99, [50, 51]),
        (8, 48, [-1, -2, 50, 51]),
    ])
    mutating func `a client resumes at its chunk while that is kept`(
        run: UInt32, number: Int, expected: [Int]
    ) {
        append(52)
        var cursor = ChunkRing.Cursor(run: run, number: number)
        #expect(read(&cursor) == expected)
    }

    @Test mutating func `a slow client skips to a keyframe, which is counted`() {
        var cursor = ChunkRing.Cursor()
        append(1)
        _ = read(&cursor)
        append(25)
        #expect(read(&cursor) == Array(1...25) && cursor.skippedByteCount == 0)
        append(33)
        #expect(read(&cursor) == Array(50...58) && cursor.skippedByteCount == 2400)
    }

    @Test mutating func `a GOP that does not fit leaves new clients waiting, and not the others`() {
        ring = ChunkRing(capacity: 1000)
        ring.begin(run: 7, ChunkHeader())
        var (early, late) = (ChunkRing.Cursor(), ChunkRing.Cursor())
        _ = read(&early)
        for number in 0..<30 {
            append(1, keyframeInterval: 30)
            #expect(read(&early) == [number])
        }
        #expect(read(&late) == [-1, -2])
        append(1, keyframeInterval: 30)
        #expect(read(&late) == [30])
    }

    @Test mutating func `a new run is described first`() {
        var cursor = ChunkRing.Cursor()
        append(10)
        _ = read(&cursor)
        ring.begin(run: 8, ChunkHeader())
        append(2)
        #expect(read(&cursor) == [-1, -2, 0, 1])
    }

    @Test mutating func `a client gets only the chunks that its grant allows`() {
        append(7)
        var cursor = ChunkRing.Cursor()
        cursor.grant = nil
        #expect(read(&cursor) == [-1, -2])
        cursor.grant = .unlimited
        cursor.grant?.ageLimit = .milliseconds(500)
        #expect(read(&cursor).isEmpty)
        append(5)
        #expect(read(&cursor) == [10, 11] && ring.rate.bytesPerSecond == 1000)
    }
}
