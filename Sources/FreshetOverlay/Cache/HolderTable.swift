internal import FreshetCore
internal import FreshetWire

/// The holders that one client knows, what each has turned out to lack, and which have failed. It chooses whom to ask:
/// the member's own cache, then peers, and the source only for what every working peer lacks.
struct HolderTable {
    /// One holder to fetch from.
    struct Entry {
        /// `nil` for the member's own cache.
        var holder: Holder?
        /// Packets that were requested from it, and that it did not have.
        var refused = RangeSet<Int64>()
        /// When to try it again; `nil` while it works.
        var retryDeadline: Instant?
        /// It has sent a bad packet, and is not asked again.
        var isBanned = false
        var hasServed = false
        var failureCount = 0

        var isWorking: Bool { !isBanned && retryDeadline == nil }
        var isPeer: Bool { holder?.isSource == false }

        /// All that it is known not to hold.
        var lacks: RangeSet<Int64> {
            guard let holding = holder?.holding else { return refused }
            var lacks = refused
            lacks.insert(contentsOf: 0..<holding.first)
            if !holding.isLive { lacks.insert(contentsOf: holding.last + 1..<Int64.max) }
            return lacks
        }
    }

    /// How long a holder that has failed is left alone.
    private static let retryInterval = Nanoseconds.seconds(3)
    /// The most entries.
    private static let entryLimit = 32

    private(set) var entries: [Entry] = []
    /// The peer that has served last. It is asked first, since its connection is open.
    private var current: PeerAddress?

    /// A table without peers; `hasStore` adds the member's own cache.
    init(hasStore: Bool) { if hasStore { entries = [Entry()] } }

    /// Somebody else holds the epoch, or did.
    var hasHolders: Bool { entries.contains { $0.holder != nil } }

    /// Takes the coordinator's list. A holder that is no longer on it stays if it has served or lied. An empty list
    /// removes only those that have failed: a coordinator that has restarted knows no holders yet.
    /// One that has served, and has failed only now and then, is trusted again when its pause is over.
    mutating func update(_ holders: [Holder], now: Instant) {
        var fresh = entries.filter { $0.holder == nil }
        for holder in holders.prefix(HoldersMessage.holderLimit) {
            var entry = entries.first { $0.holder?.address == holder.address } ?? Entry()
            entry.holder = holder
            if entry.hasServed, entry.failureCount < 3, entry.retryDeadline ?? now <= now {
                entry.retryDeadline = nil
            }
            fresh.append(entry)
        }
        for entry in entries where entry.hasServed || entry.isBanned || holders.isEmpty && entry.isWorking {
            guard let address = entry.holder?.address, fresh.count < HolderTable.entryLimit else { continue }
            if !holders.contains(where: { $0.address == address }) { fresh.append(entry) }
        }
        entries = fresh
    }

    /// Changes the entry at `address`; `nil` is the member's own cache.
    mutating func change(_ address: PeerAddress?, _ body: (inout Entry) -> Void) {
        if let index = entries.firstIndex(where: { $0.holder?.address == address }) { body(&entries[index]) }
    }

    /// The holder at `address` has answered, with packets if `hasServed`.
    mutating func noteAnswer(from address: PeerAddress?, hasServed: Bool) {
        change(address) {
            $0.retryDeadline = nil
            if hasServed { $0.hasServed = true }
        }
        if hasServed, address != nil { current = address }
    }

    /// The holder at `address` has failed; true when it worked before.
    mutating func noteFailure(of address: PeerAddress?, now: Instant) -> Bool {
        var wasWorking = false
        change(address) {
            wasWorking = $0.isWorking
            if wasWorking { $0.failureCount += 1 }
            $0.retryDeadline = now + HolderTable.retryInterval
        }
        return wasWorking
    }

    /// A peer has failed, and has not answered since.
    var hasFailedPeer: Bool { entries.contains { $0.isPeer && !$0.isBanned && $0.retryDeadline != nil } }

    /// The failures were this member's own outage.
    mutating func forgetFailures() {
        for index in entries.indices {
            (entries[index].retryDeadline, entries[index].failureCount) = (nil, 0)
        }
    }

    /// Forgets what other holders lacked, since they may have it by now.
    mutating func forgetRefusals() {
        for index in entries.indices where entries[index].holder != nil {
            entries[index].refused = RangeSet()
        }
    }

    /// Forgets all about packets before `number`.
    mutating func forget(before number: Int64) {
        for index in entries.indices { entries[index].refused.remove(contentsOf: 0..<number) }
    }

    /// The entries that may be asked now, the best first. One that has failed comes after all that work.
    func candidates(now: Instant) -> [Entry] {
        func rank(_ entry: Entry) -> Int {
            guard let holder = entry.holder else { return 0 }
            return !entry.isWorking ? 4 : holder.isSource ? 3 : holder.address == current ? 1 : 2
        }
        let usable = entries.filter { !$0.isBanned && $0.retryDeadline.map { $0 <= now } ?? true }
        return (0...4).flatMap { wanted in usable.filter { rank($0) == wanted } }
    }

    /// Where to request which part of `missing`: the best entry that may hold the earliest packet that anybody may hold.
    func choose(for missing: RangeSet<Int64>, allowsSource: Bool, now: Instant) -> (
        holder: Holder?, ranges: RangeSet<Int64>
    )? {
        var best: (holder: Holder?, ranges: RangeSet<Int64>)?
        var bestStart = Int64.max
        for entry in candidates(now: now) where allowsSource || entry.holder?.isSource != true {
            var ranges = missing.subtracting(entry.lacks)
            for other in entries where other.isWorking && entry.holder != nil {
                if other.holder == nil || other.isPeer && !entry.isPeer {
                    ranges.formIntersection(other.lacks)
                }
            }
            guard let start = ranges.ranges.first?.lowerBound, start < bestStart else { continue }
            (best, bestStart) = ((entry.holder, ranges), start)
        }
        return best
    }

    /// The first packet from `number` on that a working entry may hold.
    func firstAvailable(from number: Int64) -> Int64? {
        let all = RangeSet(number..<FeedRecord.numberLimit)
        return entries.filter(\.isWorking).compactMap { all.subtracting($0.lacks).ranges.first?.lowerBound }
            .min()
    }

    /// A holder that has failed may hold packet `number`.
    func isHeldByFailed(_ number: Int64) -> Bool {
        entries.contains { !$0.isBanned && $0.retryDeadline != nil && !$0.lacks.contains(number) }
    }

    /// Where to request the keyframe `back` ago: a holder that reaches the newest packets and far enough back, or else
    /// furthest.
    func chooseForSeek(back: Nanoseconds, now: Instant) -> Holder? {
        var holders = candidates(now: now).compactMap(\.holder)
        let newest = holders.map(\.holding.last).max()
        holders.removeAll { !$0.holding.isLive && $0.holding.last != newest }
        let reach = holders.map(\.holding.milliseconds).max() ?? 0
        let oldest = holders.map(\.holding.first).min()
        return holders.first {
            $0.holding.milliseconds >= min(reach, back.count / 1_000_000) || $0.holding.first == oldest
        }
    }
}
