package import FreshetCore
package import FreshetWire

/// The sender of one stream to unicast addresses and groups: the RIST opening, media, FEC, sender reports, retransmission
/// and BYE.
///
/// In each turn its driver offers packets with ``send(_:by:context:)``, passes in RTCP, and calls ``advance(by:context:)``.
/// The next turn is due at ``nextDeadline``. After the last packet, the driver repeats ``finish(by:context:)`` until that
/// returns true.
package struct SenderNode: ~Copyable {
    /// Reports for a group without RTCP go to this port, which nobody reads (RFC 863).
    private static let discardPort: UInt16 = 9

    private let destinations: [SenderDestination]
    private let hasControl: Bool
    private var isEnding = false
    private var linger = SenderLinger()
    private var buffer = DatagramBuffer()
    private var clock = ClockResponder()
    private var others = OtherSenders()
    private var opening: SenderOpening
    /// When the first packet that was left in the input is due.
    private var departure: Instant?
    private var reports: SenderReports
    private var monitor = InputMonitor()
    private let fec: FECSender?
    /// `nil` if nothing is retransmitted.
    private var repair: SenderRepair?

    /// A sender that has sent nothing.
    package init(_ configuration: SenderConfiguration, random: inout PRNG) {
        let retransmits = configuration.retransmits
        destinations = configuration.destinations
        hasControl = destinations.contains(where: \.hasControl)
        fec = FECSender(configuration.fec, random: &random)
        // RFC 7022: a short-term canonical name says nothing of the host.
        let name = CanonicalName(String(random.next(), radix: 36) + String(random.next(), radix: 36))
        if retransmits, let parameters = configuration.repair {
            repair = SenderRepair(destinations, parameters, name: name, random: &random)
        }
        let passesRouters = destinations.contains(where: \.passesRouters)
        opening = SenderOpening(retransmits ? destinations : [], passesRouters: passesRouters)
        // A member whose unicast is blocked is not heard before its first loss, which may be the last packet.
        if retransmits, destinations.contains(where: { $0.passesRouters && $0.hasMembers }) {
            linger.noteFeedback(now: .zero)
        }
        reports = SenderReports(
            name: name, ssrc: UInt32(truncatingIfNeeded: random.next()) & ~1,
            retransmits: retransmits, passesRouters: passesRouters,
            interval: configuration.reportInterval)
    }

    /// When a packet, a report or a retransmission is due.
    package var nextDeadline: Instant? {
        earliest(
            earliest(opening.deadline, departure),
            earliest(repair.peek { $0.nextDeadline } ?? nil, reports.deadline))
    }

    /// True while the media waits for RTCP, which is then best passed in before packets are offered.
    package var awaitsReceivers: Bool { opening.isHolding }

    /// Sets the prefixes of the interface towards the group on `channel`. They show which members are on the same link.
    package mutating func setLink(_ prefixes: [AddressPrefix], channel: Int) {
        repair?.setLink(prefixes, channel: channel)
    }

    /// Media of `sender` has been seen in the group that is destination number `index`.
    package mutating func noteOtherSender(
        _ sender: PeerAddress, destination index: Int, by output: some SenderOutput,
        context: inout StageContext
    ) {
        others.note(sender, in: destinations[index].address, index: index, by: output, context: &context)
    }

    // MARK: Media

    /// Sends the packets of `input` that are due and that `output` takes, then the report if it is due. The rest stays.
    package mutating func send(
        _ input: inout PacketBatch, by output: some SenderOutput, context: inout StageContext
    ) throws(StageError) {
        if !input.isEmpty, monitor.update(isNew: reports.isOfNextStream(input[0].info), context: context) {
            sendReport(by: output, context: &context)
        }
        if opening.isOver {
            try transmit(&input, by: output, context: &context)
        } else {
            try open(&input, by: output, context: &context)
        }
        report(by: output, context: &context)
    }

    private mutating func transmit(
        _ packets: inout PacketBatch, limit: Int = .max, by output: some SenderOutput,
        context: inout StageContext
    ) throws(StageError) {
        var dueCount = 0
        while dueCount < min(limit, packets.count), !SenderNode.isEarly(packets[dueCount], now: context.now) {
            dueCount &+= 1
        }
        let count = try output.send(packets, limit: dueCount, context: &context)
        var byteCount = 0
        for _ in 0..<count {
            guard let packet = packets.popFirst() else { break }
            reports.note(packet, now: context.now)
            clock.noteDeparture(packet.info, now: context.now)
            if let fec {
                fec.note(packet, now: context.now)
                sendFEC(fec, by: output, counters: &context.counters)
            }
            byteCount &+= packet.byteCount &- Int(packet.info.headerByteCount)
            repair?.note(packet, now: context.now)
        }
        if count > 0 { monitor.noteSent(context: context) }
        context.counters.add(.packetsOut, count)
        context.counters.add(.bytesOut, byteCount)
        departure = nil
        guard !packets.isEmpty, SenderNode.isEarly(packets[0], now: context.now) else { return }
        // A packet that is not due when the user stops the stream is never sent.
        if context.isStopping { packets.removeAll() } else { departure = packets[0].info.departure }
    }

    @inline(__always)
    private static func isEarly(_ packet: borrowing Packet, now: Instant) -> Bool {
        packet.info.flags.contains(.hasDeparture) && packet.info.departure > now
    }

    private mutating func sendFEC(_ fec: FECSender, by output: some SenderOutput, counters: inout Counters) {
        while let due = buffer.write({ fec.next(into: &$0) }) {
            for (index, destination) in destinations.enumerated() where destination.scheme != .udp {
                guard let address = destination.address(portOffset: due.offset) else { continue }
                buffer.read(due.byteCount) { output.send($0, from: .media, of: index, to: address) }
            }
            counters.add(.parityOut)
            reports.hasSentFEC = true
        }
    }

    /// Sends a copy of the first or last packet to RIST receivers. They read no heartbeat, so they cannot detect its loss.
    private static func sendCopy(
        _ packet: borrowing Packet, to destinations: [SenderDestination], by output: some SenderOutput
    ) {
        for (index, destination) in destinations.enumerated() where destination.scheme == .rist {
            output.send(packet.bytes, from: .media, of: index, to: destination.address)
        }
    }

    // MARK: The opening

    /// Holds the media until the RIST receivers have answered and the routers are ready, then sends the backlog packet by
    /// packet.
    @inline(never)
    private mutating func open(
        _ input: inout PacketBatch, by output: some SenderOutput, context: inout StageContext
    ) throws(StageError) {
        if opening.isHolding {
            guard !input.isEmpty, greet(input[0].info, by: output, context: &context) else { return }
            reports.begin()
            for _ in 1..<SenderOpening.firstPacketCount {
                SenderNode.sendCopy(input[0], to: destinations, by: output)
            }
        }
        while !input.isEmpty {
            guard opening.mayDepart(timestamp: input[0].info.rtpTimestamp, now: context.now) else { return }
            let count = input.count
            try transmit(&input, limit: 1, by: output, context: &context)
            if input.count == count { return }
        }
        opening.end()
    }

    /// Schedules the reports that come before the packet `first`; true when the media may begin.
    private mutating func greet(
        _ first: PacketInfo, by output: some SenderOutput, context: inout StageContext
    ) -> Bool {
        let isFile =
            first.flags.delivery == .stored && first.flags.contains(.hasMediaTime)
            && !context.shared.isReceivedLive
        opening.begin(first, isFile: isFile, now: context.now)
        let mayBegin = opening.mayBegin(now: context.now) { repair?.hasHeard($0) ?? true }
        reports.greet(first, every: opening.reportInterval, now: context.now)
        guard mayBegin else { return context.isStopping }
        for (index, destination) in destinations.enumerated() where destination.helloTimeout != nil {
            if repair?.hasHeard(destination.address) ?? true { continue }
            let name = output.describe(destination.address, of: index)
            context.report(
                .notice(
                    "\(name) does not answer, and is sent the stream all the same; a RIST receiver "
                        + "there must speak the simple profile (\(FormatMismatchNotice.simpleProfile))"))
        }
        return true
    }

    // MARK: RTCP

    /// The driver polls its RTCP sockets. Retransmission then runs in this turn, even if no datagram has come.
    package mutating func notePoll(now: Instant) { repair?.wake(now: now) }

    /// A datagram came to the RTCP socket of `channel`, or to the RTCP port of its group. `arrival` is when, if that was
    /// before this turn.
    package mutating func receive(
        _ bytes: RawSpan, from sender: PeerAddress, channel: Int, arrival: Instant? = nil,
        by output: some SenderOutput,
        context: inout StageContext
    ) {
        if let request = ClockMessage(in: bytes) {
            guard let index = destinations.firstIndex(where: { $0.channel == channel }),
                let answer = clock.answer(request, arrival: arrival ?? context.now, context: &context)
            else { return }
            let count = buffer.write { answer.write(into: &$0) }
            return buffer.read(count) { output.send($0, from: .control, of: index, to: sender) }
        }
        if reports.isOfAnotherStream(bytes),
            let index = destinations.firstIndex(where: { $0.channel == channel && $0.hasMembers })
        {
            return noteOtherSender(sender, destination: index, by: output, context: &context)
        }
        if repair?.receive(bytes, from: sender, channel: channel, by: output, context: &context) == true {
            linger.noteFeedback(now: context.now)
        }
    }

    /// Sends the report and the retransmissions that are due.
    package mutating func advance(by output: some SenderOutput, context: inout StageContext) {
        report(by: output, context: &context)
        repair?.advance(by: output, context: &context)
    }

    /// Sends only the report, if it is due.
    @inline(__always)
    package mutating func report(by output: some SenderOutput, context: inout StageContext) {
        if let deadline = reports.deadline, deadline <= context.now {
            sendReport(by: output, context: &context)
        }
    }

    @inline(never)
    private mutating func sendReport(by output: some SenderOutput, context: inout StageContext) {
        let (now, destinations, isEnding) = (context.now, destinations, isEnding)
        output.reportFailures(context: &context)
        if let fec, let loss = repair?.worstLoss(now: now) { fec.follow(loss: loss) }
        guard hasControl || opening.isHolding else {
            return reports.silence(until: now + SenderReports.interval)
        }
        if opening.isHolding { opening.noteReport() }
        if isEnding && reports.hasByesLeft {
            repair?.withLastPacket { SenderNode.sendCopy($0, to: destinations, by: output) }
        }
        _ = monitor.update(context: context)
        let (wallTime, absence) = (output.wallTime(at: now), monitor.absence)
        let count = buffer.write {
            reports.write(into: &$0, now: now, wallTime: wallTime, isEnding: isEnding, absence: absence)
        }
        for (index, destination) in destinations.enumerated() {
            var discard = destination.passesRouters && opening.isHolding ? destination.address : nil
            discard?.port = SenderNode.discardPort
            guard let address = destination.controlAddress ?? discard else { continue }
            buffer.read(count) { output.send($0, from: .control, of: index, to: address) }
        }
    }

    // MARK: The end

    /// Sends the queued packets, the last FEC and the BYEs, then stays while NACKs may come; true when done.
    package mutating func finish(by output: some SenderOutput, context: inout StageContext) -> Bool {
        guard output.drain(context: &context) else {
            advance(by: output, context: &context)
            return false
        }
        if let fec, !isEnding {
            fec.finish()
            sendFEC(fec, by: output, counters: &context.counters)
        }
        guard hasControl, reports.hasSaidAnything, !context.isRestarting else { return true }
        if !isEnding {
            isEnding = true
            sendReport(by: output, context: &context)
        }
        advance(by: output, context: &context)
        return !reports.hasByesLeft && (context.isStopping || !linger.isNeeded(now: context.now))
    }
}
