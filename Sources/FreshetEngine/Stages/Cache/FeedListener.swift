internal import FreshetNet
internal import FreshetOverlay

/// The TLS port of a cache's feed.
final class FeedListener: FeedPort {
    let server: ControlServer
    /// Where it listens.
    let address: SocketAddress

    /// Listens at `address`. If it `isDualStack`, that is any address of IPv4 and, where the host has that, of IPv6.
    init(at address: SocketAddress, isDualStack: Bool = false, certificate: ControlCertificate)
        throws(ControlError)
    {
        var limits = ControlServerLimits()
        limits.isFeed = true
        limits.connectionCount = 64
        limits.connectionsPerAddress = 32
        limits.messageByteCount = 4096
        limits.waitingMessageCount = 4
        let both = SocketAddress.any(.ipv6, port: address.port)
        let dual =
            isDualStack ? try? ControlServer(listen: both, certificate: certificate, limits: limits) : nil
        if let dual {
            server = dual
        } else {
            server = try ControlServer(listen: address, certificate: certificate, limits: limits)
        }
        self.address = (dual == nil ? address : both).with(port: UInt16(clamping: server.port))
    }

    func next() -> FeedPortEvent? {
        while let event = server.next() {
            switch event {
            case .opened(let number, _): return .opened(number)
            case .message(let number, let text): return .message(number, text)
            case .closed(let number): return .closed(number)
            case .httpGet(let number, _, _):
                server.answer(number, status: 404, json: StreamPage.error("this port serves a cache's feed"))
            }
        }
        return nil
    }

    func send(_ message: [UInt8], to connection: UInt32) { server.send(message, to: connection) }

    func queuedByteCount(of connection: UInt32) -> Int { server.queuedByteCount(of: connection) }

    func refuse(_ connection: UInt32, because reason: String) {
        server.close(connection, reason: reason, isRefusal: true)
    }
}
