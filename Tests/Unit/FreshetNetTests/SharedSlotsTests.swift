import FreshetNet
import Testing

@Suite struct SharedSlotsTests {
    /// How many slots each of `hosts` gets that takes all it can, one after the other.
    private func shares(of limit: Int, among hosts: String...) -> [Int] {
        var slots = SharedSlots(limit: limit)
        return hosts.map { host in
            var count = 0
            while let address = SocketAddress(host, port: UInt16(count)), slots.hasSpace(for: address) {
                slots.take(for: address)
                count += 1
            }
            return count
        }
    }

    @Test func `one address alone gets four fifths, and the next four fifths of the rest`() {
        #expect(shares(of: 100, among: "192.0.2.1", "192.0.2.2", "192.0.2.1") == [80, 16, 0])
    }

    @Test func `a few slots are for whoever comes`() {
        for limit in 1...4 { #expect(shares(of: limit, among: "127.0.0.1", "127.0.0.2") == [limit, 0]) }
    }

    @Test func `all addresses that a host of IPv6 may give itself are one`() {
        #expect(shares(of: 100, among: "2001:db8::1", "2001:db8::2", "2001:db8:0:1::1") == [80, 0, 16])
    }

    @Test func `a slot that is given back is free, once`() throws {
        var slots = SharedSlots(limit: 1)
        let address = try #require(SocketAddress("192.0.2.1", port: 1))
        slots.take(for: address)
        #expect(!slots.hasSpace(for: address))
        slots.giveBack(from: address.with(port: 2))
        slots.giveBack(from: address)
        #expect(slots.hasSpace(for: address) && slots.count == 0)
    }
}
