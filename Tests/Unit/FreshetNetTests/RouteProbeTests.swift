import FreshetCore
import FreshetNet
import TestSupport
import Testing

/// One after the other: they use the same ports.
@Suite(.serialized) struct RouteProbeTests {
    private struct NotInTime: Error {}

    private func finished(_ host: String) throws -> (hopCount: Int?, routers: [SocketAddress]) {
        let address = try #require(SocketAddress(host, port: 9))
        var probe = try RouteProbe(to: address, hopCount: 4)
        let end = MonotonicClock.now + .seconds(5)
        while !probe.isComplete || probe.hopCount == nil {
            probe.read()
            if MonotonicClock.now > end { throw NotInTime() }
        }
        return (probe.hopCount, probe.routers)
    }

    @Test func `this host is one hop away, with no router between`() throws {
        let found = try finished("127.0.0.1")
        #expect(found.hopCount == 1 && found.routers.isEmpty)
    }

    @Test func `this host is one hop away, on the IPv6 loopback`() throws {
        let found = try finished("::1")
        #expect(found.hopCount == 1 && found.routers.isEmpty)
    }

    @Test func `a host that does not answer leaves the list empty, and nothing waits for it`() async throws {
        // Somebody listens at each port, so nobody says that the datagrams ended there.
        var listeners: [Listener] = []
        for port in RouteProbe.firstPort + 1...RouteProbe.firstPort + 3 {
            // The kernel may have given the port to another test as an ephemeral one.
            try await wait(for: "port \(port)", within: 300) {
                guard let listener = try? Listener(port: port) else { return false }
                listeners.append(listener)
                return true
            }
        }
        let address = try #require(SocketAddress("127.0.0.1", port: 9))
        var probe = try RouteProbe(to: address, hopCount: 3)
        probe.read()
        #expect(probe.hopCount == nil && probe.routers.isEmpty && !probe.isComplete)
    }

    /// A socket that takes what comes and says nothing.
    private final class Listener {
        let socket: UDPSocket

        init(port: UInt16) throws {
            socket = try UDPSocket(.ipv4)
            try socket.bind(.any(.ipv4, port: port), isShared: false)
        }
    }
}
