internal import FreshetCore
internal import FreshetWire

/// Decides when a sender becomes the source of a node's direct paths.
///
/// A sender is first on probation (RFC 3550 A.1), so that stray packets start no stream. Then the ``SourceSelector`` of its
/// path decides, unless the node keeps a standby: one that stays, or has several paths. There a steady second sender takes
/// over when the source falls silent or sends BYE, and the primary takes over again once it is steady.
///
/// Without probation, a sender is followed from its first packet. Once some sender has sent one packet and no second, the
/// others need two. So of noise with a random SSRC in every packet, at most one packet is ever delivered.
struct SourceFailover {
    typealias Candidate = SourceCandidates.Candidate

    /// Silence of the source after which a standby takes over, and the same after the source's BYE.
    static let takeoverTimeout = Nanoseconds.milliseconds(300)
    private static let byeTimeout = Nanoseconds.milliseconds(50)
    /// How long the primary must be steady to take over again.
    static let returnInterval = Nanoseconds.seconds(2)
    /// A slow sender passes probation with so many packets over so long a time.
    private static let slowProbation = (count: 6, duration: Nanoseconds.seconds(1))
    /// For so long such a sender gives way to one that sends a whole probation between two of its packets.
    private static let tentativeInterval = Nanoseconds.seconds(5)
    /// A report says nothing of raw transport stream but that its host sends: it counts so soon after a packet.
    private static let reportWindow = Nanoseconds.milliseconds(100)
    /// A source that has sent one packet is replaced at once by a sender of so many.
    private static let overtakingCount = 16

    /// How a candidate becomes the source.
    enum Reason {
        /// Its path's selector admits it.
        case selected
        case standby
        case primary
        /// The source has given up its SSRC, or its packets were strays: its silence is not waited for.
        case superseded
    }

    let keepsStandby: Bool
    private let probation: Int
    /// One packet may be noise: no tree names the source, and no signature proves it.
    let mayHearNoise: Bool
    var hasHeardNoise = false
    private var tentativeUntil: Instant?
    /// The source that was replaced, when, and whether by a standby.
    private var primary: (id: SourceID, lostAt: Instant, hadStandby: Bool)?

    init(_ configuration: StreamNode.Configuration) {
        // A tree's coordinator names the source.
        keepsStandby = configuration.tree == nil && (configuration.stays || configuration.paths.count > 1)
        probation = configuration.tree == nil ? configuration.probation : 0
        mayHearNoise =
            configuration.tree == nil && configuration.authentication == nil
            && !configuration.admitsAnyPayload
    }

    /// The source, on the first path that has it.
    static func source(of paths: borrowing FixedRing<DirectPath>) -> SourceID? {
        for path in 0..<paths.count {
            guard let sender = paths[path].selector.sender else { continue }
            return SourceID(path: path, sender: sender, ssrc: paths[path].selector.ssrc)
        }
        return nil
    }

    /// True if there is a source, and it has sent only one packet.
    private static func hasOnePacketSource(_ paths: borrowing FixedRing<DirectPath>) -> Bool {
        for path in 0..<paths.count where paths[path].selector.hasRepeated { return false }
        return source(of: paths) != nil
    }

    /// A packet came from a sender that is not among `candidates`.
    mutating func noteNewSender(beside candidates: [Candidate], _ paths: borrowing FixedRing<DirectPath>) {
        guard mayHearNoise, !hasHeardNoise else { return }
        if SourceFailover.hasOnePacketSource(paths) { hasHeardNoise = true }
        if candidates.contains(where: \.isNewcomer) { hasHeardNoise = true }
    }

    /// Why `candidate` becomes the source at `now`; `nil` when it does not.
    func reason(
        for candidate: Candidate, holdLimit: Int, _ paths: borrowing FixedRing<DirectPath>, now: Instant
    ) -> Reason? {
        let (id, selector) = (candidate.id, paths[candidate.id.path].selector)
        guard let source = SourceFailover.source(of: paths) else {
            return hasPassed(candidate, paths[id.path], isKnown: false) ? .selected : nil
        }
        let isAdmitted = selector.admits(id.sender, id.ssrc, now, isRepair: candidate.isRepair)
        let isSameStream = id.ssrc == source.ssrc && !id.isRaw
        if isSameStream, selector.sender == nil || selector.isOriginal(id.ssrc, isRepair: candidate.isRepair)
        {
            return .selected
        }
        let isKnown = isSameStream || selector.isBack(id.sender, id.ssrc, now)
        guard hasPassed(candidate, paths[id.path], isKnown: isKnown) else { return nil }
        if mayHearNoise, candidate.heldCount >= SourceFailover.overtakingCount,
            SourceFailover.hasOnePacketSource(paths)
        {
            return .superseded
        }
        if id.sender == selector.sender, candidate.heldCount >= max(holdLimit - 1, 16) { return .superseded }
        if let tentativeUntil, now < tentativeUntil, candidate.heldCount >= probation { return .superseded }
        if keepsStandby, !isSameStream || paths.count == 1 {
            if isPrimary(candidate, beside: source, now: now) { return .primary }
            if isStandby(candidate, now: now) { return hasFailed(paths, now: now) ? .standby : nil }
        }
        guard isAdmitted else { return nil }
        for path in 0..<paths.count where path != id.path && !isSameStream {
            if paths[path].selector.sender != nil, !paths[path].selector.isSilent(now) { return nil }
        }
        return .selected
    }

    /// True for a sender that runs beside the source, and could take over now.
    func isStandby(_ candidate: Candidate, now: Instant) -> Bool {
        keepsStandby && candidate.coherence.isCoherent
            && now - candidate.lastArrival <= SourceCandidates.pauseLimit
            && candidate.lastArrival - candidate.steadySince >= SourceFailover.takeoverTimeout
    }

    /// `candidate` replaces `source`.
    mutating func note(_ candidate: Candidate, replaces source: SourceID?, for reason: Reason, now: Instant) {
        let isSlow =
            candidate.packetCount < probation
            && now - candidate.firstArrival >= SourceFailover.slowProbation.duration
        tentativeUntil = isSlow ? now + SourceFailover.tentativeInterval : nil
        guard let source, reason != .primary, reason != .superseded else {
            primary = nil
            return
        }
        if primary?.hadStandby != true { primary = (source, now, candidate.isConcurrent) }
    }

    /// True for a coherent sender after enough packets, or after a sender report that names its stream. `isKnown` says
    /// that its SSRC is that of the source, or of the one before.
    private func hasPassed(_ candidate: Candidate, _ path: borrowing DirectPath, isKnown: Bool) -> Bool {
        guard isKnown || candidate.coherence.isCoherent else { return false }
        let slow = SourceFailover.slowProbation
        let leastCount = hasHeardNoise && !isKnown ? 2 : 1
        if candidate.packetCount >= max(probation, leastCount) { return true }
        if candidate.packetCount >= slow.count,
            candidate.lastArrival - candidate.firstArrival >= slow.duration
        {
            return true
        }
        guard let report = path.earlyReport, report.sender.isSameHost(as: candidate.id.sender) else {
            return false
        }
        guard candidate.id.isRaw else { return report.ssrc == candidate.id.ssrc }
        let delay = report.arrival - candidate.lastArrival
        return delay >= .zero && delay <= SourceFailover.reportWindow
    }

    /// The primary sends to an earlier path than the source, or is the sender that the source replaced. Restarted, that
    /// one has only its host left to be known by.
    private func isPrimary(_ candidate: Candidate, beside source: SourceID, now: Instant) -> Bool {
        let id = candidate.id
        guard candidate.lastArrival - candidate.steadySince >= SourceFailover.returnInterval,
            isStandby(candidate, now: now), id.path <= source.path
        else { return false }
        if id.path < source.path { return true }
        guard let primary, candidate.firstArrival >= primary.lostAt else { return false }
        return id == primary.id || primary.hadStandby && id.sender.isSameHost(as: primary.id.sender)
    }

    /// True when the source has stopped on every path.
    private func hasFailed(_ paths: borrowing FixedRing<DirectPath>, now: Instant) -> Bool {
        for path in 0..<paths.count where paths[path].selector.sender != nil {
            // A BYE beside raw transport stream may be any program's.
            let hasEnded = paths[path].byeAt != nil && paths[path].selector.ssrc != SourceID.rawSSRC
            let timeout = hasEnded ? SourceFailover.byeTimeout : SourceFailover.takeoverTimeout
            if now - paths[path].selector.lastArrival < timeout { return false }
        }
        return true
    }
}
