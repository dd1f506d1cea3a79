import FreshetCore

/// How many descriptors the connections of one server may have: those that the rest of the process does not use.
struct DescriptorBudget {
    private static let countInterval = Nanoseconds.seconds(1)

    private let count: @Sendable () -> ProcessUsage.Amount
    private var limit = Int.max
    /// The descriptors that are no connections of this server.
    private var otherCount = 0
    private var countDeadline = Instant.zero

    /// A budget that learns from `count` what the process has open.
    init(count: @escaping @Sendable () -> ProcessUsage.Amount = { ProcessUsage.currentDescriptors }) {
        self.count = count
    }

    /// The most connections. The last sixteenth of the limit is left for such things as a recording's next file.
    var capacity: Int { max(0, limit - min(limit / 16, 256) - otherCount) }

    /// Counts the process's descriptors again if that is due. The server has `connectionCount` of them.
    mutating func update(connectionCount: Int, at now: Instant) {
        guard now >= countDeadline else { return }
        countDeadline = now + Self.countInterval
        let descriptors = count()
        limit = descriptors.limit
        otherCount = max(0, descriptors.used - connectionCount)
    }

    /// The server has accepted the descriptor `number`, which is among its `connectionCount`. The kernel gives out the
    /// lowest free number, so all lower ones are in use, also those that were opened since the last count.
    mutating func noteAccepted(_ number: Int32, connectionCount: Int) {
        otherCount = max(otherCount, Int(number) + 1 - connectionCount)
    }
}
