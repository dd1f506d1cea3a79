import FreshetCore
import FreshetWire
import TestPackets
import Testing

@testable import FreshetOverlay

@Suite struct SenderNodeTests {
    @Test(
        arguments: [(Delivery.stored, true, 400), (.realTime, true, 0), (.stored, false, 0)]
            as [(Delivery, Bool, Int64)])
    func `only a file waits for routers, which meanwhile get reports`(
        delivery: Delivery, passesRouters: Bool, delay: Int64
    ) throws {
        var group = SenderDestination(SenderBench.group)
        group.passesRouters = passesRouters
        let bench = SenderBench([group])
        try bench.give(0..<1) {
            $0.flags.insert(.hasMediaTime)
            $0.flags.delivery = delivery
        }
        try bench.run(milliseconds: 500)
        #expect(bench.media.map(\.milliseconds) == [delay])
        #expect(bench.reports.count { $0.milliseconds < delay } == delay / 20)
    }

    private let viewer = SenderDestination(SenderBench.host(1))
    private let rist = SenderDestination(SenderBench.host(2), scheme: .rist)
    private let viewerControl = SenderBench.host(1, port: 5005)

    @Test func `reports begin with the first packet, eight of them closely, on the next port`() throws {
        let bench = SenderBench([viewer, SenderDestination(SenderBench.host(3, port: .max))])
        try bench.run(milliseconds: 100)
        try bench.give(0..<3)
        try bench.run(milliseconds: 1200)
        #expect(bench.reports.map(\.milliseconds) == [100, 120, 140, 160, 180, 200, 220, 240, 740, 1240])
        #expect(bench.sent.allSatisfy { $0.address == viewerControl && $0.socket == .control })
        #expect(bench.count(.packetsOut) == 3 && bench.count(.bytesOut) == 3 * 188)
    }

    @Test func `without a history nobody is waited for, and no retransmission is offered`() throws {
        let bench = SenderBench([viewer, rist]) { ($0.repair, $0.reportInterval) = (nil, .milliseconds(100)) }
        try bench.give(0..<3)
        try bench.receive(SenderBench.nack(1), from: viewerControl)
        try bench.run(milliseconds: 100)
        #expect(bench.media.count == 3 && bench.extras.isEmpty)
        #expect(bench.reports.map(\.milliseconds) == [0, 0, 100, 100])
        #expect(bench.reports.allSatisfy { Told($0.bytes)?.heartbeat.flags == [] })
    }

    @Test func `without RTCP only media is sent, and failures are still checked`() throws {
        let bench = SenderBench([viewer]) { $0.destinations[0].hasControl = false }
        try bench.give(0..<3)
        try bench.run(milliseconds: 1000)
        bench.isEnding = true
        try bench.run(milliseconds: 100)
        #expect(bench.sent.isEmpty && bench.failureCheckCount == 3 && bench.doneMilliseconds == 1000)
    }

    @Test func `a packet waits for its departure, and is dropped if the user stops first`() throws {
        let bench = SenderBench([viewer])
        let start = bench.context.now
        try bench.give(0..<4) {
            $0.flags.insert(.hasDeparture)
            $0.departure = start + .milliseconds(7 * $0.extendedSequence)
        }
        try bench.run(milliseconds: 15)
        bench.context.isStopping = true
        try bench.run(milliseconds: 15)
        #expect(bench.media.map(\.milliseconds) == [0, 7, 14] && bench.input.count == 0)
    }

    @Test(arguments: [false, true])
    func `a full queue holds back the input and the BYE`(isRIST: Bool) throws {
        let bench = SenderBench([isRIST ? rist : viewer])
        bench.freeCount = 2
        try bench.give(0..<5)
        try bench.run(milliseconds: 1100)
        #expect(bench.input.count == 3 && bench.count(.packetsOut) == 2)
        (bench.freeCount, bench.isEnding) = (3, true)
        try bench.run(milliseconds: 100)
        bench.freeCount = 1
        try bench.run(milliseconds: 100)
        #expect(bench.media.map(\.sequence) == [0, 1, 2, 3, 4])
        #expect(bench.byes.map(\.milliseconds) == [1200, 1215, 1230] && bench.doneMilliseconds == 1230)
    }

    @Test func `media waits for a RIST receiver, which alone gets copies of the first and last packet`()
        throws
    {
        let bench = SenderBench([viewer, rist])
        try bench.give(0..<3) { $0.rtpTimestamp = UInt32($0.extendedSequence) * 1800 }
        try bench.run(milliseconds: 105)
        try bench.receive(ControlDatagram(ssrc: 9).bytes, from: SenderBench.host(2, port: 5005))
        try bench.run(milliseconds: 100)
        // Four more reports come first. Then packets that are 20 ms apart leave four times as fast.
        #expect(bench.media.map(\.milliseconds) == [145, 150, 155] && bench.context.events.count == 0)
        bench.isEnding = true
        try bench.run(milliseconds: 1000)
        #expect(bench.extras.map(\.bytes) == [0, 0, 2, 2, 2].map { rtp($0) })
        #expect(bench.extras.allSatisfy { $0.address == rist.address })
    }

    @Test func `a silent RIST receiver is reported once, and gets the stream after the timeout`() throws {
        let bench = SenderBench([rist]) { $0.destinations[0].hello = .milliseconds(250) }
        try bench.give(0..<1)
        try bench.run(milliseconds: 1000)
        #expect(bench.media.map(\.milliseconds) == [250] && bench.context.events.count == 1)
        #expect(
            String(describing: bench.context.events.popFirst()).contains("192.0.2.2:5004 does not answer"))
    }

    @Test func `FEC goes to the RTP destinations, and the end sends what is still due`() throws {
        let bench = SenderBench([SenderDestination(SenderBench.host(3), scheme: .udp), viewer]) {
            $0.fec = .matrix(columns: 5, rows: 4, hasRows: true)
        }
        bench.isEnding = true
        try bench.give(0..<20)
        try bench.run(milliseconds: 100)
        #expect(bench.extras.count { $0.address == SenderBench.host(1, port: 5006) } == 5)
        #expect(bench.extras.count { $0.address == SenderBench.host(1, port: 5008) } == 4)
        #expect(bench.extras.count == 9 && bench.count(.parityOut) == 9)
    }

    @Test(arguments: [false, true])
    func `after its BYEs the sender stays to retransmit, unless the user stops it`(isStopping: Bool) throws {
        let bench = SenderBench([viewer])
        try bench.give(0..<3)
        try bench.receive(ControlDatagram(ssrc: 9).bytes, from: viewerControl)
        (bench.isEnding, bench.context.isStopping) = (true, isStopping)
        try bench.run(milliseconds: 330)
        try bench.receive(SenderBench.nack(2), from: viewerControl)
        try bench.run(milliseconds: 1000)
        #expect(bench.extras.map(\.bytes) == (isStopping ? [] : [rtp(2, ssrc: 3)]))
        #expect(bench.doneMilliseconds == (isStopping ? 30 : 730))
    }

    @Test func `a sender that sent nothing ends without a BYE`() throws {
        let bench = SenderBench([viewer])
        bench.isEnding = true
        try bench.run(milliseconds: 100)
        #expect(bench.sent.isEmpty && bench.doneMilliseconds == 0)
    }
}
