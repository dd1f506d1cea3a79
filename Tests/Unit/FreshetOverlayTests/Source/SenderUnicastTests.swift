import FreshetCore
import FreshetWire
import TestPackets
import Testing

@testable import FreshetOverlay

@Suite struct SenderUnicastTests {
    private let bench = SenderBench([
        SenderDestination(SenderBench.host(1), scheme: .udp), SenderDestination(SenderBench.host(2)),
        SenderDestination(SenderBench.host(3), channel: 1),
    ])

    @Test func `a retransmission goes to the media port, and an echo to the port that requested it`() throws {
        // VSF TR-06-1 §5.2.6.
        let echo: [UInt8] =
            [0x82, 204, 0, 5, 0, 0, 0, 2] + Array("RIST".utf8) + Array(repeating: 0, count: 12)
        let mapped = SenderBench.host(3, port: 40_000)
        try bench.give(0..<3)
        try bench.receive(SenderBench.nack(1) + echo, from: mapped, channel: 1)
        #expect(
            bench.extras.map(\.address) == [SenderBench.host(3)]
                && bench.extras.first?.bytes == rtp(1, ssrc: 3))
        #expect(bench.sent.contains { $0.address == mapped && $0.socket == .control })
        #expect([.requestsIn, .repairsOut, .repairBytesOut].map(bench.count) == [1, 1, 200])
    }

    @Test func `NACKs of a raw destination, of another channel and of a stranger are only counted`() throws {
        try bench.give(0..<3)
        for host: UInt32 in [1, 3, 4] {
            try bench.receive(SenderBench.nack(1), from: SenderBench.host(host, port: 5005))
        }
        try bench.receive([1, 2, 3], from: SenderBench.host(2, port: 5005))
        bench.isEnding = true
        try bench.run(milliseconds: 100)
        #expect(bench.extras.isEmpty && bench.count(.foreign) == 4 && bench.doneMilliseconds == 30)
    }
}
