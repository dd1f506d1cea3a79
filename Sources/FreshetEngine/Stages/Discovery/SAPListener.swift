package import FreshetCore
package import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// Listens to the SAP groups, and keeps the streams that are announced there.
package final class SAPListener {
    /// One socket for each interface and family: a socket holds only 20 memberships, and so the interface is known.
    private var sockets: [(socket: MessageSocket, interface: String)] = []
    private var poller: Poller
    private var directory = SessionDirectory()

    /// Listens on the interface with this name or address, or on all that are up.
    package init(interface: String?) throws(SystemCallError) {
        poller = try Poller()
        var interfaces = try NetworkInterface.list().filter { $0.isUp && ($0.isMulticast || $0.isLoopback) }
        if let interface { interfaces = [try NetworkInterface.named(interface)] }
        var failure: SystemCallError?
        for interface in interfaces {
            for family in [SocketAddress.Family.ipv4, .ipv6] {
                do { try open(family, on: interface.name) } catch {
                    // Many hosts have no IPv6. A port that is taken would hide every stream.
                    if family == .ipv4, error.errno == .addressInUse { throw error }
                    failure = failure ?? error
                }
            }
        }
        if sockets.isEmpty { throw failure ?? SystemCallError(message: "no network interface is up") }
    }

    private func open(_ family: SocketAddress.Family, on interface: String) throws(SystemCallError) {
        let socket = try MessageSocket(.any(family, port: SAPPacket.port), isShared: true)
        socket.readOnlyJoinedInterfaces()
        for group in SAPPacket.groups.map({ SocketAddress($0) }) where group.family == family {
            try socket.join(group, interface: interface)
        }
        try poller.add(socket.socket.number, tag: UInt64(sockets.count))
        sockets.append((socket, interface))
    }

    /// A descriptor that is readable when ``read(until:)`` would not wait.
    package var descriptor: Int32 { poller.number }

    /// Waits for datagrams, at most until `deadline`, and returns the streams that they announce.
    @discardableResult
    package func read(until deadline: Instant?) throws(SystemCallError) -> [AnnouncedStream] {
        var heard: [AnnouncedStream] = []
        for index in 0..<(try poller.wait(until: deadline)) {
            let (socket, interface) = sockets[Int(poller[index].tag)]
            socket.read { datagram, sender in
                let entry = directory.receive(
                    datagram, from: sender.peerAddress, interface: interface, now: MonotonicClock.now)
                if let entry { heard.append(AnnouncedStream(entry)) }
            }
        }
        return heard
    }

    /// The streams that are announced now, by title.
    package var streams: [AnnouncedStream] {
        directory.entries(at: MonotonicClock.now).map(AnnouncedStream.init)
            .sorted { ($0.title.lowercased(), $0.url) < ($1.title.lowercased(), $1.url) }
    }

    /// What was left out, a sentence each.
    package var omissions: [String] {
        [
            (directory.unreadableCount, "were malformed, encrypted or compressed"),
            (directory.overflowCount, "came after the first \(SessionDirectory.entryLimit) streams"),
        ].filter { $0.0 > 0 }.map { "announcements left out because they \($0.1): \($0.0)" }
    }
}
