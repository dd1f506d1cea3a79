import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

@Suite struct WarmBackupsTests {
    private func fill(_ bench: CoordinatorBench, viewers: Int, children: UInt32) -> [Int] {
        // The addresses span several subnets.
        _ = bench.join(.source, children: children) { $0.site = "campus" }
        let joined = (0..<viewers).map { _ in bench.join(children: children) { $0.site = "campus" } }
        bench.pass(.seconds(2))
        return joined.map { index(bench, $0) }
    }

    private func index(_ bench: CoordinatorBench, _ viewer: UInt32) -> Int {
        bench.coordinator.tree.members.index(of: bench.member(viewer)) ?? -1
    }

    /// How deep the tree would be below `member`, were it where its farther backup is.
    private func depthAfterFailure(_ bench: CoordinatorBench, _ member: Int) -> Int {
        let place = bench.coordinator.tree.forest[member, 0]
        let backups = [place.backup0, place.backup1].filter { $0 >= 0 }
        let deepest = backups.map { Int(bench.coordinator.tree.forest[Int($0), 0].depth) }.max() ?? .max / 2
        return deepest + 1 + bench.coordinator.tree.forest.height(of: member, 0)
    }

    /// As if `top` had been given its backups while nobody was below it.
    private func giveDeepBackups(_ bench: CoordinatorBench, to top: Int, _ viewers: [Int]) {
        let deepest = viewers.map { bench.coordinator.tree.forest[$0, 0].depth }.max() ?? 0
        let leaves = viewers.filter {
            bench.coordinator.tree.forest[$0, 0].depth == deepest
                && !bench.coordinator.tree.forest.isAtOrAbove(top, of: $0, 0)
        }
        bench.coordinator.tree.setBackups(top, 0, to: Array(leaves.prefix(2)))
    }

    @Test func aSlotInEightIsKept() {
        let bench = CoordinatorBench()
        let viewers = fill(bench, viewers: 200, children: 8)
        #expect(viewers.map { bench.coordinator.tree.members[$0].slots.childCount }.max() == 7)
        #expect(bench.coordinator.tree.members[bench.coordinator.tree.source ?? -1].slots.childCount == 8)
    }

    @Test func `on one LAN, backups take one of four slots near the source`() {
        let bench = CoordinatorBench()
        _ = bench.join(.source)
        var viewers: [UInt32] = []
        for step in 0..<300 {
            viewers.append(
                bench.join { $0.coordinate = NetworkCoordinate(x: 0, y: 0, height: 100, errorPerMille: 500) })
            bench.pass(.milliseconds(100))
            for index in stride(from: step % 20, to: viewers.count, by: 20) { bench.report(viewers[index]) }
        }
        let depths = viewers.map { bench.coordinator.depth(of: bench.member($0), stripe: 0) }
        #expect((1...3).map { depth in depths.count { $0 == depth } } == [4, 12, 36])
    }

    @Test func whoHasFewSlotsKeepsNone() {
        let bench = CoordinatorBench { $0.backupCount = 0 }
        let viewers = fill(bench, viewers: 100, children: 3)
        #expect(viewers.map { bench.coordinator.tree.members[$0].slots.childCount }.max() == 3)
    }

    @Test func aBranchFitsBelowItsTopsBackups() {
        let bench = CoordinatorBench()
        let viewers = fill(bench, viewers: 600, children: 8)
        for viewer in viewers { WarmBackups.improve(for: viewer, in: &bench.coordinator.tree) }
        // Who came first found nobody who could be its backup.
        let tops = viewers.filter { bench.coordinator.tree.members[$0].slots.childCount > 0 }
        #expect(tops.count > 70)
        let usual = bench.coordinator.tree.targetDepth
        #expect(tops.allSatisfy { depthAfterFailure(bench, $0) <= usual + 1 })
    }

    @Test func aBranchThatHasGrownGetsBackupsNearerToTheSource() throws {
        let bench = CoordinatorBench()
        let viewers = fill(bench, viewers: 600, children: 8)
        let top = try #require(viewers.first { bench.coordinator.tree.forest[$0, 0].depth == 1 })
        giveDeepBackups(bench, to: top, viewers)
        let usual = bench.coordinator.tree.targetDepth
        #expect(depthAfterFailure(bench, top) > usual + 1)
        let connection = try #require(bench.coordinator.tree.members[top].connection)
        _ = bench.take(connection)
        bench.report(connection)
        #expect(depthAfterFailure(bench, top) <= usual + 1)
        #expect(bench.take(connection).contains { if case .regraft = $0 { true } else { false } })
    }

    @Test func newLevelsBelowABranchGiveItsTopOtherBackupsAtOnce() throws {
        let bench = CoordinatorBench()
        let viewers = fill(bench, viewers: 600, children: 8)
        let top = try #require(viewers.last { bench.coordinator.tree.forest[$0, 0].depth == 1 })
        giveDeepBackups(bench, to: top, viewers)
        let below = try #require(
            viewers.first {
                bench.coordinator.tree.forest[$0, 0].depth == 3
                    && bench.coordinator.tree.forest.isAtOrAbove(top, of: $0, 0)
            })
        bench.coordinator.tree.findStaleBackups(above: below, 0)
        bench.pass(.milliseconds(200))
        #expect(depthAfterFailure(bench, top) <= bench.coordinator.tree.targetDepth + 1)
    }

    @Test func `a standby has children only once a relay fails, or when nobody else has a slot`() {
        let bench = CoordinatorBench()
        _ = bench.join(.source, children: 3)
        let standby = bench.join(.standby, children: 50)
        let viewers = (0..<40).map { _ in bench.join(children: 4) }
        bench.pass(.seconds(5))
        #expect(viewers.allSatisfy { bench.parent($0) != nil && bench.parent($0) != bench.member(standby) })
        let full = CoordinatorBench()
        _ = full.join(.source, children: 2)
        let last = full.join(.standby, children: 50)
        let leaves = (0..<3).map { _ in full.join(children: 0) { $0.forwards = false } }
        #expect(leaves.map { full.parent($0) == full.member(last) } == [false, true, true])
    }
}
