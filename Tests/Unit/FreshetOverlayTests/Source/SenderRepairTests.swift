import FreshetCore
import FreshetWire
import TestPackets
import Testing

@testable import FreshetOverlay

@Suite struct SenderRepairTests {
    private let viewer = SenderDestination(SenderBench.host(1))
    private let control = SenderBench.host(1, port: 5005)

    @Test func `a packet can be retransmitted from the moment it is sent until the history ends`() throws {
        let bench = SenderBench([viewer])
        try bench.give(0..<3)
        try bench.receive(SenderBench.nack(2), from: control)
        try bench.run(milliseconds: 1500)
        try bench.receive(SenderBench.nack(1), from: control)
        #expect(bench.extras.map(\.bytes) == [rtp(2, ssrc: 3)] && bench.count(.requestsIn) == 2)
    }

    @Test(arguments: [(2, 20...30), (4, 1...3)] as [(UInt8, ClosedRange<Int>)])
    func `adaptive FEC follows the loss reports about this stream only`(
        ssrc: UInt8, expected: ClosedRange<Int>
    ) throws {
        let plan = try FECPlan("adaptive")
        let bench = SenderBench([viewer]) { $0.fec = plan }
        // A receiver report of 25 % loss (RFC 3550 §6.4.2).
        let report: [UInt8] =
            [0x81, 201, 0, 7, 0, 0, 0, 9, 0, 0, 0, ssrc, 64] + Array(repeating: 0, count: 19)
        try bench.give(0..<1)
        try bench.receive(report, from: control)
        try bench.run(milliseconds: 20)
        try bench.give(1..<101)
        #expect(expected.contains(bench.count(.parityOut)))
    }
}
