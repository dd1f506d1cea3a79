import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct RunCountersTests {
    @Test func `the stream's bytes go on rising when its senders change`() {
        var counters = RunCounters()
        let samples: [[Int: Int]] = [[1: 100], [1: 150, 2: 10], [2: 40], [3: 5], [3: 25]]
        let totals = samples.map { sample in
            let stages = sample.sorted(by: <).map { id, byteCount in
                var report = StageReport(
                    name: "udp-send", branch: [id], counters: Counters(), id: id, traits: .sendsDatagrams)
                report.counters[.bytesOut] = byteCount
                return report
            }
            return counters.totals(of: stages).byteCount
        }
        #expect(totals == [100, 150, 180, 185, 205])
    }
}
