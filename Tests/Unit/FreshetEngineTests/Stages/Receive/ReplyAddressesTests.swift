import FreshetNet
import FreshetWire
import Testing

@testable import FreshetEngine

@Suite struct ReplyAddressesTests {
    private let first = SocketAddress("10.0.0.1", port: 0)!
    private let second = SocketAddress("10.0.0.2", port: 0)!

    private func peer(_ number: Int) -> PeerAddress { PeerAddress(v4: UInt32(number), port: 5004) }

    @Test func `each peer is answered from the address that it spoke to, while this host has it`() {
        var replies = ReplyAddresses()
        replies.note(peer(1), spokeTo: first)
        replies.note(peer(2), spokeTo: second)
        #expect(replies[peer(1)] == first && replies[peer(2)] == second && replies[peer(3)] == nil)
        #expect(!replies.hasChanged)
        replies.keep { $0 == first }
        #expect(replies[peer(1)] == first && replies[peer(2)] == nil && replies.hasChanged)
        replies.hasChanged = false
        replies.note(peer(2), spokeTo: first)
        #expect(replies[peer(2)] == first && replies.hasChanged)
    }

    @Test func `among very many peers, those that keep speaking are remembered and others are not`() {
        var replies = ReplyAddresses()
        for number in 1...2 * ReplyAddresses.peerLimit + 10 {
            replies.note(peer(number), spokeTo: first)
            if number % 1000 == 1 { replies.note(peer(0), spokeTo: second) }
        }
        #expect(replies[peer(0)] == second && replies[peer(1)] == nil)
    }
}
