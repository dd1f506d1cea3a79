internal import FreshetCore
internal import FreshetWire

/// One multicast group beside a tree, and whether the member takes the stream from it.
///
///     left --join--> probation --a good second--> taken <--goes on without a gap-- silent
///      ^                 |  ^                       |  '--100 ms without a packet--> |
///      '------bad--------'  '-----------------------|----the tree has taken over-----'
///      '------bad-----------------------------------'
///
/// On probation, the packets by which the group is ahead of the tree are held back. They are taken first when it passes, so
/// the change opens no gap.
final class GroupFeed {
    private enum State { case left, probation, taken, silent }

    /// The wait before a bad group is joined again doubles within this range.
    private static let retryRange = Nanoseconds.seconds(10)...Nanoseconds.seconds(160)
    /// A group that brings nothing is joined again so often: a switch may have forgotten the membership.
    private static let rejoinInterval = Nanoseconds.seconds(30)
    /// A group that fails sooner than this after passing is flapping. Its probation doubles from the second time on.
    private static let flapInterval = Nanoseconds.seconds(3)
    /// After so long without a failure, the group's earlier ones are forgotten.
    private static let steadyInterval = Nanoseconds.seconds(30)
    /// The tree must be ahead of a silent group for so long: after a pause of the source, either may be first.
    private static let takeoverInterval = Nanoseconds.milliseconds(100)
    private static let heldLimit = 512

    let path: FeedPath
    private(set) var quality = GroupQuality()
    /// It passes its first probation as soon as the tree has reached the packets that it brings.
    var isTrusted = false
    /// So it does every time unless it flaps: the link cannot carry group and tree side by side.
    var isLinkScarce = false
    private let group: PeerAddress
    private let source: PeerAddress?
    private let latency: Nanoseconds
    private let output: any NodeOutput
    private var state = State.left
    /// When the state began.
    private var since = Instant.zero
    private var firstJoinAt: Instant?
    private var joinDeadline = Instant.zero
    private var retryInterval = Doubling(GroupFeed.retryRange)
    private var goodCount = 0
    private var flapCount = 0
    /// When the tree first brought a packet that the silent group has not.
    private var takeoverAt: Instant?
    private var hasReportedFailure = false
    private var held = PacketBatch(capacity: GroupFeed.heldLimit)

    /// `group` as `path`. It is joined for `source` alone if one is given.
    init(
        _ path: FeedPath, group: PeerAddress, source: PeerAddress?, latency: Nanoseconds,
        output: any NodeOutput
    ) {
        self.path = path
        self.group = group
        self.source = source
        self.latency = latency
        self.output = output
    }

    deinit { held.removeAll() }

    private var port: MulticastPort { path == .group ? .group : .island }

    var isJoined: Bool { state != .left }
    /// Its packets go into the stream.
    var isTaken: Bool { state == .taken || state == .silent }
    /// It delivers, so the parents can be parked.
    var isDelivering: Bool { state == .taken }

    /// True while the group is not known to fail: it is taken, or its probation goes well.
    func isPromising(now: Instant) -> Bool {
        isTaken
            || state == .probation
                && now - max(firstJoinAt ?? now, quality.lastArrival) < GroupQuality.interval / 2
    }

    // MARK: Packets

    /// Packet `sequence` came on probation. The stream has come as far as `highest`.
    func hold(_ packet: consuming Packet, _ sequence: Int64, highest: Int64?, now: Instant) {
        if now > quality.silenceDeadline, !continues(with: sequence) { restartProbation() }
        quality.note(sequence, now: now)
        while !held.isEmpty, held.isFull || held[0].info.extendedSequence <= highest ?? .min {
            _ = held.popFirst()
        }
        packet.info.extendedSequence = sequence
        if sequence > highest ?? .min { held.append(packet) }
    }

    /// The next packet that was held back.
    func nextHeld() -> Packet? { held.popFirst() }

    /// Packet `sequence` came and was taken.
    func note(_ sequence: Int64, now: Instant) {
        if state == .silent {
            // Only a pause of the source, or of a bridge that goes on where it stopped.
            guard continues(with: sequence), sequence > quality.highest ?? .min else { return }
            (state, takeoverAt) = (.taken, nil)
        }
        quality.note(sequence, now: now)
    }

    private func continues(with sequence: Int64) -> Bool {
        quality.highest.map { abs(sequence &- $0) <= GroupQuality.burstLimit + 1 } ?? false
    }

    // MARK: Time

    /// Joins, judges and leaves. The stream has come as far as `highest`, by whichever path. A group that is not
    /// `isUsable` stays on probation.
    func advance(highest: Int64?, isUsable: Bool, context: inout StageContext) {
        let now = context.now
        switch state {
        case .left: if now >= joinDeadline { join(context: &context) }
        case .probation: judgeProbation(highest: highest, isUsable: isUsable, now: now)
        case .taken where !isUsable: enter(.probation, now)
        case .taken where now >= quality.silenceDeadline: state = .silent
        case .taken:
            if now - since >= GroupFeed.steadyInterval {
                retryInterval.reset()
                flapCount = 0
            }
            guard quality.judge(leastCount: 100) == .bad else { return }
            let seconds = retryInterval.value.count / 1_000_000_000
            fallBack("loses over 5 % of the packets: the tree takes over for \(seconds) s", context: &context)
            retryLater(now)
        case .silent:
            if takeoverAt == nil, highest ?? .min > quality.highest ?? .min { takeoverAt = now }
            guard let takeoverAt, now - takeoverAt >= GroupFeed.takeoverInterval else { return }
            let milliseconds = (takeoverAt - quality.lastArrival).count / 1_000_000
            fallBack(
                "fell silent: the stream went on after \(milliseconds) ms, by the tree", context: &context)
            flapCount = quality.lastArrival - since < GroupFeed.flapInterval ? min(flapCount + 1, 5) : 0
            enter(.probation, now)
        }
    }

    /// When ``advance(highest:isUsable:context:)`` is due if no packet comes.
    var nextDeadline: Instant? {
        state == .taken ? quality.silenceDeadline : takeoverAt.map { $0 + GroupFeed.takeoverInterval }
    }

    private func judgeProbation(highest: Int64?, isUsable: Bool, now: Instant) {
        if now - max(since, quality.lastArrival) >= GroupFeed.rejoinInterval { return leave() }
        if isTrusted || isLinkScarce && flapCount < 2, isUsable, let newest = quality.highest, let highest,
            held.isEmpty || held[0].info.extendedSequence <= highest + 1,
            newest + GroupQuality.burstLimit >= highest
        {
            // What was lost beside the tree is not the group's fault.
            quality.begin(now)
            return (state, since, isTrusted) = (.taken, now, false)
        }
        guard let verdict = quality.judge(leastCount: 1) else { return }
        // A group that is so late would starve the jitter buffer.
        let isLate = quality.lags(behind: highest ?? .min / 2, by: max(latency / 2, .milliseconds(100)))
        if verdict == .bad { return retryLater(now) }
        goodCount = verdict == .good && !isLate ? goodCount + 1 : 0
        guard isUsable, goodCount >= 1.doubled(times: max(0, flapCount - 1)) else { return }
        (state, since) = (.taken, now)
    }

    private func join(context: inout StageContext) {
        guard let failure = output.open(port, group: group, source: source) else {
            firstJoinAt = firstJoinAt ?? context.now
            return enter(.probation, context.now)
        }
        joinDeadline = context.now + GroupFeed.retryRange.lowerBound
        if !hasReportedFailure { context.report(.notice("the tree carries the stream: \(failure)")) }
        hasReportedFailure = true
    }

    private func fallBack(_ reason: String, context: inout StageContext) {
        context.counters.add(.multicastFallbacks)
        context.report(.notice("multicast on \(output.describe(group)) \(reason)"))
    }

    private func retryLater(_ now: Instant) {
        leave()
        joinDeadline = now + retryInterval.next()
    }

    /// Leaves the group, until the next ``advance(highest:isUsable:context:)``.
    func leave() {
        guard isJoined else { return }
        output.close(port)
        enter(.left, since)
    }

    private func enter(_ next: State, _ now: Instant) {
        (state, since, takeoverAt) = (next, now, nil)
        restartProbation()
    }

    private func restartProbation() {
        quality = GroupQuality()
        goodCount = 0
        held.removeAll()
    }
}
