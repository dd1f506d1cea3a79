import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

/// A signed stream in a tree: the source feeds two relays, and a viewer is below one of them.
@Suite struct AuthenticatorPathsTests {
    private static let first = 70_000
    private let bench = NodeBench()
    private let stream: SignedStream
    private let source: NodeBench.Host

    init() throws {
        stream = try SignedStream()
        source = bench.add(.source) { $0.tree?.node.join.childLimit = 2 }
        source.node.tree?.begin(with: Self.info)
        for _ in 0..<2 { _ = add(.relay) }
        try bench.run(50)
    }

    private static var info: PacketInfo {
        var info = PacketInfo()
        info.extendedSequence = Int64(first)
        return info
    }

    private func add(_ role: JoinMessage.Role) -> NodeBench.Host {
        bench.add(role) {
            $0.authentication = stream.authentication
            $0.tree?.node.join.forwards = role == .relay
        }
    }

    private func parent(of host: NodeBench.Host) throws -> NodeBench.Host {
        let member = host.node.tree?.node.parent(of: 0)
        return try #require(bench.hosts.first { $0.node.tree?.node.member == member })
    }

    private func send(_ packets: some Sequence<[UInt8]>) throws {
        for packet in packets {
            source.originate(Int(SignatureExtension(parsing: packet.span.bytes)?.sequence ?? 0), packet)
            try bench.run(2)
        }
    }

    private func packets(_ count: Int) -> [[UInt8]] { stream.packets(Self.first..<Self.first + count) }

    private func isMedia(_ datagram: [UInt8]) -> Bool { datagram.count > 200 && datagram[0] == 0x90 }

    @Test(arguments: [1, 7, 40])
    func `below a relay that alters packets the stream is exact, and that relay is left`(every: Int) throws {
        let (viewer, packets) = (add(.viewer), packets(300))
        try send(packets.prefix(50))
        let liar = try parent(of: viewer)
        try #require(liar !== source)
        var count = 0
        liar.tamper = { datagram in
            guard isMedia(datagram) else { return datagram }
            var altered = datagram
            count += 1
            if count % every == 0 { altered[150] ^= 1 }
            return altered
        }
        try send(packets.dropFirst(50))
        try bench.run(200)
        #expect(viewer.delivered.count == 300 && Set(viewer.deliveredBytes) == Set(packets))
        #expect(try parent(of: viewer) !== liar && viewer.count(.forged) >= 3)
        #expect(
            viewer.takeNotices().contains {
                $0.contains("\(liar.address)") && $0.contains("left and reported")
            })
    }

    @Test func `a parent's forged BYE ends nothing, and the source's end does`() throws {
        let (viewer, packets) = (add(.viewer), packets(700))
        try send(packets.prefix(50))
        let liar = try parent(of: viewer)
        let bye = ControlDatagram(ssrc: 2, highest: Int64(Self.first + 49), count: 50, isBye: true)
        viewer.receive(bye.bytes, on: .tree, from: liar.address)
        try send(packets.dropFirst(50))
        #expect(try !viewer.hasEnded && viewer.count(.forged) == 1 && parent(of: viewer) !== liar)
        try send((700..<703).map { stream.end(Self.first + $0) })
        source.node.tree?.end()
        try bench.run(20)
        #expect(viewer.hasEnded && viewer.numbers.sorted() == Array(Self.first..<Self.first + 703))
    }

    @Test func `a parent cannot start a viewer far in the past`() throws {
        try send(packets(50))
        let viewer = add(.viewer)
        let old = stream.packets(10..<11)[0]
        for relay in bench.hosts { relay.tamper = { isMedia($0) ? old : $0 } }
        try bench.run(100)
        #expect(viewer.delivered.isEmpty && viewer.count(.replayed) > 0)
    }

    @Test func `a relay without the secret starts a viewer at the table before the last keyframe`() throws {
        func payload(_ number: Int) -> [UInt8] {
            let heads: [Int: [UInt8]] = [
                0: [0x47, 0x40, 0, 0x10], 2: [0x47, 0x41, 0, 0x30, 1, 0x40, 0, 0, 1, 0xE0],
            ]
            let head = heads[number % 50] ?? []
            return head + transportPacket(number).dropFirst(head.count)
        }
        let packets = stream.packets(Self.first..<Self.first + 140, payload: payload)
        for packet in packets.prefix(130) {
            try send([packet])
            try bench.run(18)
        }
        let viewer = add(.viewer)
        try bench.run(50)
        try send(packets.dropFirst(130))
        try bench.run(300)
        #expect(try parent(of: viewer) !== source)
        #expect(viewer.numbers.sorted() == Array(Self.first + 100..<Self.first + 140))
    }

    @Test func `of 100,000 altered packets none is delivered or forwarded`() throws {
        let (viewer, packets) = (add(.viewer), packets(52))
        try send(packets.prefix(50))
        let relay = try parent(of: viewer)
        relay.outbox.datagrams = []
        var random = PRNG(seed: 5)
        let bitCount = 8 * packets[50].count
        for index in 0..<100_000 {
            // Packet 50 is linked from one that has come, and 51 is not.
            var altered = packets[50 + index % 2]
            // First each bit in turn, slowly enough for every signature to be checked. Bit 88 marks a retransmission.
            if index < bitCount { relay.context.now = relay.context.now + .milliseconds(20) }
            let bit = index < bitCount ? index : Int(random.below(UInt64(bitCount)))
            altered[bit / 8] ^= bit == 88 ? 2 : 1 << UInt8(bit % 8)
            if index >= bitCount, index % 5 == 0 { altered.removeLast(1 + Int(random.below(200))) }
            relay.receive(altered, on: .tree, from: source.address)
        }
        #expect(relay.delivered.count == 50 && !relay.outbox.datagrams.contains { $0.bytes.count > 90 })
        let dropped =
            relay.count(.forged) + relay.count(.unsigned) + relay.count(.replayed) + relay.count(.malformed)
        #expect(dropped >= 99_900 && relay.count(.signatureChecks) > 2_300, "\(dropped)")
        for packet in packets.suffix(2) { relay.receive(packet, on: .tree, from: source.address) }
        #expect(
            relay.deliveredBytes == packets
                && relay.outbox.datagrams.suffix(2).map(\.bytes) == packets.suffix(2))
    }
}
