import FreshetOverlay
import FreshetWire
import Testing

@Suite struct PeerTableTests {
    private func address(_ host: UInt32, _ port: UInt16) -> PeerAddress { PeerAddress(v4: host, port: port) }

    @Test func `there is one peer for each destination, from however many ports it is asked for`() {
        var peers = PeerTable(
            [5004, 5008].map { .init(channel: 0, address: address(1, $0), isGroup: false) })
        #expect(peers.peer(of: address(1, 5009), channel: 0) == Peer(1))
        #expect(peers.hasHeard(address(1, 5008)) && !peers.hasHeard(address(1, 5004)))
        #expect(peers.peer(of: address(1, 5005), channel: 0) == Peer(0))
        for port: UInt16 in 40_000..<40_100 {
            #expect(peers.peer(of: address(1, port), channel: 0) == Peer(0))
        }
    }

    @Test func `who is sent nothing is nobody's peer, except at the port of a group`() {
        var peers = PeerTable([
            .init(channel: 0, address: address(1, 5004), isGroup: false),
            .init(channel: 1, address: address(0xEF00_0001, 5004), isGroup: true),
        ])
        #expect(peers.peer(of: address(2, 5005), channel: 0) == nil)
        #expect(!peers.hasHeard(address(1, 5004)))
        #expect(peers.peer(of: address(2, 5005), channel: 1) == Peer(1))
    }
}
