import FreshetCore
import FreshetWire

/// A control datagram that was written: where it goes, and its length.
typealias GroupDatagram = (destination: Destination, byteCount: Int)

/// What the parts of a ``GroupRepair`` share: who this node, the source and the local repairer are, and the estimates of
/// the group's size and delays.
struct GroupSession: ~Copyable {
    var random: PRNG
    var counts = GroupCounts()
    var size: SizeEstimate
    /// The group's RTT, as the source advertises it.
    private(set) var roundTrip: Nanoseconds
    /// The time from a NACK to the group until its retransmission.
    var groupResponse: RepairDelay
    /// The configured upstream, or else the sender of the source's messages.
    private(set) var source: Peer?
    let configuration: GroupConfiguration
    /// How this member reports losses. The source can turn multicast into unicast.
    private(set) var feedback: GroupFeedback
    private let inPlace = InPlace()
    /// The time from a NACK on the LAN until its retransmission.
    var lanResponse: RepairDelay
    var repairer: LocalRepairer
    var mediaSSRC: UInt32
    /// No gap is given up before this, while the beginning of the stream takes the source's budget.
    var graceEnd = Instant(nanoseconds: .min)
    /// The source has named a designated requester, and has measured its RTT.
    private(set) var hasGroupRequester = false
    var path = FeedbackPath()
    var form = RetransmissionForm()
    private var demand = LocalRepairDemand()

    init(_ configuration: GroupConfiguration, random: PRNG) {
        self.configuration = configuration
        self.random = random
        size = SizeEstimate(configuration.groupSizeEstimate)
        roundTrip = configuration.groupRoundTrip
        groupResponse = RepairDelay(guess: configuration.groupRoundTrip)
        lanResponse = RepairDelay(guess: configuration.segmentRepairDelay)
        source = configuration.upstream
        feedback = configuration.feedback
        repairer = LocalRepairer(
            ssrc: configuration.ssrc,
            mayServe: configuration.retransmits && configuration.role != .source && feedback == .multicast,
            interval: configuration.noticeInterval)
        mediaSSRC = RTPHeader.originalSSRC(configuration.mediaSSRC)
    }

    var ssrc: UInt32 { configuration.ssrc }
    var latency: Nanoseconds { configuration.latency }
    var isSource: Bool { configuration.role == .source }

    /// When `gap` counts as lost.
    func deadline(of gap: GroupGap) -> Instant { max(gap.noticed + latency, graceEnd) }

    /// How long to wait for the retransmission after anyone's NACK.
    func responseTimeout(_ scope: RepairScope) -> Nanoseconds {
        switch scope {
        // Time for the local repairer, and for another member if it is silent. Some must be left for the source.
        case .segment: min(lanResponse.timeout * 2, max(latency / 4, lanResponse.smoothed * 5 / 4))
        case .group: max(roundTrip / 4, min(groupResponse.timeout, roundTrip + roundTrip / 4))
        }
    }

    /// The times by which ``path`` is judged.
    var pathTiming: FeedbackPath.Timing {
        FeedbackPath.Timing(latency: latency, roundTrip: roundTrip, timeout: responseTimeout(.group))
    }

    /// Lets this member stand for local repairer on the source's LAN, and elsewhere while the source does not suffice.
    mutating func reviewLocalRepair(now: Instant) {
        guard configuration.role == .member else { return }
        if path.isInFallback(at: now) || latency < roundTrip * 2 { demand.renew(now: now) }
        repairer.setStanding(!path.isUnicast || demand.isActive(at: now), now: now, random: &random)
    }

    /// A packet was retransmitted for another member. Where the LAN has a repairer, only that one counts them.
    mutating func noteRepairForOthers(highest: Int64, now: Instant) {
        path.noteRetransmission()
        guard path.isUnicast, repairer.holder == nil else { return }
        demand.noteRetransmission(highest: highest, now: now)
        reviewLocalRepair(now: now)
    }

    /// `gap` is given up.
    mutating func noteLoss(of gap: GroupGap, now: Instant) {
        counts.lost &+= 1
        guard gap.scope == .group, gap.nackCount > 0 else { return }
        path.noteLoss(now: now)
        form.noteLoss(now: now)
        demand.renew(now: now)
        reviewLocalRepair(now: now)
    }

    mutating func noteSource(_ peer: Peer) {
        if configuration.upstream == nil { source = peer }
    }

    mutating func note(_ advice: GroupAdvice) {
        let trip = Nanoseconds.microseconds(Int64(advice.groupRoundTrip))
        if trip > .zero { roundTrip = min(max(trip, .microseconds(200)), configuration.roundTripLimit) }
        hasGroupRequester = advice.flags.contains(.hasGroupRequester)
        if advice.groupSize > 0 { size.set(UInt64(advice.groupSize)) }
        if configuration.feedback == .multicast {
            feedback = advice.flags.contains(.isSourceSpecific) ? .unicast : .multicast
        }
    }

    /// A retransmission filled `gap`. It gives a response time only if there was one NACK, this member's (Karn's rule).
    mutating func noteRecovery(of gap: GroupGap, from scope: RepairScope, now: Instant) {
        let isSample = gap.scope == scope && gap.nackCount == 1 && gap.heard == 0 && gap.suppressions == 0
        if scope == .segment {
            counts.recoveredByNeighbour &+= 1
            if isSample { lanResponse.note(now - gap.firstNackTime) }
        } else {
            counts.recoveredBySource &+= 1
            if isSample { groupResponse.note(now - gap.firstNackTime) }
        }
    }

    /// Writes the empty receiver report and the CNAME that begin a compound packet (RFC 3550 §6.1).
    func begin(_ writer: inout CompoundWriter) {
        let sender = isSource ? mediaSSRC : ssrc
        writer.writeReceiverReport(ssrc: sender)
        if let name = configuration.name { writer.writeDescription(ssrc: sender, name: name) }
    }
}
