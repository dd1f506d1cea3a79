package import FreshetCore
internal import FreshetWire

/// The paths of a node that come straight from the source: chooses one source among the senders, reads its RTCP, runs
/// repair, and notices silence and the end.
package struct DirectPaths: ~Copyable {
    /// Between the arrival times that two sockets give to datagrams of one moment.
    private static let stampTolerance = Nanoseconds.milliseconds(1)
    /// How soon silence and the end are looked at again while datagrams wait to be read.
    private static let backlogDelay = Nanoseconds.milliseconds(5)
    /// How often it is checked whether the stream goes on after a BYE.
    private static let byeDelay = Nanoseconds.milliseconds(50)

    /// What a node that stays says at the end of a stream.
    static let awaitingNextStream = StageEvent.notice("the source has ended the stream; waiting for the next")

    /// The paths, in the order of their configurations.
    package var paths: FixedRing<DirectPath>
    var fec: FECReceiver?
    /// Repair by NACKs to the source, for all paths that are no member of a group.
    private var unicast: UnicastPath?
    private let configuration: StreamNode.Configuration
    private let output: any NodeOutput
    /// The stream comes by more than one path, the tree counted.
    private let isMerged: Bool
    private var mark = RetransmissionMark()
    private var raw = RawReceiver()
    var admission: SourceAdmission
    /// Flags for the source's next packet.
    private var nextFlags: PacketFlags = []
    private var ending = StreamEnding()
    /// The source has ended its stream, and the next has not begun.
    private var isBetweenStreams = false
    private var silence: SilenceMonitor
    private var beginning: StreamBeginning
    /// Neither silence nor the end is decided before this.
    private var postponed = Instant.zero

    init(_ configuration: StreamNode.Configuration, output: any NodeOutput, context: inout StageContext) {
        self.configuration = configuration
        self.output = output
        isMerged = configuration.paths.count > 1 || configuration.tree != nil
        admission = SourceAdmission(configuration, output: output)
        silence = SilenceMonitor(output: output, now: context.now)
        beginning = StreamBeginning(waitingSince: context.now)
        paths = FixedRing(capacity: max(1, configuration.paths.count))
        for path in configuration.paths {
            paths.append(DirectPath(path, configuration, random: &context.random))
        }
        guard configuration.isRTP, !paths.isEmpty else { return }
        if configuration.decodesFEC { fec = FECReceiver(hasProbation: configuration.expectsRepair) }
        if configuration.repair != .off, configuration.paths.contains(where: \.nacksSource) {
            unicast = UnicastPath(configuration, random: &context.random)
        }
    }

    private var indices: Range<Int> { 0..<paths.count }

    /// True when NACKs are sent or answered on some path.
    package var isRepairing: Bool {
        (unicast.peek { $0.isActive } ?? false) || indices.contains { paths[$0].isRepairing }
    }

    var takesRuns: Bool {
        paths.count == 1 && fec == nil && (paths[0].isRepairing || configuration.repair == .off)
    }

    /// How long the stages downstream are to wait for a missing packet.
    var latencyMilliseconds: UInt16 { UInt16(clamping: (latency.count + 999_999) / 1_000_000) }

    private var latency: Nanoseconds { unicast.peek { $0.latency } ?? configuration.latency }

    // MARK: Admitting the source

    /// The flags of an RTP packet that belongs to the stream; `nil` for any other, which is counted here.
    @inline(__always)
    mutating func admit(
        _ packet: borrowing Packet, _ header: RTPHeader, _ path: Int, _ sender: PeerAddress,
        _ intake: inout Intake, context: inout StageContext
    ) -> PacketFlags? {
        let (ssrc, arrival) = (header.sourceSSRC, packet.info.arrival)
        let id = SourceID(path: path, sender: sender, ssrc: ssrc)
        let isSource = sender == paths[path].selector.sender
        if isSource, RLCRepairHeader.isCarried(by: header) {
            readRequestedFEC(packet.bytes, context: &context)
            return nil
        }
        var flags: PacketFlags = []
        if header.isRetransmission, !isSource, paths[path].isRepairing, intake.hasSource,
            ssrc == intake.ssrc
        {
            guard paths[path].group?.fillsGap(header.sequenceNumber, now: context.now) == true else {
                context.counters.add(.duplicates)
                return nil
            }
            flags.insert(.isFromNeighbour)
        } else if paths[path].selector.isChosen(sender, ssrc, arrival) {
            admission.noteSource(packet, header, from: id, &paths, counters: &context.counters)
        } else if isBetweenStreams, ssrc == intake.ssrc, header.isRetransmission, mark.read(header.ssrc) {
            context.counters.add(.duplicates)
            return nil
        } else if !mark.isRetransmission(header.ssrc),
            admission.dropsEcho(header, from: id, at: arrival, paths, intake, context: &context)
        {
            return nil
        } else {
            let isTaken = admission.offer(packet, header, from: id, &paths, context: &context)
            beginIfDue(&intake, context: &context)
            guard isTaken else { return nil }
        }
        let sample = SequenceContinuity.Sample(
            number: intake.peek(header.sequenceNumber), timestamp: header.timestamp, arrival: arrival)
        if mark.read(header.ssrc) {
            flags.insert(.isRetransmission)
        } else if !admission.follows(sample, highest: intake.highest, counters: &context.counters) {
            let isTaken = admission.admitJump(
                packet, sample, from: id, paths, &intake, counters: &context.counters)
            beginIfDue(&intake, context: &context)
            guard isTaken else { return nil }
        }
        if let highest = intake.highest, intake.peek(header.sequenceNumber) <= highest {
            if isMerged {
                flags.insert(.isFromSecondPath)
            } else if arrival - intake.lastArrival >= SourceSelector.silenceCeiling,
                !flags.contains(.isRetransmission)
            {
                // An old number after a silence: the source has restarted.
                admission.start = SourceAdmission.Start(id: id, arrival: arrival)
                beginIfDue(&intake, context: &context)
            }
        }
        defer { nextFlags = [] }
        return flags.union(nextFlags)
    }

    /// The flags of a retransmission on a group's RTCP port; `nil` unless it fills a gap.
    mutating func admitRetransmission(
        _ header: RTPHeader, _ path: Int, _ sender: PeerAddress, on port: RetransmissionPort,
        _ intake: borrowing Intake, context: inout StageContext
    ) -> PacketFlags? {
        guard paths[path].isRepairing, intake.hasSource, header.sourceSSRC == intake.ssrc else {
            return nil
        }
        guard paths[path].group?.fillsGap(header.sequenceNumber, port: port, now: context.now) == true
        else {
            context.counters.add(.duplicates)
            return nil
        }
        return sender == paths[path].selector.sender
            ? .isRetransmission : [.isRetransmission, .isFromNeighbour]
    }

    /// The whole transport packets that a raw datagram of the source completes; `nil` for another sender's.
    mutating func admitRaw(
        _ packet: consuming Packet, _ sender: PeerAddress, _ intake: inout Intake, context: inout StageContext
    ) -> Packet? {
        let (id, arrival) = (SourceID(path: 0, sender: sender, ssrc: SourceID.rawSSRC), packet.info.arrival)
        if paths[0].selector.isChosen(sender, id.ssrc, arrival) {
            admission.noteSource(packet, nil, from: id, &paths, counters: &context.counters)
        } else {
            let isTaken = admission.offer(packet, nil, from: id, &paths, context: &context)
            beginIfDue(&intake, context: &context)
            guard isTaken else { return nil }
        }
        packet.info.flags = nextFlags
        nextFlags = []
        packet.info.epoch = intake.epoch
        intake.count(payloadByteCount: packet.byteCount, arrival: arrival, counters: &context.counters)
        intake.noteProgress(arrival)
        silence.resume(context: &context)
        return raw.take(packet, context: &context)
    }

    /// True when a datagram on a media port is to be read as RTP.
    @inline(__always)
    func isRTP(_ packet: borrowing Packet, from sender: PeerAddress) -> Bool {
        guard configuration.detectsFormat, !isMerged else { return configuration.isRTP }
        return admission.isRTP(packet, from: sender, on: paths[0])
    }

    /// Counts a packet that fits no stream.
    mutating func dropMalformed(
        _ packet: borrowing Packet, _ path: Int, _ sender: PeerAddress, context: inout StageContext
    ) {
        admission.dropMalformed(packet, from: sender, on: paths[path], context: &context)
    }

    /// See ``SourceAdmission/review(_:isDrained:context:)``.
    mutating func review(_ intake: inout Intake, isDrained: Bool, context: inout StageContext) {
        guard admission.candidates.isHolding else { return }
        admission.review(&paths, isDrained: isDrained, context: &context)
        beginIfDue(&intake, context: &context)
    }

    /// See ``SourceAdmission/endProbation(_:hadStream:context:)``.
    mutating func endProbation(_ intake: inout Intake, context: inout StageContext) {
        admission.endProbation(&paths, hadStream: intake.hasSource, context: &context)
        beginIfDue(&intake, context: &context)
    }

    private mutating func beginIfDue(_ intake: inout Intake, context: inout StageContext) {
        guard let start = admission.start.take() else { return }
        nextFlags = intake.hasSource ? .isDiscontinuity : []
        if start.hasTail { countLostTail(intake, context: &context) }
        // A stream that began while the one before still came is joined late.
        if let last = intake.lastProgress {
            beginning.close(context: &context)
            beginning = StreamBeginning(waitingSince: last)
        }
        isBetweenStreams = false
        let name = output.describe(start.id.sender)
        intake.begin(start.id.ssrc, near: nil, at: start.arrival, name: name, context: &context)
        admission.restart(counters: &context.counters)
        restart(ssrc: start.id.ssrc)
    }

    /// A new epoch begins.
    mutating func restart(ssrc: UInt32) {
        mark = RetransmissionMark()
        raw.restart()
        stopRepair(ssrc: ssrc)
    }

    /// Forgets what is missing of the stream, and what its source has said.
    private mutating func stopRepair(ssrc: UInt32) {
        ending.reset()
        unicast?.restart()
        for index in indices {
            paths[index].byeAt = nil
            paths[index].group?.restart(ssrc: ssrc)
        }
    }

    // MARK: Repair

    /// Shows a packet of the stream to repair. A duplicate concerns only `path`, which brought it.
    @inline(__always)
    mutating func note(
        _ packet: borrowing Packet, isNew: Bool, from path: Int?, _ port: RetransmissionPort,
        context: inout StageContext
    ) {
        if paths.isEmpty { return }
        silence.resume(context: &context)
        if isNew {
            beginning.note(packet)
            fec?.note(packet)
        }
        var isUnicast = false
        if let path {
            paths[path].lastArrival = max(paths[path].lastArrival, packet.info.arrival)
            isUnicast = paths[path].group == nil
        }
        if isNew || isUnicast { unicast?.note(packet.info, byteCount: packet.byteCount) }
        for index in indices where isNew || index == path {
            paths[index].group?.note(packet, port: port, now: context.now)
        }
    }

    /// Limits NACKs on all paths.
    mutating func setThrottle(_ setting: RepairThrottle.Setting) {
        unicast?.setThrottle(setting)
        for index in indices { paths[index].group?.link.node.setThrottle(setting) }
    }

    /// A datagram came on an FEC port.
    mutating func readFEC(_ bytes: RawSpan, _ path: Int, _ sender: PeerAddress, context: inout StageContext) {
        paths[path].mtu.noteFEC()
        if paths[path].selector.isChosenHost(sender) { fec?.take(bytes, context: &context) }
    }

    /// FEC that the source sent on the media port, in answer to a NACK.
    @inline(never)
    private mutating func readRequestedFEC(_ bytes: RawSpan, context: inout StageContext) {
        guard fec != nil, unicast?.isActive == true else { return context.counters.add(.foreign) }
        unicast?.noteRequestedFEC()
        fec?.take(bytes, context: &context)
    }

    /// Sends the NACKs, reports and retransmissions that are due.
    mutating func transmit(context: inout StageContext) {
        if let due = unicast?.deadline, due <= context.now {
            // By the path that brought the last packet, of those where the source has reported.
            var best: (path: Int, address: PeerAddress)?
            for index in indices {
                guard let address = paths[index].sourceControl else { continue }
                if let best, paths[best.path].lastArrival >= paths[index].lastArrival { continue }
                best = (index, address)
            }
            unicast?.transmit(to: best, by: output, context: &context)
        }
        for index in indices { paths[index].group?.transmit(path: index, by: output, context: &context) }
    }

    /// When ``transmit(context:)`` is due.
    var repairDeadline: Instant? {
        var deadline = unicast.peek { $0.deadline } ?? nil
        for index in indices { deadline = earliest(deadline, paths[index].group.peek { $0.deadline } ?? nil) }
        return deadline
    }

    // MARK: RTCP

    /// A datagram came on a control port.
    mutating func readControl(
        _ packet: borrowing Packet, _ path: Int, _ sender: PeerAddress, _ intake: inout Intake,
        context: inout StageContext
    ) {
        readEarlyControl(&intake, context: &context)
        if let status = SourceStatus(packet.bytes) {
            paths[path].mtu.note(status.report, status.heartbeat, from: sender, at: packet.info.arrival)
        }
        if paths[path].selector.sender != nil { read(packet, path, sender, &intake, context: &context) }
        // A RIST source that restarts after a crash waits for an answer before it sends.
        let hasSource =
            paths[path].selector.sender != nil
            && !(paths[path].configuration.isRIST && paths[path].selector.isSilent(packet.info.arrival))
        guard !hasSource || !admission.candidates.all.isEmpty,
            var parts = CompoundPacket(parsing: packet.bytes)
        else {
            return
        }
        var reporter: UInt32?
        while let part = parts.next() {
            reporter = reporter ?? SenderReport(part).map { RTPHeader.originalSSRC($0.ssrc) }
        }
        // A RIST source may begin with receiver reports; in a group those are the other members'.
        let isUnicast = !paths[path].configuration.address.isMulticast
        if paths[path].selector.sender != nil, reporter ?? intake.ssrc == intake.ssrc { return }
        guard
            hasSource
                ? admission.candidates.all.contains(where: { $0.id.ssrc == reporter })
                : reporter != nil || isUnicast
        else { return }
        if !hasSource, reporter != nil, isUnicast, paths[path].configuration.isRIST {
            unicast?.greet(sender, path: path, atMost: packet.byteCount, by: output)
        }
        paths[path].early = packet.share()
        paths[path].earlyReport = (sender, reporter, packet.info.arrival)
    }

    /// Reads the reports that came before their sender was the source, once it is.
    mutating func readEarlyControl(_ intake: inout Intake, context: inout StageContext) {
        for index in indices {
            guard let report = paths[index].earlyReport, paths[index].selector.sender != nil,
                !admission.candidates.all.contains(where: { $0.id.path == index && $0.id.ssrc == report.ssrc }
                ),
                let packet = paths[index].early.take()
            else { continue }
            paths[index].earlyReport = nil
            read(packet, index, report.sender, &intake, context: &context)
        }
    }

    private mutating func read(
        _ packet: borrowing Packet, _ path: Int, _ sender: PeerAddress, _ intake: inout Intake,
        context: inout StageContext
    ) {
        let (bytes, arrival) = (packet.bytes, packet.info.arrival)
        let isSource = paths[path].selector.isChosenHost(sender)
        if isSource, beginning.isUndecided { readBeginning(bytes, path, at: arrival, intake) }
        paths[path].group?.read(bytes, from: sender, isSource: isSource, now: context.now)
        guard isSource else { return }
        paths[path].group?.noteControlArrival(arrival, readAt: context.now)
        // Other programs on the source's host may send RTCP too: NACKs go to the one that reports under its SSRC.
        if var parts = CompoundPacket(parsing: bytes), let reporter = parts.next()?.ssrc,
            RTPHeader.originalSSRC(reporter) == intake.ssrc
        {
            paths[path].sourceControl = sender
        }
        // Another path may still have the stream, and a tree says this by its coordinator.
        if paths.count == 1, configuration.tree == nil, let heartbeat = SourceStatus(bytes)?.heartbeat,
            let absence = InputAbsence(heartbeat)
        {
            intake.note(absence, of: heartbeat.ssrc, context: context)
        }
        // What was said before the epoch began shows only where NACKs go.
        guard arrival >= intake.epochStart - DirectPaths.stampTolerance else { return }
        let isRepaired = unicast?.isActive == true || paths[path].isRepairing
        if paths.count > 1, paths[path].byeAt == nil { ending.reopen() }
        let former = ending.announcedSequence
        let isBye = ending.read(
            bytes, ssrc: intake.isRTP ? intake.ssrc : nil, repairLatency: isRepaired ? latency : .zero,
            now: context.now)
        if isBye, paths[path].byeAt == nil { paths[path].byeAt = context.now }
        if let sent = ending.announcedSequence {
            if configuration.tree == nil {
                context.gaps?.awaitsEnd = ending.deadline == nil && !intake.isPaused
            }
            fec?.noteSent(sent)
            if sent != former, ending.announcedCount > 0, configuration.tree == nil {
                intake.noteHeartbeat(
                    sent, count: ending.announcedCount, arrival: arrival, counters: &context.counters)
            }
        }
        unicast?.read(bytes, ssrc: intake.ssrc, arrival: arrival, now: max(arrival, context.now))
    }

    /// Has the group request the beginning of the stream, if a heartbeat in `bytes` shows that it is owed.
    private mutating func readBeginning(
        _ bytes: RawSpan, _ path: Int, at arrival: Instant, _ intake: borrowing Intake
    ) {
        guard configuration.tree == nil, intake.isRTP, let heartbeat = SourceStatus(bytes)?.heartbeat,
            heartbeat.ssrc == intake.ssrc, arrival >= intake.epochStart - DirectPaths.stampTolerance
        else { return }
        let last = intake.peek(UInt16(truncatingIfNeeded: heartbeat.highestSequence))
        let isInGroup = paths[path].group != nil
        if let end = beginning.note(
            heartbeat, last: last, at: arrival, latency: latency, isInGroup: isInGroup)
        {
            paths[path].group?.link.node.claimBeginning(until: end)
        }
    }

    // MARK: Silence and the end

    /// Reports silence and joins groups again; true when the source has ended the stream.
    mutating func judge(_ intake: inout Intake, isDrained: Bool, context: inout StageContext) -> Bool {
        let now = context.now
        if !isDrained { postponed = now + DirectPaths.backlogDelay }
        guard isDrained, !paths.isEmpty else { return false }
        silence.judge(&paths, intake, isMerged: isMerged, context: &context)
        for index in indices {
            let path = paths[index].configuration
            if let notice = paths[index].mtu.judge(path, output: output) { context.report(.notice(notice)) }
        }
        beginning.advance(paths, context: &context)
        // An echo has the stream's SSRC, so a BYE may be the echo's.
        let hasOwnSSRC = intake.isRTP && !admission.echoes.isActive(at: now)
        if !hasOwnSSRC { ending.disbelieve(after: intake.lastArrival) }
        guard byeDeadline != nil else { return false }
        for index in indices
        where paths[index].selector.mayGoOn(now, hasSSRC: hasOwnSSRC)
            || isMerged && paths[index].goesOn(now)
            || admission.hasStandby(now)
        {
            postponed = now + DirectPaths.byeDelay
            return false
        }
        // A designated receiver that has everything stays for those who miss the last packets: they send NACKs to nobody
        // else.
        let isNeeded = configuration.repair == .designated && indices.contains { paths[$0].group != nil }
        let isOver = ending.isOver(
            received: intake.receivedCount, highest: intake.highest,
            isInOrder: intake.isInOrder && !isMerged && !isNeeded,
            isWhole: !isNeeded && unicast?.isWhole == true, now: now)
        if isOver, configuration.stays { awaitNextStream(intake, context: &context) }
        return isOver && !configuration.stays
    }

    /// Forgets the source that has ended its stream, so that the next is followed at once.
    private mutating func awaitNextStream(_ intake: borrowing Intake, context: inout StageContext) {
        countLostEnds(intake, context: &context)
        context.report(DirectPaths.awaitingNextStream)
        stopRepair(ssrc: intake.ssrc)
        for index in indices { paths[index].forgetSource() }
        isBetweenStreams = true
        silence.expectSilence()
    }

    /// When the stream ends after a BYE. A tree reports the end itself.
    private var byeDeadline: Instant? { configuration.tree == nil ? ending.deadline : nil }

    /// When ``judge(_:isDrained:context:)`` is due.
    func judgingDeadline(_ intake: borrowing Intake) -> Instant? {
        if paths.isEmpty { return nil }
        let deadline = earliest(
            silence.deadline(after: intake.lastArrival), earliest(byeDeadline, beginning.deadline))
        return deadline.map { max($0, postponed) }
    }

    /// The stream is over: counts what is missing before the first packet that came, and after the last.
    mutating func countLostEnds(_ intake: borrowing Intake, context: inout StageContext) {
        beginning.close(context: &context)
        countLostTail(intake, context: &context)
    }

    /// Counts the packets that the source announced and that never came, after the last one that did. The recorders learn
    /// of them, and of a BYE.
    private func countLostTail(_ intake: borrowing Intake, context: inout StageContext) {
        let after = intake.lastArrival + Nanoseconds(1)
        if byeDeadline != nil { context.gaps?.report(.pause, before: after) }
        guard let highest = intake.highest, ending.announcedSequence != nil else { return }
        let count =
            intake.announced.map { Int(max(0, $0.number - highest)) } ?? ending.lostTail(after: highest)
        context.counters.add(.lost, count)
        if count > 0 { context.gaps?.report(.loss, before: after) }
    }
}
