package import FreshetCore
import FreshetWire

/// What must hold of the paths by which members of a tree are fed. A limit that is `nil` is not checked.
struct PathLimits: Sendable {
    /// Unicast traffic counts from this time on, when everybody has joined.
    var settle = Nanoseconds.seconds(6)
    /// The least share of the members' packets that comes by multicast, in parts per million.
    var multicastShare = 0
    /// The longest times: from joining to parking, between two packets at a member, and from one bridge to the next.
    var parking: Nanoseconds?, stall: Nanoseconds?, takeover: Nanoseconds?
    /// The most returns to the tree of one member.
    var fallbacks: Int?
    /// The most unicast from the source, and into an island, in percent of the stream.
    var sourcePercent: Int?, inflowPercent: Int?
    /// The most that is offered to a shared link with a rate, in percent of the stream.
    var sitePercent: Int?

    static let parameters = [
        StageParameter("settle", .duration, default: "6s", "unicast traffic counts from this time on"),
        StageParameter(
            "multicast-share", .ratio, default: "0%", "least share of tree members' packets by multicast"),
        StageParameter("parking", .duration, default: "", "longest time from joining to parking"),
        StageParameter("stall", .duration, default: "", "longest time between two packets at a tree member"),
        StageParameter("takeover", .duration, default: "", "longest time from one bridge to the next"),
        StageParameter(
            "fallbacks", .integer(0...1_000_000), default: "", "most returns to the tree of one member"),
        StageParameter(
            "source-unicast", .integer(0...1_000_000), default: "",
            "the source's unicast, in percent of the stream"),
        StageParameter(
            "island-inflow", .integer(0...1_000_000), default: "",
            "unicast into an island, in percent of the stream"),
        StageParameter(
            "site-inflow", .integer(0...1_000_000), default: "",
            "traffic into a segment whose link has a rate, in percent of the stream"),
    ]

    /// No limits.
    init() {}

    /// The limits that `words` of ``parameters`` give.
    init(_ words: StageArguments) {
        settle = words.duration("settle") ?? settle
        multicastShare = words.partsPerMillion("multicast-share")
        (parking, stall, takeover) = (
            words.duration("parking"), words.duration("stall"), words.duration("takeover")
        )
        fallbacks = words.integer("fallbacks")
        sitePercent = words.integer("site-inflow")
        (sourcePercent, inflowPercent) = (words.integer("source-unicast"), words.integer("island-inflow"))
    }
}

/// How the members of a tree were fed in a run.
package struct PathTotals: Sendable {
    /// Packets that came first by the source's group, and by an island's.
    package var groupCount = 0, islandCount = 0
    /// Times a member went back to the tree.
    package var fallbackCount = 0
    /// From joining to parking, between two packets at a member, and from one bridge's last packet to the next one's first.
    package var longestParking = Nanoseconds.zero, longestStall = Nanoseconds.zero,
        longestTakeover = Nanoseconds.zero
    /// Unicast from the source, and the most into an island, in percent of the stream.
    package var sourcePercent = 0, inflowPercent = 0
    /// What was offered to each shared link with a rate, in percent of the stream.
    package var sitePercents: [Int] = []
    /// Packets that an island's group did not carry between its first and its last, and that it carried again.
    package var islandMissingCount = 0, islandDuplicateCount = 0
}

/// Follows by which path each member of a tree is fed and what each island's group carries, and checks ``PathLimits``.
struct PathLedger {
    private struct Member {
        var joinedAt = Instant.distantFuture
        var lastPacketAt = Instant.zero
        var path = FeedPath.tree
        var hasParked = false
        var fallbackCount = 0
    }

    private struct Segment {
        var bridge: Int32 = -1
        var lastPacketAt = Instant.zero
        var carried: Set<Int64> = []
        var inflowByteCount = 0
        var offeredByteCount = 0
    }

    private(set) var totals = PathTotals()
    private let limits: PathLimits
    /// When unicast traffic counts.
    private let steady: Range<Instant>
    private var members: [Member]
    private var segments: [Segment]
    private var (mediaByteCount, sourceByteCount) = (0, 0)

    init(_ scenario: Scenario, hostCount: Int, segmentCount: Int) {
        limits = scenario.limits.paths
        steady = Instant.zero + min(limits.settle, scenario.duration)..<Instant.zero + scenario.duration
        members = Array(repeating: Member(), count: scenario.coordinator == nil ? 0 : hostCount)
        segments = Array(repeating: Segment(), count: segmentCount)
    }

    /// `host`, which joined at `since`, has got a new packet while `path` feeds it. Returns the limit that this breaks.
    mutating func fed(_ host: Int32, by path: FeedPath, since: Instant, now: Instant) -> String? {
        var member = members[Int(host)]
        defer { members[Int(host)] = member }
        if member.joinedAt != since { member = Member(joinedAt: since, lastPacketAt: now) }
        let stall = now - member.lastPacketAt
        totals.longestStall = max(totals.longestStall, stall)
        if path != .tree, !member.hasParked {
            member.hasParked = true
            totals.longestParking = max(totals.longestParking, now - since)
        }
        if path == .tree, member.path != .tree {
            member.fallbackCount += 1
            totals.fallbackCount += 1
        }
        (member.path, member.lastPacketAt) = (path, now)
        if stall > limits.stall ?? stall { return "no packet came for \(stall.count / 1_000_000) ms" }
        if totals.longestParking > limits.parking ?? totals.longestParking {
            return "it parks \(totals.longestParking.count / 1_000_000) ms after joining"
        }
        return member.fallbackCount > limits.fallbacks ?? .max
            ? "it has gone back to the tree \(member.fallbackCount) times" : nil
    }

    /// The source has sent a media packet.
    mutating func sent(_ byteCount: Int, now: Instant) {
        if steady.contains(now) { mediaByteCount += byteCount }
    }

    /// The source has sent a datagram to a neighbour in the tree.
    mutating func leftSource(_ byteCount: Int, now: Instant) {
        if steady.contains(now) { sourceByteCount += byteCount }
    }

    /// A datagram of the tree has entered `segment` from outside.
    mutating func entered(_ segment: Int32, _ byteCount: Int, now: Instant) {
        if steady.contains(now) { segments[Int(segment)].inflowByteCount += byteCount }
    }

    /// A datagram is offered to the limited link into `segment`.
    mutating func offered(_ segment: Int32, _ byteCount: Int, now: Instant) {
        if steady.contains(now) { segments[Int(segment)].offeredByteCount += byteCount }
    }

    /// `host` has multicast packet `number` on `segment`.
    mutating func bridged(_ number: Int64, by host: Int32, on segment: Int32, now: Instant) {
        let index = Int(segment)
        if segments[index].bridge >= 0, segments[index].bridge != host {
            totals.longestTakeover = max(totals.longestTakeover, now - segments[index].lastPacketAt)
        }
        segments[index].bridge = host
        segments[index].lastPacketAt = now
        if !segments[index].carried.insert(number).inserted { totals.islandDuplicateCount += 1 }
    }

    /// The host that last was the bridge of `segment`; -1 if none was.
    func bridge(of segment: Int32) -> Int32 { segments[Int(segment)].bridge }

    /// The run is over; `counters` are the sums over all nodes. Returns the limit that is broken.
    mutating func finish(_ counters: Counters) -> String? {
        (totals.groupCount, totals.islandCount) = (counters[.receivedByGroup], counters[.receivedByIsland])
        totals.sourcePercent = sourceByteCount * 100 / max(1, mediaByteCount)
        for segment in segments {
            guard let first = segment.carried.min(), let last = segment.carried.max() else { continue }
            totals.islandMissingCount += Int(last - first) + 1 - segment.carried.count
            totals.inflowPercent = max(
                totals.inflowPercent, segment.inflowByteCount * 100 / max(1, mediaByteCount))
        }
        totals.sitePercents = segments.map { $0.offeredByteCount * 100 / max(1, mediaByteCount) }.filter {
            $0 > 0
        }
        if let most = totals.sitePercents.max(), most > limits.sitePercent ?? .max {
            return "a site takes in \(most) % of the stream"
        }
        let byMulticast = totals.groupCount + totals.islandCount
        let all = byMulticast + counters[.receivedByTree]
        if byMulticast * 1_000_000 < all * limits.multicastShare {
            return "only \(byMulticast) of \(all) packets came by multicast"
        }
        if totals.sourcePercent > limits.sourcePercent ?? .max {
            return "the source's unicast is \(totals.sourcePercent) % of the stream"
        }
        if totals.inflowPercent > limits.inflowPercent ?? .max {
            return "an island takes in \(totals.inflowPercent) % of the stream"
        }
        return totals.longestTakeover > limits.takeover ?? totals.longestTakeover
            ? "an island was without a bridge for \(totals.longestTakeover.count / 1_000_000) ms" : nil
    }
}
