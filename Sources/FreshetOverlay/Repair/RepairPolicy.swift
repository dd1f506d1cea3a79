public import FreshetCore

/// Decides, gap by gap and round by round, what to request: the part of repair that is arithmetic.
///
/// A copy is lost like any packet, with probability *p*. A packet for which *n* copies are sent stays lost with probability
/// *p*ⁿ⁺¹, so *n* follows from the residual loss wanted. When there is time for several rounds, the copies of a later round
/// are sent only for the few packets that still miss, so they cost next to nothing: each round but the last requests as few
/// copies as the later ones can make up for, and the last for what is left. What a round may cost, in expected bytes per
/// media byte, is capped.
public struct RepairPolicy: Sendable {
    /// What is to be done for a gap.
    public enum Choice: Int, CaseIterable, Sendable {
        /// Nothing can come in time.
        case hopeless
        /// One copy now; more rounds can follow.
        case oneCopy
        /// Several copies now: there is little time.
        case severalCopies
        /// FEC over all that is missing: only one round fits, and copies would cost more than allowed.
        case fec
        /// It may only be late: wait a little.
        case wait
    }

    /// How to request a gap in the round that begins.
    public struct Plan: Equatable, Sendable {
        /// What kind of request it is, for statistics.
        public var choice: Choice
        /// Copies of each packet, in quarters.
        public var quarterCopies: Int
        /// How often the request is sent.
        public var nackCount: Int
        /// When the next round begins, from now; `nil`: this is the last.
        public var nextRound: Nanoseconds?
        /// How long from now a request is of use.
        public var nackWindow: Nanoseconds
    }

    /// What is known of the link.
    public struct Link: Sendable {
        /// The soonest a retransmission comes.
        public var soonest: Nanoseconds
        /// By when a retransmission has come.
        public var latest: Nanoseconds
        /// How long missing packets are waited for: the slack of a gap that is noticed at once.
        public var latency: Nanoseconds
        /// Between two requests.
        public var tick: Nanoseconds
        /// Loss in parts per million.
        public var loss: Int
        /// Mean packets lost in a row; 1: they are lost independently.
        public var burst: Int
        /// Mean time between two media packets.
        public var interval: Nanoseconds
        /// True when the source retransmits once in each round, however many NACKs it gets.
        public var retransmitsOnce: Bool
        /// True when the source can answer with repair symbols.
        public var hasFEC: Bool
        /// True when the source may miss the same packets, and passes them on once it has them.
        public var isRelayed: Bool

        /// A link of these properties.
        public init(
            soonest: Nanoseconds, latest: Nanoseconds, latency: Nanoseconds, tick: Nanoseconds, loss: Int,
            burst: Int, interval: Nanoseconds, retransmitsOnce: Bool, hasFEC: Bool, isRelayed: Bool = false
        ) {
            self.soonest = soonest
            self.latest = latest
            self.latency = latency
            self.tick = tick
            self.loss = loss
            self.burst = burst
            self.interval = interval
            self.retransmitsOnce = retransmitsOnce
            self.hasFEC = hasFEC
            self.isRelayed = isRelayed
        }
    }

    /// The residual loss wanted where several rounds fit, in parts per 10⁹.
    public var target = 30
    /// The residual loss wanted where only one round fits, in parts per 10⁹: there every copy costs in full.
    public var targetOfOneRound = 10_000
    /// The most repair bytes per media byte that a round may be expected to cost, in parts per million.
    public var shareLimit = 580_000
    /// From which loss on FEC is better than copies, in parts per million.
    public var fecLossThreshold = 80_000
    /// The most copies in the last round.
    public var copyLimit = 8
    /// The most in a later round where losses come in bursts: what hits one copy hits those near it, so that few far apart
    /// serve better than many.
    public var copyLimitInBursts = 3

    /// The policy with the default goals.
    public init() {}

    /// How many rounds fit into `slack`, 8 at most: a retransmission in the last round must still be able to come.
    public func rounds(in slack: Nanoseconds, _ link: Link) -> Int {
        if slack < link.soonest { return 0 }
        return min(8, 1 + Int((slack - link.soonest).count / max(link.latest.count, 1)))
    }

    /// True when a gap with `slack` left is requested from others beside the source, a relay: once half of its time is
    /// over. The relay sends on what it missed itself as soon as it has that, so whatever others give comes twice.
    static func nacksOthers(slack: Nanoseconds, _ link: Link) -> Bool {
        link.isRelayed && slack <= link.latency / 2
    }

    /// How many transmissions in a row are all lost with a probability of at most `target` in 10⁹.
    static func transmissions(loss: Int, target: Int) -> Int {
        var probability = 1_000_000_000
        var count = 0
        while probability > target, count < 24 {
            probability = probability * min(loss, 900_000) / 1_000_000
            count += 1
        }
        return count
    }

    /// What to do for a gap with `slack` left, for which `spent` quarters of copies were requested before.
    public func plan(slack: Nanoseconds, spent: Int, isFirst: Bool, _ link: Link) -> Plan {
        let rounds = rounds(in: slack, link)
        guard rounds > 0 else {
            return Plan(
                choice: .hopeless, quarterCopies: 0, nackCount: 0, nextRound: nil, nackWindow: .zero)
        }
        let loss = max(link.loss, 2_000)
        // A gap that comes to its first round late, because a machine stalled, is one of few: it gets what others get in
        // their last round.
        let isOnly = isFirst && rounds == 1 && self.rounds(in: link.latency, link) <= 1
        let wanted =
            4 * (RepairPolicy.transmissions(loss: loss, target: isOnly ? targetOfOneRound : target) - 1)
        let limit = quarterLimit(loss: loss, spent: spent)
        let isFEC = isOnly && isFECBetter(loss: loss, window: slack - link.soonest, wanted, link)
        var quarters = isFEC ? fecQuarters(loss: loss) : wanted - spent
        if rounds > 1 { quarters -= 4 * (copyLimit + 3 * (rounds - 2)) }
        let most = link.burst > 1 && !isFirst ? copyLimitInBursts : copyLimit
        quarters = max(4, min(quarters, 4 * most, limit))
        if rounds > 1 {
            return planEarly(quarters, rounds: rounds, isFirst: isFirst, slack: slack, loss: loss, link)
        }
        let window = slack - link.soonest
        let nackCount =
            link.retransmitsOnce ? max(2, min(64, Int(window.count / max(link.tick.count, 1)))) : quarters / 4
        var choice: Choice = quarters > 4 ? .severalCopies : .oneCopy
        if isFEC { choice = .fec }
        return Plan(
            choice: choice, quarterCopies: quarters, nackCount: nackCount, nextRound: nil, nackWindow: window)
    }

    private func planEarly(
        _ quarters: Int, rounds: Int, isFirst: Bool, slack: Nanoseconds, loss: Int, _ link: Link
    ) -> Plan {
        // The rounds share the slack evenly; waiting longer than needed for a retransmission saves needless NACKs.
        let even = (slack - link.soonest) / Int64(rounds)
        var next = max(link.latest, min(even, link.latest + link.latest / 4))
        var repeats = max(2, RepairPolicy.transmissions(loss: loss, target: 1_000_000))
        // Where losses come in bursts, requests are lost in bursts too: they are sent until a retransmission should be
        // here.
        if link.burst > 1 { repeats = 64 }
        if link.isRelayed {
            // Most gaps below a relay are its own too, and are filled without a NACK: requests are not repeated where
            // another round can make up for a lost one, and rounds grow with the wait, as far as that leaves time for some
            // more.
            if !isFirst || rounds >= 4 { repeats = 1 }
            next = max(next, min((link.latency - slack) / 2, slack / 4))
        }
        return Plan(
            choice: quarters > 4 ? .severalCopies : .oneCopy, quarterCopies: quarters,
            nackCount: link.retransmitsOnce ? repeats : max(1, quarters / 4), nextRound: next,
            nackWindow: next)
    }

    /// Copies and FEC together, in quarters, for each packet of a round that has no second. FEC serves whichever packets
    /// still miss, so a little more than the mean need suffices; the more, the fewer gaps share it.
    private func fecQuarters(loss: Int) -> Int { 8 + loss / 33_000 }

    /// True when FEC leaves fewer gaps than copies for the same bytes: enough gaps share it, and they do not come all at
    /// once; or as many copies as wanted would cost too much.
    private func isFECBetter(loss: Int, window: Nanoseconds, _ wanted: Int, _ link: Link) -> Bool {
        guard link.hasFEC, loss >= fecLossThreshold, link.burst == 1 else { return false }
        let sharing = Int(window.count / max(link.interval.count, 1)) * loss / 1_000_000
        return sharing >= 3 || wanted > 4 * shareLimit / loss
    }

    /// The most quarters of copies whose expected cost stays inside `shareLimit`: a packet comes to this round with a
    /// probability of lossⁿ⁺¹ after n copies.
    private func quarterLimit(loss: Int, spent: Int) -> Int {
        var probability = loss
        for _ in 0..<(spent / 4) { probability = probability * loss / 1_000_000 }
        if probability == 0 { return 4 * copyLimit }
        return min(4 * copyLimit, 4 * shareLimit / probability)
    }
}
