internal import FreshetCore
internal import FreshetNet

/// The hosts that were seen lately. Each is remembered for at least `interval` and at most twice that.
struct RecentHosts {
    private let interval: Nanoseconds
    private let limit: Int
    private var period: Int64 = 0
    private var current: Set<SocketAddress> = []
    private var previous: Set<SocketAddress> = []

    /// No hosts. After `limit` hosts in one interval, every host counts as seen.
    init(interval: Nanoseconds, limit: Int = 65_536) {
        self.interval = interval
        self.limit = limit
    }

    /// Notes the host of `address`.
    mutating func insert(_ address: SocketAddress, now: Instant) {
        advance(to: now)
        if current.count < limit { current.insert(address.with(port: 0)) }
    }

    /// True when the host of `address` was seen lately.
    mutating func contains(_ address: SocketAddress, now: Instant) -> Bool {
        advance(to: now)
        let host = address.with(port: 0)
        return current.contains(host) || previous.contains(host)
            || max(current.count, previous.count) == limit
    }

    private mutating func advance(to now: Instant) {
        let next = now.nanoseconds / interval.count
        if next > period { (previous, current, period) = (next == period + 1 ? current : [], [], next) }
    }
}
