internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// A live media playlist and its segments, kept by the rules of RFC 8216 §6.2. It is given the time.
struct HLSPlaylist {
    /// A player starts three target durations from the end (§6.3.3), so no live playlist is shorter (§6.2.2).
    static let shortestMilliseconds = 3 * HLSSegment.targetMilliseconds
    /// Apple's authoring specification asks for six segments (8.11).
    static let leastSegmentCount = 6
    /// The playlist begins with a keyframe, unless that would make it longer than this.
    static let longestMilliseconds = 45_000

    /// A new player is put at most so many segments further back, where the playlist still lists what it needs next.
    private static let rewindLimit = 5

    /// What the segments of one cut have in common in all variants.
    struct Label {
        var number: Int
        var discontinuityNumber: Int
        var isDiscontinuous: Bool
        var unixMilliseconds: Int
        /// When its first frame has reached the channel.
        var arrival = Instant.zero
    }

    private struct Entry {
        var label: Label
        var segment: HLSSegment
        /// The duration of the longest playlist that has listed it.
        var playlistMilliseconds = 0

        var number: Int { label.number }
    }

    /// True once it has `EXT-X-ENDLIST`.
    private(set) var hasEnded = false
    /// The duration of the listed segments.
    private(set) var milliseconds = 0
    /// The size of all segments.
    private(set) var byteCount = 0
    /// The number of the next segment.
    private(set) var nextNumber = 0
    private let byteLimit: Int
    private var listed: [Entry] = []
    /// Segments that players of an older version may still request, the oldest first.
    private var removed: [(entry: Entry, deadline: Instant)] = []
    /// The highest bit rate of any segment so far.
    private var peakRate = 0

    /// An empty playlist. Beyond `byteLimit`, the oldest segments are dropped before their time.
    init(byteLimit: Int = 256 << 20) { self.byteLimit = byteLimit }

    /// The number in `name`; `nil` when that is not the name of a segment.
    static func number(ofSegment name: String) -> Int? {
        let number = Int(name.dropFirst("segment-".count).dropLast(".ts".count))
        return number.flatMap { name == "segment-\($0).ts" ? $0 : nil }
    }

    /// Lists `segment`, which began at about `unixMilliseconds`, as the newest. Returns the label that it gets.
    ///
    /// Both sequence numbers of an empty playlist start at the Unix time. Segments last a second or more, so the numbers
    /// are higher than those of an earlier process. Dates follow the durations up to a discontinuity.
    @discardableResult
    mutating func append(_ segment: HLSSegment, now: Instant, unixMilliseconds: Int) -> Label {
        let first = max(nextNumber, unixMilliseconds / 1000)
        var label = Label(
            number: first, discontinuityNumber: first + 1, isDiscontinuous: true,
            unixMilliseconds: unixMilliseconds, arrival: segment.arrival ?? .zero)
        if let last = listed.last, !hasEnded {
            let end = last.label.unixMilliseconds + last.segment.milliseconds
            label.number = nextNumber
            label.isDiscontinuous = segment.isDiscontinuous
            label.discontinuityNumber = last.label.discontinuityNumber + (segment.isDiscontinuous ? 1 : 0)
            label.unixMilliseconds = segment.isDiscontinuous ? max(end, unixMilliseconds) : end
        }
        append(segment, label, now: now)
        return label
    }

    /// Lists `segment` under `label`. After a missing number, the playlist starts again.
    mutating func append(_ segment: HLSSegment, _ label: Label, now: Instant) {
        if hasEnded || label.number != nextNumber { removeAll(now: now) }
        listed.append(Entry(label: label, segment: segment))
        nextNumber = label.number + 1
        // The peak is that of segments of at least half the target duration (§4.1).
        if segment.milliseconds * 2 >= HLSSegment.targetMilliseconds {
            peakRate = max(peakRate, segment.bytes.count * 8000 / segment.milliseconds)
        }
        milliseconds += segment.milliseconds
        byteCount += segment.bytes.count
        for _ in 0..<surplusCount { removeFirst(now: now) }
        while milliseconds > HLSPlaylist.longestMilliseconds { removeFirst(now: now) }
        for index in listed.indices {
            listed[index].playlistMilliseconds = max(listed[index].playlistMilliseconds, milliseconds)
        }
        expire(now: now)
    }

    /// No segment follows.
    mutating func end() { hasEnded = true }

    /// Withdraws the playlist. Its segments stay for their time, and the next one starts a new playlist.
    mutating func removeAll(now: Instant) {
        while !listed.isEmpty { removeFirst(now: now) }
        hasEnded = false
    }

    /// Forgets the segments that have begun before `time`. If a listed one has, the playlist begins at a keyframe.
    mutating func removeSegments(before time: Instant) {
        removed.removeAll { $0.entry.label.arrival < time }
        guard listed.first?.label.arrival ?? time < time else { return }
        let allowed = listed.drop { $0.label.arrival < time }
        let playable = allowed.drop { !$0.segment.startsWithKeyframe }
        listed = Array(playable.isEmpty ? allowed : playable)
        milliseconds = listed.reduce(0) { $0 + $1.segment.milliseconds }
    }

    /// Frees the segments whose time is over.
    mutating func expire(now: Instant) {
        while byteCount > byteLimit || removed.first.map({ $0.deadline < now }) == true {
            if removed.isEmpty { removeFirst(now: now) }
            byteCount -= removed.removeFirst().entry.segment.bytes.count
        }
    }

    /// The segment with `number`, while it is kept.
    func segment(_ number: Int) -> HLSSegment? {
        (listed.first { $0.number == number } ?? removed.first { $0.entry.number == number }?.entry)?.segment
    }

    /// False when a new player would start without a keyframe. Chromium and FFmpeg start at the third segment from
    /// the end, and Chromium then fails.
    var canBeJoined: Bool { hasEnded || listed.suffix(3).first?.segment.startsWithKeyframe == true }

    /// False while it is too short for a player.
    var isLongEnough: Bool {
        !listed.isEmpty && (hasEnded || milliseconds >= HLSPlaylist.shortestMilliseconds)
    }

    /// The newest version of it that ``canBeJoined``; `nil` when no recent one can. Within a long GOP, that lacks the last
    /// segments.
    var forNewPlayer: HLSPlaylist? {
        var earlier = self
        while earlier.isLongEnough, listed.count - earlier.listed.count <= HLSPlaylist.rewindLimit {
            if earlier.canBeJoined { return earlier }
            earlier.milliseconds -= earlier.listed.removeLast().segment.milliseconds
            earlier.nextNumber -= 1
        }
        return nil
    }

    /// What a master playlist says of it; `nil` while it is too short for a player. Its video may reach `peakVideoRate`.
    func variant(peakVideoRate: Int) -> MasterPlaylist.Variant? {
        guard let format = listed.last?.segment.format, isLongEnough else { return nil }
        func rate(_ byteCount: (HLSSegment) -> Int) -> Int {
            listed.reduce(0) { $0 + byteCount($1.segment) } * 8000 / max(1, milliseconds)
        }
        let mean = rate(\.bytes.count)
        let possible = format.height > 0 ? peakVideoRate + mean - rate(\.videoByteCount) : 0
        return MasterPlaylist.Variant(format: format, peakRate: max(mean, peakRate, possible))
    }

    /// The playlist file, with `query` after each segment's name; `nil` while it is too short for a player.
    func text(query: String = "") -> String? {
        guard let first = listed.first, isLongEnough else { return nil }
        let discontinuitySequence = first.label.discontinuityNumber - (first.label.isDiscontinuous ? 1 : 0)
        var text = """
            #EXTM3U
            #EXT-X-VERSION:3
            #EXT-X-TARGETDURATION:\(HLSSegment.targetMilliseconds / 1000)
            #EXT-X-MEDIA-SEQUENCE:\(first.number)
            #EXT-X-DISCONTINUITY-SEQUENCE:\(discontinuitySequence)

            """
        let suffix = query.isEmpty ? "" : "?" + query
        for entry in listed {
            if entry.label.isDiscontinuous { text += "#EXT-X-DISCONTINUITY\n" }
            text +=
                "#EXT-X-PROGRAM-DATE-TIME:\(WallTime(nanoseconds: Int64(entry.label.unixMilliseconds) * 1_000_000).text)\n"
            let (seconds, rest) = entry.segment.milliseconds.quotientAndRemainder(dividingBy: 1000)
            text +=
                "#EXTINF:\(seconds).\(String(1000 + rest).dropFirst()),\nsegment-\(entry.number).ts\(suffix)\n"
        }
        return hasEnded ? text + "#EXT-X-ENDLIST\n" : text
    }

    /// The most segments that can go, so that the rest is long enough and begins with a keyframe.
    private var surplusCount: Int {
        var (count, rest) = (0, milliseconds)
        for (index, entry) in listed.enumerated() {
            if listed.count - index < HLSPlaylist.leastSegmentCount || rest < HLSPlaylist.shortestMilliseconds
            {
                break
            }
            if entry.segment.startsWithKeyframe { count = index }
            rest -= entry.segment.milliseconds
        }
        return count
    }

    /// A segment stays for its own duration and that of the longest playlist that has listed it (§6.2.2).
    private mutating func removeFirst(now: Instant) {
        let entry = listed.removeFirst()
        milliseconds -= entry.segment.milliseconds
        removed.append(
            (entry, now + .milliseconds(Int64(entry.segment.milliseconds + entry.playlistMilliseconds))))
    }
}
