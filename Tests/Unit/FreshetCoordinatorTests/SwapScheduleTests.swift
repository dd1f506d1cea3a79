import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

@Suite struct SwapScheduleTests {
    /// A bench in which `quick` has just been told to take the place of `slow`.
    private func exchanging() throws -> (
        bench: CoordinatorBench, slow: UInt32, quick: UInt32, below: [UInt32]
    ) {
        let bench = CoordinatorBench { $0.reviewInterval = .seconds(2) }
        let (slow, quick, below) = bench.joinWithLines()
        for _ in 0..<200 where bench.coordinator.tally.exchangeCount == 0 {
            for viewer in [slow, quick] + below {
                bench.report(viewer)
                _ = bench.take(viewer)
            }
            bench.pass(.milliseconds(100))
        }
        try #require(bench.coordinator.tally.exchangeCount == 1)
        return (bench, slow, quick, below)
    }

    private func isSentElsewhere(_ viewer: UInt32, _ bench: CoordinatorBench) -> Bool {
        bench.take(viewer).contains {
            if case .regraft = $0 { return true }
            return false
        }
    }

    @Test func whoseSlotIsTakenGoesLast() throws {
        let (bench, slow, quick, below) = try exchanging()
        var order = [UInt32]()
        for _ in 0..<10 {
            for viewer in [slow] + below + [quick] where isSentElsewhere(viewer, bench) {
                order.append(viewer)
            }
            bench.pass(.milliseconds(100))
        }
        #expect(order == [quick] + below + [slow])
        #expect(below.allSatisfy { bench.parent($0) == bench.member(quick) })
    }

    @Test func whoLeavesAtOnceGivesTheSlotBack() throws {
        let (bench, slow, quick, below) = try exchanging()
        bench.say(.leave(LeaveMessage()), quick)
        bench.pass(.seconds(2))
        #expect(bench.parent(slow) == bench.member(1))
        #expect(below.allSatisfy { bench.parent($0) == bench.member(slow) })
    }

    @Test func whoIsRefusedGivesTheSlotBack() throws {
        let (bench, slow, quick, below) = try exchanging()
        let former = MovedMessage(
            stripes: StripeSet(0), from: bench.member(1), to: bench.member(slow + 1), reason: .refused)
        bench.say(.moved(former), quick)
        bench.pass(.milliseconds(400))
        #expect(bench.parent(slow) == bench.member(1))
        #expect(below.allSatisfy { bench.parent($0) == bench.member(slow) })
    }
}
