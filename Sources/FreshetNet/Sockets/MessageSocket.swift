import CLinux
import Glibc

/// A UDP socket for rare messages, read one at a time and without a packet pool, and its group memberships.
package final class MessageSocket {
    /// The socket.
    package let socket: UDPSocket
    private var memberships: [MulticastMembership] = []
    private var buffer = [UInt8](repeating: 0, count: 8192)

    /// Listens at `address`. With `isShared`, other programs may listen there too.
    ///
    /// A port on all addresses that is not shared still lets others bind a group with the same port.
    package init(_ address: SocketAddress, isShared: Bool) throws(SystemCallError) {
        let socket = try UDPSocket(address.family)
        _ = socket.receiveOnlyJoinedGroups()
        if !isShared, address.isAny, address.port != 0 {
            // Linux allows that only with SO_REUSEADDR, which would admit a second listener too. An exclusive bind to
            // loopback finds such a listener, and keeps others out until this socket is bound.
            let lock = try UDPSocket(address.family)
            do { try lock.bind(.loopback(address.family, port: address.port), isShared: false) } catch {
                if error.errno == .addressInUse {
                    throw SystemCallError(
                        "cannot listen on \(address)", error.errno,
                        hint: "another program has port \(address.port); choose another")
                }
            }
            _ = clinux_share_port(lock.number, 1)
            try socket.bind(address, isShared: true)
            _ = consume lock
        } else {
            try socket.bind(address, isShared: isShared)
        }
        self.socket = socket
    }

    /// Joins `group` on the interface called `interface`, or where the routes say.
    package func join(_ group: SocketAddress, interface: String?) throws(SystemCallError) {
        var membership = MulticastMembership(group: group, source: nil, interfaceName: interface)
        try membership.join(socket)
        memberships.append(membership)
    }

    /// Joins again where a membership went with its interface.
    package func confirmMemberships() {
        for index in memberships.indices { _ = memberships[index].confirm(socket) }
    }

    /// Passes at most 256 waiting datagrams to `take`. One of more than 8192 bytes is cut to that length.
    package func read(_ take: (RawSpan, SocketAddress) -> Void) {
        for _ in 0..<256 {
            var storage = sockaddr_storage()
            var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
            let (number, capacity) = (socket.number, buffer.count)
            let (byteCount, sender) = withUnsafeMutablePointer(to: &storage) { storage in
                let address = UnsafeMutableRawPointer(storage).assumingMemoryBound(to: sockaddr.self)
                return (
                    recvfrom(number, &buffer, capacity, 0, address, &length), SocketAddress(copying: storage)
                )
            }
            guard byteCount >= 0, let sender else { return }
            let datagram = Array(buffer[..<byteCount])
            // Multicast that is routed by loopback has no source address.
            take(datagram.span.bytes, sender.isAny ? .loopback(sender.family, port: sender.port) : sender)
        }
    }
}
