import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

@Suite struct SuccessionTests {
    /// The source and 81 viewers with space for three children each: four levels, the last of them half full.
    private func fill(_ bench: CoordinatorBench) -> [UInt32] {
        _ = bench.join(.source, children: 3)
        let viewers = (0..<81).map { _ in bench.join(children: 3) }
        bench.pass(.seconds(2))
        return viewers
    }

    private func depth(_ bench: CoordinatorBench, _ viewer: UInt32) -> Int {
        bench.coordinator.depth(of: bench.member(viewer), stripe: 0) ?? .max
    }

    /// Children of `relay` with somebody below them.
    private func branches(_ bench: CoordinatorBench, _ viewers: [UInt32], below relay: UInt32) -> [UInt32] {
        viewers.filter { bench.parent($0) == bench.member(relay) }
    }

    /// Each of `tops` goes to a leaf far down, as if that were its backup.
    private func scatter(
        _ bench: CoordinatorBench, _ tops: [UInt32], _ viewers: [UInt32], from relay: UInt32
    ) {
        let deepest = viewers.map { depth(bench, $0) }.max() ?? 0
        var leaves = viewers.filter { leaf in
            depth(bench, leaf) == deepest
                && !viewers.contains { bench.parent($0) == bench.member(leaf) }
                && !isBelow(bench, leaf, relay)
        }
        for top in tops {
            let moved = MovedMessage(
                stripes: StripeSet(0), from: bench.member(relay), to: bench.member(leaves.removeLast()),
                reason: .handover)
            bench.say(.moved(moved), top)
        }
    }

    private func isBelow(_ bench: CoordinatorBench, _ viewer: UInt32, _ relay: UInt32) -> Bool {
        var current = bench.parent(viewer)
        for _ in 0..<20 {
            guard let above = current else { return false }
            if above == bench.member(relay) { return true }
            current = bench.coordinator.parent(of: above, stripe: 0)
        }
        return false
    }

    @Test func aLeafSucceedsARelayWhoseBranchesFitNowhereElse() throws {
        let bench = CoordinatorBench { $0.backupCount = 0 }
        let viewers = fill(bench)
        let relay = try #require(viewers.first { depth(bench, $0) == 1 })
        let tops = branches(bench, viewers, below: relay)
        #expect(tops.count == 3)
        _ = tops.map { bench.take($0) }
        bench.say(.leave(LeaveMessage()), relay)
        scatter(bench, tops, viewers, from: relay)
        #expect(tops.allSatisfy { depth(bench, $0) > 2 })
        bench.pass(.milliseconds(400))
        #expect(bench.coordinator.tally.successionCount == 1)
        #expect(Set(tops.map { bench.parent($0) }).count == 1)
        #expect(tops.allSatisfy { depth(bench, $0) == 2 })
        #expect(viewers.filter { $0 != relay }.allSatisfy { depth(bench, $0) <= 5 })
        for top in tops {
            let isTold = bench.take(top).contains {
                guard case .regraft(let order) = $0 else { return false }
                return order.offers.contains { $0.member == bench.parent(top) }
            }
            #expect(isTold)
        }
    }

    @Test func branchesThatTheRelayStillHadComeBelowItsSuccessor() throws {
        let bench = CoordinatorBench { $0.backupCount = 0 }
        let viewers = fill(bench)
        let relay = try #require(viewers.first { depth(bench, $0) == 1 })
        let tops = branches(bench, viewers, below: relay)
        bench.say(.leave(LeaveMessage()), relay)
        bench.pass(.milliseconds(1_100))
        #expect(tops.allSatisfy { depth(bench, $0) == 2 })
        #expect(viewers.filter { $0 != relay }.allSatisfy { depth(bench, $0) <= 5 })
    }

    @Test func aRelayWithLeavesAloneHasNoSuccessor() throws {
        let bench = CoordinatorBench { $0.backupCount = 0 }
        let viewers = fill(bench)
        let relay = try #require(
            viewers.first { depth(bench, $0) == 3 && branches(bench, viewers, below: $0).count > 1 })
        bench.say(.leave(LeaveMessage()), relay)
        bench.pass(.milliseconds(400))
        #expect(bench.coordinator.tally.successionCount == 0)
        #expect(viewers.filter { $0 != relay }.allSatisfy { depth(bench, $0) <= 5 })
    }

    @Test(arguments: [false, true])
    func `no branch comes below a successor that would hang below it`(isItsOwn: Bool) throws {
        let bench = CoordinatorBench { $0.backupCount = 0 }
        let viewers = fill(bench)
        // Relays with one or two children each: a place is free.
        let relays = viewers.filter {
            depth(bench, $0) == 3 && (1...2).contains(branches(bench, viewers, below: $0).count)
        }
        let strangers = viewers.filter { leaf in
            depth(bench, leaf) == 4 && !relays[..<4].contains { isBelow(bench, leaf, $0) }
        }
        func index(_ viewer: UInt32) throws -> Int {
            try #require(bench.coordinator.tree.members.index(of: bench.member(viewer)))
        }
        // Two branches are too deep, and somebody far down could succeed a relay.
        let below = strangers[..<3] + branches(bench, viewers, below: relays[2])[..<1]
        for (top, leaf) in zip(relays, below) {
            bench.coordinator.tree.setParent(try index(top), 0, to: try index(leaf))
        }
        let place = isItsOwn ? relays[0] : relays[2]
        let cell = bench.coordinator.tree.members[try index(place)].location.cell
        let tops = relays[..<2].map { bench.member($0) }
        Succession(parent: bench.member(place), stripe: 0, cell: cell, children: tops).appoint(
            in: &bench.coordinator.tree)
        #expect(bench.coordinator.tally.successionCount == (isItsOwn ? 0 : 1))
        #expect(depth(bench, relays[0]) == (isItsOwn ? 5 : 7))
    }
}
