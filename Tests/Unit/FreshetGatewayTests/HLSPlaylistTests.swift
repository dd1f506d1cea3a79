import FreshetCore
import FreshetMedia
import FreshetWire
import TestSupport
import Testing

@testable import FreshetGateway

/// A playlist file, as a player reads it.
struct PlaylistFile {
    struct Item: Equatable {
        var uri: String
        var milliseconds: Int
        var discontinuityNumber: Int
    }

    var targetSeconds = 0
    var sequence = 0
    var discontinuitySequence = 0
    var items: [Item] = []
    var hasEnded = false

    init(_ text: String) throws {
        let lines = text.split(separator: "\n")
        try #require(lines.first == "#EXTM3U")
        var (duration, discontinuityCount) = (0, 0)
        for line in lines.dropFirst() {
            let digits = Int(String(line.drop { $0 != ":" }.filter(\.isNumber))) ?? 0
            switch line.prefix(while: { $0 != ":" }) {
            case "#EXT-X-VERSION": #expect(digits == 3)
            case "#EXT-X-TARGETDURATION": targetSeconds = digits
            case "#EXT-X-MEDIA-SEQUENCE": sequence = digits
            case "#EXT-X-DISCONTINUITY-SEQUENCE": discontinuitySequence = digits
            case "#EXT-X-DISCONTINUITY": discontinuityCount += 1
            case "#EXT-X-PROGRAM-DATE-TIME": break
            case "#EXTINF": duration = digits
            case "#EXT-X-ENDLIST": hasEnded = true
            default:
                let number = discontinuitySequence + discontinuityCount
                items.append(Item(uri: String(line), milliseconds: duration, discontinuityNumber: number))
            }
        }
    }

    var milliseconds: Int { items.reduce(0) { $0 + $1.milliseconds } }
    var numbers: Range<Int> { sequence..<sequence + items.count }
}

@Suite struct HLSPlaylistTests {
    /// Checks each version of a playlist against those before it, by RFC 8216 §6.2.
    private struct Observer {
        private var last: PlaylistFile?
        private var items: [Int: PlaylistFile.Item] = [:]
        /// For each listed segment, the longest playlist that has had it; for each removed one, how long it must stay.
        private var longest: [Int: Int] = [:]
        private var deadlines: [Int: Instant] = [:]
        private(set) var versionCount = 0

        mutating func check(_ playlist: HLSPlaylist, now: Instant) throws {
            let file = try playlist.text().map(PlaylistFile.init)
            for (number, milliseconds) in longest where file?.numbers.contains(number) != true {
                deadlines[number] =
                    now + .milliseconds(Int64(milliseconds + (items[number]?.milliseconds ?? 0)))
                longest[number] = nil
            }
            deadlines = deadlines.filter { $0.value >= now }
            try #require(deadlines.keys.allSatisfy { playlist.segment($0) != nil })
            guard let file else { return }
            try #require(file.targetSeconds == 2)
            try #require(file.hasEnded || file.milliseconds >= 3000 * file.targetSeconds)
            try #require(file.sequence >= last?.sequence ?? 0)
            try #require(file.numbers.upperBound >= last?.numbers.upperBound ?? 0)
            try #require(file.discontinuitySequence >= last?.discontinuitySequence ?? 0)
            for (number, item) in zip(file.numbers, file.items) {
                try #require(item.uri == "segment-\(number).ts" && item == items[number] ?? item)
                let segment = try #require(playlist.segment(number))
                try #require(segment.milliseconds == item.milliseconds)
                if items[number] == nil { try checkNew(item, number: number, segment) }
                items[number] = item
                longest[number] = max(longest[number] ?? 0, file.milliseconds)
            }
            try #require(playlist.segment(file.sequence)?.startsWithKeyframe == true)
            last = file
            versionCount += 1
        }

        private func checkNew(_ item: PlaylistFile.Item, number: Int, _ segment: HLSSegment) throws {
            guard let before = items.keys.max().flatMap({ items[$0] }) else { return }
            let continues = !segment.isDiscontinuous && items[number - 1] != nil
            let step = item.discontinuityNumber - before.discontinuityNumber
            try #require(continues ? step == 0 : step > 0)
        }

        /// A new process has none of the segments.
        mutating func forgetSegments() { (longest, deadlines) = ([:], [:]) }
    }

    private static func segment(
        _ milliseconds: Int = 2000, isKey: Bool = true, isDiscontinuous: Bool = false
    ) -> HLSSegment {
        HLSSegment(
            bytes: Array(repeating: 0x47, count: 188), milliseconds: milliseconds, startsWithKeyframe: isKey,
            isDiscontinuous: isDiscontinuous)
    }

    @Test(arguments: TestSize.first(10, of: UInt64(1)...40))
    func `every version follows the rules, through outages, idle times, ends and restarts`(seed: UInt64)
        throws
    {
        var (random, playlist, observer) = (PRNG(seed: seed), HLSPlaylist(), Observer())
        var now = Instant.zero
        // Segments up to the next keyframe.
        var dependentCount = 0
        for _ in 0..<200 {
            let event = random.below(60)
            if event < 4 {
                dependentCount = 0
                if event == 0 { playlist.end() }
                try observer.check(playlist, now: now)
                if event < 2 { playlist.removeAll(now: now) }
                if event == 2 {
                    playlist = HLSPlaylist()
                    observer.forgetSegments()
                }
                try observer.check(playlist, now: now)
                now = now + .milliseconds(1000 + Int64(random.below(40_000)))
            }
            let isDiscontinuous = event < 10
            let isKey = isDiscontinuous || dependentCount == 0
            dependentCount = isKey ? Int(random.below(1 + seed % 8)) : dependentCount - 1
            let milliseconds = event == 9 ? 40 : 1000 + Int(random.below(1491))
            now = now + .milliseconds(Int64(max(1000, milliseconds)))
            playlist.append(
                HLSPlaylistTests.segment(milliseconds, isKey: isKey, isDiscontinuous: isDiscontinuous),
                now: now,
                unixMilliseconds: 1_800_000_000_000 + Int(now.nanoseconds / 1_000_000))
            try observer.check(playlist, now: now)
            try #require(playlist.byteCount <= 80 * 188)
        }
        #expect(observer.versionCount > 100)
    }

    @Test func `the file has the tags in order, and the query after each name`() {
        var playlist = HLSPlaylist()
        playlist.append(HLSPlaylistTests.segment(2002), now: .zero, unixMilliseconds: 70_000)
        playlist.append(HLSPlaylistTests.segment(40), now: .zero, unixMilliseconds: 80_000)
        #expect(playlist.text() == nil)
        playlist.end()
        let expected = [
            "#EXTM3U", "#EXT-X-VERSION:3", "#EXT-X-TARGETDURATION:2", "#EXT-X-MEDIA-SEQUENCE:70",
            "#EXT-X-DISCONTINUITY-SEQUENCE:70", "#EXT-X-DISCONTINUITY",
            "#EXT-X-PROGRAM-DATE-TIME:1970-01-01T00:01:10.000Z", "#EXTINF:2.002,",
            "segment-70.ts?a=%20",
            "#EXT-X-PROGRAM-DATE-TIME:1970-01-01T00:01:12.002Z", "#EXTINF:0.040,", "segment-71.ts?a=%20",
            "#EXT-X-ENDLIST", "",
        ]
        #expect(playlist.text(query: "a=%20") == expected.joined(separator: "\n"))
    }

    @Test func `numbers go on when the wall clock is set back`() throws {
        var playlist = HLSPlaylist()
        playlist.append(HLSPlaylistTests.segment(), now: .zero, unixMilliseconds: 500_000)
        playlist.removeAll(now: .zero)
        for _ in 0..<3 { playlist.append(HLSPlaylistTests.segment(), now: .zero, unixMilliseconds: 7_000) }
        #expect(try PlaylistFile(#require(playlist.text())).numbers == 501..<504)
    }

    @Test func `memory is bounded without keyframes and for a source that is too fast, and is freed in time`()
        throws
    {
        var playlist = HLSPlaylist(byteLimit: 40 * 188)
        for _ in 0..<500 {
            playlist.append(HLSPlaylistTests.segment(isKey: false), now: .zero, unixMilliseconds: 0)
        }
        #expect(playlist.byteCount == 40 * 188)
        #expect(try PlaylistFile(#require(playlist.text())).numbers == 478..<500)
        playlist.removeAll(now: .zero)
        playlist.expire(now: .zero + .seconds(47))
        #expect(playlist.byteCount == 0)
    }

    @Test func `a player can join when the third segment from the end starts with a keyframe`() {
        var playlist = HLSPlaylist()
        let joins = (0..<8).map { number in
            playlist.append(HLSPlaylistTests.segment(isKey: number % 4 == 0), now: .zero, unixMilliseconds: 0)
            return playlist.canBeJoined
        }
        #expect(joins.dropFirst(2) == [true, false, false, false, true, false])
    }

    @Test func `a variant that begins later has the source's numbers and dates`() throws {
        var playlists = PlaylistSet()
        let rendition = try #require(Rendition(height: 360))
        for index in 0..<20 {
            var segment = HLSPlaylistTests.segment(isDiscontinuous: index % 8 == 0)
            segment.cutIndex = index
            playlists.append(segment, now: .zero, unixMilliseconds: 3000 * index)
            if index >= 14 { playlists.append(segment, of: rendition, now: .zero) }
        }
        #expect(playlists[rendition].isLongEnough && playlists[rendition].text() == playlists[.source].text())
    }

    @Test func `the bandwidth is the highest that was seen or is possible`() {
        var playlist = HLSPlaylist()
        for byteCount in [500_000] + repeatElement(1000, count: 20) {
            var segment = HLSPlaylistTests.segment()
            segment.bytes = Array(repeating: 0, count: byteCount)
            segment.format.height = 360
            playlist.append(segment, now: .zero, unixMilliseconds: 0)
        }
        #expect(
            [0, 3_000_000].map { playlist.variant(peakVideoRate: $0)?.peakRate } == [2_000_000, 3_004_000])
    }

    @Test func `a segment has one name`() {
        #expect(HLSPlaylist.number(ofSegment: "segment-12.ts") == 12)
        for name in [
            "segment-", "segment-012.ts", "segment-+1.ts", "segment-1.m4", "segment-99999999999999999999.ts",
        ] {
            #expect(HLSPlaylist.number(ofSegment: name) == nil)
        }
    }
}
