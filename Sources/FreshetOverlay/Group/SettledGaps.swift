/// The gaps that were closed last, for requests that are heard late.
///
/// Where paths are short, the repair arrives before simultaneous NACKs have been read. Those still show that too many
/// members send one.
struct SettledGaps {
    /// A gap, and what was heard about it.
    struct Entry {
        var sequence = Int64.min
        var scope = RepairScope.segment
        /// Requests in its last scope, the own ones among them.
        var requestCount: UInt8 = 0
        /// Of those, requests of members that go first.
        var betterHeard: UInt8 = 0
        /// This member requested it, in the group once only: NACKs that are sent after a repair was lost do not compete.
        var wasNacked = false
    }

    /// None is newer than this one: most requests are for packets that nothing is known of here.
    private var newest = Int64.min
    private var next = 0
    private var entries: InlineArray<16, Entry> = .init(repeating: Entry())

    /// `gap` is closed; gives the one that is forgotten for it, about which no more will be heard.
    mutating func settle(_ gap: GroupGap) -> Entry? {
        let old = entries.span[next]
        entries[next] = Entry(
            sequence: gap.sequence, scope: gap.scope,
            requestCount: UInt8(clamping: Int(gap.nackCount) &+ Int(gap.heard)), betterHeard: gap.betterHeard,
            wasNacked: gap.scope == .segment ? gap.nackCount > 0 : gap.nackCount == 1 && gap.rounds <= 1)
        next = (next &+ 1) % 16
        newest = max(newest, gap.sequence)
        return old.sequence == .min ? nil : old
    }

    /// True when `sequence` is among the last. It changes nothing, but a non-mutating call would copy the table.
    mutating func contains(_ sequence: Int64) -> Bool {
        if sequence > newest { return false }
        let entries = entries.span
        for index in 0..<16 where entries[index].sequence == sequence { return true }
        return false
    }

    /// A request for `sequence` was heard: what is known of it now; `nil` when it is not among the last.
    mutating func hear(_ sequence: Int64, _ scope: RepairScope, isBetter: Bool) -> Entry? {
        for index in 0..<16 where entries.span[index].sequence == sequence {
            guard entries.span[index].scope == scope else { return nil }
            if entries[index].requestCount < .max { entries[index].requestCount &+= 1 }
            if isBetter, entries[index].betterHeard < .max { entries[index].betterHeard &+= 1 }
            return entries[index]
        }
        return nil
    }

    /// Everything is forgotten.
    mutating func removeAll() { self = SettledGaps() }
}
