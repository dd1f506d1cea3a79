import FreshetCoordinator
import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// Members that lose all whom they have links to, while no coordinator names others.
@Suite struct ColdBackupsTests: LoneNodeSuite {
    enum Absence: CaseIterable { case closed, mute }

    private func world(stripeCount: Int = 1, coldCount: Int = 8, _ absence: Absence) -> TreeWorld {
        var settings = TreeWorld.Settings()
        settings.viewers = 40
        settings.stripeCount = stripeCount
        settings.packetInterval = .milliseconds(20)
        settings.latency = absence == .closed ? .milliseconds(1_500) : .seconds(3)
        settings.configure = { $0.coldBackupCount = coldCount }
        let world = TreeWorld(settings)
        world.run(until: .seconds(5))
        if absence == .closed { world.stopCoordinator() } else { world.isCoordinatorUp = false }
        return world
    }

    /// The parent and the warm backups of a deep viewer crash; that viewer.
    private func isolateOne(in world: TreeWorld) throws -> Int {
        let viewer = try #require(world.survivors.last { world.hosts[$0].node.path(of: 0).count >= 3 })
        let stripe = world.hosts[viewer].node.stripes[0]
        for link in [stripe.parent] + stripe.backups.warm {
            let address = world.hosts[viewer].node.address(of: link)
            world.crash(TreeWorld.index(of: try #require(address)))
        }
        return viewer
    }

    @Test(arguments: Absence.allCases, [1, 4])
    func `who loses its parent and its warm backups misses nothing`(absence: Absence, stripeCount: Int) throws
    {
        let world = world(stripeCount: stripeCount, absence)
        let viewer = try isolateOne(in: world)
        world.run(until: .seconds(10))
        #expect(world.structureProblems() == [])
        #expect(world.hurt() == [])
        world.restartCoordinator()
        world.run(until: .seconds(15))
        let (member, parent) = (world.hosts[viewer].node.member, world.hosts[viewer].node.parent(of: 0))
        #expect(world.coordinator.parent(of: member, stripe: 0) == parent)
        #expect(world.hurt() == [])
    }

    @Test func `without cold backups it has nothing`() throws {
        let world = world(coldCount: 0, .closed)
        let viewer = try isolateOne(in: world)
        world.run(until: .seconds(10))
        #expect(world.hurt().contains(viewer))
    }

    @Test func `when all primaries are gone the source is found, once it has given them up`() {
        let world = world(.closed)
        for index in world.survivors where world.hosts[index].node.path(of: 0).count == 1 {
            world.crash(index)
        }
        world.run(until: .seconds(20))
        #expect(world.structureProblems() == [])
    }

    /// A node whose parent 2 has sent one packet, with the cold backups 3 and 4.
    private func fedNode() -> TreeNode {
        func offer(_ parent: UInt32) -> ParentOffer {
            ParentOffer(
                member: MemberID(parent), address: Self.address(parent),
                admissionToken: admissionToken(parent: parent, child: 1, isBackup: parent != 2))
        }
        var node = node(limit: 0)
        var assign = AssignMessage()
        assign.stripes = StripeSet(0)
        assign.offers = [offer(2)]
        node.receive(.assign(assign), now: .zero)
        node.receive(.coldBackups(ColdBackupsMessage(offers: [offer(3), offer(4)])), now: .zero)
        _ = node.note(1_001, from: node.link(to: Self.address(2)), now: .zero)
        return node
    }

    @Test func `they are left alone while the coordinator answers`() {
        var node = fedNode()
        for step in Int64(1)...10 {
            pass(&node, until: at(500 * step))
            node.receive(.probe(ProbeMessage(serial: 1)), now: at(500 * step))
        }
        let addressed = Set(node.takeSaid().map(\.to))
        #expect(addressed == [Self.address(2)])
    }

    @Test func `dead ones are called in turn for as long as it takes, at a bounded cost`() {
        var node = fedNode()
        node.disconnected(now: .zero)
        pass(&node, until: at(50_000))
        _ = node.takeSaid()
        pass(&node, until: at(60_000))
        let (said, linkCount) = (node.takeSaid(), node.links.indices.count)
        #expect(Set(said.map(\.to)) == [Self.address(3), Self.address(4)])
        #expect(said.count < 200)
        #expect(linkCount <= 2)
    }
}
