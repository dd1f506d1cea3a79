import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

@Suite struct SourceAdmissionTests {
    private let bare: ([UInt8]) -> [UInt8] = { Array($0[12...]) }

    @Test(arguments: [0, 5, 300], [false, true])
    func `stray packets are dropped, and the source after them loses nothing`(pause: Int, isRaw: Bool) throws
    {
        let bench = DirectBench()
        let stray = bench.add(ssrc: 8)
        if isRaw { stray.encode = bare }
        try bench.run(5)
        stray.isOn = false
        try bench.run(pause)
        let source = bench.add(ssrc: 2)
        source.encode = stray.encode
        try bench.run(40)
        #expect(bench.delivered.count == 40 && bench.delivered.allSatisfy { $0.epoch == 0 })
        #expect(bench.count(.foreign) == 5 && bench.count(.sourceChanges) == 1)
        #expect(bench.events.contains(.notice("dropped 5 stray packets from \(stray.address)")))
    }

    @Test func `a sender's own report ends its probation, and another's does not`() throws {
        let bench = DirectBench()
        let source = bench.add(ssrc: 2)
        try bench.run(1)
        bench.report(DirectBench.Sender(port: 9, ssrc: 8))
        #expect(bench.delivered.isEmpty)
        bench.report(source)
        #expect(bench.delivered.count == 1)
    }

    @Test func `a stream too short for probation is delivered at the end`() throws {
        let bench = DirectBench()
        let source = bench.add(ssrc: 2)
        try bench.run(3)
        source.isOn = false
        try bench.run(110)
        #expect(bench.delivered.isEmpty)
        bench.host.node.endProbation(context: &bench.host.context)
        try bench.run(1)
        #expect(bench.delivered.count == 3)
    }

    @Test func `a slow sender passes probation after six packets`() throws {
        let bench = DirectBench()
        let source = bench.add(ssrc: 2)
        for _ in 0..<6 {
            try bench.run(1)
            bench.outage(of: source, 30)
        }
        #expect(bench.delivered.count == 6)
    }

    @Test func `stray packets that pass as a slow sender give way to the source at once`() throws {
        let bench = DirectBench()
        let stray = bench.add(ssrc: 8)
        for _ in 0..<8 {
            try bench.run(1)
            bench.outage(of: stray, 30)
        }
        stray.isOn = false
        bench.add(ssrc: 2)
        try bench.run(20)
        #expect(bench.sources == [8, 2] && bench.delivered.count == 28)
    }

    @Test func `a RIST source that restarts without BYE is answered before it sends`() throws {
        var path = DirectPath.Configuration(address: NodeBench.source)
        path.isRIST = true
        let bench = DirectBench { $0.paths = [path] }
        let crashed = bench.add(ssrc: 2)
        try bench.run(30)
        bench.outage(of: crashed, 50)
        let restarted = DirectBench.Sender(port: 9, ssrc: 4)
        bench.report(restarted)
        #expect(bench.host.outbox.datagrams.contains { $0.to == restarted.address })
    }

    @Test func `a new SSRC from the same socket loses nothing`() throws {
        let bench = DirectBench()
        let source = bench.add(ssrc: 2)
        try bench.run(50)
        source.ssrc = 4
        try bench.run(50)
        #expect(bench.delivered.map(\.extendedSequence) == Array(0..<100) && bench.sources == [2, 4])
    }

    @Test(arguments: [false, true])
    func `RTP and raw transport stream are told apart whatever the scheme, also from one socket`(isRTP: Bool)
        throws
    {
        let bench = DirectBench { $0.isRTP = isRTP }
        let source = bench.add(ssrc: 2)
        for encode in [bare, { $0 }, bare] {
            source.encode = encode
            try bench.run(30)
            bench.outage(of: source, 30)
        }
        let wanted = [false, true, false].flatMap { Array(repeating: $0, count: 30) }
        #expect(bench.delivered.map { $0.flags.contains(.hasSequence) } == wanted)
    }

    @Test func `junk is never followed`() throws {
        let bench = DirectBench()
        bench.add(ssrc: 2).encode = { $0 + [0] }
        try bench.run(30)
        #expect(bench.delivered.isEmpty && bench.count(.malformed) == 30)
    }

    @Test func `a raw stream's missing packets are counted as continuity errors`() throws {
        let bench = DirectBench()
        let source = bench.add(ssrc: 2)
        source.encode = { [0x47, 1, 0, 0x10 | $0[3] & 15] + $0[16...] }
        try bench.run(30)
        bench.outage(of: source, 2)
        try bench.run(30)
        #expect(bench.count(.continuityErrors) == 1)
    }
}
