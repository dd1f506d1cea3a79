import FreshetCore
import FreshetNet
import TestSupport
import Testing

@testable import FreshetEmulator

@Suite struct DatagramProxyTests {
    /// Lets `proxy` work until a datagram has come to `socket`; who sent it, `nil` when none comes.
    private func sender(
        to socket: borrowing UDPSocket, through proxy: DatagramProxy, _ links: EmulatedLinks
    ) throws -> SocketAddress? {
        var reader = DatagramReader(capacity: 1)
        let limit = MonotonicClock.now + .seconds(5)
        while MonotonicClock.now < limit {
            var places: [Int] = []
            try proxy.visitSockets { place, _ in places.append(place) }
            for place in places { proxy.receive(place, now: MonotonicClock.now) }
            while let exit = links.nextExit(by: MonotonicClock.now) {
                proxy.exit(exit, links.takePacket(), now: MonotonicClock.now)
            }
            _ = reader.receive(socket, limit: 1, pool: links.pool)
            if reader.next(pool: links.pool) != nil { return reader.sender }
        }
        return nil
    }

    @Test(arguments: ["", "0.0.0.0"])
    func `a target without an address is this host, and its answers come back`(host: String) throws {
        try expectAnswer(from: host, .ipv4)
    }

    @Test func `a target without an address is this host, on the IPv6 loopback`() throws {
        try expectAnswer(from: "[::]", .ipv6)
    }

    private func expectAnswer(from host: String, _ family: SocketAddress.Family) throws {
        let target = try UDPSocket(family)
        try target.bind(.loopback(family, port: 0), isShared: false)
        let bound = target.localAddress
        let port = try #require(bound).port
        let entry = SocketAddress.loopback(family, port: UInt16(Place.local().port))
        var plan = EmulationPlan()
        try plan.addProxy(
            listen: entry.description, target: "\(host):\(port)", portCount: 1, forward: "", back: "")
        let links = EmulatedLinks(limit: 16, seed: 1, beginning: MonotonicClock.now)
        let proxy = try DatagramProxy(plan.proxies, links: links)
        let client = try UDPSocket(family)
        let bytes: [UInt8] = [1]
        _ = client.send(bytes.span.bytes, to: entry)
        let outlet = try sender(to: target, through: proxy, links)
        _ = target.send(bytes.span.bytes, to: outlet)
        let localRepairer = try sender(to: client, through: proxy, links)
        #expect(localRepairer == entry)
    }
}
