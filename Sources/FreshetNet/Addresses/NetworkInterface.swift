import CLinux
package import FreshetWire

/// A network interface of this host, as it is when asked for.
public struct NetworkInterface: Sendable {
    /// Its name, such as `eth0`.
    public let name: String
    /// The kernel's number for it; an interface that goes and comes back has a new one.
    public let index: UInt32
    /// It is switched on and connected.
    public let isUp: Bool
    /// It leads to this host only.
    public let isLoopback: Bool
    /// It says that it carries multicast. Loopback does, and says that it does not.
    public let isMulticast: Bool
    /// Its addresses, port 0.
    public internal(set) var addresses: [SocketAddress]

    /// The prefixes of those addresses: the hosts that it reaches without a router.
    package private(set) var prefixes: [AddressPrefix] = []

    /// Its first IPv4 address.
    public var ipv4Address: SocketAddress? { address(of: .ipv4) }

    /// Its first address of `family`.
    public func address(of family: SocketAddress.Family) -> SocketAddress? {
        addresses.first { $0.family == family }
    }

    /// All interfaces, in the kernel's order.
    public static func list() throws(SystemCallError) -> [NetworkInterface] {
        var entries: [clinux_interface] = []
        var count = 64
        // There may be more of them, and more still when they are asked for again.
        while count > entries.count {
            entries = [clinux_interface](repeating: clinux_interface(), count: count)
            count = Int(
                try check("cannot list the network interfaces") {
                    clinux_interfaces(&entries, Int32(truncatingIfNeeded: entries.count))
                })
        }
        var interfaces: [NetworkInterface] = []
        for entry in entries.prefix(count) {
            let index = interfaces.firstIndex { $0.index == entry.index }
            if index == nil { interfaces.append(NetworkInterface(entry)) }
            let last = index ?? interfaces.count - 1
            if entry.address.length > 0 { interfaces[last].addAddress(of: entry) }
        }
        return interfaces
    }

    private init(_ entry: clinux_interface) {
        name = withUnsafeBytes(of: entry.name) { bytes in
            String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        }
        index = entry.index
        isUp = entry.flags & UInt32(CLINUX_INTERFACE_UP) != 0
        isLoopback = entry.flags & UInt32(CLINUX_INTERFACE_LOOPBACK) != 0
        isMulticast = entry.flags & UInt32(CLINUX_INTERFACE_MULTICAST) != 0
        addresses = []
    }

    private mutating func addAddress(of entry: clinux_interface) {
        let address = SocketAddress(raw: entry.address).with(port: 0)
        addresses.append(address)
        guard entry.netmask.length > 0 else { return }
        let ones = SocketAddress(raw: entry.netmask).ipBytes.reduce(0) { $0 + $1.nonzeroBitCount }
        // DHCPv6 assigns addresses as /128, and the router advertises their link's /64.
        let bitCount = address.family == .ipv4 ? 96 + ones : ones == 128 ? 64 : ones
        prefixes.append(AddressPrefix(address.peerAddress, bitCount: bitCount))
    }

    /// The interface called `text`, or that has the address `text`.
    public static func named(_ text: String) throws(SystemCallError) -> NetworkInterface {
        let all = try list()
        if let found = all.first(where: { $0.name == text }) { return found }
        // The zone of a link-local address is an interface's name, so this must not look for one again.
        if !text.contains("%"), let address = SocketAddress(text, port: 0) {
            let found = all.first { $0.addresses.contains { $0.mapped == address.mapped } }
            if let found { return found }
        }
        let names = all.map(\.name).joined(separator: ", ")
        throw SystemCallError(
            message:
                "there is no network interface '\(text)'; this host has: \(names.isEmpty ? "none" : names)",
            errno: .noDevice)
    }

    /// The interface by which the kernel sends to `address` where nobody names one; `nil` when it knows no way there, or no
    /// one interface has the address that it would send from.
    public static func sending(to address: SocketAddress) -> NetworkInterface? {
        if address.needsScope { return routing(to: address) }
        guard let own = Route.source(towards: address), let all = try? list() else { return nil }
        let owners = all.filter { $0.addresses.contains(own) }
        return owners.count == 1 ? owners[0] : nil
    }

    /// The interface of the route to `address`; `nil` without a route, or with several next hops.
    package static func routing(to address: SocketAddress) -> NetworkInterface? {
        (try? Route(to: address)).flatMap { numbered($0.interfaceIndex) }
    }

    /// The interface with the kernel's number `index`.
    package static func numbered(_ index: UInt32) -> NetworkInterface? {
        (try? list())?.first { $0.index == index }
    }

    /// The most bytes of an IP packet that it carries.
    package var mtu: Int? {
        let result = clinux_interface_mtu(name)
        return result > 0 ? Int(result) : nil
    }

    /// The interface's IPv4 address where no other interface has it too, so that it names the interface; `nil` where it
    /// does not, or there is none.
    public var identifyingAddress: SocketAddress? {
        guard let address = ipv4Address, let all = try? NetworkInterface.list() else { return nil }
        let owners = all.filter { $0.addresses.contains { $0.isSameHost(as: address) } }
        return owners.count == 1 ? address : nil
    }
}

extension NetworkInterface {
    /// The host by which others reach a TCP server that listens at `address`. One at `::` takes both families.
    package static func reachableHost(of address: SocketAddress) -> String {
        guard address.isAny else { return address.host }
        return (outside(.ipv4) ?? outside(address.family))?.host ?? "127.0.0.1"
    }

    /// The addresses by which others can reach this host.
    package static func outsideAddresses(_ family: SocketAddress.Family) -> [SocketAddress] {
        ((try? list()) ?? []).filter { $0.isUp && !$0.isLoopback }.flatMap(\.addresses)
            .filter { $0.family == family && $0.scope == 0 }
    }

    /// The first of them.
    package static func outside(_ family: SocketAddress.Family) -> SocketAddress? {
        outsideAddresses(family).first
    }
}
