internal import FreshetCore
internal import FreshetNet

/// The destinations of one socket, and the control port beside it. A class, because move-only values cannot be kept in
/// an array; one call a batch.
///
/// A socket keeps to the interface and the address that it began with, also when the host has them no longer:
/// ``follow(context:)`` opens another then.
final class SocketGroup {
    /// By which interface and from which address a socket sends, where it keeps to them.
    private struct Egress: Equatable {
        /// 0 where the routes say, or the address.
        var interfaceIndex: UInt32 = 0
        /// Port 0; `nil` where the routes say.
        var source: SocketAddress?
    }

    private let requests: [DestinationRequest]
    private let sendBufferByteCount: Int
    /// Owns the media socket, as its `channel`.
    private let queue: SendQueue
    private let channel: Int
    private var egress: Egress
    /// Sends and receives RTCP.
    let control: ControlPort
    /// The IPv6 zone of the last link-local address that RTCP came from; a reply to it needs that.
    var replyScope: UInt32 = 0

    /// Opens the sockets of `requests`, which can share one.
    init(_ requests: [DestinationRequest], in queue: SendQueue, channel: Int, sendBufferByteCount: Int)
        throws(StageError)
    {
        self.requests = requests
        self.queue = queue
        self.channel = channel
        self.sendBufferByteCount = sendBufferByteCount
        do {
            var egress = Egress()
            let socket = try SocketGroup.mediaSocket(for: requests, sendBufferByteCount, &egress)
            let destinations = requests.map {
                SendDestination($0.url.address, stripsHeader: $0.url.scheme == .udp)
            }
            queue.addChannel(socket, to: destinations) { () throws(SystemCallError) in
                var egress = Egress()
                return try SocketGroup.mediaSocket(for: requests, sendBufferByteCount, &egress, binds: false)
            }
            self.egress = egress
            let speaker = try SocketGroup.socket(for: requests)
            // Reports for hosts that are down wait in this buffer, and must leave space for the others'.
            _ = speaker.setSendBuffer(max(sendBufferByteCount, 1 << 20))
            let first = requests[0]
            control = ControlPort(
                try ListeningSocket(speaking: speaker, interface: first.interface, from: first.localAddress))
            if let interface = try first.steeringInterface() { try control.steer(by: interface) }
        } catch { throw .failure(error.message + SocketGroup.routeHint(error, requests[0])) }
    }

    /// Interfaces or addresses of the host have changed: sends by those that it has now. False when there is no way to the
    /// destinations, and this is to be tried again.
    func follow(context: inout StageContext) -> Bool {
        control.confirm()
        do {
            var egress = Egress()
            let socket = try SocketGroup.mediaSocket(for: requests, sendBufferByteCount, &egress)
            if egress == self.egress { return true }
            if let interface = try requests[0].steeringInterface() { try control.steer(by: interface) }
            queue.replaceSocket(of: channel, by: socket)
            self.egress = egress
        } catch { return false }
        let origin = egress.source?.host ?? requests[0].interface ?? ""
        context.report(.notice("sends from \(origin) now, for this host's addresses have changed"))
        return true
    }

    /// Sends one datagram of media out of its turn.
    func sendMedia(_ bytes: RawSpan, to address: SocketAddress) {
        control.failures.note(queue.send(bytes, to: address, channel: channel), to: address)
    }

    /// The socket that carries the stream, connected where there is one destination; says which `egress` it keeps to.
    private static func mediaSocket(
        for requests: [DestinationRequest], _ sendBufferByteCount: Int, _ egress: inout Egress,
        binds: Bool = true
    ) throws(SystemCallError) -> UDPSocket {
        let destination = requests[0].url.address
        let socket = try socket(for: requests)
        _ = socket.setSendBuffer(sendBufferByteCount)
        if let interface = try requests[0].steeringInterface() {
            try socket.setUnicastInterface(interface, receivesNothing: true)
            if binds, let local = requests[0].localAddress { try socket.bind(local, isShared: false) }
            egress.interfaceIndex = interface.index
        } else if let name = requests[0].interface {
            let interface = try NetworkInterface.named(name)
            // A group's datagrams, and those for everybody, leave by the interface whose address their socket has. The
            // kernel then looks for no route, which it does for each datagram where the interface was set.
            if requests.count == 1, destination.isMulticast || destination.isLimitedBroadcast,
                destination.family == .ipv4,
                let address = interface.identifyingAddress
            {
                try socket.bind(address, isShared: false)
            } else {
                try socket.setMulticastInterface(interface)
                egress.interfaceIndex = interface.index
            }
        }
        if requests.count == 1 {
            try socket.connect(destination)
            egress.source = socket.localAddress?.with(port: 0)
        }
        return socket
    }

    /// A socket with the options that all of `requests` share.
    private static func socket(for requests: [DestinationRequest]) throws(SystemCallError) -> UDPSocket {
        let first = requests[0]
        let socket = try UDPSocket(first.url.address.family)
        if let ttl = first.ttl { try socket.setHopLimit(ttl) }
        if let dscp = first.dscp { try socket.setDSCP(dscp) }
        if let hasLoopback = first.hasLoopback { try socket.setMulticastLoop(hasLoopback) }
        // Whether an address is a network's broadcast address, only that network knows.
        if socket.family == .ipv4 { try socket.allowBroadcast() }
        return socket
    }

    /// Loopback has no route for IPv6 groups of its own, and IPv4 groups need one where there is no default
    /// route.
    private static func routeHint(_ error: SystemCallError, _ request: DestinationRequest) -> String {
        guard error.errno == .networkUnreachable, request.url.address.isMulticast else { return "" }
        let device = request.interface ?? "INTERFACE"
        // On the loopback interface nothing comes back but by a route of the local kind.
        let kind = (try? NetworkInterface.named(device))?.isLoopback == true ? "local" : "multicast"
        return request.url.address.family == .ipv6
            ? "; add a route: ip -6 route add \(kind) ff00::/8 dev \(device) table local"
            : "; name an interface, or add a route: ip route add 224.0.0.0/4 dev \(device)"
    }
}
