import FreshetCore
import FreshetOverlay
import FreshetWire

/// The source of a ``RoutedPlan``: the shipping ``SenderNode``, fed by a file or a live stream.
final class RoutedSender {
    private final class Output: SenderOutput {
        let network: RoutedNetwork
        let group: PeerAddress

        init(_ network: RoutedNetwork, group: PeerAddress) {
            self.network = network
            self.group = group
        }

        func send(_ packets: borrowing PacketBatch, limit: Int, context: inout StageContext) -> Int {
            for index in 0..<limit { send(packets[index]) }
            return limit
        }

        private func send(_ packet: borrowing Packet) { send(packet.bytes, from: .media, of: 0, to: group) }

        func send(_ bytes: RawSpan, from socket: SenderSocket, of destination: Int, to address: PeerAddress) {
            network.send(bytes, from: 0, port: socket == .media ? 40_000 : 40_001, to: address)
        }

        func drain(context: inout StageContext) -> Bool { true }
        func reportFailures(context: inout StageContext) {}
        func wallTime(at now: Instant) -> NTPTime { NTPTime(unixNanoseconds: now.nanoseconds) }
        func describe(_ address: PeerAddress, of destination: Int?) -> String { address.description }
    }

    /// Where a packet's payload has its position in the stream.
    static let numberOffset = RTPHeader.fixedByteCount + 8

    private(set) var isDone = false
    private let plan: RoutedPlan
    private let output: Output
    private var node: SenderNode
    private var input = PacketBatch(capacity: 1)
    private let ssrc: UInt32
    private let firstSequence: Int64
    private var madeCount: Int64 = 0
    /// When the first packet was due, or was taken if it is a file's.
    private var start = RoutedPlan.sourceStartsAt
    /// Declared last, so that it goes last: the node holds packets of its pool.
    private var context: StageContext

    init(_ plan: RoutedPlan, network: RoutedNetwork, random: PRNG) {
        var random = random
        var group = SenderDestination(plan.group)
        group.passesRouters = true
        var configuration = SenderConfiguration(
            destinations: [group], repair: .init(history: .seconds(1), budgetPercent: 100))
        if plan.hasFEC {
            configuration.fec = .slidingWindow(floor: 100_000, cap: 100_000, window: .milliseconds(60))
        }
        self.plan = plan
        output = Output(network, group: plan.group)
        node = SenderNode(configuration, random: &random)
        node.setLink([plan.prefix(of: 0)], channel: 0)
        ssrc = UInt32(truncatingIfNeeded: random.next()) & ~1
        firstSequence = Int64(random.below(65_536))
        context = StageContext(pool: PacketPool(slotCount: 2048), random: random)
    }

    private var nextPacketAt: Instant? {
        madeCount < plan.packetCount && input.isEmpty ? start + plan.interval * madeCount : nil
    }

    /// When ``run(now:)`` is due.
    var nextDeadline: Instant? { isDone ? nil : earliest(nextPacketAt, node.nextDeadline) }

    func receive(_ datagram: RoutedNetwork.Datagram, now: Instant) {
        guard !isDone, datagram.destination != plan.group else { return }
        context.now = now
        node.receive(
            datagram.bytes.span.bytes, from: datagram.sender, channel: 0, by: output, context: &context)
    }

    func run(now: Instant) {
        if isDone { return }
        context.now = now
        repeat {
            if let due = nextPacketAt, due <= now { makePacket() }
            let isFirst = madeCount == 1 && !input.isEmpty
            // Only an output throws, and this one never does.
            try? node.send(&input, by: output, context: &context)
            if isFirst, plan.isFile { start = now }
        } while nextPacketAt.map({ $0 <= now }) == true
        node.advance(by: output, context: &context)
        if madeCount == plan.packetCount, input.isEmpty {
            isDone = node.finish(by: output, context: &context)
        }
    }

    private func makePacket() {
        guard var packet = context.allocate() else {
            preconditionFailure("the sender holds too many packets")
        }
        let sequence = firstSequence + madeCount
        let timestamp = UInt32(truncatingIfNeeded: (plan.interval * madeCount).count * 9 / 100_000)
        packet.append(byteCount: plan.rtpByteCount) { bytes in
            RTPHeader.write(
                sequenceNumber: UInt16(truncatingIfNeeded: sequence), timestamp: timestamp, ssrc: ssrc,
                into: &bytes)
            for offset in stride(from: RTPHeader.fixedByteCount, to: plan.rtpByteCount, by: 4) {
                let isHeader = (offset - RTPHeader.fixedByteCount) % TSPacket.byteCount == 0
                bytes.write(isHeader ? 0x4701_0010 : UInt32(madeCount), at: offset)
            }
        }
        packet.info.extendedSequence = sequence
        packet.info.ssrc = ssrc
        packet.info.rtpTimestamp = timestamp
        packet.info.headerByteCount = UInt16(RTPHeader.fixedByteCount)
        packet.info.flags = [.hasSequence, .hasMediaTime]
        packet.info.flags.delivery = plan.isFile ? .stored : .realTime
        input.append(packet)
        madeCount += 1
    }
}
