/// A bound socket, and its membership when it listens to a group.
package struct ListeningSocket: ~Copyable {
    /// The socket.
    package let socket: UDPSocket
    /// `nil` without a group.
    package private(set) var membership: MulticastMembership?
    /// The interface that it speaks to groups by; `nil`: as the routes say.
    private let speakingInterface: String?
    /// Bytes of receive buffer that the system gave.
    package let bufferByteCount: Int
    /// The socket cannot refuse other groups itself: the destination of each datagram must be looked at.
    package let mustCheckDestination: Bool

    /// Listens at `address`, and joins it on `interface` when it is a group: of any source (but for the one
    /// excepted), or of `source`.
    package init(
        _ address: SocketAddress, interface: String?, source: SocketAddress?,
        except blockedSource: SocketAddress? = nil, bufferByteCount wanted: Int, sharesPort: Bool = false
    ) throws(SystemCallError) {
        let isGroup = address.isMulticast
        let socket = try UDPSocket(address.family)
        let byteCount = socket.setReceiveBuffer(wanted)
        // A group's port may be shared by several programs of one host; an address of our own is ours alone.
        try socket.bind(try ListeningSocket.local(address, interface), isShared: isGroup || sharesPort)
        let mustCheck = isGroup && (!socket.receiveOnlyJoinedGroups() || address.needsScope)
        var joining: MulticastMembership?
        if isGroup {
            let name = try ListeningSocket.interfaceName(interface)
            joining = MulticastMembership(
                group: address, source: source, except: blockedSource, interfaceName: name)
            try joining?.join(socket)
        }
        if mustCheck || address.isAny { socket.reportDestination() }
        socket.reportTimestamps()
        socket.reportOverflow()
        _ = socket.coalesceArrivals()
        self.socket = socket
        speakingInterface = nil
        membership = joining
        bufferByteCount = byteCount
        mustCheckDestination = mustCheck
    }

    /// A socket bound to any port, for control that is spoken from here, to groups by `interface`, and answered to here.
    package init(
        speaking socket: consuming UDPSocket, interface: String?, from local: SocketAddress? = nil
    ) throws(SystemCallError) {
        if let interface { try socket.setMulticastInterface(try NetworkInterface.named(interface)) }
        try socket.bind(local ?? .any(socket.family, port: 0), isShared: false)
        socket.reportTimestamps()
        bufferByteCount = 0
        mustCheckDestination = false
        membership = nil
        speakingInterface = interface
        self.socket = socket
    }

    /// What to bind to for `address`. Bound to a link-local group, a socket would be tied to the interface's index, which
    /// changes when the interface comes back.
    private static func local(
        _ address: SocketAddress, _ interface: String?
    ) throws(SystemCallError) -> SocketAddress {
        guard address.needsScope else { return address }
        if address.isMulticast { return .any(.ipv6, port: address.port) }
        guard address.scope == 0 else { return address }
        return address.with(scope: try NetworkInterface.named(interface ?? address.host).index)
    }

    /// The name of the interface to listen on, so that it is found again when it comes back.
    private static func interfaceName(_ text: String?) throws(SystemCallError) -> String? {
        guard let text else { return nil }
        return try NetworkInterface.named(text).name
    }

    /// Joins again; false when the interface is not there now. True too where there is no group. Unless it `followsRoute`,
    /// a socket without a named interface stays on the one that it has.
    package mutating func rejoin(followsRoute: Bool = true) -> Bool {
        guard var joining = membership else { return true }
        let isJoined = followsRoute ? joining.rejoin(socket) : joining.rejoinInPlace(socket)
        membership = joining
        return isJoined
    }

    /// Joins again where the membership went with its interface, and speaks by the interface that has the name now; false
    /// when that is not there now.
    package mutating func confirm() -> Bool {
        if let speakingInterface {
            return (try? socket.setMulticastInterface(try NetworkInterface.named(speakingInterface))) != nil
        }
        guard var joining = membership else { return true }
        let isJoined = joining.confirm(socket)
        membership = joining
        return isJoined
    }

    /// The interface joined on; 0 for the system's choice.
    package var interfaceIndex: UInt32 { membership?.interfaceIndex ?? 0 }
}
