import FreshetCore
import FreshetNet
import Testing

@testable import FreshetGateway

@Suite struct RecentHostsTests {
    @Test func `a host is known on any port for an interval, and all are beyond the limit`() throws {
        var hosts = RecentHosts(interval: .seconds(6), limit: 2)
        let addresses = try (1...3).map { try #require(SocketAddress("192.0.2.\($0)", port: 9)) }
        func known(at seconds: Int64) -> [Bool] {
            addresses.map { hosts.contains($0.with(port: 10), now: .zero + .seconds(seconds)) }
        }
        hosts.insert(addresses[0], now: .zero + .seconds(5))
        #expect(known(at: 11) == [true, false, false])
        #expect(known(at: 17) == [false, false, false])
        for address in addresses.prefix(2) { hosts.insert(address, now: .zero + .seconds(17)) }
        #expect(known(at: 18) == [true, true, true])
        #expect(known(at: 60) == [false, false, false])
    }
}
