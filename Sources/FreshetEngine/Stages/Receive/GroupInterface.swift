internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// Keeps the sockets of one group on the interface that the group is joined on, whatever happens to the default route.
///
/// A VPN takes that route, and carries no multicast. But a host that has moved to another network gets a new default route
/// too. So a silent group is tried on the new interface first, by one more socket, and moves only if it arrives there.
final class GroupInterface {
    /// How long the route to the source is relied on.
    private static let routeInterval = Nanoseconds.seconds(5)

    /// The index of its direct path.
    let path: Int
    private let url: StreamURL
    private let source: SocketAddress?
    private let isNamed: Bool
    private let media: NodeSocket
    /// A member's own sockets; the first sends its unicast.
    var memberSockets: [NodeSocket] = []
    private var trial: (socket: NodeSocket, start: Instant)?
    private var routeDeadline = Instant.zero

    init(_ url: StreamURL, path: Int, _ options: ReceiveOptions, media: NodeSocket) {
        self.url = url
        self.path = path
        self.media = media
        source = url.source ?? options.source
        isNamed = url.interface ?? options.interface != nil
    }

    /// The interface that the group is joined on; `nil` if that has gone, or the system does not say.
    var current: NetworkInterface? { NetworkInterface.numbered(media.listening.interfaceIndex) }

    /// True while the group is tried on another interface.
    var isOnTrial: Bool { trial != nil }

    /// The group is silent. True if its sockets are to move to the interface that the route leads by.
    func shouldFollowRoute(now: Instant) -> Bool {
        guard !isNamed, let routed = NetworkInterface.routing(to: url.address),
            routed.index != media.listening.interfaceIndex
        else {
            trial = nil
            return false
        }
        // A route for multicast alone is the administrator's choice.
        if NetworkInterface.routing(to: anyHost)?.index != routed.index || hasTrialSucceeded {
            trial = nil
            return true
        }
        if trial?.socket.listening.interfaceIndex != routed.index { startTrial(on: routed, now: now) }
        return false
    }

    /// Ends the trial once media comes again. True if the sockets are to move all the same: an IPv6 socket also gets its
    /// group from an interface on which only another socket has joined.
    func endTrialIfResumed() -> Bool {
        guard let start = trial?.start, media.listening.membership?.activity.lastMedia ?? start > start else {
            return false
        }
        defer { trial = nil }
        return url.address.family == .ipv6 && hasTrialSucceeded
    }

    private func startTrial(on interface: NetworkInterface, now: Instant) {
        trial = nil
        guard
            let socket = try? ListeningSocket(
                url.address, interface: interface.name, source: source, bufferByteCount: 4096),
            (try? socket.socket.setUnicastInterface(interface, receivesNothing: true)) != nil
        else { return }
        trial = (NodeSocket(.fec(path), socket, at: url.address), now)
    }

    private var hasTrialSucceeded: Bool {
        var byte: [UInt8] = [0]
        return trial?.socket.listening.socket.peek(into: &byte) != nil
    }

    /// A unicast address that only a default route leads to.
    private var anyHost: SocketAddress {
        SocketAddress(
            url.address.family == .ipv4
                ? PeerAddress(v4: 0xDFFF_FFFE, port: 9) : PeerAddress(high: 0x3FFE << 48, low: 1, port: 9))
    }

    /// Makes a member's multicast leave by `interface`.
    func pin(to interface: NetworkInterface) {
        routeDeadline = .zero
        guard !isNamed else { return }
        for socket in memberSockets { try? socket.listening.socket.setMulticastInterface(interface) }
    }

    /// Makes unicast for `address` leave by the group's interface, if a router there leads to it.
    func steer(to address: SocketAddress, now: Instant) {
        guard now >= routeDeadline, let socket = memberSockets.first else { return }
        routeDeadline = now + Self.routeInterval
        guard let current, (try? Route(to: address, by: current))?.gateway != nil,
            (try? socket.listening.socket.setUnicastInterface(current, receivesNothing: false)) != nil
        else { return socket.listening.socket.clearUnicastInterface() }
    }
}

extension NetworkInterface {
    /// The prefixes of its link; none for loopback, where every sender is a neighbour.
    var linkPrefixes: [AddressPrefix] { isLoopback ? [] : prefixes }
}
