import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// What an island's group carries when its bridge stalls or is cut off, and comes back.
@Suite struct IslandBridgeTests {
    /// The second volunteer on the LAN.
    enum Standby: CaseIterable {
        case none
        /// As deep as the bridge.
        case equal
        /// Deeper, so the bridge takes the role back.
        case deeper
    }

    private func island(_ standby: Standby) throws -> (IslandBench, bridge: IslandBench.Member) {
        let bench = try IslandBench(sourceChildren: 2)
        var volunteers = [bench.add(lan: 1, volunteers: true, children: 0)]
        if standby == .deeper { bench.add(lan: 2) }
        if standby != .none { volunteers.append(bench.add(lan: 1, volunteers: true, children: 0)) }
        try bench.run(2_500)
        return (bench, try #require(volunteers.first { $0.isBridge }))
    }

    private func interrupt(
        _ bridge: IslandBench.Member, _ condition: IslandBench.Condition, for milliseconds: Int,
        on bench: IslandBench
    ) throws {
        bridge.condition = condition
        try bench.run(milliseconds)
        bridge.condition = .well
        try bench.run(2_000)
    }

    /// Expects that the group has carried every packet once, up to the present.
    private func expectWhole(_ bench: IslandBench, _ comment: Comment, lostLimit: Int = 0) throws {
        let numbers = try #require(bench.carried[1]).map(\.number)
        let distinct = Set(numbers)
        let (first, last) = (try #require(distinct.min()), try #require(distinct.max()))
        let (repeatedCount, missingCount) = (
            numbers.count - distinct.count, last - first + 1 - distinct.count
        )
        // One packet may be in flight when the role changes hands.
        #expect(repeatedCount <= 1 && missingCount <= lostLimit, comment)
        #expect(bench.next - last <= 3 && bench.members.count { $0.isBridge } == 1, comment)
    }

    @Test(
        "A bridge that comes back repeats nothing that its standby has sent",
        arguments: [Standby.equal, .deeper], [IslandBench.Condition.frozen, .isolated, .uplinkCut])
    func withStandby(standby: Standby, condition: IslandBench.Condition) throws {
        for milliseconds in [150, 280, 350, 450, 1_000, 3_000] {
            let (bench, bridge) = try island(standby)
            try interrupt(bridge, condition, for: milliseconds, on: bench)
            // An isolated bridge sends the packet that it has just received into a dead link.
            try expectWhole(bench, "after \(milliseconds) ms", lostLimit: condition == .isolated ? 1 : 0)
        }
    }

    @Test(
        "Without a standby, plain players lose nothing in a short interruption",
        arguments: [IslandBench.Condition.frozen, .uplinkCut], [150, 350, 1_000, 1_900])
    func alone(condition: IslandBench.Condition, milliseconds: Int) throws {
        let (bench, bridge) = try island(.none)
        try interrupt(bridge, condition, for: milliseconds, on: bench)
        try expectWhole(bench, "alone")
    }

    @Test(
        "After a long interruption a bridge goes on with the live stream",
        arguments: [IslandBench.Condition.frozen, .uplinkCut])
    func longInterruption(condition: IslandBench.Condition) throws {
        let (bench, bridge) = try island(.none)
        try interrupt(bridge, condition, for: 3_500, on: bench)
        let carried = try #require(bench.carried[1])
        let lag = try #require(carried.map(\.lag).max())
        #expect(lag <= 5 && bench.next - carried[carried.count - 1].number <= 3)
    }

    @Test("A standby takes over from a bridge that the tree no longer reaches")
    func starvedBridge() throws {
        let (bench, bridge) = try island(.equal)
        bridge.condition = .uplinkCut
        try bench.run(1_000)
        #expect(!bridge.isBridge)
        try expectWhole(bench, "during the cut")
    }

    @Test("A freeze over the end of the stream loses and repeats nothing", arguments: [Standby.none, .equal])
    func end(standby: Standby) throws {
        let (bench, bridge) = try island(standby)
        bridge.condition = .frozen
        try bench.run(700)
        bench.end()
        try interrupt(bridge, .frozen, for: 300, on: bench)
        let numbers = try #require(bench.carried[1]).map(\.number)
        #expect(numbers == Array(numbers[0]..<bench.next))
    }
}
