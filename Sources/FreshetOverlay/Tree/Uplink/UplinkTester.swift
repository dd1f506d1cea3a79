internal import FreshetCore
internal import FreshetWire

/// Runs the tests of a member's uplink that its coordinator requests: ``ChildTrials`` and a ``PaddingTest``. The probes of
/// a trial are HELLOs, which members of all releases answer without keeping state.
final class UplinkTester {
    /// After a longer pause of the stream, nothing loads the uplink.
    private static let pauseLimit = Nanoseconds.seconds(1)

    private var trials: ChildTrials
    private var trialDeadline = Instant.zero
    private var padding: PaddingTest?
    /// Where the children on trial and the witnesses are.
    private var addresses: [MemberID: [PeerAddress]] = [:]
    private var formerPacketCount = 0
    private var reflectorPort: UInt16?
    private var random: PRNG
    private let output: any NodeOutput
    private var buffer = DatagramBuffer()

    init(isSource: Bool, output: any NodeOutput, random: PRNG) {
        trials = ChildTrials(isSource: isSource)
        self.output = output
        self.random = random
    }

    var deadline: Instant? { earliest(trials.isEmpty ? nil : trialDeadline, padding?.deadline) }

    func isOnTrial(_ child: MemberID) -> Bool { trials.contains(child) }

    /// Takes a message of the coordinator.
    func note(_ message: ControlMessage, _ node: borrowing TreeNode, now: Instant) {
        switch message {
        case .welcome(let welcome): reflectorPort = welcome.reflectorPorts.first
        case .forward(let child): note(child, node, now: now)
        case .regraft(let assignment) where assignment.paddingKilobits > 0:
            guard var reflector = node.configuration.coordinator, let reflectorPort else { return }
            reflector.port = reflectorPort
            padding = PaddingTest(
                kilobits: assignment.paddingKilobits, reflector: reflector, nonce: random.next(), now: now)
        default: break
        }
    }

    private func note(_ message: ForwardMessage, _ node: borrowing TreeNode, now: Instant) {
        if message.stripes.isEmpty { return trials.end(message.child) }
        guard let witnesses = message.trialWitnesses else { return }
        let wasEmpty = trials.isEmpty
        if wasEmpty { addresses = [:] }
        addresses[message.child] = [message.address, message.inside].compactMap { $0 }
        for link in node.links.indices {
            guard let member = node.member(of: link), witnesses.contains(member) else { continue }
            addresses[member] = node.address(of: link).map { [$0] }
        }
        trials.begin(message.child, witnesses: witnesses, now: now)
        guard wasEmpty else { return }
        formerPacketCount = node.tally.receivedCount
        trialDeadline = now + ChildTrials.interval
        // The first probes leave before the child subscribes, and so find the RTT without its load.
        probe(node, now: now)
    }

    /// Takes `packet` if it answers a probe or padding, and returns whether it does.
    func read(_ packet: borrowing Packet, from sender: PeerAddress) -> Bool {
        guard !trials.isEmpty || padding != nil,
            var packets = CompoundPacket(parsing: packet.bytes, allowsReducedSize: true),
            let first = packets.next()
        else { return false }
        switch LinkMessage(first) {
        case .cookie(let nonce, _): return trials.noteAnswer(nonce, arrival: packet.info.arrival)
        case .probeArrival(let nonce, _, _) where sender == padding?.reflector:
            return padding?.noteAnswer(nonce, arrival: packet.info.arrival) == true
        default: return false
        }
    }

    /// Sends what is due, and tells `node` the results.
    func advance(
        _ node: inout TreeNode, _ repair: borrowing HopRepair, _ forwarder: borrowing TreeForwarder,
        now: Instant
    ) {
        guard let deadline, deadline <= now else { return }
        var report = TrialReport()
        if !trials.isEmpty, trialDeadline <= now {
            trialDeadline = now + ChildTrials.interval
            if forwarder.replay.jobs.contains(where: { $0.pace == .fast }) { trials.noteBurst(now: now) }
            if repair.isThrottled || node.stripes.contains(where: \.isStarving) {
                trials.noteBadReception(now: now)
            }
            if now - forwarder.lastPacketAt < Self.pauseLimit {
                report = judge(node, repair.sender, now: now)
            }
        }
        if let (nonce, count) = padding?.advance(to: now), let reflector = padding?.reflector {
            for index in 0..<count {
                send(.probePacket(nonce: nonce, index: UInt8(index)), to: reflector, node)
            }
        }
        report.hasCarriedPadding = padding?.result
        if padding?.result != nil { padding = nil }
        guard report != TrialReport() else { return }
        node.note(
            report, dropping: report.failed.compactMap { node.state.links.link(toMember: $0) }, now: now)
    }

    private func judge(_ node: borrowing TreeNode, _ history: borrowing RepairSender, now: Instant)
        -> TrialReport
    {
        let packetCount =
            node.tally.receivedCount - exchange(&formerPacketCount, with: node.tally.receivedCount)
        let report = trials.judge(now: now) { member in
            guard let link = node.state.links.link(toMember: member), !node.stripesSent(to: link).isEmpty
            else { return nil }
            // A child also requests the packets of a stripe that is only behind its others.
            guard node.stripeCount == 1 else {
                return ChildTrials.Sample(sentCount: packetCount, requestedCount: 0)
            }
            let missed = history.missedCounts(of: Peer(UInt32(link)))
            return ChildTrials.Sample(
                sentCount: packetCount, requestedCount: missed.total, usualCount: missed.lastTaken)
        }
        probe(node, now: now)
        return report
    }

    private func probe(_ node: borrowing TreeNode, now: Instant) {
        trials.probe(now: now) { member in
            guard
                let address = node.state.links.link(toMember: member).flatMap({ node.address(of: $0) })
                    ?? addresses[member]?.first
            else { return nil }
            let nonce = random.next()
            send(.hello(nonce: nonce), to: address, node)
            return nonce
        }
    }

    private func send(_ message: LinkMessage, to address: PeerAddress, _ node: borrowing TreeNode) {
        let ssrc = node.epoch
        let count = buffer.write { message.write(into: &$0, ssrc: ssrc) }
        buffer.read(count) { output.send($0, from: .tree, to: address) }
    }
}
