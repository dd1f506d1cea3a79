import FreshetCore

/// Decides which connections a ``ControlServer`` takes, and reports those that it turns away.
struct ControlAdmission {
    private let limits: ControlServerLimits
    private var descriptors: DescriptorBudget
    private var slots = SharedSlots(limit: 0)
    private var refusedCount = 0
    private var lastRefusal = ""
    private var throttle = LogThrottle()

    init(_ limits: ControlServerLimits, descriptors: DescriptorBudget = DescriptorBudget()) {
        self.limits = limits
        self.descriptors = descriptors
    }

    /// Takes a slot for a connection of `peer`, which has the descriptor `number`. Returns false if there is none.
    mutating func admit(_ peer: SocketAddress, descriptor number: Int32, at now: Instant) -> Bool {
        descriptors.update(connectionCount: slots.count + 1, at: now)
        descriptors.noteAccepted(number, connectionCount: slots.count + 1)
        slots.limit = min(limits.connectionCount, descriptors.capacity)
        guard let limit = exceededLimit(for: peer) else {
            slots.take(for: peer)
            return true
        }
        refusedCount += 1
        lastRefusal = "\(peer.host), at \(limit)"
        return false
    }

    /// An admitted connection of `peer` has closed.
    mutating func release(_ peer: SocketAddress) { slots.giveBack(from: peer) }

    /// A line for the log about the refusals since the last one, when that is due.
    mutating func nextWarning(at now: Instant) -> String? {
        let total = refusedCount
        return throttle.news(of: total, at: now).map { count in
            "the coordinator has refused \(count) \(count == 1 ? "connection" : "connections"); "
                + "the last was from \(lastRefusal)"
        }
    }

    private func exceededLimit(for peer: SocketAddress) -> String? {
        let perAddress = limits.connectionsPerAddress
        if perAddress > 0, slots.count(of: peer) >= perAddress {
            return "the limit of \(perAddress) connections from one address"
        }
        let isFull = slots.count >= slots.limit
        guard isFull || perAddress == 0 && !slots.hasSpace(for: peer) else { return nil }
        let limit = "\(isFull ? "the limit" : "one address's share") of \(slots.limit) connections"
        return slots.limit < limits.connectionCount
            ? limit + "; raise the limit of open files with LimitNOFILE or ulimit -n" : limit
    }
}
