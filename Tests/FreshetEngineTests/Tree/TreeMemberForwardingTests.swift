import FreshetCore
import FreshetNet
import FreshetOverlay
import FreshetWire
import Testing

@testable import FreshetEngine

/// A source, a relay that forwards outside its turns, and a viewer below it.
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
            viewer.received.count > 50 && relay.member.replay.isEmpty
        }
        try #require(isUpToDate)
    }

    var predictedCount: Int { relay.member.prediction.matchCount }

    /// Lets the relay forward what `send` has the source send, again and again until `count` packets were predicted.
    func forward(untilPredicted count: Int, _ send: () -> Void) throws {
        let clock = tree.coordinator.clock
        for _ in 0..<1_000 where predictedCount < count {
            clock.catchUp()
            tree.run(.microseconds(1), isSending: false)
            send()
            tree.source.turn()
            relay.goOnForwarding()
        }
        try #require(predictedCount >= count)
        clock.catchUp()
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

@Suite("A relay that forwards outside its loop", .serialized) struct TreeMemberForwardingTests {
    @Test(arguments: [1, 4], [Nanoseconds.zero, .milliseconds(5)])
    func `what is predicted is forwarded once, and kept for those who ask`(
        _ stripeCount: Int, _ batch: Nanoseconds
    ) throws {
        let chain = try Chain(stripeCount: stripeCount, batch: batch)
        // Shorter than a run, longer than one, and more than a call receives.
        var counts = [3, 45, 1, 100, 7] as [Int64]
        try chain.forward(untilPredicted: 400) {
            chain.send(counts[0])
            counts.append(counts.removeFirst())
        }
        // A machine that stands still makes members ask for what is on its way.
        #expect(chain.viewer.count(.duplicates) < 100)
        #expect(chain.viewer.member.node.parent(of: 0) == chain.relay.id)
        let lacking = (chain.tree.next - 100..<chain.tree.next).filter {
            chain.relay.member.repair.sender.withKept($0) { _ in true } == nil
        }
        #expect(lacking.isEmpty)
    }

    @Test(arguments: [Nanoseconds.zero, .milliseconds(5)])
    func `a packet out of order ends a run, and nothing is lost`(_ batch: Nanoseconds) throws {
        let chain = try Chain(batch: batch)
        try chain.forward(untilPredicted: 50) {
            for offset in [0, 1, 2, 4, 3, 5, 6] as [Int64] {
                chain.tree.source.originate(chain.tree.next + offset)
                chain.tree.source.turn()
            }
            chain.tree.next += 7
        }
        #expect(chain.relay.member.repair.counts.lost == 0)
    }

    @Test func `a stranger's packet with the predicted header is not forwarded`() throws {
        let chain = try Chain()
        let stranger = try UDPSocket(.ipv4)
        var forgedCount = 0
        try chain.forward(untilPredicted: 50) {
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
        var isTried = false
        for _ in 0..<100 where !isTried {
            try chain.forward(untilPredicted: chain.predictedCount + 1) { chain.send(3) }
            let before = chain.predictedCount
            chain.send(3)
            chain.tree.source.turn()
            clock.catchUp()
            clock.stall(.milliseconds(20))
            chain.relay.goOnForwarding()
            isTried = chain.predictedCount == before + 3
            if isTried { #expect(chain.relay.member.keptAt >= clock.now) }
        }
        #expect(isTried)
    }
}
