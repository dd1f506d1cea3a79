import FreshetOverlay
internal import FreshetCore
package import FreshetWire

/// What a member of a chat shows next.
package enum ChatEvent: Equatable, Sendable {
    /// A line. Each is given once, in its author's order.
    case line(ChatLine)
    /// This many of an author's lines, just before the given one, will not be shown.
    case missed(Int, before: ChatLine)
}

/// The lines that a member keeps: drops duplicates, restores each author's order, and compares itself with digests.
struct LineHistory {
    /// Lines kept at most.
    static let lineLimit = 1024
    /// Authors remembered at most. They outlive their lines, so that an old line is not shown again.
    static let authorLimit = 4096
    /// A new member gets this many lines, and all that are younger than ``recentInterval``.
    static let recentCount = 100
    /// See ``recentCount``.
    static let recentInterval = Nanoseconds.seconds(30)
    /// How long later lines wait for a missing one.
    static let gapTimeout = Nanoseconds.seconds(10)

    private struct Kept {
        let line: ChatLine
        /// Counts the lines in the order of their arrival.
        let serial: Int
        let arrival: Instant
    }

    private struct Author {
        let key: [UInt8]
        /// Lines up to this number are shown or given up.
        var highest: UInt32
        /// The number of the last line shown.
        var shown: UInt32 = 0
        /// In the order of their numbers.
        var lines: [Kept] = []
        var lastSerial = 0
        /// Twice the rate at which an author sends, so that a member can catch up.
        var rate = RateLimit(interval: .milliseconds(100), burst: 256)

        /// The index of the first line above `number`.
        func index(after number: UInt32) -> Int {
            var index = lines.count
            while index > 0, lines[index - 1].line.number > number { index -= 1 }
            return index
        }

        var waiting: ArraySlice<Kept> { lines[index(after: highest)...] }
    }

    private var authors: [UInt64: Author] = [:]
    /// The author of each kept line, oldest first.
    private var arrivals: [(author: UInt64, serial: Int)] = []
    /// The authors that have kept lines, sorted.
    private var listed: [UInt64] = []
    private var gapDeadlines: [UInt64: Instant] = [:]
    private var serial = 0
    /// What is to be shown.
    var events: [ChatEvent] = []

    /// True while some line waits for an earlier one.
    var hasGap: Bool { !gapDeadlines.isEmpty }

    /// True when `line` is neither kept nor passed, and no other key has the same first eight bytes.
    func isNew(_ line: ChatLine) -> Bool {
        guard let author = authors[line.author] else { return true }
        return line.number > author.highest && author.key == line.key
            && !author.waiting.contains { $0.line.number == line.number }
    }

    /// Keeps a new line, whose author starts at `first` if it is unknown. False when the author is over its rate.
    mutating func insert(_ line: ChatLine, first: UInt32, now: Instant) -> Bool {
        if authors[line.author] == nil, authors.count == LineHistory.authorLimit { forgetOldestAuthor() }
        var author =
            authors.removeValue(forKey: line.author)
            ?? Author(key: line.key, highest: min(max(first, 1), line.number) - 1)
        let isAllowed = author.rate.take(at: now)
        if isAllowed {
            serial += 1
            if author.lines.isEmpty {
                listed.insert(line.author, at: listed.firstIndex { $0 > line.author } ?? listed.count)
            }
            let kept = Kept(line: line, serial: serial, arrival: now)
            author.lines.insert(kept, at: author.index(after: line.number))
            author.lastSerial = serial
            arrivals.append((line.author, serial))
            release(&author, line.author, now: now)
        }
        authors[line.author] = author
        if arrivals.count > LineHistory.lineLimit { dropOldestLine() }
        return isAllowed
    }

    /// Shows the lines that no gap precedes.
    private mutating func release(_ author: inout Author, _ name: UInt64, now: Instant) {
        for kept in author.waiting {
            guard kept.line.number - 1 == author.highest else { break }
            let missedCount = Int(author.highest - author.shown)
            if missedCount > 0 { events.append(.missed(missedCount, before: kept.line)) }
            events.append(.line(kept.line))
            author.highest = kept.line.number
            author.shown = kept.line.number
            gapDeadlines[name] = nil
        }
        if !author.waiting.isEmpty, gapDeadlines[name] == nil {
            gapDeadlines[name] = now + LineHistory.gapTimeout
        }
    }

    /// Gives up the gaps that have lasted too long at `now`; with `.distantFuture`, all.
    mutating func giveUpGaps(at now: Instant) {
        while let name = gapDeadlines.filter({ $0.value <= now }).keys.min() {
            gapDeadlines[name] = nil
            guard var author = authors[name], let next = author.waiting.first else { continue }
            author.highest = next.line.number - 1
            release(&author, name, now: now == .distantFuture ? .zero : now)
            authors[name] = author
        }
    }

    private mutating func dropOldestLine() {
        let oldest = arrivals.removeFirst()
        authors[oldest.author]?.lines.removeAll { $0.serial == oldest.serial }
        if authors[oldest.author]?.lines.isEmpty == true {
            // An empty array would keep its storage.
            authors[oldest.author]?.lines = []
            listed.removeAll { $0 == oldest.author }
        }
    }

    /// That author has no kept line, since there are more authors than lines.
    private mutating func forgetOldestAuthor() {
        guard let oldest = authors.min(by: { $0.value.lastSerial < $1.value.lastSerial })?.key else { return }
        authors[oldest] = nil
        gapDeadlines[oldest] = nil
    }

    // MARK: Anti-entropy

    /// The number at which a member that does not know the author of `line` should start.
    func first(for line: ChatLine, now: Instant) -> UInt32 {
        guard let author = authors[line.author] else { return line.number }
        let number = author.lines.first { isRecent($0, now) }?.line.number ?? line.number
        return UInt32(min(Int(number), Int(author.highest) + 1))
    }

    private func isRecent(_ kept: Kept, _ now: Instant) -> Bool {
        serial - kept.serial < LineHistory.recentCount || now - kept.arrival < LineHistory.recentInterval
    }

    /// What this member has. Of more authors than fit, a random range is covered.
    func digest(random: inout PRNG) -> GossipDigest {
        let lastStart = max(0, listed.count - GossipDigest.entryLimit)
        // Starts past either end are clamped, so that the first and last authors are covered as often as any.
        let overhang = GossipDigest.entryLimit - 1
        let start = min(max(0, Int(random.below(UInt64(lastStart + 2 * overhang + 1))) - overhang), lastStart)
        let names = listed[start...].prefix(GossipDigest.entryLimit)
        let entries = names.compactMap { name -> GossipDigest.Entry? in
            guard let author = authors[name] else { return nil }
            let held = author.waiting.reduce(0 as UInt32) { $0 | 1 << ($1.line.number - author.highest - 1) }
            return GossipDigest.Entry(author: name, highest: author.highest, held: held)
        }
        let low = start == 0 ? 0 : listed[start - 1] + 1
        let high = start == lastStart ? UInt64.max : listed[names.endIndex] - 1
        return GossipDigest(authors: low...high, entries: entries)
    }

    /// The oldest lines that the sender of `digest` lacks, at most `limit`.
    func lines(missingIn digest: GossipDigest, limit: Int, now: Instant) -> [ChatLine] {
        var found: [Kept] = []
        for name in listed where digest.authors.contains(name) {
            guard let author = authors[name] else { continue }
            guard let entry = digest.entries.first(where: { $0.author == name }) else {
                found += author.lines.filter { isRecent($0, now) }.prefix(limit)
                continue
            }
            let later = author.lines[author.index(after: entry.highest)...]
            let covered = later.prefix { $0.line.number - entry.highest <= UInt32.bitWidth }
            found += covered.filter { entry.held >> ($0.line.number - entry.highest - 1) & 1 == 0 }
            // The peer is further behind than the history reaches. One line tells it where to go on.
            if covered.isEmpty { found += later.prefix(1) }
        }
        return found.sorted { $0.serial < $1.serial }.prefix(limit).map(\.line)
    }
}
