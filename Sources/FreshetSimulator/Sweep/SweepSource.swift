import FreshetCore
import FreshetOverlay
import FreshetWire

/// One run of the source: the shipping nodes and cache member, fed by a ``SweepVideo``, and perhaps its own coordinator.
final class SweepSource: SweepProcess {
    /// How long the stream waits for the coordinator to admit its source, as in `tree-send`.
    private static let admissionTimeout = Nanoseconds.seconds(3)
    /// How long it stays for peers that fetch after the end.
    private static let lingerLimit = Nanoseconds.seconds(6)

    private(set) var runner: SimulatedRunner?
    private let location: SweepLocation
    private let run: Int
    private let ssrc: UInt32
    private let coordinator: SweepCoordinator?
    private let sender: SimulatedSender?
    private var cache: (member: CacheMember, store: MemoryCache)?
    private var context: StageContext
    private var batch = PacketBatch(capacity: 2)
    private var next: Int64
    /// When the next packet is due; `nil` after the last.
    private var sendDeadline: Instant?
    private var admissionDeadline: Instant?
    private var lingerDeadline: Instant?
    private var isStopping = false

    init(_ location: SweepLocation, random: PRNG, now: Instant) {
        let (sweep, plan) = (location.sweep, location.sweep.plan)
        var context = StageContext(pool: location.outbox.mediaPool, random: random, now: now)
        self.location = location
        ssrc = UInt32(truncatingIfNeeded: context.random.next()) & ~1 | 2
        // Often just before the 16-bit numbers wrap.
        next =
            context.random.chance(1, in: 2)
            ? 65_535 - Int64(context.random.below(3000)) : Int64(context.random.below(65_536))
        run = sweep.checker.beginRun(first: next)
        coordinator =
            plan.hasOwnCoordinator
            ? SweepCoordinator(location, random: context.random.split(by: 1), now: now) : nil
        sender = plan.hasGroup ? location.groupSender(random: context.random.split(by: 2)) : nil
        (sendDeadline, admissionDeadline) = (now, now + SweepSource.admissionTimeout)
        var tree = location.member(childCount: location.sweep.plan.sourceChildCount)
        (tree.node.join.role, tree.node.join.epoch, tree.node.join.sourceToken) = (
            .source, ssrc, SweepTokens.source
        )
        tree.node.join.multicast = MulticastOffer(
            group: plan.hasGroup ? SimulatedAddress.group(path: 0, .media) : nil,
            source: plan.hasGroup ? location.address(.media) : nil,
            island: plan.hasIsland ? SimulatedAddress.island(path: 0) : nil)
        var configuration = StreamNode.Configuration()
        (configuration.tree, configuration.delivers) = (tree, false)
        let link = SimulatedCoordinatorLink(
            sweep, from: location.host, isEager: false, random: &context.random)
        let runner = SimulatedRunner(configuration, link: link, location: location, context: &context)
        var first = PacketInfo()
        first.extendedSequence = next
        runner.node.tree?.begin(with: first)
        self.runner = runner
        if plan.sourceServes { cache = SweepSource.openCache(location, random: &context.random) }
        self.context = context
        sweep.checker.source = self
    }

    private static func openCache(_ location: SweepLocation, random: inout PRNG) -> (CacheMember, MemoryCache)
    {
        var (configuration, access) = (CacheMember.Configuration(), JoinMessage())
        (configuration.isStoring, configuration.serves, configuration.isSource) = (true, true, true)
        (access.stream, access.sourceToken) = (CoordinatorPlan.stream, SweepTokens.source)
        let store = MemoryCache(
            location.sweep.tcp, host: location.host, address: location.address(.tree), serves: true,
            random: &random)
        let link = SimulatedCoordinatorLink(
            location.sweep, from: location.host, isEager: false, random: &random)
        return (
            CacheMember(
                configuration, cache: store, directory: DirectoryClient(link, access: access, as: .cache)),
            store
        )
    }

    var nextDeadline: Instant? {
        earliest(
            earliest(admissionDeadline ?? sendDeadline, earliest(runner?.nextDeadline, sender?.nextDeadline)),
            earliest(cache?.member.deadline, coordinator?.nextDeadline))
    }

    func stop() { isStopping = true }

    func run(now: Instant) -> Bool {
        context.now = now
        _ = coordinator?.run(now: now)
        defer { location.sweep.checker.log(&context.events, of: location.host) }
        do throws(StageError) {
            _ = try runner?.run(into: &batch, context: &context)
            send(now: now)
            sender?.advance(context: &context)
            cache?.member.member = runner?.node.tree?.node.member ?? .none
            cache?.member.serve(context: &context)
            cache?.store.serve(now: now)
            guard sendDeadline == nil else { return true }
            if try runner?.finish(into: &batch, context: &context) == false { return true }
            runner = nil
            // Viewers that are started again and again would keep it for ever.
            lingerDeadline = lingerDeadline ?? now + SweepSource.lingerLimit
            context.isStopping = now >= lingerDeadline ?? now
            return cache?.member.finish(context: &context) == false || sender?.isDone == false
        } catch {
            location.sweep.checker.fail(.ending, location.host, error.message)
            return false
        }
    }

    private func send(now: Instant) {
        if let due = admissionDeadline {
            guard due <= now || runner?.node.tree?.isAdmitted == true else { return }
            (admissionDeadline, sendDeadline) = (nil, now)
        }
        guard let due = sendDeadline, due <= now else { return }
        // What the encoder made during a freeze is not made up for.
        let isPaused = location.sweep.plan.fault(of: location.host, at: location.sweep.tcp.now) == .pause
        let interval = isPaused ? SweepPlan.interval : location.sweep.plan.video.interval(after: next)
        sendDeadline = max(due + interval, now - SweepPlan.interval)
        if isStopping {
            let signed = location.sweep.plan.isSigned
            for _ in 0..<(signed ? SignatureExtension.endPacketCount : 1) { originate(isEnd: signed) }
            runner?.node.tree?.end()
            sender?.end()
            location.sweep.checker.endRun(run)
            sendDeadline = nil
        } else if !isPaused {
            originate(isEnd: false)
        }
    }

    private func originate(isEnd: Bool) {
        guard var packet = context.allocate() else { return }
        let plan = location.sweep.plan
        SweepPacket.write(
            next, run: run, ssrc: ssrc, at: context.now, signed: plan.isSigned, isEnd: isEnd, into: &packet)
        packet.info.arrival = context.now
        location.sweep.checker.noteSent(next, run: run)
        next += 1
        sender?.send(packet, context: &context)
        runner?.node.originate(packet, context: &context)
        cache?.member.store(packet)
    }
}
