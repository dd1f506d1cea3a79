import CLinux

/// A TCP port that accepts connections without blocking.
package final class TCPListener: Sendable {
    private let descriptor: Descriptor

    /// Listens at `address`, or without one at `port` of all addresses of IPv4 and IPv6.
    package init(_ address: SocketAddress?, port: UInt16) throws(SystemCallError) {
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

    /// The next connection; `nil` when none waits.
    package func accept() throws(SystemCallError) -> TCPConnection? {
        var raw = clinux_address()
        let result = systemCall { clinux_tcp_accept(number, &raw) }
        if result == -Errno.wouldBlock.code { return nil }
        if result < 0 { throw SystemCallError("cannot accept a connection", Errno(-result)) }
        let peer = SocketAddress(raw: raw)
        return TCPConnection(
            Descriptor(taking: result),
            peer: SocketAddress(mapped: peer.mapped.high, peer.mapped.low, port: peer.port))
    }
}

/// An accepted TCP connection that does not block. It is closed when it is released.
package final class TCPConnection {
    /// The other end. An IPv4 address is not mapped into IPv6.
    package let peer: SocketAddress
    private let descriptor: Descriptor

    fileprivate init(_ descriptor: consuming Descriptor, peer: SocketAddress) {
        self.descriptor = descriptor
        self.peer = peer
    }

    /// The descriptor to watch.
    package var number: Int32 { descriptor.number }

    /// Reads into `buffer`, and returns how many bytes have come, perhaps none; `nil` at the end or after a reset.
    package func receive(into buffer: inout [UInt8]) -> Int? {
        let capacity = buffer.count
        let result = systemCall { clinux_tcp_receive(number, &buffer, capacity) }
        return result > 0 ? Int(result) : result == -Errno.wouldBlock.code ? 0 : nil
    }

    /// Returns how many of `bytes` were sent. An error sends none, and ``receive(into:)`` reports it.
    package func send(_ bytes: [UInt8]) -> Int {
        Int(max(0, systemCall { clinux_tcp_send(number, bytes, bytes.count) }))
    }

    /// Sends the end of the stream, and goes on receiving.
    package func shutDown() { _ = clinux_tcp_shut_down(number) }
}
