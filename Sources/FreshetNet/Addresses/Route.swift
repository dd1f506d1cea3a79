import CLinux

/// How the kernel would send to an address now.
package struct Route: Equatable, Sendable {
    /// The interface that packets leave by; 0 for a route with several next hops.
    package let interfaceIndex: UInt32
    /// The next router; `nil` where the destination is on the link.
    package let gateway: SocketAddress?
    /// The route's own MTU, configured or discovered; `nil` where the interface's applies.
    package let mtu: Int?
    /// The destination is this host.
    package let isLocal: Bool

    /// The route to `address`, or the best one by `interface`. Throws if there is none.
    package init(to address: SocketAddress, by interface: NetworkInterface? = nil) throws(SystemCallError) {
        var (raw, entry) = (address.raw, clinux_route_entry())
        let index = interface?.index ?? address.scope
        let what = "there is no route to \(address.host)"
        try check(what) { clinux_route_lookup(&raw, index, &entry) }
        isLocal = entry.is_local != 0
        guard index == 0 || isLocal || [0, index].contains(entry.interface_index) else {
            throw SystemCallError(what, .networkUnreachable)
        }
        interfaceIndex = entry.interface_index
        gateway = entry.gateway.length > 0 ? SocketAddress(raw: entry.gateway) : nil
        mtu = entry.mtu > 0 ? Int(entry.mtu) : nil
    }

    /// The address, with port 0, that this host sends from to `address`; `nil` without a route. Multicast leaves by
    /// `interface` if that is given. Nothing is sent.
    package static func source(towards address: SocketAddress, by interface: NetworkInterface? = nil)
        -> SocketAddress?
    {
        do {
            let socket = try UDPSocket(address.family)
            if let interface { try socket.setMulticastInterface(interface) }
            try socket.connect(address)
            return socket.localAddress?.with(port: 0)
        } catch { return nil }
    }
}
