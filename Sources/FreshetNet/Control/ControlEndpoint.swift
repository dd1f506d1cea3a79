internal import Glibc

/// A coordinator's host and TCP port.
package struct ControlEndpoint: Hashable, Sendable, CustomStringConvertible {
    /// A name or a numeric address; IPv6 without its brackets.
    package var host: String
    /// The TCP port.
    package var port: UInt16

    /// Addresses of one name that are tried at most.
    private static let addressLimit = 16

    /// The place of these parts.
    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// The endpoint that `text`, a `HOST:PORT`, names; `nil` for any other text.
    package init?(_ text: String) {
        guard text.utf8.count <= 261, text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }), !text.contains(","),
            let (host, port) = try? ControlURL.place(Substring(text), in: text), !host.isEmpty, port != 0
        else { return nil }
        self.init(host: host, port: port)
    }

    /// `HOST:PORT`.
    package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    /// Every address of the host, in the resolver's order. May wait for a name server.
    func addresses() -> [SocketAddress] {
        if let address = SocketAddress(host, port: port) { return [address] }
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, &hints, &list) == 0, let list else { return [] }
        defer { freeaddrinfo(list) }
        let entries = sequence(first: list) { $0.pointee.ai_next }.prefix(ControlEndpoint.addressLimit)
        return entries.compactMap { SocketAddress(copying: $0.pointee.ai_addr)?.with(port: port) }
    }
}
