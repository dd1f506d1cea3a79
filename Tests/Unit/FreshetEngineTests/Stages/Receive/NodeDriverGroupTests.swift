import FreshetCore
import FreshetNet
import FreshetOverlay
import FreshetWire
import Testing

@testable import FreshetEngine

@Suite("What a member of a group takes from others") struct NodeDriverGroupTests {
    private static let group = "239.77.252.3"
    private static let ssrc: UInt32 = 2

    @Test("Repairs of others fill gaps and nothing else, whatever numbers they carry")
    func onlyGapsAreFilled() throws {
        let port = freePort()
        let bench = try StreamBench.receiver(
            "rtp://\(Self.group):\(port)?interface=lo", [("repair", "on")], slotCount: 4096)
        let source = try Hand(Self.group, port)
        let neighbour = try Hand(Self.group, port)
        let liar = try Hand(Self.group, port, from: "127.0.0.2")
        let before = 1000..<1100
        for sequence in before where sequence != 1050 { source.send(rtp(sequence)) }
        try bench.run(untilSeen: before.count - 1)
        // What is still to come, what was there, what was long ago, in order as a stream would be.
        for sequence in [1101..<1200, 1000..<1040, 0..<200, 30_000..<30_100].joined() {
            liar.send(repair(sequence, payload: 7))
            // All of them at once would overflow the socket.
            if sequence % 50 == 49 { try bench.turn() }
        }
        neighbour.send(repair(1050, payload: 1050))
        try bench.run { bench.seen.contains { $0.sequence == 1050 } }
        for sequence in 1100..<1200 { source.send(rtp(sequence)) }
        try bench.run(untilSeen: 200)
        #expect(bench.seen.count == 200 && bench.count(.sourceChanges) == 1)
        let got = bench.seen.sorted { $0.sequence < $1.sequence }
        #expect(got.map(\.bytes) == (1000..<1200).map { rtp($0) })
        #expect(bench.count(.duplicates) == 439)
    }

    @Test("A NACK is answered on either port, and only gaps are filled", arguments: [false, true])
    func isRepairedOnEitherPort(usesControlPort: Bool) throws {
        let group = try #require(SocketAddress(Self.group, port: freePort()))
        let bench = try StreamBench.receiver(
            "rtp://\(group)?interface=lo", [("repair", "on"), ("latency", "5s")])
        let control = try GroupListener(group.with(port: group.port + 1))
        let source = try Hand(Self.group, group.port)
        for sequence in 0..<10 where sequence != 5 { source.send(rtp(sequence)) }
        // Any source understands the request: it ends in a generic NACK.
        let entry = GroupVectors.request(5, isMarked: true).suffix(8)
        try bench.run {
            control.listen()
            return control.heard.contains {
                $0.bytes.suffix(8) == entry && $0.bytes.suffix(16).starts(with: [0x81, 205])
            }
        }
        if usesControlPort {
            // One that is here, one that is not sent yet, and one of another stream come first.
            for (sequence, ssrc) in [(4, 3), (10, 3), (5, 7), (5, 3), (5, 3)] as [(Int, UInt32)] {
                let datagram = GroupVectors.retransmission(sequence, ssrc: ssrc)
                let error = source.socket.send(datagram.span.bytes, to: group.with(port: group.port + 1))
                #expect(error == nil)
            }
            try bench.run { bench.count(.duplicates) == 3 }
        } else {
            source.send(rtp(5, ssrc: 3))
        }
        try bench.run(untilSeen: 10)
        #expect(bench.seen.map(\.bytes) == [0, 1, 2, 3, 4, 6, 7, 8, 9, 5].map { rtp($0) })
        #expect(bench.seen.last?.sequence == 5)
    }

    @Test("A local repairer answers on the port that the requester listens on")
    func answersOnEitherPort() throws {
        let group = try #require(SocketAddress(Self.group, port: freePort()))
        let bench = try StreamBench.receiver("rtp://\(group)?interface=lo", [("repair", "designated")])
        bench.hold()
        let (media, control) = (try GroupListener(group), try GroupListener(group.with(port: group.port + 1)))
        let source = try Hand(Self.group, group.port)
        let neighbour = try Hand(Self.group, group.port + 1)
        for sequence in 0..<10 { source.send(rtp(sequence)) }
        source.tell(ControlDatagram(ssrc: Self.ssrc, highest: 9, count: 10, retransmits: true))
        try bench.run(untilSeen: 10)
        func run(until condition: () -> Bool) throws {
            try bench.run {
                bench.skip(.microseconds(100))
                control.listen()
                media.listen()
                return condition()
            }
        }
        neighbour.send(GroupVectors.request(5, isMarked: true))
        try run { control.heard.contains { GroupVectors.isRetransmission($0.bytes, of: 5) } }
        neighbour.send(GroupVectors.request(6, isMarked: false))
        try run { media.heard.count > 10 }
        #expect(media.heard.map(\.bytes) == (0..<10).map { rtp($0) } + [rtp(6, ssrc: 3)])
    }

    @Test(arguments: [false, true])
    func `a channel reads rarely until it or a neighbour loses a packet, as root`(isNeighbours: Bool) throws {
        let port = freePort()
        let bench = try StreamBench.receiver(
            "rtp://\(Self.group):\(port)?interface=lo",
            [("buffer", "4194304"), ("latency", "200ms"), ("batch", "20ms"), ("batch-max", "100ms")])
        let source = try Hand(Self.group, port)
        var number = 0
        /// Sends for a second, and returns in how many hundredths of it packets were read.
        func countReads() throws -> Int {
            try (0..<100).count { _ in
                let before = bench.seen.count
                source.send(rtp(number))
                number += 1
                if number % 47 == 10 {
                    source.tell(
                        ControlDatagram(
                            ssrc: Self.ssrc, highest: .init(number - 1), count: .init(number),
                            retransmits: true))
                }
                try bench.run(for: .milliseconds(10))
                return bench.seen.count > before
            }
        }
        for _ in 0..<3 { _ = try countReads() }
        #expect(try countReads() < 20 && bench.readsControlWithMedia)
        if isNeighbours {
            try Hand(Self.group, port + 1).send(GroupVectors.request(250, isMarked: true))
        } else {
            number += 1
        }
        _ = try countReads()
        #expect(try countReads() > 40 && !bench.readsControlWithMedia)
    }

    @Test func `neighbours are those of the address that the host has now`() throws {
        let url = "rtp://\(Self.group):\(freePort())?interface=lo"
        let arguments = try StageArguments(descriptor: UDPReceiveStage.descriptor, texts: [("url", url)])
        var context = StageContext(pool: PacketPool(slotCount: 64), random: PRNG(seed: 1))
        let options = try ReceiveOptions(ReceiveOptions.urls(url), arguments)
        let driver = try NodeDriver(NodeDriver.Plan(direct: options), context: &context)
        func isNear() -> Bool? {
            driver.node.direct.paths[0].group?.link.isNear(PeerAddress(v4: 0x7F00_0002, port: 5005))
        }
        #expect(isNear() == true)
        driver.node.setLink(
            [AddressPrefix(PeerAddress(v4: 0xC000_0201, port: 0), bitCount: 120)], own: [], path: 0)
        #expect(isNear() == false)
        driver.sockets.reportAddresses(to: &driver.node)
        #expect(isNear() == true)
    }

    /// The packet with `sequence` as a member sends it again, with the payload of `payload`.
    private func repair(_ sequence: Int, payload: Int) -> [UInt8] {
        Array(rtp(sequence, ssrc: Self.ssrc | 1).prefix(12)) + transportPacket(payload)
    }
}
