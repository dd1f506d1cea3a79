package import FreshetCore
package import FreshetNet

/// Where to serve: `http://ADDR:PORT` or `https://ADDR:PORT`. The address is numeric, `localhost`, or `*` or nothing for
/// all of IPv4.
package struct ListenAddress: Equatable, Sendable {
    /// The address as numbers.
    let address: String
    /// The port; 0 for any.
    package let port: Int
    /// True for HTTPS.
    package let isSecure: Bool

    /// True when `other` needs the same socket.
    package func hasSocket(of other: ListenAddress) -> Bool { address == other.address && port == other.port }

    /// True when it cannot be served beside a TCP listener at `other`.
    package func overlaps(_ other: SocketAddress) -> Bool {
        guard let own = SocketAddress(address, port: UInt16(port)) else { return false }
        return TCPListener.listener(at: own, overlaps: other)
    }

    /// True when only this host can connect.
    package var isLoopback: Bool { SocketAddress(address, port: 0)?.isLoopback == true }

    /// The URL for other hosts. For a server on all addresses, it has one by which they reach this host.
    package var reachableURL: String {
        let host = SocketAddress(address, port: 0).map(NetworkInterface.reachableHost) ?? address
        return "\(isSecure ? "https" : "http")://\(host.contains(":") ? "[\(host)]" : host):\(port)/"
    }

    /// `port` of the loopback.
    package init(loopbackPort port: Int, isSecure: Bool = false) {
        (address, self.port, self.isSecure) = ("127.0.0.1", port, isSecure)
    }

    /// Reads `text`; says what is wrong with it.
    package init(_ text: String) throws(StageError) {
        let help = "write http://ADDRESS:PORT, such as http://127.0.0.1:8080 or http://*:8080"
        isSecure = URLParts.scheme(of: text) == "https"
        guard isSecure || URLParts.scheme(of: text) == "http" else {
            throw .usage("http-serve: listen must be an http:// or https:// URL, not '\(text)'; \(help)")
        }
        let parts = try URLParts(text)
        guard parts.user == nil, parts.path.isEmpty, parts.query.isEmpty else {
            throw parts.error("the stream is served without a path, options or a user name; \(help)")
        }
        guard let port = try parts.port(from: 0) else { throw parts.error("the port is missing; \(help)") }
        address =
            switch parts.host.lowercased() {
            case "", "*": "0.0.0.0"
            case "localhost": "127.0.0.1"
            default: parts.host
            }
        self.port = Int(port)
        if SocketAddress(address, port: port) == nil {
            throw parts.error("'\(address)' is not a numeric IP address; use one such as 127.0.0.1")
        }
    }

    /// The URL that a player on this host opens, with the port that was given.
    package func url(port: Int) -> String {
        let host = address == "0.0.0.0" ? "127.0.0.1" : address == "::" ? "[::1]" : address
        let scheme = isSecure ? "https" : "http"
        return "\(scheme)://\(host.contains(":") && !host.hasPrefix("[") ? "[\(host)]" : host):\(port)/"
    }

    /// That URL, and whether other hosts can connect at other addresses.
    package func summary(port: Int) -> String {
        let others = [
            "0.0.0.0": " and all other IPv4 addresses of this host",
            "::": " and all other addresses of this host",
        ]
        return url(port: port) + (others[address] ?? "")
    }
}
