internal import FreshetCore
internal import FreshetWire

/// The trial of new children that may be more than the member's uplink carries. The stream to them is the test load.
///
/// The member probes its paths to the newest of them and to some *witnesses*, which are other neighbours beyond its uplink.
/// A lasting queue on all of those paths is the uplink's, and so is new loss beside such a queue or at two children. The
/// newest children are then dropped, while retransmission can still repair what the others have lost.
struct ChildTrials {
    /// What the trials see of a child at one sample.
    struct Sample {
        /// Packets that it was sent since the last sample.
        var sentCount: Int
        /// Packets that it has requested in all, and in the last whole second if it was a child then.
        var requestedCount: Int
        var usualCount: Int?
    }

    private struct Child {
        let member: MemberID
        /// How long it has been sent media, and how long it has been without a slot.
        var age = Nanoseconds.zero
        var absence = Nanoseconds.zero
        var hasPassed = false
        var loss = NACKMeter()
    }

    private struct Witness {
        let member: MemberID
        var queue: QueueProbe
        var loss = NACKMeter()
    }

    static let interval = Nanoseconds.milliseconds(40)
    /// Until this age a child requests what its former parent has not sent.
    private static let settledAge = Nanoseconds.milliseconds(200)
    /// A child passes at this age, or at the higher one while there is a queue or loss.
    private static let passingAges = (clean: Nanoseconds.milliseconds(500), other: Nanoseconds.seconds(2))
    /// A child that has passed may still fail until this age, since a token bucket hides overload at first.
    private static let finalAge = Nanoseconds.seconds(10)
    /// Children that have begun within this time of the newest fail with it.
    private static let batchInterval = Nanoseconds.milliseconds(300)
    /// How long two children may lose packets, and how long one. A policer passes the probes, so only loss shows it.
    private static let lossLimits = (
        shared: Nanoseconds.milliseconds(160), single: Nanoseconds.milliseconds(800)
    )
    /// Packets go to the children in the order in which they came, so a full uplink drops those of the newest.
    private static let newestCount = 4
    private static let absenceLimit = Nanoseconds.seconds(3)
    /// Nothing is judged for so long after a burst of history, and after a failure, whose retransmissions fill the uplink.
    private static let recoveryIntervals = (
        burst: Nanoseconds.milliseconds(500), failure: Nanoseconds.seconds(2)
    )
    /// A source's full uplink still passes some probes, so nothing is judged after so many rounds without any answer.
    private static let silentRounds = 5...250
    /// So many are an outage, whose retransmissions will fill the uplink.
    private static let outageRoundCount = 12

    /// A source does not drop a child for that child's own loss, since there is no better parent.
    private let isSource: Bool
    private var children: [Child] = []
    private var witnesses: [Witness] = []
    private var verdict = QueueVerdict()
    private var recoveryDeadline = Instant.zero
    /// When the trials began, or the uplink was last found free of a queue.
    private var clearAt = Instant.zero
    /// The rounds of probes since the last answer; `nil` before the first.
    private var silentRoundCount: Int?

    init(isSource: Bool) { self.isSource = isSource }

    var isEmpty: Bool { children.isEmpty }

    func contains(_ member: MemberID) -> Bool { children.contains { $0.member == member } }

    /// Puts `member` on trial, unless it is already.
    mutating func begin(_ member: MemberID, witnesses named: [MemberID], now: Instant) {
        if children.isEmpty {
            self = ChildTrials(isSource: isSource)
            clearAt = now
        }
        if contains(member) { return }
        children.append(Child(member: member))
        let queue = QueueProbe(initialDelay: witnesses.count > 1 ? delay(now: now) : .zero)
        // A path also shows the queue of its child's own uplink, so one child alone could fail the others.
        let newest = children.suffix(Self.newestCount).map(\.member).filter { !named.contains($0) }
        witnesses = (named + newest).map { id in
            witnesses.first { $0.member == id } ?? Witness(member: id, queue: queue)
        }
    }

    mutating func end(_ member: MemberID) { children.removeAll { $0.member == member } }

    /// The member is sending history in a burst, which proves nothing about the stream's rate.
    mutating func noteBurst(now: Instant) {
        // One burst after another is a load that the uplink must carry.
        if now - clearAt > Self.recoveryIntervals.failure { return }
        recoveryDeadline = max(recoveryDeadline, now + Self.recoveryIntervals.burst)
    }

    /// The member's own stream is interrupted or waits in a queue. Its probes and its children suffer from that too.
    mutating func noteBadReception(now: Instant) { recoveryDeadline = now + Self.recoveryIntervals.failure }

    /// Calls `send` for each witness, which returns the nonce of the probe that it has sent.
    mutating func probe(now: Instant, _ send: (MemberID) -> UInt64?) {
        silentRoundCount? += 1
        if isSource, let count = silentRoundCount, Self.silentRounds.contains(count) {
            let interval = count < Self.outageRoundCount ? Self.interval * 2 : Self.recoveryIntervals.failure
            recoveryDeadline = max(recoveryDeadline, now + interval)
        }
        for index in witnesses.indices {
            if let nonce = send(witnesses[index].member) { witnesses[index].queue.noteSent(nonce, now: now) }
        }
    }

    /// False if `nonce` is not that of a probe.
    mutating func noteAnswer(_ nonce: UInt64, arrival: Instant) -> Bool {
        let isKnown = witnesses.indices.contains { witnesses[$0].queue.noteAnswer(nonce, arrival: arrival) }
        if isKnown { silentRoundCount = 0 }
        return isKnown
    }

    /// Judges the last ``interval``, in which the stream has flowed. `sample` is `nil` for a member that has no slot.
    mutating func judge(now: Instant, _ sample: (MemberID) -> Sample?) -> TrialReport {
        let isCalm = recoveryDeadline <= now
        for index in witnesses.indices {
            let isCounted = isCalm && children.allSatisfy { $0.member != witnesses[index].member }
            witnesses[index].loss.note(isCounted ? sample(witnesses[index].member) : nil)
        }
        for index in children.indices {
            var sample = sample(children[index].member)
            sample?.usualCount = nil
            children[index].loss.note(isCalm && children[index].age >= Self.settledAge ? sample : nil)
            if sample == nil {
                children[index].absence = children[index].absence + Self.interval
            } else if isCalm {
                children[index].age = children[index].age + Self.interval
            }
        }
        children.removeAll { $0.absence >= Self.absenceLimit }
        guard isCalm else {
            verdict = QueueVerdict()
            return TrialReport()
        }
        return isOverloaded(now: now) ? fail(now: now) : pass()
    }

    /// The queueing delay that all paths have.
    private func delay(now: Instant) -> Nanoseconds {
        witnesses.lazy.compactMap { $0.queue.delay(now: now) }.min() ?? .zero
    }

    private mutating func isOverloaded(now: Instant) -> Bool {
        if verdict.isOverloaded(delay: delay(now: now), now: now) { return true }
        if !verdict.hasQueue { clearAt = now }
        if !isSource, children.contains(where: { $0.loss.duration >= Self.lossLimits.single }) { return true }
        let lossyCount =
            witnesses.count { $0.loss.duration >= Self.lossLimits.shared }
            + children.suffix(Self.newestCount).count { $0.loss.duration >= Self.lossLimits.shared }
        return lossyCount + (verdict.hasQueue ? 1 : 0) >= 2
    }

    private mutating func fail(now: Instant) -> TrialReport {
        var report = TrialReport()
        guard let newest = children.map(\.age).filter({ $0 > .zero }).min() else { return report }
        let failed = children.filter {
            !$0.hasPassed || $0.age - newest <= Self.batchInterval
                || !isSource && $0.loss.duration >= Self.lossLimits.single
        }
        report.failed = failed.map(\.member)
        children.removeAll { report.failed.contains($0.member) }
        recoveryDeadline = now + Self.recoveryIntervals.failure
        return report
    }

    private mutating func pass() -> TrialReport {
        var report = TrialReport()
        for index in children.indices where !children[index].hasPassed {
            let isClean = !verdict.hasQueue && children[index].loss.duration == .zero
            guard children[index].age >= (isClean ? Self.passingAges.clean : Self.passingAges.other) else {
                continue
            }
            children[index].hasPassed = true
            report.passed.append(children[index].member)
        }
        report.proven = children.filter { $0.age >= Self.finalAge }.map(\.member)
        children.removeAll { $0.age >= Self.finalAge }
        return report
    }
}
