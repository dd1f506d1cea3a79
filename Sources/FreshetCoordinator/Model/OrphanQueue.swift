import FreshetCore
import FreshetWire

/// Members for which no parent was found. They are retried in batches.
struct OrphanQueue {
    struct Orphan: Hashable {
        var member: MemberID
        var stripe: Int
    }

    private static let retryInterval = Nanoseconds.milliseconds(250)
    private static let batchLimit = 2_000

    private var orphans: [Orphan] = []
    private(set) var deadline: Instant?

    var isEmpty: Bool { orphans.isEmpty }
    /// Some may have a parent by now.
    var all: [Orphan] { orphans }

    mutating func add(_ more: [Orphan], now: Instant) {
        if more.isEmpty { return }
        orphans += more
        deadline = earliest(deadline, now + Self.retryInterval)
    }

    /// A slot may have become usable.
    mutating func retry(at now: Instant) {
        if !isEmpty { deadline = now }
    }

    mutating func removeAll() { orphans = [] }

    /// Empties the queue if it is due. The caller retries `batch`, and adds `rest` again.
    mutating func takeDue(now: Instant) -> (batch: [Orphan], rest: [Orphan])? {
        guard let due = deadline, due <= now else { return nil }
        defer { (orphans, deadline) = ([], nil) }
        // A member is added again with each `starving` message.
        var seen: Set<Orphan> = []
        let batch = orphans.prefix(Self.batchLimit).filter { seen.insert($0).inserted }
        return (batch, Array(orphans.dropFirst(Self.batchLimit)))
    }
}
