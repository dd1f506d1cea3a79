internal import FreshetCoding
public import FreshetCore
public import FreshetWire

/// The receiving end of repair on a unicast link: notices what is missing, requests it while it can still come in time, and
/// says nothing otherwise.
///
/// Each gap has a deadline, after which it is of no use. It is requested in *rounds*: a request sent a few times, the
/// retransmission, and the next round when the retransmission should have come. How many rounds fit, how many copies each
/// wants and how often its request is sent is ``RepairPolicy``'s business. To a source that showed Freshet's heartbeat go
/// Freshet's requests, which it serves once a round; to others RIST's (VSF TR-06-1 §5.3).
public struct RepairReceiver: ~Copyable {
    /// How a receiver requests retransmissions.
    public struct Configuration: Sendable {
        /// How long a missing packet is waited for after it was noticed.
        public var latency: Nanoseconds
        /// The receiver's own SSRC, for reports and requests.
        public var ssrc: UInt32
        /// The receiver's canonical name.
        public var name: CanonicalName
        /// RIST's range form instead of the bitmask form, to sources that are not Freshet's.
        public var usesRanges = false
        /// Missing packets kept in mind at once; what is missing beyond that is not requested.
        public var maximumGaps = 4096
        /// Between two receiver reports (VSF TR-06-1 §5.2.1: 100 ms at most).
        public var reportInterval = Nanoseconds.milliseconds(100)
        /// The round trip assumed before one is measured.
        public var assumedRoundTrip = Nanoseconds.milliseconds(40)
        /// The latency fits itself to the link: see ``RepairReceiver/latency``.
        public var fitsLatency = false
        /// FEC is understood by whoever uses this receiver.
        public var acceptsFEC = false
        /// Packets sent before the first one that came are wanted too, when the source says that there were any.
        public var wantsHead = true
        /// The source is a relay: what is missing may be missing there too, and comes after later packets once it has come
        /// there.
        public var isRelayed = false
        /// From one packet of the receiver's to the next: 1, or how many stripes there are when it has one of them.
        public var stride: Int64 = 1
        /// The goals of repair.
        public var policy = RepairPolicy()

        /// A receiver called `name` that waits `latency` for missing packets.
        public init(latency: Nanoseconds, ssrc: UInt32, name: CanonicalName) {
            self.latency = latency
            self.ssrc = ssrc
            self.name = name
        }
    }

    /// What a packet is to the receiver.
    public enum Verdict: Sendable {
        /// Sent for the first time, in order or not.
        case original
        /// A repair of a gap that was open.
        case repair
        /// A repair of what was not missing, or no longer is.
        case unneeded
        /// A repair of what was never requested and cannot be missing: it should be dropped.
        case unrequested
    }

    /// What happened so far.
    public struct Statistics: Sendable {
        /// Nothing happened.
        public init() {}

        /// Gaps noticed.
        public var gaps = 0
        /// Gaps filled by repairs.
        public var recovered = 0
        /// Gaps filled by the packet itself, which was only late.
        public var reordered = 0
        /// Gaps given up.
        public var lost = 0
        /// Missing packets that were never requested, since there were too many.
        public var untracked = 0
        /// Repairs of what was not missing any more, and of what never was.
        public var unneeded = 0
        /// Repairs of what nobody requested.
        public var unrequested = 0
        /// Request datagrams sent, and their bytes.
        public var requests = 0
        /// Bytes of all that was sent.
        public var controlBytes = 0
        /// Rounds by what was chosen, indexed by ``RepairPolicy/Choice``.
        public var choices = InlineArray<5, Int>(repeating: 0)

        /// How often `choice` was made.
        public subscript(choice: RepairPolicy.Choice) -> Int { choices[choice.rawValue] }
    }

    // What every packet needs comes first, in few cache lines.
    /// The source whose packets come, retransmission bit clear; `nil` before the first.
    public internal(set) var mediaSSRC: UInt32?
    /// Requests are due: gaps above the cursor are still to be put into datagrams.
    var isNackDue = false
    /// True once the source has shown a Freshet heartbeat.
    public internal(set) var isFreshetPeer = false
    /// When the gaps must be looked at again.
    var nextVisit = Instant.distantFuture
    var nextReport = Instant.distantFuture
    var owedEcho: (stamp: UInt64, arrival: Instant)?
    var highest: Int64 = .min
    let stride: Int64
    var lastArrival = Instant.zero
    var meanInterval: Int64 = 0
    var suspect: Int64?
    var gaps: GapTable
    var entries: [RepairEntry]
    var loss = LossEstimate()
    var report = ReceptionReport()
    var stalls: StallTracker

    let configuration: Configuration
    /// How long a missing packet is waited for; may change at any time.
    public internal(set) var latency: Nanoseconds
    var random: PRNG
    /// What happened so far.
    public internal(set) var statistics = Statistics()

    var firstSequence: Int64 = 0
    var firstArrival = Instant.zero
    var isHeadKnown = false
    /// Packets up to a heartbeat's number that have not come are lost.
    var followsHeartbeats = true
    /// How long to wait before a NACK, since packets overtake each other that much.
    var tolerance = Nanoseconds.zero
    var nackCursor: Int64 = .min
    var lastNackTime = Instant.zero
    /// Where the datagram written last goes (see `Gap.detour`); `nil` when it is no request.
    var requestDetour: UInt8?
    var nackEntries: [NACKEntry]
    var nackRanges: [NACKRange]
    var echo = EchoExchange()
    var throttle = RepairThrottle(percent: 10)
    /// While set, it requests copies although it accepts FEC.
    var avoidsFEC = false
    /// Set by a round that allows FEC; its owner clears it.
    var hasRequestedFEC = false
    /// Until then the round trip is measured often, whatever the report interval.
    var measuresUntil = Instant.zero
    /// Completion times of repairs and lateness, for a latency that fits itself.
    public internal(set) var latencyControl: LatencyControl

    private let inPlace = InPlace()

    /// A receiver that has seen nothing; its randomness comes from `random`.
    public init(_ configuration: Configuration, random: PRNG) {
        self.configuration = configuration
        self.random = random
        latency = configuration.latency
        stride = configuration.stride
        stalls = StallTracker(stride: stride)
        latencyControl = LatencyControl(initial: configuration.latency)
        gaps = GapTable(capacity: configuration.maximumGaps)
        let none = RepairEntry(offset: 0, round: 0, window: 0)
        entries = Array(repeating: none, count: RepairRequest.entryLimit)
        nackEntries = Array(repeating: NACKEntry(packetID: 0, lostMask: 0), count: RepairReceiver.nackLimit)
        nackRanges = Array(
            repeating: NACKRange(first: 0, additionalCount: 0), count: RepairReceiver.nackLimit)
    }

    /// From which loss on, in parts per million, a plain RIST source gets two NACKs for one copy.
    static let repeatFrom = 20_000
    /// With so many packets in a round trip, a requested repair symbol finds the packets of its window gone from the
    /// decoder: copies are requested.
    static let fecReach = Int64(RLCDecoder.usualWindow) * 7 / 8
    /// The most entries in one RIST request.
    static let nackLimit = 240

    // MARK: The stream's packets

    /// A media packet came: its extended sequence number, whether it is marked as a retransmission, its source, and its
    /// size. In the order of arrival.
    @discardableResult
    @inline(__always)
    public mutating func note(
        sequence: Int64, isRetransmission: Bool, mediaSSRC ssrc: UInt32, byteCount: Int, arrival: Instant
    ) -> Verdict {
        stalls.noteArrival(arrival, sequence: sequence)
        if isNext(sequence), !isRetransmission, suspect == nil {
            highest = sequence
            meanInterval &+= ((arrival - lastArrival).count &- meanInterval) >> 6
            lastArrival = arrival
            report.received &+= 1
            loss.note(lostBefore: 0)
            return .original
        }
        return noteOther(sequence, isRetransmission, ssrc, arrival)
    }

    /// True when `sequence` follows on the highest number.
    func isNext(_ sequence: Int64) -> Bool { sequence == highest &+ stride }

    @inline(never)
    private mutating func noteOther(
        _ sequence: Int64, _ isRetransmission: Bool, _ ssrc: UInt32, _ arrival: Instant
    ) -> Verdict {
        if highest == .min || mediaSSRC != ssrc & ~1 {
            if isRetransmission { return .unrequested }
            start(sequence, ssrc, arrival)
            return .original
        }
        if sequence > highest {
            // A repair ahead of all that came shows no more than that its number was sent.
            if isRetransmission { return .unrequested }
            noteAhead(sequence, arrival)
            return .original
        }
        return fill(sequence, isRetransmission, arrival)
    }

    private mutating func start(_ sequence: Int64, _ ssrc: UInt32, _ arrival: Instant) {
        reset()
        mediaSSRC = ssrc & ~1
        highest = sequence
        firstSequence = sequence
        firstArrival = arrival
        isHeadKnown = false
        lastArrival = arrival
        report.start(at: sequence)
        // Where nothing is known, the round trip is what matters first.
        nextReport = arrival
    }

    private mutating func noteAhead(_ sequence: Int64, _ arrival: Instant) {
        let jumpLimit = SequenceJump.limit * stride
        if sequence &- highest > jumpLimit {
            guard let other = suspect, abs(sequence &- other) <= jumpLimit else {
                suspect = sequence
                return
            }
        }
        suspect = nil
        // Numbers that are no multiple of the stride apart are a liar's.
        let missing = max(0, Int((sequence &- highest) / stride &- 1))
        loss.note(lostBefore: missing)
        open(through: sequence &- stride, at: arrival, reorderTimeout: tolerance)
        highest = sequence
        let interval = (arrival - lastArrival).count / Int64(missing + 1)
        meanInterval &+= (interval &- meanInterval) >> 6
        lastArrival = arrival
        report.received &+= 1
    }

    /// The source says that it has sent `sequence`: what is missing up to there was lost at the tail.
    public mutating func noteHighest(_ sequence: Int64, now: Instant) {
        isFreshetPeer = true
        guard highest != .min, sequence > highest else { return }
        let ahead = (sequence &- highest) / stride
        guard ahead > 0, ahead <= Int64(gaps.capacity) else { return }
        let last = highest &+ ahead &* stride
        // Media may still be in flight, behind the control packet that announced it.
        let reorderTimeout = max(tolerance, Nanoseconds(min(meanInterval * 2, 5_000_000)))
        open(through: last, at: now, reorderTimeout: reorderTimeout)
        highest = last
    }

    private mutating func open(through last: Int64, at now: Instant, reorderTimeout: Nanoseconds) {
        var sequence = highest &+ stride
        let count = Int((last &- highest) / stride)
        if count <= 0 { return }
        let space = gaps.capacity - gaps.count
        if count > space {
            // The newest have the most time left.
            statistics.untracked += count - space
            sequence = last &+ stride &- Int64(space) &* stride
        }
        if reorderTimeout.count > 0 { statistics.choices[RepairPolicy.Choice.wait.rawValue] += 1 }
        let begin = now + reorderTimeout
        while sequence <= last {
            gaps.append(gap(sequence, noticed: now, begin: begin))
            sequence &+= stride
        }
        nextVisit = min(nextVisit, begin)
    }

    private mutating func gap(_ sequence: Int64, noticed: Instant, begin: Instant) -> Gap {
        statistics.gaps += 1
        return Gap(sequence: sequence, noticed: noticed, deadline: noticed + latency, nextRound: begin)
    }

    /// The stream began with `sequence`: what is missing from there to the first packet that came was lost. Only for who
    /// is there from the start; others want what comes, not what was.
    public mutating func noteFirst(_ sequence: Int64, now: Instant) {
        guard highest != .min, sequence < firstSequence, now - firstArrival < latency else { return }
        let missing = (firstSequence &- sequence) / stride
        guard missing > 0, missing <= Int64(gaps.capacity - gaps.count) else { return }
        for step in 1...missing {
            let number = firstSequence &- step &* stride
            gaps.prepend(gap(number, noticed: firstArrival, begin: now))
        }
        firstSequence &-= missing &* stride
        nextVisit = min(nextVisit, now)
    }

    /// A packet came that was sent before the first one: what lies between them is missing.
    private mutating func noteEarlier(_ sequence: Int64, _ arrival: Instant) {
        noteFirst(sequence &+ stride, now: arrival)
        firstSequence = sequence
    }

    private mutating func fill(_ sequence: Int64, _ isRetransmission: Bool, _ arrival: Instant) -> Verdict {
        guard let gapIndex = gaps.find(sequence) else {
            if !isRetransmission {
                if sequence < firstSequence { noteEarlier(sequence, arrival) }
                return .original
            }
            guard highest &- sequence < Int64(gaps.capacity) * 4 * stride else {
                statistics.unrequested += 1
                return .unrequested
            }
            statistics.unneeded += 1
            if let wait = givenUp.take(sequence, at: arrival) { latencyControl.note(completion: wait) }
            return .unneeded
        }
        let gap = gaps[gapIndex]
        if gap.isFilled {
            statistics.unneeded += isRetransmission ? 1 : 0
            return isRetransmission ? .unneeded : .original
        }
        let wait = arrival - gap.noticed
        gaps.fill(gapIndex)
        if configuration.fitsLatency { latencyControl.note(completion: wait) }
        if isRetransmission {
            statistics.recovered += 1
            return .repair
        }
        report.received &+= 1
        noteReordering(wait, arrival)
        return .original
    }

    /// A packet that seemed lost came `wait` after one that was sent later.
    private mutating func noteReordering(_ wait: Nanoseconds, _ arrival: Instant) {
        statistics.reordered += 1
        loss.takeBack()
        // Two sources at once, or one that sends what it kept before what comes: that says nothing of either's path.
        if arrival < orderCounts { return }
        let wanted = wait + wait / 4
        let limit = latency / 4
        // What a relay had to request itself takes as long as that, and says nothing of this hop.
        if configuration.isRelayed, wanted > echo.roundTrip.soonest(limit) / 16 { return }
        if wanted > tolerance { tolerance = min(wanted, limit) }
        reorderedAt = arrival
    }

    /// From when on the order of packets is the source's.
    var orderCounts = Instant.zero
    /// So long after a change of source it is not.
    static let changeInterval = Nanoseconds.milliseconds(500)
    /// When packets last overtook each other.
    var reorderedAt = Instant.zero
    /// Gaps whose repairs may still come, too late.
    var givenUp = GivenUpGaps()

    /// A missing packet came by other means (FEC, a second path): it is not requested any more.
    public mutating func noteFilled(_ sequence: Int64, arrival: Instant) {
        guard let gapIndex = gaps.find(sequence), !gaps[gapIndex].isFilled else { return }
        if configuration.fitsLatency { latencyControl.note(completion: arrival - gaps[gapIndex].noticed) }
        gaps.fill(gapIndex)
        statistics.recovered += 1
    }

    /// Forgets the stream: a new source, or a new epoch. What is known of the link stays.
    public mutating func reset() {
        gaps.removeAll()
        highest = .min
        suspect = nil
        meanInterval = 0
        stalls = StallTracker(stride: stride)
        mediaSSRC = nil
        isFreshetPeer = false
        isNackDue = false
        nextVisit = .distantFuture
        report = ReceptionReport()
    }

    /// Another neighbour gets the NACKs from now on: what is known of the path to the old one says nothing of it, and what
    /// is missing is requested again. `roundTrip`: the new one's, where it was measured by other means.
    public mutating func changeSource(now: Instant, roundTrip: Nanoseconds? = nil) {
        echo = EchoExchange(assuming: roundTrip)
        loss = LossEstimate()
        tolerance = .zero
        orderCounts = now + RepairReceiver.changeInterval
        nextReport = min(nextReport, now)
        for index in 0..<gaps.count where !gaps[index].isFilled {
            gaps[index].nextRound = now
            // An even one comes next: the source's.
            if gaps[index].lateRounds > 0 { gaps[index].lateRounds |= 1 }
            nextVisit = now
        }
    }

    /// Missing packets are waited for `latency` from now on, those noticed before too.
    public mutating func setLatency(_ latency: Nanoseconds) {
        let more = latency - self.latency
        self.latency = latency
        for index in 0..<gaps.count { gaps[index].deadline = gaps[index].deadline + more }
    }

    // MARK: What is known

    /// The round trip to the source and its spread.
    public var roundTrip: RoundTrip { echo.roundTrip }
    /// The share of packets lost on the way here, in parts per million.
    public var lossPartsPerMillion: Int { loss.meanPartsPerMillion }
    /// Missing packets that may still come.
    public var openGapCount: Int { gaps.openCount }
    /// The highest sequence number known to have been sent; `nil` before the first.
    public var highestSequence: Int64? { highest == .min ? nil : highest }
}
