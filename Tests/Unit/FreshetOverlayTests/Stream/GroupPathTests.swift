import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupPathTests {
    private let pool = PacketPool(slotCount: 2048)

    @Test func `a stream too fast to be followed until its source answers is followed again from then on`()
        throws
    {
        var random = PRNG(seed: 1)
        var member = GroupPath(
            GroupPath.Configuration(control: NodeBench.groupControl), media: NodeBench.group,
            StreamNode.Configuration(), random: &random)
        member.restart(ssrc: 2)
        for sequence in 0..<1500 { try note(sequence, by: &member) }
        let report = ControlDatagram(ssrc: 2, highest: 1499, count: 1500, retransmits: true).bytes
        member.read(report.span.bytes, from: NodeBench.source, isSource: true, now: .zero)
        let isActive = member.isActive
        let missed = (0..<1500 as Range<UInt16>).filter { member.fillsGap($0, now: .zero) }
        #expect(isActive && missed.isEmpty)
        for sequence in [1500, 1502] { try note(sequence, by: &member) }
        let isMissing = member.fillsGap(1501, now: .zero)
        #expect(isMissing)
    }

    private func isRequest(_ bytes: [UInt8]) -> Bool {
        let span = bytes.span.bytes
        guard var parts = CompoundPacket(parsing: span) else { return false }
        while let part = parts.next() { if RetransmissionRequest(part) != nil { return true } }
        return false
    }

    /// How many periods of 10 ms pass until a member alone in its group asks the source for packet `lost`.
    private func periodsUntilRequest(lost: Int, seed: UInt32) throws -> Int? {
        let bench = DirectBench(seed: seed)
        let source = bench.add(ssrc: 2)
        for period in 0..<lost + 25 {
            source.isCut = period == lost
            try bench.run(1)
            if period < 2 { bench.report(source) }
            let sent = bench.host.outbox.datagrams
            bench.host.outbox.datagrams = []
            for datagram in sent {
                if datagram.port == .member(0), isRequest(datagram.bytes) {
                    return period - lost
                }
                // Multicast loops back.
                bench.host.receive(datagram.bytes, on: .control(0), from: bench.host.address)
            }
        }
        return nil
    }

    @Test(arguments: [0, 1, 60])
    func `a packet lost in a stream's first second is requested in time, the very first too`(lost: Int) throws
    {
        let waits = try (1...4).map { try periodsUntilRequest(lost: lost, seed: $0) ?? .max }
        #expect(waits.allSatisfy { $0 <= 14 }, "\(waits)")
    }

    private func note(_ sequence: Int, by member: inout GroupPath) throws {
        guard var packet = pool.allocate() else { throw NotInTime() }
        packet.append(rtp(sequence).span.bytes)
        packet.info.flags = .hasSequence
        packet.info.ssrc = 2
        packet.info.extendedSequence = Int64(sequence)
        member.note(packet, now: .zero)
    }
}
