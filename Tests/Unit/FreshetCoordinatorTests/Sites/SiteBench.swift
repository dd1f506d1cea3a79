import FreshetCore
import FreshetWire

@testable import FreshetCoordinator

/// A coordinator with members in the subnets 10.OFFICE.0.0/24. The source is member 0, in office 0.
final class SiteBench {
    var coordinator: Coordinator
    /// Members that answer no ping.
    var dead: Set<Int> = []
    private(set) var now = Instant.zero + .seconds(100)
    private(set) var sent: [CoordinatorOutput] = []

    init(
        stripes: Int = 1, sourceSlots: UInt32 = 4,
        configure: (inout CoordinatorConfiguration) -> Void = { _ in },
        source: (inout JoinMessage) -> Void = { _ in }
    ) {
        var configuration = CoordinatorConfiguration()
        configuration.stripeCount = stripes
        configure(&configuration)
        coordinator = Coordinator(
            configuration: configuration, key: SipKey(low: 1, high: 2), random: PRNG(seed: 1))
        join(office: 0, slots: sourceSlots) {
            $0.role = .source
            $0.epoch = 2
            $0.streamKilobits = 1000
            source(&$0)
        }
    }

    @discardableResult
    func join(office: UInt32, slots: UInt32 = 3, _ change: (inout JoinMessage) -> Void = { _ in }) -> Int {
        let member = coordinator.tree.members.indices.count
        var join = JoinMessage()
        join.stream = "live"
        join.addresses = [PeerAddress(v4: 0x0A00_0001 + office << 16 + UInt32(member), port: 5004)]
        join.childLimit = slots
        join.forwards = slots > 0
        change(&join)
        coordinator.receive(.join(join), from: UInt32(member), observed: join.addresses[0], now: now)
        pass(1)
        return member
    }

    /// Members 1 to `count`, in office 1. The first is the entry, and the second its successor.
    func fill(_ count: Int) {
        for _ in 0..<count { join(office: 1) }
        pass(300)
    }

    func send(_ message: ControlMessage, from member: Int) {
        coordinator.receive(message, from: UInt32(member), observed: PeerAddress(v4: 0, port: 0), now: now)
    }

    func pass(_ milliseconds: Int) {
        for _ in 0..<milliseconds {
            now = now + .milliseconds(1)
            if coordinator.nextDeadline ?? .distantFuture <= now { coordinator.advance(to: now) }
            while let output = coordinator.nextMessage() {
                sent.append(output)
                guard case .probe(let probe) = output.message, !dead.contains(Int(output.connection)) else {
                    continue
                }
                send(.probeReply(probe), from: Int(output.connection))
            }
        }
    }

    /// `members` report their parents every 2 s.
    func report(
        _ members: some Sequence<Int>, times: Int = 1,
        _ change: (Int, inout ReportMessage) -> Void = { _, _ in }
    ) {
        for _ in 0..<times {
            for member in members {
                var report = ReportMessage()
                report.stripeReports = [StripeReport()]
                report.stripeReports[0].parent = parent(member).map(id) ?? .none
                report.delivery.kilobits = 1000
                change(member, &report)
                send(.report(report), from: member)
            }
            pass(2000)
        }
    }

    func id(_ member: Int) -> MemberID { coordinator.tree.members[member].id }
    func parent(_ member: Int) -> Int? { coordinator.tree.forest.parent(member, 0) }
    func backups(_ member: Int) -> [Int] { coordinator.tree.forest[member, 0].backups }
    var copies: [Int] { coordinator.sites.map(\.copiesPercent) }
}
