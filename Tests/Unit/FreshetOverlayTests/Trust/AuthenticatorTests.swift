import FreshetCoding
import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

/// A member of a group that has `signer=`.
@Suite struct AuthenticatorTests {
    private static let stranger = PeerAddress(v4: 0xC000_0263, port: 4000)
    private let bench = NodeBench()
    private let stream: SignedStream
    private let member: NodeBench.Host

    init() throws {
        let stream = try SignedStream()
        self.stream = stream
        member = bench.add(groupCount: 1) {
            $0.authentication = stream.authentication
            $0.decodesFEC = true
        }
    }

    private func send(_ packets: some Sequence<[UInt8]>, from sender: PeerAddress = NodeBench.source) throws {
        for packet in packets {
            member.receive(packet, on: .media(0), from: sender)
            try bench.run(1)
        }
    }

    private func report(_ highest: Int, isBye: Bool = false) {
        let datagram = ControlDatagram(
            ssrc: 2, highest: Int64(highest), count: UInt64(highest + 1), retransmits: true,
            isBye: isBye)
        member.receive(datagram.bytes, on: .control(0))
    }

    @Test func `a run costs one signature check, a loss one more, and the numbers are the source's`() throws {
        var packets = stream.packets(200_000..<200_064)
        let lost = packets.remove(at: 10)
        try send(packets + [lost, lost])
        #expect(member.numbers.sorted() == Array(200_000..<200_064))
        #expect(member.count(.signatureChecks) == 3 && member.count(.duplicates) == 1)
    }

    @Test func `a stranger who sends first does not become the source`() throws {
        try send((0..<5).map { rtp($0, ssrc: 8) }, from: Self.stranger)
        try send(try SignedStream(seed: 2).packets(5..<10, ssrc: 8), from: Self.stranger)
        try send(stream.packets(10..<15, ssrc: 8, age: 301), from: Self.stranger)
        try send(stream.packets(0..<20))
        #expect(member.numbers == Array(0..<20) && member.count(.sourceChanges) == 1)
        #expect([member.count(.unsigned), member.count(.forged), member.count(.replayed)] == [5, 5, 5])
        let notices = member.takeNotices()
        #expect(notices.count == 3 && notices.last?.contains("301 s ago") == true, "\(notices)")
    }

    @Test func `replayed packets are dropped, whoever sends them and however long the source has paused`()
        throws
    {
        let packets = stream.packets(70_000..<70_020, age: 5)
        try send(packets)
        try bench.run(300)
        try send(packets.prefix(3), from: Self.stranger)
        try bench.run(2_200)
        try send(packets.prefix(3))
        // The same low 16 bits as the next packet; an earlier run; and an earlier run with this SSRC.
        try send(stream.packets(4_484..<4_485, age: 5))
        try send(stream.packets(0..<1, ssrc: 8, age: 6) + stream.packets(70_020..<70_021, age: 6))
        #expect(member.count(.replayed) == 9 && member.count(.sourceChanges) == 1)
        try send(stream.packets(70_020..<70_022))
        #expect(member.numbers == Array(70_000..<70_022))
    }

    @Test(arguments: [2, 8] as [UInt32])
    func `a source that restarts is followed, and its former run is then a replay`(ssrc: UInt32) throws {
        let former = stream.packets(100..<110, age: 9)
        try send(former.prefix(8))
        try bench.run(2_100)
        try send(stream.packets(50..<55, ssrc: ssrc))
        try bench.run(2_100)
        try send(former)
        #expect(member.numbers == Array(100..<108) + Array(50..<55) && member.count(.replayed) == 10)
    }

    @Test
    func `a standby whose clock has fallen behind takes over, and the first source is not played again`()
        throws
    {
        let (first, second) = (
            stream.packets(0..<40, age: 9) + stream.packets(40..<80, age: 5),
            stream.packets(1_000..<1_400, ssrc: 8, age: 7)
        )
        for (index, packet) in second.enumerated() {
            if index < first.count { member.receive(first[index], on: .media(0)) }
            if index > 20 { member.receive(packet, on: .media(0), from: Self.stranger) }
            try bench.run(5)
        }
        #expect(member.numbers.last == 1_399 && member.count(.replayed) == 0)
        try bench.run(2_100)
        try send(first)
        #expect(member.numbers.last == 1_399 && member.count(.replayed) == 80)
    }

    @Test func `a forged BYE is counted and ends nothing, and a BYE behind the signed end does`() throws {
        try send(stream.packets(0..<10))
        report(9, isBye: true)
        try bench.run(1_500)
        #expect(!member.hasEnded && member.count(.forged) == 1)
        // The source's own BYE may overtake its end packet.
        report(10, isBye: true)
        try send([stream.end(10)])
        report(10, isBye: true)
        try bench.run(1)
        #expect(member.hasEnded)
        try bench.run(1_500)
        #expect(member.count(.forged) == 1)
    }

    @Test func `the signed end is enough when every BYE is lost`() throws {
        try send(stream.packets(0..<10) + [stream.end(10)])
        #expect(!member.hasEnded)
        try bench.run(500)
        #expect(member.hasEnded)
    }

    @Test func `a forged retransmission leaves the gap open for the real one`() throws {
        var packets = stream.packets(0..<10)
        var lost = packets.remove(at: 5)
        try send(packets.prefix(2))
        report(1)
        try send(packets.dropFirst(2))
        lost[11] |= 1
        var forged = lost
        forged[200] ^= 1
        try send([forged, lost], from: Self.stranger)
        #expect(member.count(.forged) == 1 && member.deliveredBytes.last == stream.packets(0..<10)[5])
    }

    @Test(arguments: [false, true])
    func `what FEC recovers is checked`(isForged: Bool) throws {
        let packets = stream.packets(0..<8)
        var generator = ParityGenerator(
            columns: 4, rows: 4, hasRows: true, packetByteCount: 1472, sequence: 0)
        for (number, bytes) in packets.prefix(4).enumerated() {
            guard var packet = member.context.allocate() else { break }
            packet.append(bytes.span.bytes)
            (packet.info.flags, packet.info.extendedSequence) = (.hasSequence, Int64(number))
            generator.add(packet)
        }
        var parity = [UInt8](repeating: 0, count: 1500)
        let count = parity.withUnsafeMutableBytes { buffer in
            var span = MutableRawSpan(_unsafeBytes: buffer)
            return generator.next(into: &span)?.byteCount ?? 0
        }
        if isForged { parity[200] ^= 1 }
        try send(packets[0..<2] + packets[3..<7])
        member.receive(Array(parity.prefix(count)), on: .fec(0))
        try bench.run(1)
        try send([packets[7]])
        #expect(member.deliveredBytes.contains(packets[2]) != isForged)
        #expect(member.delivered.count == (isForged ? 7 : 8) && member.count(.forged) == (isForged ? 1 : 0))
    }

    @Test(arguments: [(1, 60), (200, 600)])
    func `a flood costs a bounded number of checks, and the stream goes on`(senderCount: Int, limit: Int)
        throws
    {
        let packets = stream.packets(0..<1_000)
        let forged = try SignedStream(seed: 2).packets(5_000..<5_001)[0]
        for (number, packet) in packets.enumerated() {
            for index in 0..<2 {
                let port = UInt16(1 + (2 * number + index) % senderCount)
                member.receive(forged, on: .media(0), from: PeerAddress(v4: 0xC000_0263, port: port))
            }
            try send([packet])
        }
        #expect(member.deliveredBytes == packets && member.count(.forged) == 2_000)
        #expect(member.count(.signatureChecks) <= limit + 32)
    }

    @Test func `a source whose clock was ahead is followed when it restarts with the right time`() throws {
        let former = stream.packets(0..<10, age: -3600)
        try send(former)
        try bench.run(2_100)
        try send(stream.packets(50..<60, ssrc: 8) + former, from: Self.stranger)
        #expect(member.numbers == Array(0..<10) + Array(50..<60) && member.count(.replayed) == 10)
    }

    @Test func `a clock that is set back is named, and the stream returns when it has caught up`() throws {
        try send(stream.packets(0..<10))
        try bench.run(2_100)
        try send(stream.packets(50..<55, ssrc: 8, age: 120), from: Self.stranger)
        #expect(member.takeNotices().contains { $0.contains("clock was set back by 120 s") })
        try send(stream.packets(55..<60, ssrc: 8), from: Self.stranger)
        #expect(member.numbers == Array(0..<10) + Array(55..<60))
    }
}
