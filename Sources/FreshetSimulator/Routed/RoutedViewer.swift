import FreshetCore
import FreshetOverlay
import FreshetStages
import FreshetWire

/// A recorder of a ``RoutedPlan``: the shipping ``StreamNode`` and reorder buffer, with the options that `record` gives
/// them.
final class RoutedViewer {
    private final class Output: NodeOutput {
        let network: RoutedNetwork
        let host: Int

        init(_ network: RoutedNetwork, host: Int) {
            self.network = network
            self.host = host
        }

        func send(_ bytes: RawSpan, from port: NodePort, to address: PeerAddress) -> Bool {
            let isLocal = port == .segment(0)
            network.send(bytes, from: host, port: isLocal ? 40_003 : 40_002, to: address, isLocal: isLocal)
            return true
        }

        func describe(_ address: PeerAddress) -> String { address.description }

        // It is in no tree, and its membership does not expire.
        func setChildren(_ children: [PeerAddress], stripe: Int, now: Instant) {}
        func forward(_ packet: borrowing Packet, stripe: Int, now: Instant) {}
        func flush(now: Instant) {}
        func takeDropped(_ body: (PeerAddress, Int) -> Void) {}
        func sendControl(_ message: ControlMessage) {}
        func reconnect() -> Bool { false }
        func rejoin(path: Int) {}
    }

    /// A viewer that joins a running stream can send NACKs only after the source's next report. At this time, the gaps
    /// from before that report have been given up.
    private var settledAt: Instant?
    /// The positions in the stream of the first and the last packet that it has put out, and their number.
    private(set) var output: (first: Int64, last: Int64, count: Int64)?
    /// What was wrong with a packet that it has put out.
    private(set) var fault: (invariant: Invariant, detail: String)?
    private(set) var notices: [(text: String, at: Instant)] = []
    /// Its `lost` at ``settledAt``.
    private(set) var earlyLostCount: Int64 = 0
    private(set) var isDone = false
    private let plan: RoutedPlan
    private var node: StreamNode
    private var reorder: ReorderStage
    private var received = PacketBatch(capacity: 256)
    private var ordered = PacketBatch(capacity: 256)
    // Declared last, so that they go last: the others hold packets of their pool.
    private var context: StageContext
    private var reorderContext: StageContext

    init(_ plan: RoutedPlan, host: Int, network: RoutedNetwork, random: PRNG) {
        let pool = PacketPool(slotCount: 8192)
        var context = StageContext(pool: pool, random: random, now: network.now)
        var control = plan.group
        control.port += 1
        var path = DirectPath.Configuration(address: plan.group)
        path.listensForFEC = true
        path.group = GroupPath.Configuration(control: control)
        path.group?.isSourceSpecific = plan.isSourceSpecific
        var configuration = StreamNode.Configuration()
        configuration.paths = [path]
        configuration.latency = plan.latency
        configuration.detectsFormat = true
        configuration.probation = 16
        self.plan = plan
        if network.now < RoutedPlan.sourceStartsAt { settledAt = network.now }
        node = StreamNode(configuration, output: Output(network, host: host), context: &context)
        node.setLink([plan.prefix(of: host)], own: [], path: 0)
        reorder = ReorderStage(latency: plan.latency)
        reorderContext = StageContext(pool: pool, random: random, now: network.now)
        self.context = context
    }

    var lostCount: Int64 { Int64(context.counters[.lost] + reorderContext.counters[.lost]) }

    /// When ``run(now:)`` is due.
    var nextDeadline: Instant? { isDone ? nil : earliest(node.nextDeadline, reorder.nextDeadline) }

    func receive(_ datagram: RoutedNetwork.Datagram, now: Instant) {
        // An SSM membership passes the source's datagrams alone.
        let isWanted = !plan.isSourceSpecific || datagram.sender.isSameHost(as: plan.address(of: 0, port: 0))
        guard !isDone, isWanted, var packet = context.allocate() else { return }
        context.now = now
        packet.append(datagram.bytes.span.bytes)
        packet.info.arrival = now
        let offset = datagram.destination.port - plan.group.port
        let port: NodePort = offset == 0 ? .media(0) : offset == 1 ? .control(0) : .fec(0)
        if settledAt == nil, offset == 1, SourceStatus(packet.bytes) != nil { settledAt = now + plan.latency }
        node.receive(packet, on: port, from: datagram.sender, context: &context)
    }

    func run(now: Instant) {
        if isDone { return }
        context.now = now
        reorderContext.now = now
        do throws(StageError) {
            try node.advance(context: &context)
            isDone = node.hasEnded
            try play()
        } catch { fault = (.ending, error.message) }
        if now <= settledAt ?? now { earlyLostCount = lostCount }
        while let event = context.events.popFirst() {
            if case .notice(let text) = event { notices.append((text, now)) }
        }
    }

    private func play() throws(StageError) {
        var isBusy = true
        while isBusy {
            while !received.isFull, let packet = node.nextPacket() { received.append(packet) }
            try reorder.process(&received, into: &ordered, context: &reorderContext)
            isBusy = node.hasPacket || !received.isEmpty || ordered.isFull
            if !isBusy, isDone { isBusy = try !reorder.finish(into: &ordered, context: &reorderContext) }
            while let packet = ordered.popFirst() { note(packet.bytes) }
        }
    }

    private func note(_ bytes: RawSpan) {
        guard bytes.byteCount == plan.rtpByteCount else {
            return fault = fault ?? (.content, "it has put out a packet of \(bytes.byteCount) bytes")
        }
        let number = Int64(bytes.uint32(at: RoutedSender.numberOffset))
        if Int64(bytes.uint32(at: bytes.byteCount - 4)) != number {
            fault = fault ?? (.content, "the end of packet \(number) is another's")
        }
        if let last = output?.last, number <= last {
            fault = fault ?? (.order, "packet \(number) follows \(last)")
        }
        output = (output?.first ?? number, number, (output?.count ?? 0) + 1)
    }
}
