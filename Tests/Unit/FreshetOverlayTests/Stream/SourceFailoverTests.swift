import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

@Suite struct SourceFailoverTests {
    /// The standby is on a second path, or beside the primary for a node that stays.
    @Test(arguments: [1, 2], [false, true])
    func `the standby takes over within half a second, and the primary again once it is steady`(
        pathCount: Int, sendsBye: Bool
    ) throws {
        let bench = DirectBench(pathCount: pathCount) { $0.stays = pathCount == 1 }
        let primary = bench.add(ssrc: 2)
        try bench.run(30)
        let standby = bench.add(ssrc: 4, path: pathCount - 1)
        try bench.run(250)
        #expect(bench.sources == [2])
        let notices = bench.events.filter { if case .notice = $0 { true } else { false } }
        #expect(notices == [.notice("a second source stands by: \(standby.address)")])
        if sendsBye { bench.report(primary, isBye: true) } else { primary.isOn = false }
        try bench.run(sendsBye ? 10 : 35)
        #expect(bench.sources == [2, 4] && !bench.hasEnded)
        // It restarts with another port and SSRC, fails once more, and then stays.
        let restarted = bench.add(ssrc: 6)
        for (isOn, count) in [(true, 150), (false, 50), (true, 150)] {
            restarted.isOn = isOn
            try bench.run(count)
        }
        #expect(bench.sources == [2, 4])
        try bench.run(400)
        #expect(bench.sources == [2, 4, 6] && bench.count(.lost) == 0)
    }

    @Test func `a short pause of the primary changes nothing`() throws {
        let bench = DirectBench(pathCount: 2)
        let primary = bench.add(ssrc: 2)
        try bench.run(30)
        bench.add(ssrc: 4, path: 1)
        for (isOn, count) in [(true, 50), (false, 25), (true, 50)] {
            primary.isOn = isOn
            try bench.run(count)
        }
        #expect(bench.sources == [2])
    }

    @Test func `on one path, a node that does not stay ends with its source`() throws {
        let bench = DirectBench()
        let first = bench.add(ssrc: 2)
        try bench.run(30)
        bench.add(ssrc: 4)
        try bench.run(50)
        bench.report(first, isBye: true)
        try bench.run(1)
        #expect(bench.hasEnded && bench.sources == [2])
    }

    @Test func `a node that stays takes stream after stream`() throws {
        let bench = DirectBench { $0.stays = true }
        for ssrc: UInt32 in [2, 2, 4] {
            let source = bench.add(ssrc: ssrc)
            try bench.run(20)
            for _ in 0..<3 {
                bench.report(source, isBye: true)
                try bench.run(20)
            }
            #expect(!bench.hasEnded)
        }
        #expect(bench.sources == [2, 2, 4] && bench.delivered.count == 60 && bench.count(.lost) == 0)
    }

    @Test func `duplicates are no progress`() throws {
        let bench = DirectBench(pathCount: 2)
        let source = bench.add(ssrc: 2)
        try bench.run(20)
        source.encode = { _ in rtp(19) }
        let last = bench.host.context.now
        try bench.run(101)
        #expect(bench.host.node.status.lastProgress == last)
    }
}
