import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// Whole members on LANs: the tree changes until each island takes the stream in once.
@Suite struct IslandBridgePlacementTests {
    private func addViewers(_ count: Int, lan: Int, subnet: Int? = nil, to bench: IslandBench) throws
        -> [IslandBench.Member]
    {
        let viewers = (0..<count).map { _ in bench.add(lan: lan, subnet: subnet) }
        try bench.run(300)
        return viewers
    }

    private func expectServed(
        _ viewers: [IslandBench.Member], lans: [Int], entryCount: Int = 0, on bench: IslandBench
    ) throws {
        let inflow = try bench.measureInflow(lans)
        #expect(inflow.allSatisfy { (90...110).contains($0) }, "\(inflow)")
        // A bridge that does not forward is fed by the entry of its site, which stays on the tree.
        #expect(viewers.count { !$0.isFedByIsland } == entryCount)
        #expect(viewers.map(\.isWhole) == viewers.map { _ in true })
    }

    @Test("A bridge that joins last feeds its island", arguments: [1, 3], [0, 1, 4] as [UInt32])
    func lateBridge(stripes: Int, children: UInt32) throws {
        let bench = try IslandBench(stripes: stripes)
        let viewers = try addViewers(4, lan: 1, to: bench)
        bench.add(lan: 1, volunteers: true, children: children)
        try bench.run(stripes == 1 ? 7_000 : 14_000)
        try expectServed(viewers, lans: [1], entryCount: children == 0 ? 1 : 0, on: bench)
        // A move that is make-before-break leaves nobody without a parent.
        #expect(bench.members.allSatisfy { $0.host.node.tree?.node.tally.silenceCount == 0 })
    }

    @Test("A bridge at the end of a chain goes to its top")
    func chain() throws {
        let bench = try IslandBench(sourceChildren: 1)
        let viewers = (0..<3).map { _ in bench.add(lan: 1, children: 1) }
        try bench.run(300)
        bench.add(lan: 1, volunteers: true, children: 1)
        try bench.run(14_000)
        try expectServed(viewers, lans: [1], on: bench)
    }

    @Test("Islands are told apart by the bridge that their members hear, whatever their addresses")
    func twoIslands() throws {
        let bench = try IslandBench()
        let viewers =
            try addViewers(2, lan: 1, subnet: 7, to: bench) + addViewers(2, lan: 2, subnet: 7, to: bench)
        for lan in [1, 2] { bench.add(lan: lan, subnet: 8, volunteers: true) }
        try bench.run(9_000)
        try expectServed(viewers, lans: [1, 2], on: bench)
    }

    @Test("A standby that takes over is placed above the island too")
    func standby() throws {
        let bench = try IslandBench()
        let bridge = bench.add(lan: 1, volunteers: true)
        let viewers = try addViewers(3, lan: 1, to: bench)
        let standby = bench.add(lan: 1, volunteers: true)
        try bench.run(3_000)
        #expect(bridge.isBridge)
        bridge.host.node.tree?.leave(context: &bridge.host.context)
        try bench.run(9_000)
        #expect(standby.isBridge)
        try expectServed(viewers, lans: [1], on: bench)
    }

    @Test("A viewer that joins after a bridge that does not forward becomes the entry of their site")
    func lateViewer() throws {
        let bench = try IslandBench()
        let others = try addViewers(4, lan: 2, to: bench)
        let bridge = bench.add(lan: 1, volunteers: true, children: 0)
        try bench.run(1_000)
        let parent = bridge.host.node.tree?.node.parent(of: 0)
        for other in others where other.host.node.tree?.node.member != parent {
            other.host.node.tree?.leave(context: &other.host.context)
        }
        try bench.run(1_200)
        let viewers = [bench.add(lan: 1)]
        try bench.run(500)
        #expect(bridge.host.node.tree?.node.parent(of: 0) == viewers[0].host.node.tree?.node.member)
        try bench.run(7_000)
        try expectServed(viewers, lans: [1], entryCount: 1, on: bench)
    }
}
