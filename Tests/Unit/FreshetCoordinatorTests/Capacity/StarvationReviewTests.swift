import FreshetWire
import Testing

@testable import FreshetCoordinator

struct StarvationReviewTests {
    private func told(_ bench: SiteBench) -> [[StarvedMembers]] {
        bench.sent.compactMap { output in
            guard case .streamState(let state) = output.message, output.connection == 0 else { return nil }
            return state.starved
        }
    }

    @Test func `the source and the member are told of a limit once, and the source of its end`() {
        let bench = SiteBench.testing(sourceSlots: 1)
        for office in UInt32(1)...2 { bench.join(office: office, slots: 0) }
        for _ in 0..<4 {
            bench.report(from: 0)
            bench.pass(2000)
        }
        #expect(bench.coordinator.starvationCause(of: bench.id(2)) == .childLimit)
        #expect(bench.regrafts(of: 2).compactMap(\.cause) == [.childLimit])
        #expect(
            told(bench).map { $0.map(\.addresses) } == [
                [[bench.coordinator.tree.members[2].endpoint.address]]
            ])
        bench.send(.leave(LeaveMessage()), from: 1)
        bench.pass(300)
        for member in [2, 0] { bench.report(from: member) }
        #expect(told(bench).last == [])
    }

    @Test func `a failed trial at the source makes its uplink the cause`() {
        let bench = SiteBench.testing()
        for office in UInt32(1)...5 { bench.join(office: office, slots: 0) }
        bench.report(from: 0, passed: [2, 3, 4])
        bench.report(from: 0, failed: [5])
        #expect(bench.coordinator.starvationCause(of: bench.id(5)) == .sourceUplink)
    }

    @Test func `a member whose parent receives, and that gets nothing, is out of reach`() {
        let bench = SiteBench.testing()
        bench.join(offices: 1...1)
        bench.report([1], times: 2) { $1.delivery.kilobits = 0 }
        #expect(bench.coordinator.starvationCause(of: bench.id(1)) == .unreachable)
    }

    @Test func `a member on trial in another site is told why the source does not feed it`() {
        let bench = SiteBench.testing()
        bench.join(offices: 1...5)
        bench.report(from: 0, passed: [2, 3, 4])
        bench.report(from: 0, failed: [5])
        let assignment = bench.regrafts(of: 5).last
        #expect(assignment?.offers.isEmpty == false && assignment?.cause == .sourceUplink)
    }
}
