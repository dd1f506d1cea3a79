import FreshetCore
import FreshetWire
import TestPackets
import Testing

@testable import FreshetOverlay

@Suite struct SenderGroupTests {
    private let group = SenderDestination(SenderBench.group)

    @Test func `the NACKs of many members cause one retransmission, in their group only`() throws {
        let other = SenderDestination(PeerAddress(v4: 0xEF4D_0102, port: 5004), channel: 1)
        let bench = SenderBench([group, other])
        try bench.give(0..<3)
        for host: UInt32 in 1...5 {
            try bench.receive(SenderBench.nack(1), from: SenderBench.host(host), channel: 1)
        }
        #expect(
            bench.extras.map(\.address) == [other.address] && bench.extras.first?.bytes == rtp(1, ssrc: 3))
        #expect(bench.count(.requestsIn) == 5)
    }

    @Test func `the sender does not stay for its own reports that loop back`() throws {
        let bench = SenderBench([group])
        try bench.give(0..<3)
        try bench.receive(try #require(bench.reports.first).bytes, from: SenderBench.host(1))
        bench.isEnding = true
        try bench.run(milliseconds: 100)
        #expect(bench.doneMilliseconds == 30)
    }

    @Test(arguments: [0, 2] as [UInt32])
    func `a source that restarts under its SSRC is another stream`(ssrc: UInt32) throws {
        let bench = SenderBench([])
        defer { withExtendedLifetime(bench) {} }
        var source = SenderGroup(group, index: 0, SenderBench.repair.group, random: &bench.context.random)
        #expect(source.nextDeadline == nil)
        var firsts: [Int] = []
        for (sequence, epoch) in [(900, 0), (901, 0), (5, 1), (6, 1)] as [(Int, UInt32)] {
            let packet = try bench.packet(sequence)
            (packet.info.ssrc, packet.info.epoch) = (ssrc, epoch)
            if source.note(packet, now: .zero) { firsts.append(sequence) }
        }
        #expect(firsts == [900, 5])
    }
}
