package import FreshetCore
package import FreshetNet

/// Where a server for publishers listens: `ADDRESS:PORT`, with `*` for all addresses of IPv4 and IPv6.
package struct PublishAddress: Equatable, Sendable, CustomStringConvertible {
    /// The address; `nil` for all of both families.
    package let host: SocketAddress?
    /// The port.
    package let port: UInt16

    /// Reads `text`, which may begin with `scheme://`. A port alone is one of the loopback.
    package init(_ text: String, scheme: String) throws(StageError) {
        let help = "write ADDRESS:PORT, such as *:\(scheme == "srt" ? 8890 : 1935)"
        let parts = try URLParts(UInt16(text) == nil ? text : "localhost:" + text)
        guard parts.scheme ?? scheme == scheme, parts.user == nil, parts.path.isEmpty, parts.query.isEmpty,
            let port = try parts.port(from: 1)
        else { throw .usage("\(scheme) cannot listen at '\(text)'; \(help)") }
        try self.init(host: parts.host, port: port)
    }

    /// `port` at `host`, which is an address, `localhost`, `*` or empty.
    init(host text: String, port: UInt16) throws(StageError) {
        self.port = port
        host = SocketAddress(PortClaim.numeric(text.lowercased()), port: port)
        guard host != nil || ["", "*"].contains(text) else {
            throw .usage("'\(text)' is not a numeric IP address; listen at one such as 127.0.0.1, or at *")
        }
    }

    /// `ADDRESS:PORT`.
    package var description: String { host?.description ?? "*:\(port)" }
}
