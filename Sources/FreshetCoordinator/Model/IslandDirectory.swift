import FreshetCore
import FreshetWire

/// Which members are bridges, and which members depend on each, according to their reports.
///
/// A member names the bridge that it hears. One that does not, as in earlier releases, is taken to be on the island of
/// a bridge in its own subnet.
struct IslandDirectory {
    /// A LAN as far as addresses tell: a /24 of IPv4 or a /64 of IPv6, and the site of its NAT.
    private struct Subnet: Hashable {
        private let isIPv4: Bool
        private let prefix: UInt64
        private var nat: SiteID?

        init(of record: MemberRecord) {
            let own =
                record.endpoint.localAddress.flatMap { $0.isUnknown ? nil : $0 } ?? record.endpoint.address
            isIPv4 = own.isIPv4
            prefix = own.isIPv4 ? own.subnet : own.high
            if !own.isSameHost(as: record.endpoint.address) { nat = SiteID(of: record.endpoint.address) }
        }
    }

    private struct Bridge {
        var subnet: Subnet
        /// Until then it counts as feeding other members.
        var neededDeadline = Instant.zero
    }

    private struct Viewer {
        var bridge: MemberID
        /// Attempts to put the bridge above it since it was last fed by the island, and when the next may follow.
        var attemptCount = 0
        var retryDeadline = Instant.zero
    }

    /// Longer than the longest report interval.
    private static let neededTimeout = Nanoseconds.seconds(60)
    /// The wait after repeated attempts begins at this, and doubles so many times.
    private static let retryInterval = Nanoseconds.seconds(4)
    private static let doublingLimit = 5

    private var bridges: [MemberID: Bridge] = [:]
    private var bridgeOfSubnet: [Subnet: MemberID] = [:]
    private var viewers: [MemberID: Viewer] = [:]

    /// A report has updated `record`.
    mutating func note(_ record: MemberRecord, now: Instant) {
        let (id, paths) = (record.id, record.reception.paths)
        if paths.isBridge {
            let bridge = Bridge(
                subnet: Subnet(of: record), neededDeadline: bridges[id]?.neededDeadline ?? .zero)
            remove(id)
            bridges[id] = bridge
            bridgeOfSubnet[bridge.subnet] = id
            return
        }
        if bridges.isEmpty, viewers.isEmpty { return }
        removeBridge(id)
        guard paths.fed != .group, let bridge = paths.heardBridge ?? bridgeOfSubnet[Subnet(of: record)],
            bridges[bridge] != nil
        else { return remove(id) }
        bridges[bridge]?.neededDeadline = now + IslandDirectory.neededTimeout
        if viewers[id]?.bridge != bridge { viewers[id] = Viewer(bridge: bridge) }
    }

    /// Forgets `member`.
    mutating func remove(_ member: MemberID) {
        removeBridge(member)
        viewers[member] = nil
    }

    private mutating func removeBridge(_ member: MemberID) {
        guard let subnet = bridges.removeValue(forKey: member)?.subnet else { return }
        if bridgeOfSubnet[subnet] == member { bridgeOfSubnet[subnet] = nil }
    }

    /// The bridge of the island that `member` is on; `nil` for a bridge, and outside islands.
    func bridge(of member: MemberID) -> MemberID? {
        viewers[member].flatMap { bridges[$0.bridge] == nil ? nil : $0.bridge }
    }

    /// True for a bridge with other members on its island.
    func isNeeded(_ member: MemberID, now: Instant) -> Bool {
        bridges[member].map { now < $0.neededDeadline } ?? false
    }

    /// True if another attempt may be made to put the bridge above `member`.
    func mayAttempt(for member: MemberID, now: Instant) -> Bool {
        viewers[member].map { now >= $0.retryDeadline } ?? false
    }

    /// Such an attempt is made. After the first `freeCount`, each is followed by a longer wait.
    mutating func noteAttempt(for member: MemberID, freeCount: Int, now: Instant) {
        guard let count = viewers[member]?.attemptCount else { return }
        viewers[member]?.attemptCount = count + 1
        guard count >= freeCount else { return }
        let doublingCount = min(count - freeCount, IslandDirectory.doublingLimit)
        viewers[member]?.retryDeadline = now + IslandDirectory.retryInterval.doubled(times: doublingCount)
    }

    /// The island feeds `member` in every stripe.
    mutating func noteSuccess(for member: MemberID) {
        viewers[member]?.attemptCount = 0
        viewers[member]?.retryDeadline = .zero
    }
}
