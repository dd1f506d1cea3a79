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
        func claims(_ transport: Transport, declared traits: StageParameter.Traits, use: String)
            -> [PortClaim]
        {
            stage.arguments.texts(declared: traits).compactMap {
                PortClaim(transport, url: UInt16($0) == nil ? $0 : ":" + $0, use: use)
            }
        }
        let listeners = Set(stage.urls(declared: [.source, .destination]).filter(URLParts.isListener))
        var all = claims(.tcp, declared: .cachePort, use: "cache")
        all += claims(.tcp, declared: .tcpPort, use: stage.has(.servesHTTP) ? "HTTP server" : stage.name)
        all += claims(.udp, declared: .udpPort, use: stage.name)
        all += listeners.compactMap {
            PortClaim(URLParts.scheme(of: $0) == "srt" ? .udp : .tcp, url: $0, use: "listener")
        }
        if stage.hostsMainTree { all += ofTree(at: TreeOptions.listen(stage.text(ifAny: "listen"))) }
        if stage.has(.receivesDatagrams), !stage.has(.treeMember) { all += stage.sources.flatMap(ofReceiver) }
        return all
    }

    private static func ofTree(at url: String) -> [PortClaim] {
        guard let control = PortClaim(.tcp, url: url, use: "tree"),
            let media = PortClaim(.udp, url: url, use: "tree")
        else { return [] }
        // The coordinator shows members their public addresses at the next two.
        return [control, media, media.advanced(by: 1), media.advanced(by: 2)]
    }

    private static func ofReceiver(at url: String) -> [PortClaim] {
        // Any number of receivers may join a group.
        guard let media = PortClaim(.udp, url: url, use: "source"),
            SocketAddress(media.host, port: 0)?.isMulticast != true
        else { return [] }
        // RTCP has the next port.
        return URLParts.Schemes.rtp.contains(url) ? [media, media.advanced(by: 1)] : [media]
    }

    private func advanced(by offset: UInt16) -> PortClaim {
        var claim = self
        claim.port &+= offset
        return claim
    }

    /// True when both cannot be bound at once.
    func clashes(with other: PortClaim) -> Bool {
        guard transport == other.transport, port == other.port else { return false }
        guard let address, let otherAddress = other.address else {
            return host == other.host || [host, other.host].contains(where: PortClaim.isAny)
        }
        // A UDP socket has one address family.
        return (transport == .tcp || address.family == otherAddress.family)
            && TCPListener.listener(at: address, overlaps: otherAddress)
    }

    /// `nil` for the name of a host.
    private var address: SocketAddress? {
        ["", "*"].contains(host)
            ? .any(.ipv4, port: port) : SocketAddress(PortClaim.numeric(host), port: port)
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
