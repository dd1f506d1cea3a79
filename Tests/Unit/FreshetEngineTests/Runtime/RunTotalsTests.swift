import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct RunTotalsTests {
    @Test func `a paced file counts what was served, not what was read ahead, and runs add up`() {
        let stages = [("demux", 9000), ("pace", 0), ("channel-serve", 100)].map { name, byteCount in
            var counters = Counters()
            counters[name == "demux" ? .bytesOut : .bytesIn] = byteCount
            return StageReport(
                name: name, branch: [], counters: counters,
                traits: StageRegistry()[name]?.descriptor.traits ?? [])
        }
        #expect(RunTotals(stages).byteCount == 100)
        #expect(RunTotals(stages).adding(RunTotals(stages)).byteCount == 200)
        #expect(RunTotals(stages).adding(RunTotals(stages)).inputByteCount == 18_000)
    }
}
