internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// The addresses that a member of a tree reports to its coordinator, as this host's interfaces and routes give them.
struct MemberAddresses {
    /// A `join` holds no more.
    private static let countLimit = 8

    /// Where the member's socket is bound.
    private let bound: SocketAddress
    private var coordinator: SocketAddress
    /// The address that others are offered; `nil` until this host has a route to the coordinator.
    private var main: SocketAddress?

    /// The addresses of a socket that is `bound`, for a member of `coordinator`.
    init(bound: SocketAddress, coordinator: SocketAddress) {
        self.bound = bound
        self.coordinator = coordinator
        main = preferred
    }

    /// The socket's own address, or else the one that the coordinator sees.
    private var preferred: SocketAddress? {
        if !bound.isAny { return bound.with(port: 0) }
        if coordinator.isAny { return NetworkInterface.outside(coordinator.family) }
        return coordinator.isLoopback ? coordinator.with(port: 0) : Route.source(towards: coordinator)
    }

    /// What the member says of itself now.
    var current: HostAddresses {
        let first = main ?? .loopback(bound.family, port: 0)
        let others = bound.isAny ? NetworkInterface.outsideAddresses(bound.family).filter { $0 != first } : []
        let isHere = coordinator.isAny || coordinator.isLoopback || NetworkInterface.isLocal(coordinator)
        let via = isHere ? .loopback(coordinator.family, port: coordinator.port) : coordinator
        return HostAddresses(
            own: ([first] + others).prefix(MemberAddresses.countLimit).map {
                $0.with(port: bound.port).peerAddress
            }, via: via.peerAddress)
    }

    /// The control connection has reached `address`, which may be another of the URL's hosts or of a name's addresses.
    mutating func connect(to address: SocketAddress) {
        guard !coordinator.isAny, address != coordinator, address.family == coordinator.family else { return }
        coordinator = address
        main = preferred
    }

    /// Interfaces, addresses or routes have changed. Returns the new main address if the member must join again with it.
    mutating func follow() -> SocketAddress? {
        guard let next = preferred, next != main else { return nil }
        let owners = ((try? NetworkInterface.list()) ?? []).filter { interface in
            main.map(interface.addresses.contains) ?? false
        }
        // An address that is only no longer the first, like an older IPv6 privacy address, still works.
        if owners.contains(where: { $0.addresses.contains(next) || coordinator.isAny && $0.isUp }) {
            return nil
        }
        main = next
        return next
    }
}

extension NetworkInterface {
    /// True for an address of this host.
    static func isLocal(_ address: SocketAddress) -> Bool {
        guard let all = try? list() else { return false }
        return all.contains { $0.addresses.contains { $0.isSameHost(as: address) } }
    }

}
