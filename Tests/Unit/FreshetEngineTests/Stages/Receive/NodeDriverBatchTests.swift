import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

/// Takes every packet, and counts it.
private struct Sink: Stage, ~Copyable {
    init() {}
    init(arguments: StageArguments) throws(StageError) {}

    static var descriptor: StageDescriptor {
        StageDescriptor(name: "test-sink", summary: "counts", takes: .rtp, gives: .none, example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while input.popFirst() != nil { context.counters.add(.packetsIn) }
    }
}

extension PipelineSegment {
    fileprivate var passedCount: Int { steps[1].stage.context.counters[.packetsIn] }
}

/// Reading at intervals, and sharing a loop.
extension NodeDriverTests {
    /// A receiver whose pipeline is in no hurry. Its clock stands, and it has just read.
    private func gatherer(repair: String, batch: String) throws -> (bench: StreamBench, port: UInt16) {
        let (bench, port) = try loopback([("repair", repair), ("batch", batch), ("buffer", "212992")])
        bench.gathers(for: .seconds(4))
        bench.hold()
        bench.skip(.milliseconds(1))
        try bench.turn()
        return (bench, port)
    }

    @Test(arguments: ["off", "on"])
    func `read at intervals, media waits in the socket between them`(repair: String) throws {
        let (bench, port) = try gatherer(repair: repair, batch: "1ms")
        let hand = try Hand("127.0.0.1", port)
        for round in 0..<10 {
            #expect(bench.nextDeadline == bench.now + .milliseconds(1))
            for number in 0..<2 { hand.send(rtp(2 * round + number)) }
            try bench.turn()
            #expect(bench.seen.count == 2 * round)
            bench.skip(.milliseconds(1))
            try bench.turn()
        }
        #expect(bench.seen.map(\.sequence) == Array(0..<20))
    }

    @Test func `media that a small buffer may not hold for the interval is read when it comes`() throws {
        let (bench, port) = try gatherer(repair: "off", batch: "20ms")
        // More than a turn takes.
        let hand = try Hand("127.0.0.1", port)
        for number in 0..<70 { hand.send(rtp(number)) }
        for _ in 0..<2 { try bench.turn() }
        #expect(bench.seen.map(\.sequence) == Array(0..<70))
    }

    @Test func `with repair the interval is as it was given`() throws {
        let (bench, _) = try gatherer(repair: "on", batch: "100us")
        #expect(bench.nextDeadline == bench.now + .microseconds(100))
    }

    @Test func `packets that wait in the socket are not requested, however many a heartbeat tells of`() throws
    {
        let (bench, port) = try loopback([("repair", "on"), ("batch", "1s")])
        let hand = try Hand("127.0.0.1", port)
        hand.send(rtp(0))
        bench.hold()
        try bench.run(untilSeen: 1)
        // More than the output holds.
        for number in 1..<100 { hand.send(rtp(number)) }
        hand.tell(ControlDatagram(ssrc: 2, highest: 99, count: 100))
        try bench.run {
            bench.skip(.microseconds(100))
            return bench.seen.count == 100
        }
        #expect(bench.count(.requestsOut) == 0)
    }

    /// A loop with a line for each of `count` receivers.
    private func loop(count: Int, gatherInterval: Nanoseconds = .zero) throws -> (Loop, [UInt16]) {
        let pool = PacketPool(slotCount: 1024)
        let ports = (0..<count).map { _ in freePort() }
        let segments = try ports.map { port in
            let arguments = try StageArguments(
                descriptor: UDPReceiveStage.descriptor, texts: [("url", "rtp://127.0.0.1:\(port)")])
            func context() -> StageContext { StageContext(pool: pool, random: PRNG(seed: 1)) }
            let receiver = StageBox(try UDPReceiveStage(arguments: arguments), context: context())
            receiver.context.gatherInterval = gatherInterval
            let stages: [AnyStage] = [receiver, StageBox(Sink(), context: context())]
            let steps = stages.map { SegmentStep($0, at: nil, batchCapacity: 64) }
            return PipelineSegment(steps, hasOwnSource: true, isBranch: false, release: {})
        }
        let loop = try Loop(pool: pool, segments: segments, controlWakeup: Wakeup())
        loop.start()
        return (loop, ports)
    }

    private func turn(_ loop: Loop, until condition: () -> Bool) throws {
        let end = MonotonicClock.now + .seconds(10)
        while !condition() {
            loop.turn(until: end)
            if MonotonicClock.now >= end { throw NotInTime() }
        }
    }

    @Test func `one loop drives many nodes, and a silent one holds up no other`() throws {
        let (loop, ports) = try loop(count: 8)
        for (index, port) in ports.enumerated() {
            let hand = try Hand("127.0.0.1", port)
            for number in 0..<index { hand.send(rtp(number)) }
        }
        try turn(loop) { loop.segments.map { $0.passedCount } == Array(0..<8) }
        loop.requestStop()
        try turn(loop) { loop.isFinished }
        #expect(loop.failure == nil)
    }

    @Test func `packets gather behind the receiver until its output is full, or the stream ends`() throws {
        let (loop, ports) = try loop(count: 1, gatherInterval: .seconds(60))
        let segment = loop.segments[0]
        let hand = try Hand("127.0.0.1", ports[0])
        var next = 0
        func send(_ count: Int) {
            for _ in 0..<count {
                hand.send(rtp(next))
                next += 1
            }
        }
        send(1)
        try turn(loop) { segment.passedCount == 1 }
        send(10)
        try turn(loop) { segment.steps[0].output.pointee.count == 10 }
        #expect(segment.passedCount == 1)
        send(54)
        try turn(loop) { segment.passedCount == 65 }
        send(3)
        hand.tell(ControlDatagram(ssrc: 2, highest: Int64(next - 1), count: UInt64(next), isBye: true))
        try turn(loop) { segment.passedCount == 68 }
    }
}
