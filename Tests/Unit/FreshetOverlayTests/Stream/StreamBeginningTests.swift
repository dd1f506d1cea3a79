import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct StreamBeginningTests {
    /// The heartbeats of this bench state no age, as those of release 0.5.0 do not.
    @Test(arguments: [(300, 20), (0, 0)])
    func `only a receiver that was waiting counts the beginning as lost`(waited: Int, lostCount: Int) throws {
        let bench = DirectBench()
        try bench.run(waited)
        let source = bench.add(ssrc: 2)
        source.skip(20)
        for _ in 0..<3 {
            try bench.run(46)
            bench.report(source)
        }
        #expect(bench.count(.lost) == lostCount && bench.delivered.count == 138)
    }
}
