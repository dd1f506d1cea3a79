import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

extension CoordinatorBench {
    /// The source with two children, one of them at the end of a long line with children of its own; below the other, one
    /// with a short line and nobody.
    func joinWithLines(
        slow line: Int32 = 60_000
    ) -> (slow: UInt32, quick: UInt32, below: [UInt32]) {
        func place(_ height: Int32) -> (inout JoinMessage) -> Void {
            { $0.coordinate = NetworkCoordinate(x: 50_000, y: 0, height: height, errorPerMille: 40) }
        }
        _ = join(.source, children: 2)
        let slow = join(children: 3, place(line))
        let middle = join(children: 1, place(1_000))
        let below = (0..<2).map { _ in join(children: 1, place(1_000)) }
        for viewer in below { claim(viewer, slow) }
        let quick = join(children: 3, place(1_000))
        claim(quick, middle)
        return (slow, quick, below)
    }

    private func claim(_ viewer: UInt32, _ parent: UInt32) {
        let moved = MovedMessage(
            stripes: StripeSet(0), from: self.parent(viewer) ?? .none, to: member(parent),
            reason: .handover)
        say(.moved(moved), viewer)
    }
}

@Suite struct SwapSearchTests {
    @Test func aShortLineTakesThePlaceOfALongOne() {
        let bench = CoordinatorBench { $0.reviewInterval = .seconds(2) }
        let (slow, quick, below) = bench.joinWithLines()
        #expect(bench.parent(slow) == bench.member(1))
        #expect(below.allSatisfy { bench.parent($0) == bench.member(slow) })
        for _ in 0..<12 {
            bench.pass(.seconds(1))
            for viewer in [slow, quick] + below { bench.report(viewer) }
        }
        bench.pass(.seconds(1))
        #expect(bench.parent(quick) == bench.member(1))
        #expect(below.allSatisfy { bench.parent($0) != bench.member(slow) })
        #expect(bench.coordinator.depth(of: bench.member(slow), stripe: 0) ?? 9 <= 3)
        // Told to all who moved: the parents that count are in the last message.
        let told = bench.take(slow).contains {
            if case .regraft(let order) = $0 {
                return order.offers.contains { $0.member == bench.parent(slow) }
            }
            return false
        }
        #expect(told)
    }

    @Test func nobodyIsMovedForALittle() {
        let bench = CoordinatorBench { $0.reviewInterval = .seconds(2) }
        let (slow, quick, below) = bench.joinWithLines(slow: 1_500)
        for _ in 0..<12 {
            bench.pass(.seconds(1))
            for viewer in [slow, quick] + below { bench.report(viewer) }
        }
        #expect(bench.parent(slow) == bench.member(1))
        #expect(below.allSatisfy { bench.parent($0) == bench.member(slow) })
    }

    @Test func whoIsAboutToLeaveGivesItsSlotToNobody() {
        let bench = CoordinatorBench {
            $0.reviewInterval = .milliseconds(100)
            $0.maturityInterval = .zero
        }
        let (slow, quick, below) = bench.joinWithLines()
        bench.pass(.seconds(6))
        bench.say(.leave(LeaveMessage()), slow)
        for _ in 0..<8 {
            bench.pass(.milliseconds(100))
            for viewer in [quick] + below { bench.report(viewer) }
        }
        #expect(bench.coordinator.tally.exchangeCount == 0)
        #expect(bench.parent(slow) == bench.member(1))
    }
}
