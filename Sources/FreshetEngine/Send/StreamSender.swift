internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// The working part of both sending stages: destinations, and the reports beside the stream. One call a
/// batch.
final class StreamSender {
    // Unchecked exclusivity: a sender belongs to one stage on one thread.
    private let destinations: DestinationSet
    @exclusivity(unchecked) private var reports: SenderReports
    @exclusivity(unchecked) private var clock = ClockMapping()
    private let datagram = UnsafeMutableRawBufferPointer.allocate(
        byteCount: CompoundWriter.sufficientByteCount, alignment: 8)
    private let hasControl: Bool
    private let parity: FECSender?
    /// `nil` when what is lost is not sent again.
    private let repair: SenderRepair?
    private let monitor: InterfaceMonitor
    /// When the sockets are to follow this host's interfaces, again where that did not work.
    @exclusivity(unchecked) private var followDeadline: Instant?
    @exclusivity(unchecked) private var followedAt = Instant.zero
    @exclusivity(unchecked) private var isEnding = false
    @exclusivity(unchecked) private var opening: SenderOpening
    /// What goes next, while not all may go at once.
    @exclusivity(unchecked) private var next = PacketBatch(capacity: 1)
    /// When the first packet departs that was left in the input.
    @exclusivity(unchecked) private var departure: Instant?
    /// Between two looks for a way to the destinations: changes come in bursts.
    private static let followInterval = Nanoseconds.milliseconds(250)

    /// Opens the sockets of `requests`.
    init(
        _ requests: [DestinationRequest], sendBufferByteCount: Int, history: HistoryOptions,
        fec: FECPlan = .none, random: inout PRNG
    ) throws(StageError) {
        if fec != .none && !requests.contains(where: { $0.url.scheme != .udp }) {
            throw .usage("FEC protects RTP packets, and no destination is rtp://")
        }
        parity = FECSender(fec, random: &random)
        let destinations = try DestinationSet(requests, sendBufferByteCount: sendBufferByteCount)
        hasControl = requests.contains(where: \.hasControl)
        let answersRequests =
            history.isKept && requests.contains { $0.hasControl && $0.url.scheme != .udp }
        // RFC 7022: a short-term canonical name says nothing of the host.
        let name = String(random.next(), radix: 36) + String(random.next(), radix: 36)
        let canonicalName = CanonicalName(name)
        monitor = InterfaceMonitor(hasRoutes: true)
        repair =
            answersRequests
            ? try SenderRepair(
                history, name: canonicalName, destinations, monitor: monitor.number, random: &random) : nil
        opening = SenderOpening(repair == nil ? [] : requests)
        self.destinations = destinations
        reports = SenderReports(
            name: canonicalName, ssrc: UInt32(truncatingIfNeeded: random.next()) & ~1,
            answersRequests: answersRequests)
    }

    /// Why somebody's requests are not heard; `nil` when all are.
    var trouble: String? { repair?.trouble }

    /// Datagrams of the stream that could not leave this host, and one cause unless that is a full queue.
    var unsent: (count: Int, cause: Errno?) { destinations.unsent }

    /// What becomes readable with requests, and when interfaces change.
    var controlDescriptor: Int32 { repair?.descriptor ?? monitor.number }

    deinit { datagram.deallocate() }

    /// Sends what is due of `input`, and the report that is due.
    func process(_ input: inout PacketBatch, context: inout StageContext) throws(StageError) {
        if context.isControlReadable, monitor.drain(), followDeadline == nil {
            followDeadline = max(context.now, followedAt + StreamSender.followInterval)
        }
        if let followDeadline, followDeadline <= context.now { follow(context: &context) }
        if opening.isOver && next.isEmpty {
            try send(&input, context: &context)
        } else {
            try begin(&input, context: &context)
        }
        if let deadline = reports.deadline, deadline <= context.now { report(context: &context) }
        if let repair {
            if repair.isDue(context) { repair.run(destinations, context: &context) }
        } else {
            context.isControlReadable = false
        }
    }

    /// Interfaces or addresses of this host have changed.
    @inline(never)
    private func follow(context: inout StageContext) {
        let hasWays = destinations.follow(context: &context)
        repair?.confirm()
        followDeadline = hasWays ? nil : context.now + StreamSender.followInterval
        followedAt = context.now
    }

    /// Sends what is due of `packets` and has room, and tells the reports, FEC and the retransmission history of each.
    private func send(_ packets: inout PacketBatch, context: inout StageContext) throws(StageError) {
        let count = try destinations.send(packets, context: &context)
        var byteCount = 0
        for _ in 0..<count {
            guard let packet = packets.popFirst() else { break }
            reports.note(packet, now: context.now)
            if let parity {
                parity.note(packet, now: context.now)
                destinations.send(parity, context: &context)
            }
            byteCount &+= packet.byteCount &- Int(packet.info.headerByteCount)
            repair?.note(packet, now: context.now)
        }
        context.counters.add(.packetsOut, count)
        context.counters.add(.bytesOut, byteCount)
        departure = nil
        guard !packets.isEmpty, DestinationSet.departure(of: packets[0]) > context.now else { return }
        // What is not due when the user asks to stop never goes.
        if context.isStopping { packets.removeAll() } else { departure = packets[0].info.departure }
    }

    /// Reports each RIST receiver that has not answered though the media begins.
    private func reportSilence(context: inout StageContext) {
        for request in destinations.requests.joined() where request.helloTimeout != nil {
            if repair?.hasHeard(request.url.address.peerAddress) ?? true { continue }
            context.report(
                .notice(
                    "\(request.url.address) does not answer, and is sent the stream all the same; a RIST receiver "
                        + "there must speak the simple profile (\(MisfitNotice.simpleProfile))"))
        }
    }

    /// Greets the receivers, and then lets go what has waited, packet by packet.
    @inline(never)
    private func begin(_ input: inout PacketBatch, context: inout StageContext) throws(StageError) {
        if opening.isHolding {
            if input.isEmpty { return }
            let first = input[0].info
            opening.begin(first, now: context.now)
            if let repair, repair.isDue(context) { repair.run(destinations, context: &context) }
            let mayBegin = opening.mayBegin(now: context.now) { repair?.hasHeard($0) ?? true }
            reports.greet(first, every: opening.reportInterval, now: context.now)
            guard mayBegin || context.isStopping else { return }
            if mayBegin { reportSilence(context: &context) }
            reports.begin()
            for _ in 1..<SenderOpening.firstPacketCount { destinations.sendAgain(input[0]) }
        }
        while true {
            if next.isEmpty {
                guard !input.isEmpty else { return opening.end() }
                guard opening.mayDepart(timestamp: input[0].info.rtpTimestamp, now: context.now),
                    let packet = input.popFirst()
                else { return }
                next.append(packet)
            }
            try send(&next, context: &context)
            guard next.isEmpty else { return }
        }
    }

    /// Sends the report that is due.
    func advance(context: inout StageContext) {
        if let deadline = reports.deadline, deadline <= context.now { report(context: &context) }
    }

    private func report(context: inout StageContext) {
        context.counters[.sendErrors] = destinations.errorCount
        destinations.reportFailures(context: &context)
        if let parity, let repair { parity.follow(loss: repair.worstLoss(context.now)) }
        guard hasControl else {
            reports.silence(until: context.now + SenderReports.interval)
            return
        }
        if opening.isHolding { opening.noteReport() }
        if isEnding && reports.hasGoodbyesLeft { repair?.sendLast(destinations) }
        clock.refresh(at: context.now)
        let wallTime = NTPTime(unixNanoseconds: clock.wallTime(context.now).nanoseconds)
        var bytes = MutableRawSpan(_unsafeBytes: datagram)
        let count = reports.write(into: &bytes, now: context.now, wallTime: wallTime, isEnding: isEnding)
        destinations.sendBeside(RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: datagram[..<count])))
    }

    /// Says goodbye, as often as it takes, and answers for the end of the stream as long as somebody asks; true when
    /// done.
    func finish(context: inout StageContext) throws(StageError) -> Bool {
        if !next.isEmpty { try send(&next, context: &context) }
        guard destinations.drain(context: &context), next.isEmpty else { return false }
        if let parity, !isEnding {
            parity.finish()
            destinations.send(parity, context: &context)
        }
        guard hasControl, reports.hasSaidAnything else {
            context.counters[.sendErrors] = destinations.errorCount
            return true
        }
        if !isEnding || (reports.deadline ?? .zero) <= context.now {
            isEnding = true
            report(context: &context)
        }
        if let repair {
            if repair.isDue(context) { repair.run(destinations, context: &context) }
            if !reports.hasGoodbyesLeft && !context.isStopping && repair.isWanted(context.now) {
                return false
            }
        }
        return !reports.hasGoodbyesLeft
    }

    /// When a report is due, a packet departs, or a socket is tried again.
    var nextDeadline: Instant? {
        earliest(
            earliest(earliest(opening.deadline, departure), earliest(repair?.deadline, followDeadline)),
            earliest(destinations.retryDeadline, reports.deadline))
    }

    // MARK: Describing

    /// The session description of the first RTP destination (RFC 8866).
    static func description(of requests: [DestinationRequest]) throws(StageError) -> String {
        guard let request = requests.first(where: { $0.url.scheme != .udp }) else {
            throw .usage("sdp describes an rtp:// destination, and there is none")
        }
        let address = request.url.address
        let named = request.interface.map { try? NetworkInterface.named($0) }
        let interface = named ?? NetworkInterface.sending(to: address)
        // Of an interface's several addresses, the kernel chooses one for the group.
        let source =
            address.isMulticast && interface != nil ? Route.source(towards: address, by: named ?? nil) : nil
        let origin = (source ?? interface?.address(of: address.family))?.host
        let description = SessionDescription(
            name: "Freshet", origin: origin ?? (address.family == .ipv4 ? "127.0.0.1" : "::1"),
            address: address.host,
            port: address.port, timeToLive: UInt8(clamping: request.ttl ?? 1),
            sources: address.isSourceSpecific ? [origin].compactMap { $0 } : [])
        return description.text
    }
}

extension SenderOpening {
    /// The opening of a stream to `requests`.
    init(_ requests: [DestinationRequest]) {
        self.init(
            awaiting: requests.compactMap { request in
                request.helloTimeout.map { (request.url.address.peerAddress, $0) }
            })
    }
}
