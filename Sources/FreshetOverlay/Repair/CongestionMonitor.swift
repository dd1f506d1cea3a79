internal import FreshetCore

/// Distinguishes loss in a full queue from random loss at a receiver, limits repair, and trips a circuit breaker when the
/// stream stays unusable (RFC 8083 §4.4). docs/internals/congestion.md has the rules.
///
/// Retransmission removes random loss and cannot remove congestion loss. So repair is capped when packets stay lost in
/// spite of it, and the cap is lifted if more packets stay lost with it.
package struct CongestionMonitor {
    /// What a node does about congestion.
    package enum Mode: Sendable {
        /// Nothing.
        case off
        /// It limits repair, reports congestion, and trips the breaker when that lasts.
        case on
        /// The same after a pause: severe congestion trips the breaker at once.
        case trial
    }

    /// A period with capped repair.
    private struct Episode {
        /// The last sample with full repair.
        var before: DeliveryMeter.Sample
        /// The most that first transmissions were lost with full repair.
        var peakLoss: Int
        var start: Instant
        var hadQueue: Bool
        /// The residual loss of the first sample under the cap.
        var firstResidual: Int?
        var count = 0
    }

    // Residual loss, in packets of 1000.
    /// Above this a second is bad if a queue stands.
    private static let queuedLimit = 20
    /// Above this it is bad anyway, and unusable.
    private static let usableLimit = 50
    /// Above this a lower rendition is tried even though no queue shows.
    private static let hiddenQueueLimit = 150
    /// A group's source repairs only so much for one member, so random loss below this may stay too.
    private static let groupLimit = 250
    /// Above this the cause does not matter.
    private static let severeLimit = 333

    // Counts of samples, about a second each.
    /// So many bad ones cap repair, and so many others end congestion.
    private static let decisionCount = 2
    /// After so many unusable ones, a new parent is not waited for.
    private static let parentTrialCount = 3
    /// So many without loss lift the cap.
    private static let cleanLimit = 5
    /// A steady delay that causes no lasting loss for so long belongs to the route.
    private static let rebaseCount = 3
    /// The least and the most that a decision without a visible queue holds.
    private static let decisionLifetimes = 5...160

    /// The path carries less than the stream.
    package private(set) var isCongested = false
    /// An earlier sign of the same, for a receiver that has somewhere to go.
    var overload = OverloadDetector()
    /// Unusable seconds in a row.
    private var unusableCount = 0
    private let mode: Mode
    /// What is slow. In a tree that may be the parent's uplink just as well as the receiver's own link.
    private let subject: String
    /// Above this residual loss, repair is capped even though no queue shows.
    private let blindLimit: Int
    private var queue = QueueDelay()
    private var meter: DeliveryMeter
    private var epoch: UInt32 = 0
    private var episode: Episode?
    private var last = DeliveryMeter.Sample()
    private var badCount = 0
    /// The highest loss of first transmissions in those bad samples.
    private var peakLoss = 0
    private var lastDelay = Nanoseconds.zero
    private var goodCount = 0
    private var cleanCount = 0
    private var harmlessQueueCount = 0
    private var decisionLifetime = Doubling(CongestionMonitor.decisionLifetimes)
    /// Samples for which repair stays uncapped, since it has proved to help.
    private var trustCount = 0
    private var parentChange: (count: Int, at: Instant)?

    init(_ mode: Mode, latency: Nanoseconds, isInGroup: Bool = false, isInTree: Bool = false) {
        subject = isInTree ? "the path from the parent" : "the link"
        self.mode = mode
        blindLimit = isInGroup ? Self.groupLimit : Self.usableLimit
        meter = DeliveryMeter(latency: latency)
    }

    /// What repair may do now.
    var throttle: RepairThrottle.Setting {
        // A receiver that joins with a burst of history never sees its queue empty.
        let assumed = last.residualPerMille > Self.severeLimit ? QueueDelay.threshold : .zero
        return .init(queueDelay: queue.isStanding ? queue.delay : assumed, isCapped: episode != nil)
    }

    /// True when the receiver should give this stream up. In a tree the coordinator gets time to try another parent.
    package var hasTripped: Bool {
        guard isCongested, unusableCount >= CongestionMonitor.decisionCount else { return false }
        if mode == .trial, last.residualPerMille > CongestionMonitor.severeLimit { return true }
        guard let parentChange else { return unusableCount >= 5 }
        return unusableCount >= (last.start - parentChange.at >= .seconds(1) ? 7 : 10)
    }

    /// What the path carries, in kilobits a second, if a stream with a lower bit rate would do better.
    var overloadKilobits: Int? {
        // A receiver that has joined behind a full queue sees no delay.
        let isUnusable =
            isCongested && badCount > 0
            || unusableCount > Self.decisionCount && last.residualPerMille > Self.hiddenQueueLimit
        // A sample that began below the former parent says nothing of the present path, unless no parent helps.
        let isCurrent = last.start >= parentChange?.at ?? .zero || unusableCount > Self.parentTrialCount
        return overload.kilobits ?? (isUnusable && isCurrent ? last.kilobits : nil)
    }

    /// What the path carried in the last second, for a person.
    package var summary: String {
        func megabits(_ kilobits: Int) -> String {
            "\(kilobits / 1000).\(kilobits / 100 % 10)\(kilobits / 10 % 10)"
        }
        return
            "\(subject) carries \(megabits(last.kilobits)) of the stream's \(megabits(last.sentKilobits)) Mbit/s"
    }

    /// A packet came for the first time; true when ``throttle`` or ``isCongested`` may have changed.
    @inline(__always)
    mutating func note(_ info: PacketInfo, byteCount: Int, context: inout StageContext) -> Bool {
        if mode == .off { return false }
        if info.epoch != epoch { restart(info.epoch) }
        let (number, isOriginal) = (info.extendedSequence, !info.flags.contains(.isRetransmission))
        let hasDelay =
            isOriginal && number > meter.highest ?? .min
            && queue.note(info.rtpTimestamp, arrival: info.arrival)
        overload.note(byteCount: byteCount, isOriginal: isOriginal)
        if hasDelay { overload.endInterval(queue, highest: number, now: info.arrival) }
        guard
            let sample = meter.note(
                number, byteCount: byteCount, isOriginal: isOriginal, arrival: info.arrival),
            !sample.isDisturbed
        else { return hasDelay }
        judge(sample, context: &context)
        return true
    }

    /// See ``StreamNode/passRun(_:byteCount:from:lastArrival:)``.
    mutating func pass(_ run: ClosedRange<Int64>, byteCount: Int, lastArrival: Instant) {
        meter.pass(run, byteCount: byteCount, lastArrival: lastArrival)
    }

    /// A tree's member has had `count` parents. Another parent means another path, with a delay of its own.
    /// If it `keepsBottleneck`, a queue that stands there must stay visible.
    mutating func noteParents(_ count: Int, keepsBottleneck: Bool = false, now: Instant) {
        guard count != parentChange?.count else { return }
        if parentChange != nil, episode == nil, !keepsBottleneck { queue.rebase() }
        parentChange = (count, now)
        overload.restart()
    }

    private mutating func restart(_ epoch: UInt32) {
        self.epoch = epoch
        meter.restart()
        overload.restart()
        queue.rebase()
    }

    @inline(never)
    private mutating func judge(_ sample: DeliveryMeter.Sample, context: inout StageContext) {
        let (residual, wasCongested) = (sample.residualPerMille, isCongested)
        let isBad = residual > (queue.isStanding ? Self.queuedLimit : blindLimit)
        peakLoss = isBad ? max(badCount > 0 ? peakLoss : 0, sample.lossPerMille) : 0
        last = sample
        (badCount, goodCount) = isBad ? (badCount + 1, 0) : (0, goodCount + 1)
        cleanCount = residual == 0 ? cleanCount + 1 : 0
        unusableCount = residual > Self.usableLimit ? unusableCount + 1 : 0
        if goodCount >= Self.decisionCount { isCongested = false }
        if goodCount >= Self.decisionLifetimes.upperBound { decisionLifetime.reset() }
        if let episode {
            if sample.start >= episode.start { review(episode, sample, isBad: isBad) }
        } else {
            watch(sample, isBad: isBad, now: context.now)
        }
        queue.holdsMinimum = episode != nil
        if isCongested { context.counters.add(.congestedSeconds) }
        guard isCongested != wasCongested else { return }
        context.report(
            .notice(
                isCongested
                    ? "congestion: \(summary), so retransmission is limited"
                    : "\(subject) carries the stream again"))
    }

    /// A sample with uncapped repair.
    private mutating func watch(_ sample: DeliveryMeter.Sample, isBad: Bool, now: Instant) {
        let isGrowing = queue.delay - lastDelay > QueueDelay.threshold / 4
        lastDelay = queue.delay
        harmlessQueueCount = queue.isStanding && !isGrowing && !isBad ? harmlessQueueCount + 1 : 0
        if harmlessQueueCount >= Self.rebaseCount { queue.rebase() }
        let isSevere = sample.residualPerMille > Self.severeLimit
        trustCount = isSevere ? 0 : max(0, trustCount - 1)
        guard badCount >= Self.decisionCount, trustCount == 0 else { return }
        episode = Episode(before: sample, peakLoss: peakLoss, start: now, hadQueue: queue.isStanding)
        if queue.isStanding || isSevere { isCongested = true }
    }

    /// A sample under the cap.
    private mutating func review(_ current: Episode, _ sample: DeliveryMeter.Sample, isBad: Bool) {
        let (before, residual) = (current.before, sample.residualPerMille)
        episode?.count += 1
        episode?.firstResidual = current.firstResidual ?? residual
        // The retransmissions were what filled the link.
        let hasLossFallen = current.peakLoss > sample.lossPerMille * 3 / 2 + 100
        // A sample's rate is uncertain by a few packets, which is much in a slow stream.
        let kilobits = sample.kilobits * (sample.receivedCount + 3) / max(1, sample.receivedCount)
        let isWorse = residual > before.residualPerMille + 40 && kilobits * 100 < before.kilobits * 97
        if isWorse, !hasLossFallen, before.residualPerMille <= Self.severeLimit, current.count < 3 {
            (isCongested, unusableCount) = (false, 0)
            queue.rebase()
            lift()
            trustCount = decisionLifetime.value
            return
        }
        if isBad, queue.isStanding || hasLossFallen || residual > Self.severeLimit { isCongested = true }
        // Loss may now be random, and stay only because of the cap.
        let first = current.firstResidual ?? before.residualPerMille
        let hasEased = residual > Self.usableLimit && residual * 3 < first
        let hasDrained =
            residual <= Self.severeLimit && !queue.isStanding
            && (current.hadQueue || current.count + 1 >= decisionLifetime.value)
        if hasEased || hasDrained || cleanCount >= Self.cleanLimit { lift() }
    }

    private mutating func lift() {
        if episode?.hadQueue == false || !isCongested, cleanCount == 0 {
            decisionLifetime.double()
        }
        episode = nil
        badCount = 0
    }
}
