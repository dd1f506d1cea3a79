import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct HopRepairTests {
    /// A member of a tree that has settled, with a parent, a backup and a child; a packet comes every millisecond.
    private final class Member {
        var repair: HopRepair
        let pool = PacketPool(slotCount: 2000, slotByteCount: 64, headroomByteCount: 0)
        let host: TreeWorld.Host
        let parent: Int
        let child: Int
        /// What it has sent: at which millisecond, by which link, asking for what.
        var sent: [(at: Int64, link: Int, requested: Set<UInt16>)] = []

        init() throws {
            let world = TreeWorld(.init())
            world.run(until: .seconds(6))
            host = try #require(world.hosts.first(where: Member.hasAll))
            parent = host.node.stripes[0].parent
            child = Int(host.node.forwardLinks(of: 0)[0])
            var configuration = HopRepair.Configuration()
            configuration.latency = .milliseconds(800)
            var random = PRNG(seed: 3)
            repair = HopRepair(configuration, isSource: false, random: &random)
            repair.follow(.parentChanged(stripe: 0, link: parent), of: host.node, now: RepairBench.instant(0))
        }

        deinit { repair.restart() }

        private static func hasAll(_ host: TreeWorld.Host) -> Bool {
            host.node.childCount > 0
                && host.node.repairLink(stripe: 0, detour: 1) != host.node.repairLink(stripe: 0, detour: 0)
        }

        func read(_ control: [UInt8], from link: Int, at millisecond: Int64) {
            let now = RepairBench.instant(Double(millisecond))
            repair.read(control.span.bytes, from: link, node: host.node, arrival: now, now: now)
        }

        func run(_ numbers: Range<Int64>, losing lost: Set<Int64> = []) {
            for number in numbers {
                let now = RepairBench.instant(Double(number))
                if !lost.contains(number), var packet = pool.allocate() {
                    packet.append(byteCount: RTPHeader.fixedByteCount) { _ in }
                    packet.info.flags = .hasSequence
                    packet.info.ssrc = RepairBench.ssrc
                    packet.info.extendedSequence = number
                    repair.note(packet, stripe: 0, now: now)
                }
                if number == 0 { read(RepairBench.heartbeat(0), from: parent, at: 0) }
                repair.advance(to: now)
                while transmit(at: number) {}
            }
        }

        private func transmit(at millisecond: Int64) -> Bool {
            var bytes = [UInt8](repeating: 0, count: HopRepair.transmitByteLimit)
            var span = bytes.mutableSpan
            var raw = span.mutableBytes
            let now = RepairBench.instant(Double(millisecond))
            guard let transmit = repair.nextTransmit(into: &raw, node: host.node, now: now) else {
                return false
            }
            sent.append(
                (millisecond, transmit.link, RepairBench.requested([Array(bytes.prefix(transmit.byteCount))]))
            )
            return true
        }

        func request(_ number: Int64, from link: Int, at millisecond: Int64) {
            read(
                RepairBench.request(number, [RepairEntry(offset: 0, round: 0, window: 500)]), from: link,
                at: millisecond)
        }

        /// The link of the next repair; `nil` when none is due.
        func nextAnswered(at millisecond: Int64) -> Int? {
            let now = RepairBench.instant(Double(millisecond))
            guard let answer = repair.nextRepair(pool: pool, now: now) else { return nil }
            return Int(answer.peer.number)
        }
    }

    @Test("What is missing is requested from the parent, and from backups too once half of its time is over")
    func ladder() throws {
        let member = try Member()
        member.run(0..<1000, losing: [99])
        let requests = member.sent.filter { $0.requested.contains(99) }
        let early = requests.filter { $0.at < 500 }.map(\.link)
        let late = requests.filter { $0.at >= 500 }.map(\.link)
        #expect(early.count >= 2 && Set(early) == [member.parent])
        #expect(late.first != member.parent && late.contains(member.parent))
    }

    @Test(arguments: [(1, true), (64, true), (65, false)])
    func `a member that was waiting requests the first packets, unless it was started later`(
        start: Int64, isRequested: Bool
    ) throws {
        let member = try Member()
        member.run(start..<start + 1)
        member.repair.noteBeginning(0, now: RepairBench.instant(Double(start)))
        member.run(start + 1..<300)
        let requested = Set(member.sent.flatMap(\.requested))
        #expect(requested == (isRequested ? Set(0..<UInt16(start)) : []))
    }

    @Test("A new gap does not go to the backup with an old one")
    func eachByItsAge() throws {
        let member = try Member()
        let fresh = Set(stride(from: 505 as Int64, to: 890, by: 3))
        member.run(0..<900, losing: fresh.union([99]))
        let ofBackups = member.sent.filter { $0.link != member.parent }.flatMap(\.requested)
        let ofParent = member.sent.filter { $0.link == member.parent }.flatMap(\.requested)
        #expect(Set(ofBackups) == [99])
        #expect(fresh.isSubset(of: ofParent.map { Int64($0) }))
    }

    @Test("What the node has measured of the path to a new parent is known at once")
    func roundTrip() throws {
        let member = try Member()
        let (known, measured) = (member.repair.roundTrip, member.host.node.roundTrip(of: member.parent))
        #expect(known == measured)
    }

    @Test("Children are answered, and nobody else")
    func answers() throws {
        let member = try Member()
        member.run(0..<100)
        member.request(50, from: 4000, at: 100)
        #expect(member.nextAnswered(at: 100) == nil)
        member.request(50, from: member.child, at: 100)
        #expect(member.nextAnswered(at: 100) == member.child)
    }

    @Test("A child is not blamed for what its parent misses too, nor for a repeated NACK")
    func blame() throws {
        let member = try Member()
        member.run(0..<100, losing: [60, 61])
        for number in [50, 50, 50, 60, 61] as [Int64] { member.request(number, from: member.child, at: 100) }
        let count = member.repair.sender.takeMissedCount(of: Peer(UInt32(member.child)))
        #expect(count == 1)
    }

    @Test(
        "A pause is told to a child, and not to whoever has its link's number after it",
        arguments: [false, true])
    func closedLink(isClosed: Bool) throws {
        let member = try Member()
        member.run(0..<100)
        member.request(50, from: member.child, at: 100)
        if isClosed {
            member.repair.follow(
                .linkClosed(member.child), of: member.host.node, now: RepairBench.instant(100))
        }
        member.run(100..<300, losing: Set(100..<300))
        #expect(member.sent.contains { $0.link == member.child } == !isClosed)
    }
}
