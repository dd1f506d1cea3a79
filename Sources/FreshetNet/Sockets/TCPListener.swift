import CLinux

/// A TCP port that accepts connections without blocking.
package final class TCPListener: Sendable {
    /// Where it listens, with the port that the system has chosen.
    let address: SocketAddress
    private let descriptor: Descriptor

    /// Listens at `address`, or without one at `port` of all addresses of IPv4 and IPv6. Each connection
    /// will need a descriptor, so this raises the process's limit of open files.
    ///
    /// The address may overlap with those of the `replaced` listeners, which the caller is about to release.
    package init(_ address: SocketAddress?, port: UInt16, replacing replaced: [TCPListener] = [])
        throws(SystemCallError)
    {
        ProcessUsage.raiseDescriptorLimit()
        let others = replaced.filter { $0.address.port == port }.map(\.number)
        var raw = (address ?? .any(.ipv6, port: port)).raw
        var result = clinux_tcp_listen(&raw, others, others.count)
        if result < 0, address == nil, Errno(-result) != .addressInUse {
            // This host has no IPv6.
            raw = SocketAddress.any(.ipv4, port: port).raw
            result = clinux_tcp_listen(&raw, others, others.count)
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
        _ = clinux_local_address(result, &raw)
        self.address = SocketAddress(raw: raw)
        descriptor = Descriptor(taking: result)
    }

    /// The descriptor to watch.
    package var number: Int32 { descriptor.number }

    /// The port that it listens on.
    var port: Int { Int(address.port) }

    /// True when a listener at `address` takes connections to the `local` address.
    static func listener(at address: SocketAddress, covers local: SocketAddress) -> Bool {
        guard local.port == address.port else { return false }
        guard address.isAny else { return local.mapped == address.mapped }
        let (high, low) = local.mapped
        return address.family == .ipv6 || SocketAddress(mapped: high, low, port: 0).family == .ipv4
    }

    /// True when listeners cannot be at both addresses at once.
    package static func listener(at address: SocketAddress, overlaps other: SocketAddress) -> Bool {
        listener(at: address, covers: other) || listener(at: other, covers: address)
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
