import CLinux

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

    /// Makes ``read(_:)`` skip multicast that arrives by an interface on which this socket has not joined.
    package func readOnlyJoinedInterfaces() {
        if socket.family == .ipv6 { socket.reportDestination() }
    }

    /// Joins again where a membership went with its interface.
    package func confirmMemberships() {
        for index in memberships.indices { _ = memberships[index].confirm(socket) }
    }

    /// Passes at most 256 waiting datagrams to `take`. One of more than 8192 bytes is cut to that length.
    package func read(_ take: (RawSpan, SocketAddress) -> Void) {
        let capacity = buffer.count
        for _ in 0..<256 {
            var (from, to, index) = (clinux_address(), clinux_address(), UInt32(0))
            let byteCount = clinux_receive_one(socket.number, &buffer, capacity, &from, &to, &index)
            guard byteCount >= 0 else { return }
            // Linux gives an IPv6 socket a group's datagrams from every interface on which any socket has joined it.
            if index != 0, SocketAddress(raw: to).isMulticast,
                !memberships.contains(where: { $0.interfaceIndex == index })
            {
                continue
            }
            let (datagram, sender) = (Array(buffer[..<Int(byteCount)]), SocketAddress(raw: from))
            // Multicast that is routed by loopback has no source address.
            take(datagram.span.bytes, sender.isAny ? .loopback(sender.family, port: sender.port) : sender)
        }
    }
}
