import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

@Suite struct SequenceContinuityTests {
    private let bench = DirectBench()

    /// The numbers between the packets delivered, and what the node has counted itself.
    private var lostCount: Int {
        let numbers = bench.delivered.map(\.extendedSequence)
        return Int(numbers[numbers.count - 1] - numbers[0]) + 1 - numbers.count + bench.count(.lost)
    }

    /// Back with timestamps that go on, or that restart too; and far ahead.
    @Test(
        arguments: [(0, nil), (65, nil), (0, 0), (30, 3_000_000_000), (20_000, nil), (50_000, 77)]
            as [(Int, UInt32?)])
    func `a new numbering is a new epoch, and loses nothing`(sequence: Int, timestamp: UInt32?) throws {
        let source = bench.add(ssrc: 2)
        try bench.run(70)
        source.sequence = sequence
        source.timestamp = timestamp ?? source.timestamp
        try bench.run(30)
        #expect(
            bench.delivered.map(\.epoch) == Array(repeating: 0, count: 70) + Array(repeating: 1, count: 30))
        #expect(bench.delivered[70].flags.contains(.isDiscontinuity) && bench.count(.lost) == 0)
    }

    @Test(arguments: [false, true])
    func `the same SSRC from another port is the same epoch only if the stream runs on`(isRestart: Bool)
        throws
    {
        let source = bench.add(ssrc: 2)
        try bench.run(70)
        bench.outage(of: source, 100)
        source.address.port = 5
        if isRestart { source.timestamp = 3_000_000_000 }
        try bench.run(30)
        #expect(bench.delivered.count == 100 && bench.delivered.last?.epoch == (isRestart ? 1 : 0))
    }

    @Test func `originals that their retransmissions have overtaken begin nothing`() throws {
        let source = bench.add(ssrc: 2)
        try bench.run(100)
        source.ssrc = 3
        try bench.run(20)
        source.ssrc = 2
        source.skip(-20)
        try bench.run(40)
        #expect(bench.sources == [2])
        #expect(Set(bench.delivered.map(\.extendedSequence)).count == 140)
    }

    @Test func `duplicates, late packets and one wrong number begin nothing`() throws {
        let source = bench.add(ssrc: 2)
        try bench.run(100)
        source.skip(50)
        try bench.run(10)
        for (step, count) in [(-150, 40), (-60, 50), (30_000, 1)] {
            source.skip(step)
            try bench.run(count)
            source.skip(-step - count)
        }
        try bench.run(10)
        #expect(bench.delivered.map(\.extendedSequence).sorted() == Array(0..<170) && bench.sources == [2])
    }

    /// The longest lasts 28 hours, in which the timestamps wrap twice.
    @Test(arguments: [500, 40_000, 65_530, 70_000, 10_000_000])
    func `an outage of any length is counted, without RTCP`(count: Int) throws {
        let source = bench.add(ssrc: 2)
        try bench.run(100)
        bench.outage(of: source, count)
        try bench.run(10)
        #expect(lostCount == count && bench.sources == [2])
    }

    @Test func `a heartbeat corrects the count when the rate has changed during the outage`() throws {
        let source = bench.add(ssrc: 2)
        try bench.run(100)
        bench.report(source)
        bench.outage(of: source, 50_000)
        source.sequence += 100_000
        try bench.run(10)
        bench.report(source)
        try bench.run(1)
        #expect(lostCount == 150_000 && bench.delivered.last?.sourceSequence == 150_110)
    }

    @Test func `a stream that ends during an outage has its tail counted`() throws {
        let source = bench.add(ssrc: 2)
        try bench.run(100)
        bench.report(source)
        bench.outage(of: source, 100_000)
        bench.report(source, isBye: true)
        try bench.run(50)
        #expect(bench.hasEnded && bench.count(.lost) == 100_000)
    }

    @Test func `a source that pauses has lost nothing`() throws {
        let source = bench.add(ssrc: 2)
        try bench.run(100)
        bench.outage(of: source, 100_000)
        source.sequence = 100
        try bench.run(10)
        #expect(lostCount == 0 && bench.sources == [2])
    }
}
