import FreshetCore
import FreshetCoordinator
import FreshetWire
import Testing

/// When a coordinator asks everybody for a sign of life.
@Suite struct RollCallTests {
    /// How often somebody of whom nobody complains is asked in each of some bursts of complaints, 1.1 s apart.
    private func rollCalls(after bursts: [Int], stripeCount: Int = 1) -> [Int] {
        let bench = CoordinatorBench { $0.stripeCount = stripeCount }
        _ = bench.join(.source)
        let viewers = (0..<400).map { _ in bench.join() }
        func answer() -> Int {
            var requestedCount = 0
            for viewer in viewers {
                for case .probe(let probe) in bench.take(viewer) {
                    bench.say(.probeReply(probe), viewer)
                    if viewer == viewers[1] { requestedCount += 1 }
                }
            }
            return requestedCount
        }
        _ = answer()
        let silence = MovedMessage(
            stripes: StripeSet(0), from: bench.member(viewers[0]), to: .none, reason: .silence)
        return bursts.map { count in
            bench.pass(.milliseconds(1_100))
            _ = answer()
            for viewer in viewers.suffix(count) { bench.say(.moved(silence), viewer) }
            return answer()
        }
    }

    @Test func fewComplaintsDoNotAddUp() {
        #expect(rollCalls(after: [8, 8, 8, 9]) == [0, 0, 0, 1])
    }

    @Test func complaintsThatGoOnCostOneInFiveSeconds() {
        #expect(rollCalls(after: [100, 200, 100, 100, 100, 100]) == [1, 0, 0, 0, 0, 1])
    }

    @Test func falseAlarmDoesNotHideTheFailureAfterIt() {
        #expect(rollCalls(after: [9, 12, 200, 200]) == [1, 0, 1, 0])
    }

    @Test func moreStripesTakeMoreComplaints() {
        #expect(rollCalls(after: [16, 17], stripeCount: 4) == [0, 1])
    }
}
