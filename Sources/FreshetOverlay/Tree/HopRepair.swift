public import FreshetCore
internal import FreshetWire

/// Repair, hop by hop, of a tree's member: the history that it keeps serves its children, and what it misses itself is
/// requested from the stripe's parent first, then from its warm backups. The rules are those of ``RepairReceiver`` and
/// ``RepairSender``; peers are the links of the member's ``TreeNode``, which says who is whom.
///
/// The I/O layer gives it every new packet, the RTCP that the node leaves, and the node's events. At ``nextDeadline`` it
/// calls ``advance(to:)`` and sends what ``nextRepair(pool:now:)`` and ``nextTransmit(into:node:now:)`` give.
public struct HopRepair: ~Copyable {
    /// What a member keeps and how long it waits.
    public struct Configuration: Sendable {
        /// How long what is missing is of use.
        public var latency = Nanoseconds.milliseconds(200)
        /// How long packets are kept.
        public var historyDuration = Nanoseconds.seconds(4)
        /// Packets kept at most, each in a slot of the pool that it came from; as many may be missing at once, and as many
        /// repairs may wait to leave.
        public var packetLimit = 4096
        /// Children whose requests are told apart; one more replaces the one that was silent for longest.
        public var childLimit = 1024
        /// Repair bytes per hundred bytes of media for one child, at most.
        public var budgetPercent = 100

        /// The defaults.
        public init() {}
    }

    /// A control datagram's length and destination.
    public struct Transmit: Equatable, Sendable {
        /// Bytes written.
        public var byteCount: Int
        /// The link that it goes by.
        public var link: Int
        /// True when it requests packets.
        public var isRequest: Bool
    }

    /// More gaps than this at once come from an outage or a full queue, and not from random loss.
    private static let burstCount = 16
    /// The queue that is assumed on a shared uplink then, while none shows.
    private static let burstDelay = Nanoseconds.milliseconds(100)
    /// A member that begins further than this from its stream's first packet was started at a later keyframe.
    private static let beginningCount: Int64 = 64

    /// So many bytes are enough for whatever ``nextTransmit(into:node:now:)`` writes.
    public static let transmitByteLimit = 1400

    /// One for each stripe, which comes by a path of its own, in an order of its own; none at the source.
    var receivers = FixedRing<RepairReceiver>(capacity: 1)
    /// True during the first latency of a stream.
    private(set) var isYoung = true
    /// When a child last said something.
    public private(set) var lastRequestTime = Instant.zero
    /// The history, and the retransmissions out of it.
    public var sender: RepairSender
    /// The lowest number that came, and by when packets still come in an order of no meaning.
    private var head: (lowest: Int64, until: Instant)?
    private let nackConfiguration: RepairReceiver.Configuration
    private let random: PRNG
    private let isSource: Bool
    private var throttle = RepairThrottle.Setting()
    /// Many packets are missing, so an entry sends NACKs to its parent only.
    private var isInBurst = false

    /// The repair of a stream of one stripe, of which nothing has come.
    public init(_ configuration: Configuration, isSource: Bool, random: inout PRNG) {
        self.isSource = isSource
        let ssrc = UInt32(truncatingIfNeeded: random.next()) & ~1
        let name = CanonicalName(String(random.next(), radix: 36))
        var receiving = RepairReceiver.Configuration(latency: configuration.latency, ssrc: ssrc, name: name)
        receiving.maximumGaps = configuration.packetLimit
        receiving.reportInterval = .seconds(1)
        receiving.wantsHead = false
        receiving.isRelayed = true
        nackConfiguration = receiving
        self.random = random.split(by: 1)
        var sending = RepairSender.Configuration(name: name)
        sending.historyDuration = configuration.historyDuration
        sending.historyCapacity = configuration.packetLimit
        sending.queueCapacity = configuration.packetLimit
        sending.budgetPercent = configuration.budgetPercent
        sending.maximumPeers = configuration.childLimit
        sender = RepairSender(sending, random: random.split(by: 2))
        split(into: 1)
    }

    private var stripes: Range<Int> { 0..<receivers.count }

    /// The stream has so many stripes: packet n belongs to stripe n mod `count`.
    public mutating func split(into count: Int) {
        if isSource || count == receivers.count { return }
        var configuration = nackConfiguration
        configuration.stride = Int64(count)
        configuration.maximumGaps = nackConfiguration.maximumGaps / min(count, 16)
        receivers = FixedRing(capacity: count)
        for stripe in 0..<count {
            receivers.append(RepairReceiver(configuration, random: random.split(by: UInt64(stripe))))
        }
    }

    /// Another stream begins.
    public mutating func restart() {
        for stripe in stripes { receivers[stripe].reset() }
        head = nil
        isYoung = true
        sender.reset()
    }

    // MARK: In

    /// A packet of `stripe` that came for the first time, or was made here; the history shares it.
    public mutating func note(_ packet: borrowing Packet, stripe: Int, now: Instant) {
        if stripe < receivers.count {
            let info = packet.info
            var isRetransmission = info.flags.contains(.isRetransmission)
            if info.flags.contains(.isFromParity) {
                // It is as good as come: what is after it on its stripe has no gap here.
                receivers[stripe].noteFilled(info.extendedSequence, arrival: now)
                isRetransmission = false
            }
            receivers[stripe].note(
                sequence: info.extendedSequence, isRetransmission: isRetransmission,
                mediaSSRC: info.ssrc, byteCount: packet.byteCount, arrival: now)
            if isYoung { noteHead(info, now) }
        }
        sender.note(packet, now: now)
    }

    /// Stripes begin at different moments, and perhaps at different packets: what one of them begins with is wanted of
    /// all.
    @inline(never)
    private mutating func noteHead(_ info: PacketInfo, _ now: Instant) {
        let until = head?.until ?? now + nackConfiguration.latency
        isYoung = now < until
        if info.flags.contains(.isRetransmission) { return }
        let lowest = min(head?.lowest ?? info.extendedSequence, info.extendedSequence)
        head = (lowest, until)
        for stripe in stripes { receivers[stripe].noteFirst(lowest, now: now) }
    }

    /// The member was waiting for the stream, which began with packet `first`. No gap shows that this packet is lost.
    mutating func noteBeginning(_ first: Int64?, now: Instant) {
        guard let first, let lowest = head?.lowest, first < lowest, lowest &- first <= Self.beginningCount
        else { return }
        head?.lowest = first
        for stripe in stripes { receivers[stripe].noteFirst(first, now: now) }
    }

    /// RTCP that is not the tree's own came on `link` at `arrival`.
    public mutating func read(
        _ control: RawSpan, from link: Int, node: borrowing TreeNode, pacingInterval: Nanoseconds? = nil,
        arrival: Instant, now: Instant
    ) {
        let pacing = LinkPacing(interval: pacingInterval)
        read(control, from: link, node: node, pacing: pacing, arrival: arrival, now: now)
    }

    mutating func read(
        _ control: RawSpan, from link: Int, node: borrowing TreeNode, pacing: LinkPacing, arrival: Instant,
        now: Instant
    ) {
        for stripe in stripes where node.repairLink(stripe: stripe, detour: 0) == link && node.isAbove(link) {
            // A parked parent may be ahead of the group: its heartbeat shows no loss.
            // Nor does it on a stripe that is flowing, since its number may be that of a faster stripe.
            let isTail = receivers.count == 1 || node.stripes[stripe].liveness.isIdle(now: now)
            receivers[stripe].followsHeartbeats = !node.isParked(stripe) && isTail
            receivers[stripe].read(control, arrival: arrival, now: max(arrival, now))
        }
        guard node.isBelow(link) else { return }
        lastRequestTime = now
        sender.read(
            control, from: Peer(UInt32(link)), isParked: node.hasParkedChild(at: link),
            pacing: pacing, now: now)
    }

    /// Does what an event of `node` means for repair; most mean nothing.
    public mutating func follow(_ event: TreeEvent, of node: borrowing TreeNode, now: Instant) {
        switch event {
        case .parentChanged(let stripe, let link) where stripe < receivers.count:
            receivers[stripe].changeSource(now: now, roundTrip: node.roundTrip(of: link))
        case .linkClosed(let link): sender.forget(Peer(UInt32(link)))
        case .ended(let sequence): for stripe in stripes { receivers[stripe].noteHighest(sequence, now: now) }
        default: break
        }
    }

    /// True while the stream waits in a queue on its way here, or stays lost in spite of repair.
    var isThrottled: Bool { throttle.isActive }

    /// Limits NACKs.
    mutating func setThrottle(_ setting: RepairThrottle.Setting) {
        throttle = setting
        for stripe in stripes { receivers[stripe].throttle.setting = setting }
    }

    /// Within a burst of loss, requests each packet once and from the parent, and waits longer. Further copies would fill
    /// a shared uplink.
    mutating func limitBursts() {
        var setting = throttle
        isInBurst = stripes.reduce(0) { $0 + receivers[$1].openGapCount } > Self.burstCount
        if isInBurst {
            let delay =
                throttle.isActive
                ? nackConfiguration.latency / 3 : min(Self.burstDelay, nackConfiguration.latency / 4)
            setting.queueDelay = max(setting.queueDelay, delay)
        }
        for stripe in stripes { receivers[stripe].throttle.setting = setting }
    }

    /// Measures the round trips to the parents ten times a second for a while. True when that has shown a queue on the way
    /// to one of them for over a second, and the stream shows none on the way back.
    mutating func findsUplinkQueue(now: Instant) -> Bool {
        for stripe in stripes {
            receivers[stripe].measuresUntil = now + .seconds(2)
            receivers[stripe].nextReport = min(receivers[stripe].nextReport, now + .milliseconds(100))
        }
        return stripes.contains {
            receivers[$0].echo.queuedCount >= 15 && !receivers[$0].throttle.setting.isActive
        }
    }

    // MARK: Out

    /// When something is due; `nil` when nothing is.
    public var nextDeadline: Instant? { nextDeadline(ofSender: sender.nextDeadline) }

    /// The same by ``RepairSender/nextDeadlineInFlow``.
    public var nextDeadlineInFlow: Instant? { nextDeadline(ofSender: sender.nextDeadlineInFlow) }

    private func nextDeadline(ofSender: Instant?) -> Instant? {
        var deadline = ofSender
        for stripe in stripes { deadline = earliest(deadline, receivers[stripe].nextDeadline) }
        return deadline
    }

    /// Does what is due at `now`.
    public mutating func advance(to now: Instant) {
        for stripe in stripes { receivers[stripe].advance(to: now) }
        if let due = sender.nextDeadline, due <= now { sender.advance(to: now) }
    }

    /// The next packet for a child, whose link is the peer's number; `nil` when none is due, or `pool` is empty.
    public mutating func nextRepair(pool: PacketPool, now: Instant) -> RepairSender.Repair? {
        sender.nextRepair(pool: pool, now: now)
    }

    /// Writes the next request, report or reply into `bytes`; `nil` when there is none. To be called until it says so.
    public mutating func nextTransmit(
        into bytes: inout MutableRawSpan, node: borrowing TreeNode, now: Instant
    ) -> Transmit? {
        for stripe in stripes {
            while let byteCount = receivers[stripe].nextTransmit(into: &bytes, now: now) {
                let detour = receivers[stripe].requestDetour
                let skipsBackups = isInBurst && node.sharesUplink && node.state.isEntry
                guard let link = node.repairLink(stripe: stripe, detour: skipsBackups ? 0 : Int(detour ?? 0))
                else { continue }
                return Transmit(byteCount: byteCount, link: link, isRequest: detour != nil)
            }
        }
        guard let reply = sender.nextTransmit(into: &bytes, now: now) else { return nil }
        return Transmit(byteCount: reply.byteCount, link: Int(reply.peer.number), isRequest: false)
    }

    // MARK: What is known

    /// Nothing is missing of what is known to have been sent.
    public var isWhole: Bool { stripes.allSatisfy { receivers[$0].openGapCount == 0 } }

    /// The longest round trip to a parent; zero before one is known.
    public var roundTrip: Nanoseconds {
        stripes.reduce(.zero) { max($0, receivers[$1].roundTrip.smoothed ?? .zero) }
    }

    /// Gaps filled so far, and given up.
    public var counts: (recovered: Int, lost: Int) {
        stripes.reduce((0, 0)) {
            ($0.0 + receivers[$1].statistics.recovered, $0.1 + receivers[$1].statistics.lost)
        }
    }
}
