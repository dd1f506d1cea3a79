import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct TreeRebuildTests {
    @Test func `a child that is back before its parent keeps it, and nobody is told until the end`() {
        let bench = ModelBench()
        var (rebuild, report) = (TreeRebuild(), StripeReport())
        report.parent = MemberID(102)
        TreeRebuild.extend(in: &bench.tree)
        _ = rebuild.restore(bench.add(), [report], in: &bench.tree)
        rebuild.restoreChildren(of: bench.add(), in: &bench.tree)
        rebuild.advance(in: &bench.tree)
        #expect([1, 2].map(bench.parent) == [2, nil] && bench.sent().isEmpty)
        bench.pass(3_000)
        rebuild.advance(in: &bench.tree)
        #expect([1, 2].map(bench.parent) == [2, 0])
    }

    @Test func `a member of a site gets no second feed while its parent may still reconnect`() {
        let bench = SiteBench()
        var report = StripeReport()
        report.parent = MemberID(77)
        TreeRebuild.extend(in: &bench.coordinator.tree)
        let key = bench.coordinator.tree.tokenIssuer.key(of: MemberID(78))
        let member = bench.join(office: 1) {
            MemberCredential(member: MemberID(78), key: key).prove(in: &$0)
            $0.stripeReports = [report]
        }
        bench.pass(8_000)
        #expect(bench.parent(member) == nil)
        bench.pass(1_500)
        #expect(bench.parent(member) == 0)
    }
}
