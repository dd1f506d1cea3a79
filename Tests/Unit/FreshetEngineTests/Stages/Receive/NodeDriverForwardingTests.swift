import FreshetCore
import FreshetNet
import FreshetWire
import Testing

@testable import FreshetEngine
@testable import FreshetOverlay

/// A source, a relay, and a viewer below it.
private struct Chain {
    let tree: LocalTree
    let relay: LocalMember
    let viewer: LocalMember

    init(stripeCount: Int = 1, batch: Nanoseconds = .zero) throws {
        var configuration = CoordinatorConfiguration()
        configuration.stripeCount = stripeCount
        tree = try LocalTree(configuration, children: 1)
        relay = try tree.join(children: 1, batch: batch)
        tree.run(.milliseconds(400))
        viewer = try tree.join(children: 0)
        let isUpToDate = tree.run(.seconds(5)) { [relay, viewer] in
            viewer.received.count > 50 && relay.isUpToDate
        }
        try #require(isUpToDate)
    }

    /// Has the source `send` again and again until `count` more packets have gone; all must reach the viewer.
    func forward(_ count: Int64, _ send: () -> Void) {
        let end = tree.next + count
        while tree.next < end {
            send()
            tree.run(.milliseconds(2), isSending: false)
        }
        let last = tree.next - 1
        let isWhole = tree.run(.seconds(5), isSending: false) { viewer.missing(through: last).isEmpty }
        #expect(isWhole)
        for (number, byte) in viewer.received { #expect(byte == UInt8(truncatingIfNeeded: number)) }
    }

    /// The source sends the next `count` packets.
    func send(_ count: Int64) {
        for offset in 0..<count { tree.source.originate(tree.next + offset) }
        tree.next += count
    }
}

@Suite("A relay's forwarding", .serialized) struct NodeDriverForwardingTests {
    @Test(arguments: [1, 4], [Nanoseconds.zero, .milliseconds(5)])
    func `each packet is forwarded once, and kept for those who ask`(
        _ stripeCount: Int, _ batch: Nanoseconds
    ) throws {
        let chain = try Chain(stripeCount: stripeCount, batch: batch)
        // Fewer and more than one system call receives.
        var counts = [3, 45, 1, 100, 7] as [Int64]
        chain.forward(400) {
            chain.send(counts[0])
            counts.append(counts.removeFirst())
        }
        #expect(chain.viewer.count(.duplicates) == 0)
        #expect(chain.viewer.parent(of: 0) == chain.relay.id)
        let lacking = (chain.tree.next - 100..<chain.tree.next).filter { number in
            chain.relay.inspect { $0.repair.sender.withKept(number) { _ in true } } == nil
        }
        #expect(lacking.isEmpty)
    }

    @Test(arguments: [Nanoseconds.zero, .milliseconds(5)])
    func `packets out of order are forwarded, and none is lost`(_ batch: Nanoseconds) throws {
        let chain = try Chain(batch: batch)
        chain.forward(50) {
            for offset in [0, 1, 2, 4, 3, 5, 6] as [Int64] {
                chain.tree.source.originate(chain.tree.next + offset)
                chain.tree.source.turn()
            }
            chain.tree.next += 7
        }
        let lost = chain.relay.driver.node.tree?.repair.counts.lost
        #expect(lost == 0)
    }

    @Test func `a stranger's packet with the next number is not forwarded`() throws {
        let chain = try Chain()
        let stranger = try UDPSocket(.ipv4)
        var forgedCount = 0
        chain.forward(50) {
            chain.send(4)
            chain.tree.source.turn()
            var forged = [UInt8](repeating: ~UInt8(truncatingIfNeeded: chain.tree.next), count: 200)
            forged.withUnsafeMutableBytes {
                var bytes = MutableRawSpan(_unsafeBytes: $0)
                let number = UInt16(truncatingIfNeeded: chain.tree.next)
                RTPHeader(sequenceNumber: number, timestamp: 0, ssrc: chain.tree.source.ssrc).write(
                    into: &bytes)
            }
            if stranger.send(forged.span.bytes, to: chain.relay.address) == nil { forgedCount += 1 }
            chain.send(1)
        }
        #expect(forgedCount > 0)
        #expect(chain.relay.count(.foreign) >= forgedCount)
    }

    @Test func `what has waited in the socket is news when it is read`() throws {
        let chain = try Chain()
        let clock = chain.tree.coordinator.clock
        chain.send(3)
        chain.tree.source.turn()
        clock.advance(by: .milliseconds(20))
        let read = clock.now
        let isRead = chain.tree.run(.seconds(5), isSending: false) {
            chain.relay.received[chain.tree.next - 1] != nil
        }
        let lastPacketAt = chain.relay.inspect { $0.forwarder.lastPacketAt }
        #expect(isRead && lastPacketAt >= read)
    }

    @Test
    func `a member with a group and a tree takes each packet once, and forwards what only the group brought`()
        throws
    {
        let port = freePort()
        let tree = try LocalTree(children: 1)
        let relay = try tree.join(children: 1, group: "rtp://239.77.252.9:\(port)?interface=lo")
        tree.run(.milliseconds(1_200))
        let viewer = try tree.join(children: 0)
        try #require(tree.run(.seconds(5)) { viewer.received.count > 50 && relay.isUpToDate })
        try #require(tree.next > 65_536 && viewer.parent(of: 0) == relay.id)
        let (first, duplicates) = (tree.next, relay.count(.duplicates))
        let hand = try Hand("239.77.252.9", port)
        for number in first..<first + 20 { hand.send(rtp(Int(number), ssrc: tree.source.ssrc)) }
        #expect(tree.run(.seconds(5), isSending: false) { viewer.missing(through: first + 19).isEmpty })
        #expect(tree.run(.seconds(5)) { relay.received[first + 20] != nil })
        #expect(relay.count(.duplicates) >= duplicates + 20 && relay.count(.sourceChanges) == 1)
    }
}
