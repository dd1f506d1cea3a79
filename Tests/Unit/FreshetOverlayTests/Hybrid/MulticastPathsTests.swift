import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// A chain of a source and two viewers, whose group the test delivers by hand: a packet every 10 ms.
@Suite struct MulticastPathsTests {
    private final class Show {
        let bench = NodeBench()
        let source: NodeBench.Host
        var viewers: [NodeBench.Host] = []
        var next = 1

        init(group: PeerAddress = NodeBench.group) throws {
            source = bench.add(.source) {
                $0.tree?.node.join.multicast = MulticastOffer(group: group, source: NodeBench.source)
                $0.tree?.node.join.childLimit = 1
            }
            var first = PacketInfo()
            first.extendedSequence = 1
            source.node.tree?.begin(with: first)
            for _ in 0..<2 {
                try bench.run(20)
                viewers.append(
                    bench.add(.viewer) {
                        $0.tree?.multicast = .receive
                        $0.tree?.repair.latency = .milliseconds(800)
                        $0.tree?.node.join.childLimit = 1
                    })
            }
            try bench.run(50)
        }

        /// Sends for so long. The group brings the packets for which `arrives` is true.
        func send(
            _ milliseconds: Int, from sender: PeerAddress = NodeBench.source,
            arrives: (Int) -> Bool = { _ in true }
        ) throws {
            for _ in 0..<milliseconds / 10 {
                var packet = rtp(next)
                // With a clock that stands still, the receivers would see a growing queue.
                let timestamp = UInt32(truncatingIfNeeded: bench.now.nanoseconds / 100_000 * 9)
                for index in 0..<4 {
                    packet[4 + index] = UInt8(truncatingIfNeeded: timestamp >> (24 - 8 * index))
                }
                source.originate(next, packet)
                for viewer in viewers where arrives(next) && viewer.outbox.openPorts.contains(.group) {
                    viewer.receive(packet, on: .multicast(.group), from: sender)
                }
                next += 1
                try bench.run(10)
            }
        }

        func counts(_ counter: DetailCounter) -> [Int] { viewers.map { $0.context.counters[counter] } }
        func isFed(by path: FeedPath) -> Bool { counts(.feedPath).allSatisfy { $0 == path.rawValue } }
        /// The packets that some viewer has not delivered exactly once.
        var faults: [Int64] {
            viewers.flatMap { viewer in
                let counts = Dictionary(grouping: viewer.delivered, by: \.extendedSequence)
                return (1..<Int64(next)).filter { counts[$0]?.count != 1 }
            }
        }
    }

    @Test("Viewers park without a NACK, get each packet once, and take a pause of the source for no failure")
    func parking() throws {
        let show = try Show()
        try show.send(1200)
        #expect(show.isFed(by: .group) && show.viewers.allSatisfy { $0.count(.requestsOut) == 0 })
        let received = show.viewers.map { $0.count(.received) }
        try show.send(500)
        #expect(show.viewers.map { $0.count(.received) - 50 } == received)
        try show.bench.run(600)
        try show.send(300)
        #expect(show.isFed(by: .group) && show.counts(.multicastFallbacks) == [0, 0] && show.faults == [])
    }

    @Test("A loss that a whole branch shares is repaired in one round, by each viewer's own parent")
    func sharedLoss() throws {
        let show = try Show()
        try show.send(1200)
        let lost = show.next
        try show.send(20) { $0 != lost }
        #expect(show.faults == [] && show.source.count(.repairsOut) == 1)
    }

    @Test(
        "The tree takes over from a silent group, also with parents that read PARK as LEAVE",
        arguments: [false, true])
    func silence(hasOldParents: Bool) throws {
        let show = try Show()
        for viewer in show.viewers where hasOldParents {
            viewer.tamper = { bytes in
                var bytes = bytes
                if bytes.count == 20, bytes[0] & 31 == 27 { bytes[13] &= 1 }
                return bytes
            }
        }
        try show.send(3500)
        try show.send(300) { _ in false }
        #expect(show.isFed(by: .tree) && show.counts(.multicastFallbacks) == [1, 1] && show.faults == [])
        try show.send(1100)
        #expect(show.isFed(by: .group) && show.faults == [])
        #expect(show.viewers.allSatisfy { $0.node.tree?.node.tally.silenceCount == 0 })
    }

    @Test("A lossy group is left, and joined again after 10 s; one burst is only repaired")
    func loss() throws {
        let show = try Show()
        try show.send(1200)
        let first = show.next
        try show.send(1200) { $0 >= first + 8 }
        #expect(show.isFed(by: .group))
        try show.send(2000) { $0 % 10 != 0 }
        #expect(show.isFed(by: .tree) && show.viewers.allSatisfy { $0.outbox.openPorts.isEmpty })
        try show.send(8000)
        #expect(show.isFed(by: .tree))
        try show.send(3200)
        #expect(show.isFed(by: .group) && show.counts(.multicastFallbacks) == [1, 1] && show.faults == [])
    }

    @Test("A group that comes and goes is soon not taken any more")
    func flapping() throws {
        let show = try Show()
        for _ in 0..<5 {
            try show.send(1300)
            try show.send(300) { _ in false }
        }
        #expect(show.counts(.multicastFallbacks) == [2, 2] && show.faults == [])
    }

    @Test("Packets of another host on the group are dropped")
    func stranger() throws {
        let show = try Show()
        try show.send(1300, from: PeerAddress(v4: 0xC000_0299, port: 4000))
        #expect(show.isFed(by: .tree) && show.viewers.allSatisfy { $0.count(.foreign) > 100 })
    }

    @Test("The coordinator refuses a source whose group is no multicast address")
    func unicastGroup() {
        let error = #expect(throws: StageError.self) { try Show(group: NodeBench.source).next }
        #expect(error?.message.contains("is not a multicast address") == true)
    }
}
