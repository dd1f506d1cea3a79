import FreshetCore
import FreshetCoordinator
import FreshetWire

/// Sends a coordinator a random mix of all messages, from members behind NATs, on several networks and on islands.
final class RandomMembers {
    private struct Member {
        var join: JoinMessage
        var observed: PeerAddress
        var welcome = WelcomeMessage()
        var isCongested = false
    }

    let bench: CoordinatorBench
    private var random: PRNG
    private var members: [UInt32: Member] = [:]
    private var source: UInt32 = 0
    /// One step in so many is a fault.
    private let faultInterval: Int
    private let hasNetworks: Bool
    private var stripes: Int { bench.coordinator.configuration.totalStripes }

    init(seed: UInt64) {
        var random = PRNG(seed: seed)
        bench = CoordinatorBench(seed: seed) {
            $0.stripeCount = random.below(2) == 0 ? 1 : 3
            $0.hasParity = $0.stripeCount > 1 && random.below(2) == 0
            $0.mirrorPorts = random.below(2) == 0 ? [] : [7401, 7402]
            $0.waitForMembers = random.below(3) == 0 ? 12 : 0
            ($0.memberLimit, $0.waitLimit) = (80, .seconds(3))
        }
        faultInterval = [3, 12, 60][Int(random.below(3))]
        hasNetworks = random.below(4) == 0
        self.random = random
    }

    /// One event. Returns what the coordinator has sent.
    func step() -> [CoordinatorOutput] {
        bench.pass(.milliseconds(Int64(below(60))))
        let connections = members.keys.sorted()
        if members[source] == nil, oneIn(8) {
            join(.source)
        } else if connections.isEmpty || oneIn(connections.count < 50 ? 3 : 40) {
            join(oneIn(30) ? .standby : .viewer)
        } else {
            let (one, other) = (connections[below(connections.count)], connections[below(connections.count)])
            if oneIn(faultInterval) { fault(one, bench.member(other)) } else { report(one) }
        }
        let sent = exchange(&bench.outputs, with: [])
        for output in sent { reply(to: output) }
        return sent
    }

    private func below(_ limit: Int) -> Int { Int(random.below(UInt64(limit))) }
    private func oneIn(_ count: Int) -> Bool { below(count) == 0 }

    private func join(_ role: JoinMessage.Role) {
        let network = 0x0A00_0000 | UInt32(below(3)) << 16
        let observed = PeerAddress(v4: network | UInt32(2 + below(60)), port: 5004)
        var join = JoinMessage()
        (join.stream, join.role, join.forwards) = ("show", role, role == .source || !oneIn(4))
        join.addresses = [oneIn(4) ? PeerAddress(v4: 0xC0A8_0000 | bench.next, port: 5004) : observed]
        join.via = hasNetworks ? PeerAddress(v4: network | 1, port: 7400) : nil
        (join.childLimit, join.uplinkKilobits) = ([0, 1, 2, 3, 9][below(5)], oneIn(5) ? 3_000 : 0)
        join.routers = oneIn(2) ? [] : ["r\(below(3))"]
        if role == .source { join.epoch = 2 * bench.next }
        connect(Member(join: join, observed: observed))
    }

    private func connect(_ member: Member) {
        let connection = bench.next
        bench.next += 1
        members[connection] = member
        bench.say(.join(member.join), connection, from: member.observed)
    }

    private func parents(_ connection: UInt32, share: UInt16 = 1000) -> [StripeReport] {
        (0..<stripes).map { stripe in
            var report = StripeReport()
            (report.stripe, report.receivedPerMille) = (UInt8(stripe), share)
            report.parent = bench.parent(connection, stripe) ?? .none
            return report
        }
    }

    private func report(_ connection: UInt32, _ change: (inout ReportMessage) -> Void = { _ in }) {
        if oneIn(4) { members[connection]?.isCongested = false }
        let (number, isCongested) = (Int32(connection), members[connection]?.isCongested == true)
        var report = ReportMessage()
        report.stripeReports = parents(connection, share: isCongested ? 600 : 1000)
        report.congestion.isCongested = isCongested
        report.delivery.kilobits = oneIn(10) ? UInt32(below(3)) * 700 : 1_000
        report.delivery.paths.isBridge = number % 37 == 0
        report.coordinate = NetworkCoordinate(
            x: number % 7 * 9_000, y: number % 5 * 9_000, height: 500 + number % 4 * 15_000,
            errorPerMille: oneIn(9) ? 400 : 40)
        change(&report)
        bench.say(.report(report), connection)
    }

    private func fault(_ connection: UInt32, _ other: MemberID) {
        let stripe = below(stripes)
        let parent = bench.parent(connection, stripe) ?? .none
        switch below(14) {
        case 0: bench.say(.leave(LeaveMessage()), connection)
        case 1:
            members[connection] = nil
            if oneIn(2) { bench.coordinator.disconnected(connection, now: bench.now) }
        case 2: bench.say(.starving(StarvingMessage(stripes: StripeSet(stripe), parent: parent)), connection)
        case 3, 4:
            let reason = [MovedMessage.Reason.silence, .handover, .refused][below(3)]
            let moved = MovedMessage(
                stripes: StripeSet(stripe), from: parent, to: oneIn(4) ? .none : other, reason: reason)
            bench.say(.moved(moved), connection)
        case 5: comeBack(connection, parents: oneIn(3) ? [] : parents(connection))
        case 6: for _ in 0..<2 { report(connection) { $0.stripeReports[stripe].receivedPerMille = 500 } }
        case 7: report(connection) { ($0.stripeReports[stripe].parent, $0.slowChildren) = (other, [other]) }
        case 8: report(connection) { ($0.uplinkKilobits, $0.congestion.isUplinkFull) = (2_000, true) }
        case 9: members[connection]?.isCongested = true
        case 10:
            for sibling in members.keys where bench.parent(sibling, stripe) == parent {
                members[sibling]?.isCongested = true
            }
        case 11: if oneIn(4) { join(.source) }
        case 12:
            guard oneIn(8) else { return }
            let state = StreamStateMessage(
                epoch: oneIn(2) ? 0 : 2 * bench.next, hasEnded: oneIn(2), highestSequence: 9, keyPeriod: 0)
            bench.say(.streamState(state), source)
            if bench.hasEnded { members[source] = nil }
        default: if oneIn(10) { restart() }
        }
    }

    private func comeBack(_ connection: UInt32, parents: [StripeReport]) {
        guard var member = members.removeValue(forKey: connection) else { return }
        (member.join.resuming, member.join.stripeReports) = (member.welcome.member, parents)
        member.join.proof = JoinMessage.proof(of: member.welcome.member, under: member.welcome.admissionKey)
        if oneIn(5) { member.observed.low ^= 64 }
        connect(member)
    }

    private func restart() {
        let all = members.keys.sorted(by: >).map { ($0, parents($0)) }
        let configuration = bench.coordinator.configuration
        bench.coordinator = Coordinator(
            configuration: configuration, key: SipKey(low: 1, high: 2), random: random)
        for (connection, parents) in all where !oneIn(10) { comeBack(connection, parents: parents) }
    }

    private func reply(to output: CoordinatorOutput) {
        let connection = output.connection
        if output.closes { members[connection] = nil }
        guard let member = members[connection] else { return }
        if case .probe(let probe) = output.message { bench.say(.probeReply(probe), connection) }
        guard case .welcome(let welcome) = output.message else { return }
        members[connection]?.welcome = welcome
        if member.join.role == .source { source = connection }
        var outside = OutsideMessage()
        for index in welcome.reflectorPorts.indices {
            var address = member.observed
            if connection % 9 == 0 { address.port += UInt16(index) }
            let reflector = AddressReflector(index, key: bench.coordinator.configuration.mirrorKey)
            let cookie = reflector.cookie(for: address, nonce: welcome.reflectorNonce)
            outside.seen.append(.init(reflector: UInt8(index), address: address, cookie: cookie))
        }
        bench.say(.outside(outside), connection)
    }
}
