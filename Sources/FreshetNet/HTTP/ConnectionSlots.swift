/// Decides which connections of an HTTP server are served, which may stay idle, and which give way.
///
/// A connection needs a slot for a response, and keeps that while it is idle. All others are in the reserve: those that are
/// new or closing, and those that ask for health, metrics or the API while no slot is free.
struct ConnectionSlots<Key: Hashable & Sendable> {
    /// What a request gets.
    enum Decision: Equatable {
        /// A slot. The idle connection that has lost it must be closed.
        case slot(evicting: Key?)
        case refusal(ConnectionCounts.Limit)
    }

    /// The reserve has so many connections even when the rest of the process has taken the descriptors.
    private static var leastReserveCount: Int { 4 }
    /// Idle connections leave so many slots free for a surge of requests.
    private static var surgeCount: Int { 512 }

    /// The slots and the reserve where there are descriptors enough.
    var wanted = (slotCount: 0, reserveCount: 0)
    /// The descriptors that there are for both.
    var descriptorCount = Int.max
    /// All connections.
    var openCount = 0
    private var busy = SharedSlots(limit: 0)
    /// The idle connections, numbered in the order in which they became idle.
    private var idle: [Key: Int] = [:]
    private var lastIdleNumber = 0

    /// The slots that there are. Where descriptors are scarce, an eighth of them is left for the reserve.
    var slotCount: Int {
        let reserveCount = max(Self.leastReserveCount, min(wanted.reserveCount, descriptorCount / 8))
        return max(0, min(wanted.slotCount, descriptorCount - reserveCount))
    }

    /// What limits the slots.
    var limit: ConnectionCounts.Limit { slotCount < wanted.slotCount ? .openFiles : .connections }

    /// True when another connection may be accepted. New ones also use free slots.
    var canAccept: Bool {
        openCount < min(wanted.slotCount + wanted.reserveCount, descriptorCount)
            || openCount - busy.count - idle.count < Self.leastReserveCount
    }

    /// True when another connection may stay idle after its response. That ends long before the slots do, so that idle
    /// connections give way by `Connection: close`, and few have to be closed without notice.
    var allowsIdle: Bool { freeCount > max(idle.count, min(Self.surgeCount, wanted.slotCount / 2)) }

    /// True when connections may stay idle for minutes. That ends before ``allowsIdle`` does, so that they do not
    /// displace clients that return soon.
    var allowsLongIdle: Bool { allowsIdle && freeCount > 2 * idle.count }

    /// The slots that are neither busy nor idle.
    private var freeCount: Int { slotCount - busy.count - idle.count }

    /// Finds a slot for a request from `address`, which is `nil` for a proxy that speaks for many.
    mutating func take(for address: SocketAddress?) -> Decision {
        busy.limit = slotCount
        guard busy.count < busy.limit else { return .refusal(limit) }
        if let address {
            guard busy.hasSpace(for: address) else {
                return .refusal(limit == .openFiles ? .openFiles : .address)
            }
            busy.take(for: address)
        } else {
            busy.takeForProxy()
        }
        guard freeCount < 0, let oldest = idle.min(by: { $0.value < $1.value })?.key else {
            return .slot(evicting: nil)
        }
        idle[oldest] = nil
        return .slot(evicting: oldest)
    }

    /// The response for which ``take(for:)`` gave a slot has ended.
    mutating func giveBack(from address: SocketAddress?) {
        if let address { busy.giveBack(from: address) } else { busy.giveBackFromProxy() }
    }

    /// The connection `key` has given its slot back, and keeps it as an idle one.
    mutating func beginIdle(_ key: Key) {
        lastIdleNumber += 1
        idle[key] = lastIdleNumber
    }

    /// The connection `key` has a request, or has closed. It need not have been idle.
    mutating func endIdle(_ key: Key) { idle[key] = nil }
}
