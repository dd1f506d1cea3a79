import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct StageTotalsTests {
    private func report(_ branch: [Int], _ counts: [Counter: Int]) -> StageReport {
        var counters = Counters()
        for (counter, count) in counts { counters[counter] = count }
        return StageReport(name: "test", branch: branch, counters: counters)
    }

    @Test func `the stages of a line add up, without their gauges`() {
        let total = Counters(totalOf: [
            report([], [.lost: 1, .late: 2]), report([], [.lost: 3, .latencyNanoseconds: 9]),
        ])
        #expect(total[.lost] == 4 && total[.late] == 2 && total[.latencyNanoseconds] == 0)
    }

    @Test func `what every branch of a tee misses is lost once`() {
        let total = Counters(totalOf: [
            report([], [.lost: 1, .queueDrops: 5]), report([0], [.lost: 32, .sendErrors: 1]),
            report([1], [.lost: 30, .sendErrors: 2]),
        ])
        #expect(total[.lost] == 33 && total[.queueDrops] == 5 && total[.sendErrors] == 3)
    }

    @Test func `a tee may stand in a branch of another`() {
        let total = Counters(totalOf: [
            report([0], [.lost: 6]), report([1], [.lost: 2]), report([1, 0], [.lost: 5]),
            report([1, 1], [.lost: 3, .queueDrops: 4]),
        ])
        #expect(total[.lost] == 7 && total[.queueDrops] == 4)
    }
}
