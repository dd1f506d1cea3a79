import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

/// Members whose reports name no bridge: the coordinator finds the islands by address.
@Suite struct IslandDirectoryTests {
    /// How the members of an island are addressed.
    enum Addressing: CaseIterable { case ipv4, ipv6, nat }

    private final class Show {
        let bench: CoordinatorBench
        private let addressing: Addressing
        private let stripes: Int
        private(set) var members: [(connection: UInt32, lan: UInt32, isBridge: Bool)] = []

        init(_ addressing: Addressing = .ipv4, stripes: Int = 1, sourceChildren: UInt32 = 4, seed: UInt64 = 1)
        {
            (self.addressing, self.stripes) = (addressing, stripes)
            bench = CoordinatorBench(seed: seed) { $0.stripeCount = stripes }
            add(lan: 0, children: sourceChildren, role: .source)
        }

        /// All LANs share a /48 of IPv6. Behind their NATs, which share a /24, all use 192.168.1.0/24.
        @discardableResult
        func add(lan: UInt32, isBridge: Bool = false, children: UInt32 = 4, role: JoinMessage.Role = .viewer)
            -> UInt32
        {
            let connection = bench.next
            bench.next += 1
            let host = connection % 250 + 1
            let own =
                switch addressing {
                case .ipv4: PeerAddress(v4: 0x0A00_0000 | lan << 8 | host, port: 7400)
                case .ipv6: PeerAddress(high: 0x2001_0DB8 << 32 | UInt64(lan), low: UInt64(host), port: 7400)
                case .nat: PeerAddress(v4: 0xC0A8_0100 | host, port: UInt16(7400 + connection))
                }
            var join = JoinMessage()
            (join.stream, join.role, join.addresses) = ("show", role, [own])
            (join.childLimit, join.forwards) = (children, children > 0)
            if role == .source { join.epoch = 0xABC0 }
            let outside = addressing == .nat ? PeerAddress(v4: 0xC633_6401 + lan, port: 1) : own
            bench.say(.join(join), connection, from: outside)
            if role != .source { members.append((connection, lan, isBridge)) }
            return connection
        }

        func run(seconds: Int) { run(slices: seconds * 5) }

        /// A slice is 200 ms. Everybody reports every 2 s.
        func run(slices: Int) {
            for _ in 0..<slices {
                let turn = Int(bench.now.nanoseconds / 200_000_000 % 10)
                for index in stride(from: turn, to: members.count, by: 10) { report(index) }
                bench.pass(.milliseconds(200))
                bench.outputs = []
            }
        }

        private func report(_ index: Int) {
            var report = ReportMessage()
            for stripe in 0..<stripes {
                var place = StripeReport()
                place.stripe = UInt8(stripe)
                place.parent = bench.parent(members[index].connection, stripe) ?? .none
                place.receivedPerMille = 1000
                report.stripeReports.append(place)
            }
            report.delivery.paths.isBridge = members[index].isBridge
            report.coordinate = NetworkCoordinate()
            report.coordinate?.errorPerMille = 100
            report.coordinate?.x = Int32(members[index].lan * 7 % 11) * 15_000
            bench.say(.report(report), members[index].connection)
        }

        func depth(_ connection: UInt32, _ stripe: Int = 0) -> Int {
            bench.coordinator.depth(of: bench.member(connection), stripe: stripe) ?? 99
        }

        /// The members that are nearer to the source than their island's bridge, in some stripe.
        var misplaced: [UInt32] {
            members.filter(\.isBridge).flatMap { bridge in
                members.filter { member in
                    member.lan == bridge.lan
                        && (0..<stripes).contains {
                            depth(member.connection, $0) < depth(bridge.connection, $0)
                        }
                }.map(\.connection)
            }
        }

        /// True if `connection` is its site's entry in each stripe in which it is above the bridge.
        func isOnlyEntryAboveBridge(_ connection: UInt32) -> Bool {
            let lan = members.first { $0.connection == connection }?.lan
            guard let bridge = members.first(where: { $0.isBridge && $0.lan == lan })?.connection,
                let index = bench.coordinator.tree.members.index(of: bench.member(connection))
            else { return false }
            return (0..<stripes).allSatisfy {
                depth(connection, $0) >= depth(bridge, $0)
                    || bench.coordinator.tree.entry(above: index, $0) == index
            }
        }

        /// Everybody has a path to the source, and nobody more children than slots.
        var isSound: Bool {
            members.allSatisfy { member in
                let record = bench.coordinator.record(of: bench.member(member.connection))
                return (0..<stripes).allSatisfy { depth(member.connection, $0) <= 10 }
                    && record.map { $0.slots.childCount <= $0.slots.limit } == true
            }
        }
    }

    @Test("Each bridge goes above its own island only", arguments: Addressing.allCases)
    func byAddress(addressing: Addressing) {
        let show = Show(addressing)
        let strangers = [show.add(lan: 3), show.add(lan: 3)]
        for lan: UInt32 in [1, 2] { show.add(lan: lan) }
        for lan: UInt32 in [1, 2] { show.add(lan: lan, isBridge: true) }
        #expect(show.misplaced.count == 2)
        show.run(seconds: 8)
        #expect(show.misplaced == [] && show.isSound && strangers.map { show.depth($0) } == [1, 2])
    }

    @Test("Optimisation leaves bridges above their islands", arguments: [1, 3], [0, 1, 4] as [UInt32])
    func optimisation(stripes: Int, children: UInt32) {
        let show = Show(stripes: stripes, seed: UInt64(children) + 1)
        for index: UInt32 in 0..<60 { show.add(lan: 1 + index % 10, children: index % 7 == 6 ? 0 : 4) }
        for lan: UInt32 in 1...4 { show.add(lan: lan, isBridge: true, children: children) }
        show.run(seconds: 90)
        var misplacedCount = 0
        for _ in 0..<30 {
            show.run(seconds: 2)
            // A bridge without free slots cannot be the entry of its site, and stays right below it.
            misplacedCount += show.misplaced.count { children == 4 || !show.isOnlyEntryAboveBridge($0) }
        }
        #expect(misplacedCount == 0 && show.isSound, "\(show.misplaced)")
    }

    @Test("A bridge that does not forward never takes the only slot that its island depends on")
    func onlySlot() {
        let show = Show(sourceChildren: 1)
        let viewer = show.add(lan: 1)
        let bridge = show.add(lan: 1, isBridge: true, children: 0)
        show.run(seconds: 30)
        #expect(show.depth(viewer) == 1 && show.depth(bridge) == 2)
    }

    @Test("A viewer that joins a full tree still gets the slot of a bridge that does not forward")
    func fullTree() {
        let show = Show(sourceChildren: 1)
        let bridge = show.add(lan: 1, isBridge: true, children: 0)
        show.run(seconds: 4)
        let viewer = show.add(lan: 1)
        show.run(seconds: 4)
        #expect(show.depth(viewer) == 1 && show.depth(bridge) == 2)
    }

    @Test("When the new parent refuses the bridge, the viewer keeps its slot, and attempts become rare")
    func refusal() {
        let show = Show(sourceChildren: 1)
        let viewer = show.add(lan: 1)
        let bridge = show.add(lan: 1, isBridge: true)
        let (bench, source) = (show.bench, show.bench.member(1))
        var attemptCount = 0
        for _ in 0..<600 {
            show.run(slices: 1)
            guard bench.parent(bridge) == source else { continue }
            attemptCount += 1
            let refused = MovedMessage(
                stripes: StripeSet(0), from: source, to: bench.member(viewer), reason: .refused)
            bench.say(.moved(refused), bridge)
        }
        #expect((2...10).contains(attemptCount) && show.depth(viewer) == 1 && show.isSound)
    }
}
