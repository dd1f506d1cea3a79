import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SourceSlotsTests {
    @Test func `forty sites each get a slot at the source, as the trials before them pass`() {
        let bench = SiteBench.testing()
        bench.join(offices: 1...40)
        var counts = [bench.children(of: 0).count]
        var passed = [1]
        for _ in 0..<4 {
            let pending = bench.children(of: 0).filter { !passed.contains($0) }
            passed += pending
            bench.report(from: 0, passed: pending)
            counts.append(bench.children(of: 0).count)
        }
        #expect(counts == [4, 8, 16, 32, 40])
        #expect(bench.forward(of: 40, to: 0)?.trialWitnesses?.count == 3)
        #expect(bench.forward(of: 1, to: 0)?.trialWitnesses == nil)
    }

    @Test func `a stated limit is never exceeded`() {
        let bench = SiteBench.testing(sourceSlots: 3)
        bench.join(offices: 1...8)
        bench.report(from: 0, passed: [2, 3])
        bench.pass(10_000)
        #expect(bench.children(of: 0) == [1, 2, 3])
    }

    @Test func `a source of a release without trials keeps the default`() {
        let bench = SiteBench(source: { ($0.childLimit, $0.forwards) = (0, true) })
        bench.join(offices: 1...6)
        #expect(bench.children(of: 0).count == 4)
    }

    @Test func `homes forward to each other, and take no added slot that is free`() {
        let bench = SiteBench.testing()
        let homes = (0..<4).map { _ in bench.joinHome() }
        bench.report(from: 0, passed: [2, 3, 4])
        let entry = bench.join(offices: 1...1)[0]
        #expect(bench.parent(entry) == 0)
        bench.report(from: 0, passed: [2, 3, 4, entry], proven: [2, 3, 4, entry])
        bench.send(.leave(LeaveMessage()), from: entry)
        #expect(bench.coordinator.tree.members[0].slots.unusedCount == 1)
        bench.joinHome()
        // The new home has the record that the entry has left.
        #expect(bench.parent(entry).map(homes.contains) == true)
    }

    @Test func `a failed trial gives its slot up, and a site takes the child`() {
        let bench = SiteBench.testing()
        bench.join(offices: 1...5)
        bench.report(from: 0, passed: [2, 3, 4])
        bench.report(from: 0, failed: [5])
        #expect(bench.coordinator.tree.members[0].slots.limit == 4)
        #expect(bench.forward(of: 5, to: 0)?.isDropped == true)
        #expect(bench.parent(5).map((1...4).contains) == true)
    }

    @Test func `the children of a failed round do not wait for the next, if sites can feed them`() {
        let bench = SiteBench.testing()
        bench.join(offices: 1...8)
        bench.report(from: 0, passed: [2, 3, 4])
        bench.report(from: 0, failed: [5, 6, 7, 8])
        bench.pass(600)
        #expect((5...8).allSatisfy { bench.parent($0).map((1...4).contains) == true })
    }

    @Test func `slots are given up when most children become congested after their trials`() {
        let bench = SiteBench.testing()
        bench.join(offices: 1...6)
        bench.report(from: 0, passed: [2, 3, 4])
        bench.report(from: 0, passed: Array(2...6), proven: Array(2...6))
        bench.report(1...6) { _, report in
            report.congestion.isCongested = true
            report.stripeReports[0].receivedPerMille = 700
        }
        bench.report(from: 0)
        #expect((1...4).contains(bench.children(of: 0).count))
    }

    @Test func `a dropped child that falls back to the source does not get its slot back`() throws {
        let bench = SiteBench.testing()
        bench.join(offices: 1...5)
        bench.report(from: 0, passed: [2, 3, 4])
        bench.report(from: 0, failed: [5])
        let export = try #require(bench.parent(5))
        let message = MovedMessage(
            stripes: StripeSet(0), from: bench.id(export), to: bench.id(0), reason: .refused)
        bench.send(.moved(message), from: 5)
        #expect(bench.children(of: 0) == [1, 2, 3, 4])
    }

    @Test func `a child whose move has failed stays, though its slot was given away`() {
        let bench = SiteBench.testing()
        let homes = (0..<5).map { _ in bench.joinHome() }
        bench.report(from: 0, passed: [2, 3, 4])
        let former = bench.parent(homes[4]).map(bench.id) ?? .none
        let move = MovedMessage(stripes: StripeSet(0), from: former, to: bench.id(0), reason: .refused)
        #expect(bench.children(of: 0).count == 4)
        bench.send(.moved(move), from: homes[4])
        #expect(bench.children(of: 0).count == 5 && bench.coordinator.tree.members[0].slots.limit == 5)
    }
}
