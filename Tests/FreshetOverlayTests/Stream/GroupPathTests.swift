import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupPathTests {
    private let pool = PacketPool(slotCount: 2048)

    @Test func `a stream too fast to be followed until its source answers is followed anew from then on`()
        throws
    {
        var random = PRNG(seed: 1)
        var member = GroupPath(
            GroupPath.Configuration(control: NodeBench.groupControl), media: NodeBench.group,
            StreamNode.Configuration(), random: &random)
        member.restart(ssrc: 2)
        for sequence in 0..<1500 { try note(sequence, by: &member) }
        let report = ControlDatagram(ssrc: 2, highest: 1499, count: 1500, answersRequests: true).bytes
        member.read(report.span.bytes, from: NodeBench.source, isSource: true, now: .zero)
        let isActive = member.isActive
        let missed = (0..<1500 as Range<UInt16>).filter { member.fillsGap($0, now: .zero) }
        #expect(isActive && missed.isEmpty)
        for sequence in [1500, 1502] { try note(sequence, by: &member) }
        let isMissing = member.fillsGap(1501, now: .zero)
        #expect(isMissing)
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
