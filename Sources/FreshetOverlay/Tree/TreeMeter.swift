internal import FreshetCore
internal import FreshetWire

/// Measures how the stream reaches a member and its children, for the coordinator and the statistics.
struct TreeMeter {
    /// A child that sends NACKs for more than one in so many packets does not keep up.
    private static let missedShare = 8

    /// Bytes of media in this interval.
    var byteCount = 0
    private var intervalStart: Instant
    /// The totals at the start of this interval.
    private var former = (received: 0, recovered: 0, lost: 0)
    private var hasFirstPacket = false
    private var hasFirstFrame = false

    init(now: Instant) { intervalStart = now }

    /// Counts the time from `connectedAt` to the first packet, and to the first frame that can be decoded.
    mutating func timeStart(_ forwarder: TreeForwarder, connectedAt: Instant, context: inout StageContext) {
        guard !hasFirstFrame, let firstPacketAt = forwarder.firstPacketAt else { return }
        if !hasFirstPacket {
            context.counters[.firstPacketNanoseconds] = Int((firstPacketAt - connectedAt).count)
        }
        hasFirstPacket = true
        hasFirstFrame = forwarder.start.hasWholeFrame
        if hasFirstFrame { context.counters[.firstFrameNanoseconds] = Int((context.now - connectedAt).count) }
    }

    /// True when an interval of one second is over.
    func isDue(_ now: Instant) -> Bool { now - intervalStart >= .seconds(1) }

    /// Ends the interval: updates what `node` reports, and tells it what each child was sent and has lost.
    mutating func report(
        to node: inout TreeNode, _ repair: inout HopRepair, _ replay: HistoryReplay, _ output: any NodeOutput,
        now: Instant
    ) {
        let counts = repair.counts
        let microseconds = max(1, (now - intervalStart).count / 1_000)
        node.delivery.kilobits = UInt32(clamping: Int64(byteCount) * 8_000 / microseconds)
        node.delivery.lostCount &+= UInt32(clamping: counts.lost - former.lost)
        node.delivery.repairedCount &+= UInt32(clamping: counts.recovered - former.recovered)
        let received = node.tally.receivedCount &- former.received
        former = (node.tally.receivedCount, counts.recovered, counts.lost)
        byteCount = 0
        intervalStart = now
        var isChildLosing = false
        output.takeDropped {
            if let link = node.link(to: $0) { node.noteDropped($1, to: link) }
            isChildLosing = isChildLosing || $1 > 0
        }
        for link in node.links.indices where node.address(of: link) != nil {
            let stripes = node.stripesFed(to: link)
            let missed = repair.sender.takeMissedCount(of: Peer(UInt32(link)))
            if stripes.isEmpty || replay.isCatchingUp(UInt16(link)) { continue }
            let sent = received * stripes.count / max(1, node.stripeCount)
            if missed > sent / TreeMeter.missedShare { node.noteDropped(min(missed, sent), to: link) }
            node.noteSent(sent, to: link)
            isChildLosing = isChildLosing || missed > sent / (4 * TreeMeter.missedShare)
        }
        node.congestion.isUplinkFull = isChildLosing && repair.findsUplinkQueue(now: now)
    }
}
