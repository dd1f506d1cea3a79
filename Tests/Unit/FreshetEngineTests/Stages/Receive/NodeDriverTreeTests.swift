import FreshetCore
import FreshetNet
import FreshetOverlay
import FreshetWire
import Testing

@testable import FreshetEngine

@Suite("A tree's member at its sockets", .serialized) struct NodeDriverTreeTests {
    @Test("a chain of three gets every packet from a keyframe on, across the wrap of the wire's numbers")
    func chain() throws {
        let tree = try LocalTree(children: 1)
        tree.run(.milliseconds(250))
        for _ in 0..<3 { _ = try tree.join(children: 1) }
        tree.run(.milliseconds(1_500))
        let last = tree.next - 1
        #expect(last > 65_600)
        tree.run(.seconds(5), isSending: false) {
            tree.members.allSatisfy { $0.received[last] != nil }
        }
        for member in tree.members {
            #expect(member.missing(through: last).isEmpty)
            let first = try #require(member.received.keys.min())
            #expect(first % 100 == 0, "the first packet is a keyframe's")
            for (number, byte) in member.received { #expect(byte == UInt8(truncatingIfNeeded: number)) }
        }
        let parents = tree.members.map { $0.parent(of: 0) }
        #expect(Set(parents).count == 3, "each is below another")
    }

    @Test("the end of the stream ends everybody, whole")
    func end() throws {
        let tree = try LocalTree(children: 2)
        for _ in 0..<5 { _ = try tree.join(children: 2) }
        tree.run(.milliseconds(600))
        let last = tree.next - 1
        tree.source.end()
        let isOver = tree.run(.seconds(3), isSending: false) {
            tree.source.isDone && tree.members.allSatisfy(\.isDone)
        }
        #expect(isOver)
        for member in tree.members { #expect(member.missing(through: last).isEmpty) }
    }

    @Test func `what a paused player has not taken at the end is counted`() throws {
        let tree = try LocalTree(children: 1)
        let member = try tree.join(children: 1)
        tree.run(.milliseconds(300))
        member.isPaused = true
        tree.run(.milliseconds(600))
        #expect(member.count(.queueDrops) == 0)
        tree.source.end()
        #expect(tree.run(.seconds(3), isSending: false) { member.isDone })
        #expect(try member.finish() && member.count(.queueDrops) > 0)
    }

    @Test func `without coordinator and warm backups a cold backup takes over, and nothing is missing`()
        throws
    {
        var configuration = CoordinatorConfiguration()
        configuration.backupCount = 0
        configuration.reportInterval = .milliseconds(200)
        let tree = try LocalTree(configuration, children: 2)
        for _ in 0..<6 { _ = try tree.join(children: 2) }
        tree.run(.milliseconds(800))
        for member in tree.members { tree.coordinator.cut(member.channel) }
        _ = try stopOne(of: Set(tree.members.map { $0.parent(of: 0) }), in: tree)
    }

    /// Stops a member that is one of `parents`, as if its process were; expects that the others miss nothing.
    private func stopOne(of parents: Set<MemberID?>, in tree: LocalTree) throws -> (
        victim: LocalMember, others: [LocalMember]
    ) {
        let victim = try #require(tree.members.first { parents.contains($0.id) })
        victim.isStopped = true
        let others = tree.members.filter { $0 !== victim }
        tree.run(.milliseconds(1_500))
        let last = tree.next - 1
        tree.run(.milliseconds(500), isSending: false) { others.allSatisfy { $0.received[last] != nil } }
        for member in others { #expect(member.missing(through: last).isEmpty) }
        return (victim, others)
    }

    @Test("a parent that falls silent is replaced before anything is missed")
    func failure() throws {
        let tree = try LocalTree(children: 2)
        for _ in 0..<6 { _ = try tree.join(children: 2) }
        tree.run(.milliseconds(1_000))
        let parents = Set(tree.members.map { $0.parent(of: 0) })
        let (victim, others) = try stopOne(of: parents, in: tree)
        for member in others { #expect(member.parent(of: 0) != victim.id) }
    }

    @Test("a moment in which nobody does anything costs nothing and leaves the tree whole")
    func stall() throws {
        let tree = try LocalTree(children: 2)
        for _ in 0..<6 { _ = try tree.join(children: 2) }
        tree.run(.milliseconds(600))
        for span in [250, 700, 1_300] {
            tree.coordinator.clock.advance(by: .milliseconds(Int64(span)))
            tree.run(.milliseconds(900))
        }
        let last = tree.next - 1
        tree.run(.seconds(5), isSending: false) {
            tree.members.allSatisfy { $0.received[last] != nil }
        }
        for member in tree.members { #expect(member.missing(through: last).isEmpty) }
    }

    @Test("a member whose player takes nothing forwards all the same, and has what fits when it goes on")
    func pausedPlayer() throws {
        let tree = try LocalTree(children: 1)
        let first = try tree.join(children: 1)
        tree.run(.milliseconds(200))
        let second = try tree.join(children: 1)
        tree.run(.milliseconds(400))
        try #require(second.parent(of: 0) == first.id)
        first.isPaused = true
        // More than its batch and its queue hold.
        tree.run(.milliseconds(3_000))
        let last = tree.next - 1
        tree.run(.milliseconds(300), isSending: false)
        #expect(second.missing(through: last).isEmpty)
        #expect(second.tally.silenceCount == 0)
        let wasStuck = first.driver.isStalled
        #expect(wasStuck)
        first.isPaused = false
        tree.run(.milliseconds(300))
        let isStuck = first.driver.isStalled
        #expect(first.received[last + 20] != nil && !isStuck)
        #expect(first.missing(through: last).count < 1_500 - StreamNode.Configuration().queueLimit + 50)
    }

    @Test("a child that asks for much of what it is sent is told as slow, and its sibling is not")
    func slowChild() throws {
        let tree = try LocalTree(children: 2)
        let slow = try tree.join(children: 0)
        let sibling = try tree.join(children: 0)
        tree.run(.milliseconds(500))
        var asked = tree.next
        let isTold = tree.run(.seconds(8)) {
            // Every fourth of the packets that have come, as from behind a line that is full.
            if tree.next - asked >= 17 {
                slow.ask(tree.source, for: tree.next - 17, 0x0888)
                asked = tree.next
            }
            return tree.source.channel.slowChildren.contains(slow.id)
        }
        #expect(isTold)
        #expect(!tree.source.channel.slowChildren.contains(sibling.id))
        #expect(sibling.missing(through: tree.next - 20).isEmpty)
    }

    @Test("those who wait for a stream in four stripes get all of it, whichever stripe comes first")
    func stripesFromTheBeginning() throws {
        var configuration = CoordinatorConfiguration()
        configuration.stripeCount = 4
        let tree = try LocalTree(configuration, children: 2)
        for _ in 0..<8 { _ = try tree.join(children: 2) }
        let first = tree.next
        tree.run(.milliseconds(400))
        let last = tree.next - 1
        let isWhole = tree.run(.milliseconds(900), isSending: false) {
            tree.members.allSatisfy { member in (first...last).allSatisfy { member.received[$0] != nil } }
        }
        #expect(isWhole, "\(tree.members.map { ($0.received.keys.min(), $0.missing(through: last)) })")
    }

    @Test("a stream in four stripes comes whole, and stays so when an inner node fails")
    func stripes() throws {
        var configuration = CoordinatorConfiguration()
        configuration.stripeCount = 4
        let tree = try LocalTree(configuration, children: 2)
        for _ in 0..<8 { _ = try tree.join(children: 2) }
        tree.run(.milliseconds(1_200))
        let parents = Set(
            tree.members.flatMap { member in (0..<4).map { member.parent(of: $0) } })
        _ = try stopOne(of: parents, in: tree)
    }

    @Test("who leaves hands over first")
    func leave() throws {
        let tree = try LocalTree(children: 1)
        for _ in 0..<3 { _ = try tree.join(children: 2) }
        tree.run(.milliseconds(800))
        let top = try #require(tree.members.first { $0.parent(of: 0) == tree.source.id })
        top.leave()
        let hasLeft = tree.run(.seconds(2)) { top.hasLeft }
        #expect(hasLeft)
        top.isStopped = true
        tree.coordinator.cut(top.channel)
        tree.run(.milliseconds(600))
        let last = tree.next - 1
        tree.run(.milliseconds(400), isSending: false)
        for member in tree.members where member !== top {
            #expect(member.missing(through: last).isEmpty)
            #expect(member.tally.silenceCount == 0, "nobody had to notice a silence")
        }
    }

    @Test("who leaves and has no children is out at once")
    func leaveAlone() throws {
        let tree = try LocalTree()
        let viewer = try tree.join()
        tree.run(.milliseconds(300))
        try #require(!viewer.received.isEmpty)
        viewer.leave()
        let hasLeft = viewer.hasLeft
        #expect(hasLeft)
    }

    @Test("who was let in once goes on when the coordinator refuses, says so once, and is let in again")
    func refusedLater() throws {
        let tree = try LocalTree()
        let viewer = try tree.join()
        tree.run(.milliseconds(300))
        let members = [tree.source, viewer]
        let numbers = members.map(\.id)
        for member in members { tree.coordinator.refuse(member.channel) }
        tree.run(.milliseconds(50))
        #expect(members.allSatisfy { $0.failure == nil && !$0.channel.isOpen })
        func refusals(_ member: LocalMember) -> Int {
            member.takeNotices().filter { $0.contains("refuses") }.count
        }
        for member in members { #expect(refusals(member) == 1) }
        let isBack = tree.run(.seconds(5)) { members.allSatisfy(\.channel.isOpen) }
        #expect(isBack)
        tree.run(.milliseconds(100))
        #expect(members.map(\.id) == numbers && members.allSatisfy { refusals($0) == 0 })
        #expect(viewer.missing(through: tree.next - 20).isEmpty)
    }

    @Test("who was never let in ends when the coordinator refuses")
    func refusedAtOnce() throws {
        let coordinator = LocalCoordinator()
        let viewer = try LocalMember(coordinator, .viewer, seed: 1)
        viewer.channel.events = []
        coordinator.refuse(viewer.channel)
        viewer.turn()
        #expect(viewer.failure?.contains("the token is wrong") == true)
    }

    @Test("a source that nobody knows of is gone as soon as it has sent BYE, and wakes up for that")
    func endAlone() throws {
        let coordinator = LocalCoordinator()
        let source = try LocalMember(coordinator, .source, ssrc: 0x1234_5670, seed: 1)
        source.channel.events = []
        source.originate(1)
        source.end()
        let clock = coordinator.clock
        let limit = clock.now + .milliseconds(400)
        while !source.isDone, clock.now < limit {
            clock.turn()
            source.turn()
            #expect(source.driver.nextDeadline != nil)
        }
        #expect(source.isDone)
    }

    @Test("after an outage of more than half of the wire's numbers the stream goes on")
    func outage() throws {
        let tree = try LocalTree()
        let viewer = try tree.join()
        tree.run(.milliseconds(300))
        try #require(!viewer.received.isEmpty)
        // What nobody has been sent is as good as lost on the way.
        tree.next += 40_000
        let first = tree.next
        let goesOn = tree.run(.seconds(8)) { (viewer.received.keys.max() ?? 0) >= first }
        #expect(goesOn)
        for (number, byte) in viewer.received { #expect(byte == UInt8(truncatingIfNeeded: number)) }
    }

    @Test("when another source comes in at the source, its stream goes to all who are there")
    func anotherSource() throws {
        let tree = try LocalTree(children: 1)
        for _ in 0..<2 { _ = try tree.join(children: 1) }
        tree.run(.milliseconds(500))
        try #require(tree.members.allSatisfy { !$0.received.isEmpty })
        tree.source.ssrc = 0x2345_6780
        tree.source.epoch += 1
        tree.next = 1_000
        let goesOn = tree.run(.seconds(5)) { tree.members.allSatisfy { $0.received[tree.next - 20] != nil } }
        #expect(goesOn)
        #expect(tree.source.takeNotices() == [])
        for member in tree.members { #expect(member.count(.sourceChanges) == 2, "the first, and the other") }
    }

    @Test("a source that restarts as if it were the same stream is reported, since nobody gets it")
    func sameSourceRestarted() throws {
        let tree = try LocalTree()
        tree.run(.milliseconds(50))
        tree.source.epoch += 1
        tree.next = 1_000
        tree.run(.milliseconds(50))
        let notices = tree.source.takeNotices()
        #expect(notices.count == 1 && notices.first?.contains("depacketize ! packetize") == true)
    }

    @Test("a stripe whose parent has stopped is bridged before the silence is noticed")
    func bridge() throws {
        var configuration = CoordinatorConfiguration()
        configuration.stripeCount = 4
        configuration.hasParity = true
        let tree = try LocalTree(configuration, children: 1)
        for _ in 0..<6 { _ = try tree.join(children: 3) }
        tree.run(.milliseconds(1_500))
        func stripes(_ member: LocalMember, through relay: MemberID) -> Int {
            (0..<5).count { member.path(of: $0).contains(relay) }
        }
        // A relay through which others get one stripe, and nobody gets two.
        let victim = try #require(
            tree.members.first { relay in
                tree.members.map { stripes($0, through: relay.id) }.max() == 1
            })
        let below = tree.members.filter { stripes($0, through: victim.id) == 1 }
        let before = tree.next
        victim.isStopped = true
        // Less than it takes to notice that somebody is silent.
        tree.run(.milliseconds(80))
        let last = tree.next - 13
        tree.run(.milliseconds(15), isSending: false) {
            below.allSatisfy { member in (before...last).allSatisfy { member.received[$0] != nil } }
        }
        #expect(last > before + 10)
        for member in below {
            #expect((before...last).allSatisfy { member.received[$0] != nil })
        }
        // Those that lost the parity stripe itself lost nothing.
        #expect(
            below.contains {
                $0.count(.recoveredByFEC) > 0 || $0.path(of: 4).contains(victim.id)
            })
        tree.run(.milliseconds(1_500))
        let end = tree.next - 1
        tree.run(.seconds(5), isSending: false) { below.allSatisfy { $0.received[end] != nil } }
        for member in tree.members where member !== victim {
            #expect(member.missing(through: end).isEmpty)
            for (number, byte) in member.received { #expect(byte == UInt8(truncatingIfNeeded: number)) }
        }
    }
}
