import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

/// A parent that is full takes a child in the place of one that is about to go.
@Suite struct ChildSlotsTests: LoneNodeSuite {
    private enum Word { case stays, goes, isGone }

    private func sendControl(_ node: inout TreeNode, that child: UInt32, _ word: Word, at now: Instant) {
        let order = ForwardMessage(
            child: MemberID(child), address: Self.address(child), stripes: word == .stays ? StripeSet(0) : [],
            backupStripes: [], isGone: word == .isGone)
        node.receive(.forward(order), now: now)
    }

    private func displace(_ child: UInt32, by other: UInt32, _ node: inout TreeNode, at now: Instant) {
        pass(&node, until: now)
        sendControl(&node, that: child, .goes, at: now)
        subscribe(other, to: &node, at: now)
    }

    /// All its places are taken, by members 10 and up.
    private func fullNode(limit: UInt32) -> TreeNode {
        var node = node(limit: limit)
        for child in 10..<10 + limit { subscribe(child, to: &node, at: at(10)) }
        return node
    }

    @Test func whoIsDisplacedKeepsItsSlotUntilItGoesAndNotForLong() {
        for goesByItself in [true, false] {
            var node = node(limit: 1)
            subscribe(5, to: &node, at: at(10))
            #expect(node.children == [MemberID(5)])
            // Nobody has said that the first one is to go.
            subscribe(6, to: &node, at: at(20))
            #expect(node.children == [MemberID(5)])
            sendControl(&node, that: 5, .goes, at: at(30))
            subscribe(6, to: &node, at: at(40))
            #expect(node.children == [MemberID(5), MemberID(6)])
            // There is one such place and no more.
            subscribe(7, to: &node, at: at(50))
            pass(&node, until: at(900))
            #expect(node.children == [MemberID(5), MemberID(6)])
            if goesByItself {
                hear(.leave(token: 5, stripes: StripeSet(0), keepsSlot: false), from: 5, &node, at: at(900))
            } else {
                pass(&node, until: at(1_100))
            }
            #expect(node.children == [MemberID(6)])
        }
    }

    /// A dead child would be there for seconds yet: who comes in its place is no overlap, and as many as are dead may come.
    @Test func slotsOfChildrenThatAreGoneAreFreeAtOnce() {
        var node = node(limit: 4)
        for child in 5...8 { subscribe(UInt32(child), to: &node, at: at(10)) }
        for child in 5...7 { sendControl(&node, that: UInt32(child), .isGone, at: at(20)) }
        // Nobody needs their places yet.
        #expect(node.childCount == 4)
        for child in 9...11 {
            subscribe(UInt32(child), to: &node, at: at(30))
            #expect(node.childCount == 4)
        }
        #expect(node.children == [8, 9, 10, 11].map { MemberID($0) })
    }

    @Test func whoCameEarlyIsHandedOverWhenTheSlotIsGivenBack() {
        var node = fullNode(limit: 2)
        // This one comes early too, and then has its place for good.
        displace(10, by: 20, &node, at: at(20))
        hear(.leave(token: 10, stripes: StripeSet(0), keepsSlot: false), from: 10, &node, at: at(30))
        displace(11, by: 21, &node, at: at(40))
        subscribe(21, to: &node, at: at(140))
        sendControl(&node, that: 11, .stays, at: at(300))
        pass(&node, until: at(1_000))
        #expect(node.childCount == 3)
        _ = node.takeSaid()
        pass(&node, until: at(1_040))
        #expect(node.children == [MemberID(11), MemberID(20)])
        let told = node.takeSaid().filter { if case .handover = $0.message { true } else { false } }
        #expect(told.map(\.to) == [Self.address(21)])
    }

    @Test func childThatIsGoneMakesSpaceBeforeOneThatCameEarly() {
        var node = fullNode(limit: 2)
        displace(10, by: 20, &node, at: at(20))
        sendControl(&node, that: 10, .stays, at: at(300))
        sendControl(&node, that: 11, .isGone, at: at(400))
        pass(&node, until: at(1_020))
        #expect(node.children == [MemberID(10), MemberID(20)])
    }

    @Test func eachOfTwoOverlapsHasItsWholeTime() {
        var node = fullNode(limit: 8)
        displace(10, by: 20, &node, at: at(20))
        displace(11, by: 21, &node, at: at(500))
        pass(&node, until: at(1_490))
        #expect(node.children.map(\.number) == Array(11...17) + [20, 21])
        pass(&node, until: at(1_500))
        #expect(node.children.map(\.number) == Array(12...17) + [20, 21])
    }

    @Test func limitIsKeptWhateverTheCoordinatorSays() throws {
        var overCount = 0
        for seed in 1...300 as ClosedRange<UInt64> {
            var random = PRNG(seed: seed)
            var node = fullNode(limit: 8)
            var admitted = Instant.zero
            for step in 1...100 as ClosedRange<Int64> {
                let now = at(30 * step)
                pass(&node, until: now)
                let before = node.childCount
                let child = 10 + UInt32(random.below(14))
                switch random.below(4) {
                case 0: subscribe(child, to: &node, at: now)
                case 1: sendControl(&node, that: child, .goes, at: now)
                default: sendControl(&node, that: child, .stays, at: now)
                }
                if node.childCount > before { admitted = now }
                if node.childCount > 8 { overCount += 1 }
                let most = now - admitted < ChildOverlap.overlapInterval ? 10 : 8
                let count = node.childCount
                try #require(count <= most, "seed \(seed), step \(step)")
            }
        }
        #expect(overCount > 1_000)
    }

    @Test func `a child behind a symmetric NAT gives its slot up too`() {
        var node = node(limit: 1)
        subscribe(5, to: &node, at: at(10))
        var reflected = Self.address(5)
        reflected.port += 1
        let order = ForwardMessage(
            child: MemberID(5), address: reflected, stripes: [], backupStripes: [], isGone: true)
        node.receive(.forward(order), now: at(20))
        subscribe(6, to: &node, at: at(30))
        #expect(node.children == [MemberID(6)])
    }
}
