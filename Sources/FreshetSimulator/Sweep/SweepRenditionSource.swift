import FreshetCore
import FreshetOverlay
import FreshetWire

/// The source of a scaled rendition, at a quarter of the stream's rate. It begins and ends with each run of the source.
final class SweepRenditionSource: SweepProcess {
    /// The rendition.
    static let rendition = Rendition(height: 360) ?? .source
    /// What its packets have in place of the index of a run.
    static let run = 1 << 20
    private static let interval = SweepPlan.interval * 4

    private(set) var runner: SimulatedRunner?
    private let location: SweepLocation
    private var context: StageContext
    private var batch = PacketBatch(capacity: 2)
    /// The source's run that it is of, and its own SSRC.
    private var stream = (run: -1, ssrc: UInt32(0))
    private var next: Int64 = 0
    private var sendDeadline: Instant

    init(_ location: SweepLocation, random: PRNG, now: Instant) {
        (self.location, sendDeadline) = (location, now)
        context = StageContext(pool: location.outbox.mediaPool, random: random, now: now)
    }

    var nextDeadline: Instant? { earliest(sendDeadline, runner?.nextDeadline) }

    func stop() {}

    func run(now: Instant) -> Bool {
        let checker = location.sweep.checker
        context.now = now
        defer { checker.log(&context.events, of: location.host) }
        if checker.source == nil || checker.runs.count - 1 != stream.run { runner.take()?.link.close() }
        let hasEnded = checker.runs.last?.endedAt != nil
        if checker.source != nil, !hasEnded, checker.runs.count - 1 != stream.run {
            begin(checker.runs.count - 1)
        }
        do throws(StageError) {
            if hasEnded { runner?.node.tree?.end() }
            if hasEnded, try runner?.finish(into: &batch, context: &context) == true { runner = nil }
            _ = try runner?.run(into: &batch, context: &context)
        } catch { runner.take()?.link.close() }
        guard sendDeadline <= now else { return true }
        sendDeadline = max(sendDeadline, now - SweepRenditionSource.interval) + SweepRenditionSource.interval
        let fault = location.sweep.plan.fault(of: SweepPlan.source, at: location.sweep.tcp.now)
        if !hasEnded, runner?.node.tree?.isAdmitted == true, fault != .pause, fault != .freeze { send() }
        return true
    }

    private func begin(_ run: Int) {
        stream = (run, UInt32(truncatingIfNeeded: context.random.next()) & ~1 | 2)
        next = Int64(context.random.below(65_536))
        var tree = location.member(childCount: location.sweep.plan.sourceChildCount)
        tree.node.join.stream = SweepRenditionSource.rendition.tree(of: tree.node.join.stream)
        (tree.node.join.role, tree.node.join.epoch, tree.node.join.sourceToken) = (
            .source, stream.ssrc, SweepTokens.source
        )
        var (configuration, first) = (StreamNode.Configuration(), PacketInfo())
        (configuration.tree, configuration.delivers, first.extendedSequence) = (tree, false, next)
        let link = SimulatedCoordinatorLink(
            location.sweep, from: location.host, isEager: false, random: &context.random)
        runner = SimulatedRunner(configuration, link: link, location: location, context: &context)
        runner?.node.tree?.begin(with: first)
    }

    private func send() {
        guard var packet = context.allocate() else { return }
        SweepPacket.write(
            next, run: SweepRenditionSource.run, ssrc: stream.ssrc, at: context.now,
            signed: location.sweep.plan.isSigned,
            isEnd: false, keyframeInterval: 25, into: &packet)
        packet.info.arrival = context.now
        next += 1
        runner?.node.originate(packet, context: &context)
    }
}
