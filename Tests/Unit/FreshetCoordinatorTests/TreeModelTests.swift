import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct TreeModelTests {
    @Test(
        "Any mix of messages leaves the model consistent and without a loop",
        arguments: 1...8 as ClosedRange<UInt64>)
    func randomMessages(seed: UInt64) {
        let members = RandomMembers(seed: seed)
        for _ in 0..<15 {
            for _ in 0..<100 { _ = members.step() }
            let (table, forest) = (
                members.bench.coordinator.tree.members, members.bench.coordinator.tree.forest
            )
            for member in table.indices {
                let children = (0..<forest.stripeCount).map { forest.children(member, $0) }
                #expect(children.joined().count == table[member].slots.childCount)
                for (stripe, children) in children.enumerated() {
                    let depth = min(Int(forest[member, stripe].depth) + 1, Int(Forest.detached))
                    #expect(children.allSatisfy { forest[$0, stripe].depth == depth && !table[$0].isRemoved })
                    #expect(!forest.branch(of: member, stripe).dropFirst().contains(member))
                }
            }
        }
    }

    @Test func `a parent that is reported from a member's own subtree is detached first`() {
        let bench = ModelBench()
        bench.addChain(3)
        bench.tree.acceptParent(1, 0, 3)
        #expect([1, 2, 3].map(bench.parent) == [3, nil, 2])
    }
}
