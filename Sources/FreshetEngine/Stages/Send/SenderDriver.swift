internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// Runs a ``SenderNode`` on real sockets. It reads the RTCP ports, and follows this host's interfaces.
final class SenderDriver {
    /// The most batches read from one socket in one turn: a flood of RTCP must not stop the media.
    private static let batchLimit = 8
    /// The least time between two reactions to changed interfaces: changes come in bursts.
    private static let followInterval = Nanoseconds.milliseconds(250)

    // Unchecked exclusivity: a driver belongs to one stage on one thread.
    private let output: DestinationSet
    /// When the sockets are to follow this host's interfaces.
    @exclusivity(unchecked) private var followDeadline: Instant?
    @exclusivity(unchecked) private var node: SenderNode
    @exclusivity(unchecked) private var peak = PeakMeter()
    @exclusivity(unchecked) private var survey: GroupSurvey?
    private var followedAt = Instant.zero
    private var groups: [GroupControlPort] = []
    private let monitor: InterfaceMonitor
    /// Watches the monitor and the RTCP ports; `nil` if the node reads no RTCP.
    private let poller: Poller?
    /// Readable when RTCP has come, or interfaces have changed.
    let controlDescriptor: Int32
    /// Why a group's NACKs cannot be received; `nil` if all can.
    private(set) var trouble: String?

    /// Opens the sockets of `requests`.
    init(
        _ requests: [DestinationRequest], sendBufferByteCount: Int, history: HistoryOptions, fec: FECPlan,
        random: inout PRNG
    ) throws(StageError) {
        if fec != .none && !requests.contains(where: { $0.url.scheme != .udp }) {
            throw .usage("FEC protects RTP packets, and no destination is rtp://")
        }
        let output = try DestinationSet(requests, sendBufferByteCount: sendBufferByteCount)
        var configuration = SenderConfiguration(
            destinations: output.destinations.map { $0.destination(channel: $1) }, repair: history.repair)
        configuration.fec = fec
        for (index, destination) in output.destinations.enumerated() {
            configuration.destinations[index].passesRouters = destination.request.passesRouters
        }
        let monitor = InterfaceMonitor(hasRoutes: true)
        var poller: Poller?
        if configuration.retransmits {
            for (index, (request, channel)) in output.destinations.enumerated()
            where configuration.destinations[index].hasMembers {
                // Without the membership the group gets no retransmissions, but still the stream.
                do { groups.append(try GroupControlPort(request, channel: channel)) } catch {
                    configuration.destinations[index].isJoined = false
                    trouble = "NACKs from \(request.url.address) cannot be received: \(error.message)"
                }
            }
            let ports = groups.map(\.port) + (0..<output.channelCount).map { output.channel($0).control }
            poller = try SenderDriver.watch([monitor.number] + ports.map(\.number))
        }
        controlDescriptor = poller?.number ?? monitor.number
        self.output = output
        self.monitor = monitor
        self.poller = poller
        node = SenderNode(configuration, random: &random)
        for group in groups { node.setLink(group.prefixes, channel: group.channel) }
        survey = GroupSurvey(output.destinations.map(\.request), now: MonotonicClock.now)
    }

    private static func watch(_ descriptors: [Int32]) throws(StageError) -> Poller {
        do {
            let poller = try Poller()
            for number in descriptors where number >= 0 { try poller.add(number, tag: 0) }
            return poller
        } catch { throw .failure(error.message) }
    }

    /// Datagrams of the stream that could not leave this host, and one cause unless that is a full queue.
    var unsent: (count: Int, cause: Errno?) { output.unsent }

    /// When the node is due, or a socket is tried again.
    var nextDeadline: Instant? {
        earliest(
            earliest(node.nextDeadline, survey?.deadline), earliest(followDeadline, output.retryDeadline))
    }

    /// Runs one turn of the node, with the packets of `input`.
    func process(_ input: inout PacketBatch, context: inout StageContext) throws(StageError) {
        if context.isControlReadable, monitor.drain(), followDeadline == nil {
            followDeadline = max(context.now, followedAt + SenderDriver.followInterval)
        }
        if let followDeadline, followDeadline <= context.now { follow(context: &context) }
        if let survey, survey.deadline <= context.now { read(survey, context: &context) }
        if context.isControlReadable, node.awaitsReceivers { read(context: &context) }
        let sentByteCount = context.counters[.bytesOut]
        try node.send(&input, by: output, context: &context)
        peak.note(byteCount: context.counters[.bytesOut] &- sentByteCount, at: context.now)
        peak.write(to: &context.counters, now: context.now)
        if context.isControlReadable { read(context: &context) }
        node.advance(by: output, context: &context)
    }

    /// Sends the report that is due. The rest follows the media, in ``process(_:context:)``.
    func advance(context: inout StageContext) { node.report(by: output, context: &context) }

    /// Ends the stream; true when done.
    func finish(context: inout StageContext) -> Bool {
        survey = nil
        if context.isControlReadable { read(context: &context) }
        guard node.finish(by: output, context: &context) else { return false }
        // With RTCP, the failures were counted with the last BYE.
        if !output.destinations.contains(where: \.request.hasControl) {
            context.counters[.sendErrors] = output.errorCount
        }
        return true
    }

    @inline(never)
    private func read(context: inout StageContext) {
        context.isControlReadable = false
        guard poller != nil else { return }
        node.notePoll(now: context.now)
        for group in groups { read(group.port, channel: group.channel, context: &context) }
        for index in 0..<output.channelCount {
            read(output.channel(index).control, channel: index, context: &context)
        }
    }

    private func read(_ port: ControlPort, channel: Int, context: inout StageContext) {
        let isDrained = port.read(limit: SenderDriver.batchLimit, context: &context) {
            packet, sender, arrival, context in
            if sender.scope != 0 { output.channel(channel).replyScope = sender.scope }
            node.receive(
                packet.bytes, from: sender.peerAddress, channel: channel, arrival: arrival, by: output,
                context: &context)
        }
        if !isDrained { context.isControlReadable = true }
    }

    @inline(never)
    private func read(_ survey: GroupSurvey, context: inout StageContext) {
        var last: SocketAddress?
        let goesOn = survey.read(context: &context) { sender, index, context in
            guard exchange(&last, with: sender) != sender, !output.isOwn(sender) else { return }
            node.noteOtherSender(sender.peerAddress, destination: index, by: output, context: &context)
        }
        if !goesOn { self.survey = nil }
    }

    /// Interfaces or addresses of this host have changed.
    @inline(never)
    private func follow(context: inout StageContext) {
        let hasRoutes = output.follow(context: &context)
        for index in groups.indices {
            groups[index].confirm()
            node.setLink(groups[index].prefixes, channel: groups[index].channel)
        }
        followDeadline = hasRoutes ? nil : context.now + SenderDriver.followInterval
        followedAt = context.now
    }
}
