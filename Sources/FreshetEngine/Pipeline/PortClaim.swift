internal import FreshetCore
internal import FreshetNet

/// A local port that a stage needs for itself.
struct PortClaim {
    enum Transport { case tcp, udp }

    let transport: Transport
    let host: String
    private(set) var port: UInt16
    /// What it is for, in words.
    let use: String

    /// The port of `url`, which may lack its scheme; `nil` if it has none, or lets the system choose.
    init?(_ transport: Transport, url: String, use: String) {
        let usual: UInt16? = URLParts.isRTMPListener(url) ? RTMPListener.defaultPort : nil
        guard let parts = try? URLParts(url), let port = try? parts.port(from: 1) ?? usual else { return nil }
        (self.transport, host, self.port, self.use) = (transport, parts.host, port, use)
    }

    /// The ports of `stage`.
    static func all(of stage: PlannedStage) -> [PortClaim] {
        var claims = [PortClaim(.tcp, url: stage.text(ifAny: "serve"), use: "cache")]
        let listen = stage.text(ifAny: "listen")
        switch stage.name {
        case "http-serve": claims.append(PortClaim(.tcp, url: listen, use: "HTTP server"))
        case "tree-send" where stage.text(ifAny: "coordinator").isEmpty:
            // A scaled rendition uses the source's coordinator.
            guard stage.text(ifAny: "rendition").isEmpty else { break }
            claims += [Transport.tcp, .udp].map {
                PortClaim($0, url: TreeOptions.listen(listen), use: "tree")
            }
            // The coordinator shows members their public addresses at the next two.
            for offset: UInt16 in 1...2 {
                var claim = PortClaim(.udp, url: TreeOptions.listen(listen), use: "tree")
                claim?.port &+= offset
                claims.append(claim)
            }
        case "demux", "push", "failover":
            let urls =
                stage.name == "demux"
                ? stage.arguments.list("input") : ["to", "backup"].map(stage.text(ifAny:))
            for url in Set(urls) where URLParts.isListener(url) {
                claims.append(
                    PortClaim(URLParts.scheme(of: url) == "srt" ? .udp : .tcp, url: url, use: "listener"))
            }
        case "multicast-receive", "udp-receive":
            for url in StreamURL.split(list: stage.text(ifAny: "url")) {
                // Any number of receivers may join a group.
                guard var claim = PortClaim(.udp, url: url, use: "source"),
                    SocketAddress(claim.host, port: 0)?.isMulticast != true
                else { continue }
                claims.append(claim)
                // RTCP has the next port.
                claim.port &+= 1
                if URLParts.Schemes.rtp.contains(url) { claims.append(claim) }
            }
        default: break
        }
        return claims.compactMap { $0 }
    }

    /// True when both cannot be bound at once.
    func clashes(with other: PortClaim) -> Bool {
        guard transport == other.transport, port == other.port else { return false }
        let hosts = [host, other.host].map(PortClaim.numeric)
        let isOneFamily = hosts[0].contains(":") == hosts[1].contains(":")
        return hosts[0] == hosts[1] || isOneFamily && hosts.contains(where: PortClaim.isAny)
    }

    /// `host`, with an address in place of `localhost`.
    static func numeric(_ host: String) -> String { host == "localhost" ? "127.0.0.1" : host }

    /// True for a host that stands for every local address.
    static func isAny(_ host: String) -> Bool {
        ["", "*"].contains(host) || SocketAddress(host, port: 0)?.isAny == true
    }

    /// True for a host that is this machine's loopback.
    static func isLoopback(_ host: String) -> Bool {
        SocketAddress(numeric(host), port: 0)?.isLoopback == true
    }
}
