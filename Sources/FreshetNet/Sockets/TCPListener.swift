import CLinux

/// A TCP port that accepts connections without blocking.
package final class TCPListener: Sendable {
    private let descriptor: Descriptor

    /// Listens at `address`, or without one at `port` of all addresses of IPv4 and IPv6. Each connection
    /// will need a descriptor, so this raises the process's limit of open files.
    package init(_ address: SocketAddress?, port: UInt16) throws(SystemCallError) {
        ProcessUsage.raiseDescriptorLimit()
        var raw = (address ?? .any(.ipv6, port: port)).raw
        var result = clinux_tcp_listen(&raw)
        if result < 0, address == nil, Errno(-result) != .addressInUse {
            // This host has no IPv6.
            raw = SocketAddress.any(.ipv4, port: port).raw
            result = clinux_tcp_listen(&raw)
        }
        guard result >= 0 else {
            let hints: [Errno: String] = [
                .addressInUse: "another program has port \(port); choose another",
                .addressNotAvailable: "use an address of this host, or *",
            ]
            throw SystemCallError(
                "cannot listen on \(address?.description ?? "*:\(port)")", Errno(-result),
                hint: hints[Errno(-result)] ?? "")
        }
        descriptor = Descriptor(taking: result)
    }

    /// The descriptor to watch.
    package var number: Int32 { descriptor.number }

    /// The port that it listens on.
    var port: Int {
        var raw = clinux_address()
        return clinux_local_address(number, &raw) < 0 ? 0 : Int(SocketAddress(raw: raw).port)
    }

    /// The next connection; `nil` when none waits.
    package func accept() throws(SystemCallError) -> TCPConnection? {
        var raw = clinux_address()
        let result = systemCall { clinux_tcp_accept(number, &raw) }
        if result == -Errno.wouldBlock.code { return nil }
        if result < 0 { throw SystemCallError("cannot accept a connection", Errno(-result)) }
        let peer = SocketAddress(raw: raw)
        return TCPConnection(
            Descriptor(taking: result),
            peer: SocketAddress(mapped: peer.mapped.high, peer.mapped.low, port: peer.port, scope: peer.scope)
        )
    }
}
