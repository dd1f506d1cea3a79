internal import FreshetCore
internal import FreshetWire

/// Handles the packets of direct paths that do not simply continue the stream: those of other senders, and jumps in the
/// source's numbers. It says when an epoch is to begin, and ``DirectPaths`` begins it.
struct SourceAdmission: ~Copyable {
    typealias Paths = FixedRing<DirectPath>

    /// An epoch that is to begin.
    struct Start {
        var id: SourceID
        var arrival: Instant
        /// What the last heartbeat announced belongs to the epoch before.
        var hasTail = true
    }

    /// Packets of senders that may become the source that are held at most.
    private static let holdLimit = 512

    /// The senders that are not the source.
    var candidates: SourceCandidates
    /// Set by the calls below, for the caller to take.
    var start: Start?
    private(set) var echoes = EchoFilter()
    private var failover: SourceFailover
    /// `nil` where a tree names the source and reports its numbers, and in a simulation. No packet is held there either.
    private var continuity: SequenceContinuity?
    /// A packet that may begin a new numbering, and its number.
    private var suspect: Packet?
    private var suspectNumber: UInt16?
    private var formatMismatch = FormatMismatchNotice()
    /// The source, while it is followed although too few of its packets have come to show a stream.
    private var unproven: (id: SourceID, coherence: StreamCoherence)?
    private let configuration: StreamNode.Configuration
    private let output: any NodeOutput

    init(_ configuration: StreamNode.Configuration, output: any NodeOutput) {
        self.configuration = configuration
        self.output = output
        let isAlone = configuration.tree == nil && !configuration.admitsAnyPayload
        candidates = SourceCandidates(capacity: isAlone ? SourceAdmission.holdLimit : 1)
        failover = SourceFailover(configuration)
        continuity = isAlone ? SequenceContinuity() : nil
    }

    /// An epoch begins.
    mutating func restart(counters: inout Counters) {
        dropSuspect(counters: &counters)
        if continuity != nil { continuity = SequenceContinuity() }
    }

    /// Packets have passed unseen, as in a simulation: jumps can no longer be judged.
    mutating func stopJudgingJumps() { continuity = nil }

    /// True while a standby could take over.
    func hasStandby(_ now: Instant) -> Bool { candidates.all.contains { failover.isStandby($0, now: now) } }

    // MARK: Formats

    /// True when a datagram is RTP, on a path that accepts raw transport stream too.
    func isRTP(_ packet: borrowing Packet, from sender: PeerAddress, on path: borrowing DirectPath) -> Bool {
        let isSource = sender == path.selector.sender
        let wasRTP = isSource ? path.selector.ssrc != SourceID.rawSSRC : configuration.isRTP
        // A datagram that begins inside a TS packet may look like anything: a source changes only after a pause.
        if isSource, packet.info.arrival - path.selector.lastArrival < SourceSelector.silenceFloor {
            return wasRTP
        }
        if let header = RTPHeader(parsing: packet.bytes), header.carriesTransportStream(in: packet.bytes) {
            return true
        }
        if TSStride(ofRaw: packet.bytes) != nil { return false }
        return candidates.all.last { $0.id.sender == sender }.map { !$0.id.isRaw } ?? wasRTP
    }

    /// True for transport packets from end to end: what a sender must show to become the source.
    private func isValid(_ bytes: RawSpan, _ header: RTPHeader?) -> Bool {
        guard let header else { return TSStride(ofRaw: bytes) != nil }
        // An encrypted payload shows nothing.
        return configuration.admitsAnyPayload || SignatureExtension(parsing: bytes) != nil
            ? header.hasTransportStreamType : header.carriesTransportStream(in: bytes)
    }

    /// Counts a packet that fits no stream, and says what it is while nothing else has come by `path`.
    @inline(never)
    mutating func dropMalformed(
        _ packet: borrowing Packet, from sender: PeerAddress, on path: borrowing DirectPath,
        context: inout StageContext
    ) {
        context.counters.add(.malformed)
        guard path.selector.sender == nil, packet.byteCount > 0,
            let text = formatMismatch.explain(packet, wantsRTP: configuration.isRTP)
        else { return }
        context.report(.notice("\(output.describe(sender)) sends \(text)"))
    }

    // MARK: Other senders

    /// True when a packet of a sender that is not its path's source is a copy of the source's. It is counted here.
    @inline(never)
    mutating func dropsEcho(
        _ header: RTPHeader, from id: SourceID, at arrival: Instant, _ paths: borrowing Paths,
        _ intake: borrowing Intake, context: inout StageContext
    ) -> Bool {
        let verdict = echoes.judge(header, from: id.sender, at: arrival, paths[id.path].selector, intake)
        if verdict == .original { return false }
        context.counters.add(.foreign)
        guard verdict == .firstEcho else { return true }
        context.report(
            .notice(
                "\(output.describe(id.sender)) sends an echo of this stream, which is ignored; "
                    + "a relay's output may lead back here"))
        return true
    }

    /// A packet came from a sender that is not its path's source, with `header` if it is RTP. True when the sender is
    /// the source now and the packet is to be taken; otherwise it is held or counted.
    @inline(never)
    mutating func offer(
        _ packet: borrowing Packet, _ header: RTPHeader?, from id: SourceID, _ paths: inout Paths,
        context: inout StageContext
    ) -> Bool {
        let (arrival, isTaken) = (packet.info.arrival, paths[id.path].selector.sender != nil)
        let isNew = candidates.index(of: id) == nil
        guard !isNew || isValid(packet.bytes, header) else {
            drop(packet, from: id.sender, on: paths[id.path], context: &context)
            return false
        }
        if !isTaken { paths[id.path].lastArrival = arrival }
        if isNew { failover.noteNewSender(beside: candidates.all, paths) }
        let index = candidates.note(
            id, isRepair: header?.isRetransmission ?? false, arrival: arrival,
            hasSource: SourceFailover.source(of: paths) != nil, counters: &context.counters)
        if failover.mayHearNoise { candidates.judge(packet.bytes, header, of: index) }
        let candidate = candidates.all[index]
        if candidate.coherence.isNoise {
            drop(packet, from: id.sender, on: paths[id.path], context: &context)
            return false
        }
        if let reason = failover.reason(for: candidate, holdLimit: candidates.capacity, paths, now: arrival) {
            if candidate.heldCount > 0 { candidates.hold(packet, of: index, context: &context) }
            follow(candidate, for: reason, &paths, context: &context)
            return candidate.heldCount == 0
        }
        if continuity != nil, !candidate.isConcurrent || SourceFailover.source(of: paths) == nil {
            candidates.hold(packet, of: index, context: &context)
            return false
        }
        context.counters.add(.foreign)
        if failover.keepsStandby, !failover.isStandby(candidate, now: arrival) { return false }
        guard !echoes.hasEchoed(id.sender), paths[id.path].selector.isNews(id.sender, arrival) else {
            return false
        }
        let name = output.describe(id.sender)
        context.report(
            failover.keepsStandby
                ? .notice("a second source stands by: \(name)") : .secondSource(description: name))
        return false
    }

    /// Counts a packet of a sender that has no stream.
    private mutating func drop(
        _ packet: borrowing Packet, from sender: PeerAddress, on path: borrowing DirectPath,
        context: inout StageContext
    ) {
        guard path.selector.sender == nil else { return context.counters.add(.foreign) }
        dropMalformed(packet, from: sender, on: path, context: &context)
    }

    /// The source has sent a packet, with `header` if it is RTP.
    @inline(__always)
    mutating func noteSource(
        _ packet: borrowing Packet, _ header: RTPHeader?, from id: SourceID, _ paths: inout Paths,
        counters: inout Counters
    ) {
        if candidates.isHolding { candidates.dropHeld(counters: &counters) }
        if unproven != nil { judgeSource(packet.bytes, header, from: id, &paths) }
    }

    /// Gives up a source that turns out to be noise.
    @inline(never)
    private mutating func judgeSource(
        _ bytes: RawSpan, _ header: RTPHeader?, from id: SourceID, _ paths: inout Paths
    ) {
        guard var source = unproven, source.id == id else { return }
        source.coherence.note(bytes, header)
        unproven = source.coherence.isProven || source.coherence.isNoise ? nil : source
        guard source.coherence.isNoise else { return }
        paths[id.path].forgetSource()
        failover.hasHeardNoise = true
    }

    /// Follows a sender whose packets are held, if a report or the source's silence has made it the source.
    mutating func review(_ paths: inout Paths, isDrained: Bool, context: inout StageContext) {
        for candidate in candidates.all.reversed() where candidate.heldCount > 0 {
            let now = isDrained ? context.now : candidate.lastArrival
            guard
                let reason = failover.reason(for: candidate, holdLimit: candidates.capacity, paths, now: now)
            else { continue }
            return follow(candidate, for: reason, &paths, context: &context)
        }
    }

    /// No more will come. If there has been no stream, the sender of the most packets has sent it.
    mutating func endProbation(_ paths: inout Paths, hadStream: Bool, context: inout StageContext) {
        let senders = candidates.all.filter { !$0.coherence.isNoise }
        guard !hadStream, let best = senders.max(by: { $0.heldCount < $1.heldCount }),
            best.heldCount > 0
        else { return candidates.dropHeld(counters: &context.counters) }
        follow(best, for: .selected, &paths, context: &context)
    }

    /// Makes `candidate` the source, and releases its packets.
    private mutating func follow(
        _ candidate: SourceCandidates.Candidate, for reason: SourceFailover.Reason, _ paths: inout Paths,
        context: inout StageContext
    ) {
        let (id, former) = (candidate.id, SourceFailover.source(of: paths))
        let isSameStream = former?.ssrc == id.ssrc && !id.isRaw
        let first = candidate.heldCount > 0 ? candidate.firstArrival : candidate.lastArrival
        for index in 0..<paths.count
        where index == id.path ? reason != .selected : former != nil && !isSameStream {
            paths[index].forgetSource()
        }
        paths[id.path].selector.choose(
            id.sender, id.ssrc, candidate.lastArrival, isRepair: candidate.isRepair, since: first)
        candidates.release(id, counters: &context.counters)
        unproven = failover.mayHearNoise && !candidate.coherence.isProven ? (id, StreamCoherence()) : nil
        for stray in candidates.all where stray.heldCount > 0 && former == nil {
            let count = stray.heldCount == 1 ? "1 stray packet" : "\(stray.heldCount) stray packets"
            context.report(.notice("dropped \(count) from \(output.describe(stray.id.sender))"))
        }
        // The tree has begun the epoch, or the stream comes by one more path.
        if configuration.tree != nil || isSameStream && !SourceAdmission.isOnly(id.path, of: paths) { return }
        failover.note(candidate, replaces: former, for: reason, now: candidate.lastArrival)
        if isSameStream, continuity != nil, !candidate.isConcurrent {
            // A restart, or only a new address: the first packet shows which.
            continuity?.hasNewSender = true
        } else {
            start = Start(id: id, arrival: first)
        }
    }

    /// True when the source comes by no other path than `path`.
    private static func isOnly(_ path: Int, of paths: borrowing Paths) -> Bool {
        for index in 0..<paths.count where index != path && paths[index].selector.sender != nil {
            return false
        }
        return true
    }

    // MARK: Jumps

    /// True when a packet of the source is at most a few ahead of `highest`, as nearly all are.
    @inline(__always)
    mutating func follows(_ sample: SequenceContinuity.Sample, highest: Int64?, counters: inout Counters)
        -> Bool
    {
        guard continuity?.follows(sample, highest: highest) != false else { return false }
        if suspectNumber != nil { dropSuspect(counters: &counters) }
        return true
    }

    /// Judges any other packet of the source; false when it waits for the next, or is released after the last.
    @inline(never)
    mutating func admitJump(
        _ packet: borrowing Packet, _ sample: SequenceContinuity.Sample, from id: SourceID,
        _ paths: borrowing Paths,
        _ intake: inout Intake, counters: inout Counters
    ) -> Bool {
        guard let highest = intake.highest else { return true }
        let number = UInt16(truncatingIfNeeded: sample.number)
        if let former = suspectNumber, (1...3).contains(number &- former), let first = suspect.take() {
            start = Start(id: id, arrival: first.info.arrival, hasTail: false)
            candidates.releaseFirst(packet, id)
            candidates.releaseFirst(first, id)
            return false
        }
        let hasCome = intake.hasCome(sample.number)
        switch continuity?.judge(
            sample, highest: highest, announced: intake.announced?.number, hasCome: hasCome)
        {
        case .resumes(let resumed): intake.resume(at: resumed, arrival: sample.arrival)
        case .restarts: start = Start(id: id, arrival: sample.arrival)
        // Another path would bring the old numbers for a while.
        case .suspect where SourceAdmission.isOnly(id.path, of: paths):
            guard sample.arrival - intake.lastArrival < SourceSelector.silenceCeiling else {
                start = Start(id: id, arrival: sample.arrival)
                return true
            }
            dropSuspect(counters: &counters)
            suspect = packet.share()
            suspectNumber = number
            return false
        default: break
        }
        return true
    }

    private mutating func dropSuspect(counters: inout Counters) {
        if suspect.take() != nil { counters.add(.malformed) }
        suspectNumber = nil
    }
}

extension RTPHeader {
    /// True when the packet `bytes`, which has this header, holds nothing but TS packets.
    fileprivate func carriesTransportStream(in bytes: RawSpan) -> Bool {
        hasTransportStreamType
            && TSStride(ofWhole: bytes.extracting(headerByteCount..<headerByteCount + payloadByteCount))
                != nil
    }
}
