import FreshetCoordinator
import FreshetCore
import FreshetOverlay
import FreshetWire

/// Sees what the source sends and the viewers put out and say, and finds the first invariant that a fault sweep breaks.
final class SweepChecker {
    private struct Present { weak var viewer: SweepViewer? }

    /// So long before the end of the stream, everybody must play again.
    private static let finalInterval = Nanoseconds.seconds(5)
    /// A bridge may repeat a packet that another has sent only so long afterwards.
    private static let islandLimit = Nanoseconds.milliseconds(2500)

    weak var coordinator: SweepCoordinator?
    weak var source: SweepSource?
    var uplinks: SweepUplinks
    private(set) var violation: (invariant: Invariant, host: Int32, detail: String)?
    private(set) var runs: [SourceRun] = []
    private(set) var records: [ViewerRecord] = []
    /// Packets that the viewers which have exited have counted as lost.
    private(set) var lostCount = 0
    /// What the processes have said, with time and host.
    private(set) var log: [String] = []
    private let plan: SweepPlan
    private let clock: SimulatedTCP
    private var present: [Present] = []
    /// Members that have left the tree by themselves.
    private var departures: [(host: Int32, member: MemberID, at: Instant)] = []
    private var island: [[Int64: Instant]] = []
    /// What each viewer had put out when the final span began, and what was last wrong within it.
    private var finalCounts: [Int32: Int]?
    private var finalProblem: (invariant: Invariant, host: Int32, detail: String)?
    private var wasSettled = false
    private(set) var shortage: SweepShortage?
    private var intervalDeadline = Instant.zero

    init(_ plan: SweepPlan, clock: SimulatedTCP) {
        self.plan = plan
        self.clock = clock
        uplinks = SweepUplinks(plan)
        shortage = SweepShortage(plan)
    }

    private var now: Instant { clock.now }
    private var viewers: [SweepViewer] { present.compactMap(\.viewer) }

    /// Breaks the run.
    func fail(_ invariant: Invariant, _ host: Int32, _ detail: String) {
        violation = violation ?? (invariant, host, detail)
    }

    /// True if a fault that `matters` was active at some time in the last `duration`.
    private func hadFault(within duration: Nanoseconds, _ matters: (SweepPlan.Fault) -> Bool) -> Bool {
        plan.faults.contains {
            $0.span.lowerBound <= now && $0.span.upperBound > now - duration && matters($0)
        }
    }

    /// True if a home that forwards on too slow a link has just joined. Only a child can find that out.
    private var hasUntriedSlowHome: Bool {
        viewers.map(\.record).contains {
            let site = plan.site(of: $0.host)
            return site?.kind == .homes && site?.upstream?.percent ?? 100 < 100
                && $0.options.childCount == nil
                && now - $0.startedAt < .seconds(10)
        }
    }

    /// True if the site of `host` has just had the scaled rendition too, on an uplink that does not carry both.
    private func hasOverfullUplink(_ host: Int32) -> Bool {
        guard plan.site(of: host)?.uplinkPercent ?? .max < 200 else { return false }
        return viewers.map(\.record).contains {
            $0.host != host && plan.segment(of: $0.host) == plan.segment(of: host)
                && $0.scaled.map { now - $0.at < .seconds(2) } == true
        }
    }

    private func note(_ text: String, of host: Int32) {
        log.append("\(Violation.seconds(now)) \(SweepPlan.name(of: host)): \(text)")
    }

    // MARK: The source

    /// A run begins with packet `first`; its index.
    func beginRun(first: Int64) -> Int {
        runs.append(SourceRun(first: first, beganAt: now, last: first - 1))
        island.append([:])
        note("run \(runs.count) begins with packet \(first)", of: SweepPlan.source)
        return runs.count - 1
    }

    func noteSent(_ number: Int64, run: Int) { runs[run].last = number }

    func endRun(_ run: Int) {
        runs[run].endedAt = now
        note("run \(run + 1) ends with packet \(runs[run].last)", of: SweepPlan.source)
    }

    // MARK: The viewers

    func add(_ viewer: SweepViewer) {
        present = present.filter { $0.viewer != nil } + [Present(viewer: viewer)]
        records.append(viewer.record)
        note("starts", of: viewer.record.host)
    }

    /// A coordinator has welcomed `record`, as `member` of the tree or to the directory.
    func noteWelcome(_ record: ViewerRecord, as member: MemberID?) {
        record.admittedAt = record.admittedAt ?? now
        guard let member else { return }
        if let former = record.member, former != member {
            fail(.identity, record.host, "it has come back as another member")
        }
        record.member = member
    }

    /// The access check has refused `host`.
    func noteRefusal(of host: Int32, _ reason: String) {
        // Its other connection may have been welcomed while this join was in flight.
        let admittedAt = records.last { $0.host == host }?.admittedAt ?? now
        guard host < SweepPlan.firstViewer || now - admittedAt > .milliseconds(200) else { return }
        fail(.identity, host, "it was admitted before, and is refused: \(reason)")
    }

    /// Takes what a process has said.
    func log(_ events: inout FixedRing<StageEvent>, of host: Int32, to record: ViewerRecord? = nil) {
        while let event = events.popFirst() {
            guard case .notice(let text) = event else { continue }
            record?.notices.append(text)
            note(text, of: host)
            if text.contains("changing from") { record?.hasSwitched = true }
            if text.contains("changing from source"),
                !hadFault(within: .seconds(20), { $0.kind != .blockFeed }), !hasUntriedSlowHome,
                !hasOverfullUplink(host)
            {
                fail(.paths, host, "it leaves the source's stream although no link is slow")
            }
            guard text.contains("following a peer's cache") else { continue }
            if hadFault(within: .seconds(50), { $0.kind != .pause && $0.kind != .blockFeed }) { continue }
            fail(.paths, host, "it leaves the tree although UDP works")
        }
    }

    /// The reorder buffer of `record` gives `packet` out.
    func noteOutput(_ packet: borrowing Packet, of record: ViewerRecord) {
        let (info, scaled) = (packet.info, record.scaled.take())
        if SweepPacket.identity(of: packet.bytes).map({
            $0 == (SweepRenditionSource.run, info.extendedSequence)
        }) == true {
            record.scaled = (info.epoch, info.extendedSequence, now)
            if !record.adapts {
                fail(.content, record.host, "it puts out a rendition that it has not asked for")
            }
            guard let scaled, scaled.epoch == info.epoch, scaled.number >= info.extendedSequence else {
                return
            }
            return fail(
                .order, record.host,
                "packet \(info.extendedSequence) of the rendition follows \(scaled.number)")
        }
        guard let (run, number) = SweepPacket.identity(of: packet.bytes), runs.indices.contains(run),
            number >= runs[run].first, number <= runs[run].last, number == packet.info.extendedSequence
        else {
            return fail(.content, record.host, "packet \(packet.info.extendedSequence) is not the source's")
        }
        let former = record.parts.last
        guard !record.append(run: run, number: number), let former else { return }
        fail(
            .order, record.host,
            "packet \(number) of run \(run + 1) follows \(former.highest) of run \(former.run + 1)")
    }

    /// The process of `record` has exited by itself or at its user's wish.
    func noteExit(_ record: ViewerRecord, lostCount: Int, failure: String?) {
        let parts = record.parts.map { "run \($0.run + 1) \($0.lowest)...\($0.highest) less \($0.gapCount)" }
        note(
            "exits\(failure.map { ": \($0)" } ?? ""); has \(parts.joined(separator: ", ")); lost \(lostCount)",
            of: record.host)
        self.lostCount += lostCount
        if let member = record.member { departures.append((record.host, member, now)) }
        if let failure {
            // A viewer that has had nothing may be too late, or find no holder.
            let isAllowed = ["token has expired", "stream is over", "no peer serves"].contains {
                failure.contains($0)
            }
            if !isAllowed || !record.parts.isEmpty { fail(.ending, record.host, failure) }
            return
        }
        let hasEnded = runs.dropFirst(record.parts.last?.run ?? 0).contains { $0.endedAt != nil }
        if !record.wasStopped, record.options.stays || !hasEnded,
            !(record.options.fetch.from != nil && source == nil)
        {
            fail(.ending, record.host, "it has ended, and the stream has not")
        }
        // What it has not had of the source meanwhile is not lost.
        if record.hasSwitched { return }
        let expected = record.expectedLoss(runs, now: now, end: plan.end)
        if !expected.contains(Int64(lostCount)) {
            fail(
                .count, record.host,
                "lost is \(lostCount), and \(expected.lowerBound) to \(expected.upperBound) are missing")
        }
        if record.options.fetch.from == .earliest, let part = record.parts.first,
            part.lowest > runs[part.run].first,
            !record.hasSaid("the first \(part.lowest - runs[part.run].first) packets"),
            part.lowest - runs[part.run].first > 1 || !record.hasSaid("the first packet"), !record.wasStopped
        {
            fail(
                .count, record.host,
                "it has asked for the start, begins at packet \(part.lowest), and does not say so")
        }
    }

    /// A packet has reached the plain player on the island.
    func noteIsland(_ bytes: RawSpan) {
        guard let (run, number) = SweepPacket.identity(of: bytes), island.indices.contains(run) else {
            return
        }
        guard let first = island[run][number] else { return island[run][number] = now }
        guard now - first > SweepChecker.islandLimit else { return }
        fail(
            .duplicate, SweepPlan.player,
            "a bridge sends packet \(number) again after \((now - first).count / 1_000_000) ms")
    }

    // MARK: Twice a second

    func inspect() {
        checkDepartures()
        checkBlocked()
        checkSlow()
        let members = viewers.filter { $0.phase == .receiving }
        let forwarders = members.filter { $0.runner?.node.tree?.node.slotLimit ?? 0 > 0 }
        if now < plan.end,
            let problem = uplinks.inspect(
                members: members.map(\.record.host), forwarders: forwarders.map(\.record.host),
                isFinal: now >= plan.end - .milliseconds(500))
        {
            fail(.copies, -1, problem)
        }
        guard shortage == nil else { return checkShortage() }
        guard now >= plan.end - SweepChecker.finalInterval, !wasSettled else { return }
        finalCounts =
            finalCounts ?? Dictionary(viewers.map { ($0.record.host, $0.record.outputCount) }) { $1 }
        // A move holds two slots for a moment, so one good look is enough.
        finalProblem = slotProblem() ?? playProblem()
        wasSettled = finalProblem == nil
        guard now >= plan.end - .milliseconds(600), let (invariant, host, detail) = finalProblem else {
            return
        }
        fail(invariant, host, detail)
    }

    /// A member that has left has given its slot back, unless a fault kept that from the coordinator.
    private func checkDepartures() {
        while let (host, member, at) = departures.first, now - at >= .milliseconds(1500) {
            departures.removeFirst()
            if hadFault(
                within: .seconds(25),
                { $0.kind != .stop && $0.host == host || $0.host == plan.coordinatorHost })
            {
                continue
            }
            if coordinator?.stream.coordinator.record(of: member) != nil {
                fail(
                    .slots, host, "it has left \((now - at).count / 1_000_000) ms ago, and still has its slot"
                )
            }
        }
    }

    /// A viewer whose only fault is that UDP is blocked goes on over TCP.
    private func checkBlocked() {
        guard plan.sourceServes, let run = runs.last else { return }
        for fault in plan.faults where fault.kind == .blockUDP && fault.span.contains(now) {
            guard let record = viewers.first(where: { $0.record.host == fault.host })?.record,
                record.options.fetch.transport == .auto,
                now - max(fault.span.lowerBound, record.startedAt) >= .seconds(9),
                !hadFault(within: .seconds(45), { $0.span != fault.span }),
                record.parts.last?.highest ?? 0 < run.last - 400
            else { continue }
            fail(.healing, fault.host, "UDP is blocked and the source serves, but nothing comes over TCP")
        }
    }

    /// A viewer that adapts, and whose only fault is a slow link, plays the scaled rendition.
    private func checkSlow() {
        for fault in plan.faults where fault.kind == .slow && fault.span.contains(now) {
            guard let record = viewers.first(where: { $0.record.host == fault.host })?.record, record.adapts,
                now - max(fault.span.lowerBound, record.startedAt) >= .seconds(10) + plan.latency,
                !hadFault(within: .seconds(45), { $0.span != fault.span }),
                now - (record.scaled?.at ?? .zero) > .seconds(2)
            else { continue }
            fail(.healing, fault.host, "its link is slow, and it does not play the scaled rendition")
        }
    }

    private func slotProblem() -> (Invariant, Int32, String)? {
        let members = viewers.filter { $0.record.options.fetch.transport != .tcp }
        guard let stream = coordinator?.stream else {
            return (.healing, plan.coordinatorHost, "it does not run")
        }
        if let away = members.first(where: { $0.phase != .receiving }) {
            return (.healing, away.record.host, "it is not back in the tree, but \(away.phase)")
        }
        if let low = members.first(where: { $0.rendition != .source }) {
            return (.healing, low.record.host, "it is not back on the source's stream")
        }
        guard stream.coordinator.memberCount == members.count + 1 else {
            return (
                .slots, plan.coordinatorHost,
                "it has \(stream.coordinator.memberCount) members for \(members.count + 1)"
            )
        }
        var nodes = members.map { ($0.record.host, $0.runner) }
        nodes.append((SweepPlan.source, source?.runner))
        for (host, runner) in nodes {
            guard let member = runner?.node.tree?.node.member else { continue }
            let needed = nodes.reduce(0) { count, node in
                count
                    + (0..<plan.stripeCount + (plan.hasFEC ? 1 : 0)).count {
                        node.1?.node.tree?.node.parent(of: $0) == member
                    }
            }
            let (held, given) = (
                runner?.node.tree?.node.childCount ?? 0,
                stream.coordinator.record(of: member)?.slots.childCount ?? 0
            )
            if held != needed || given != needed {
                return (
                    .slots, host,
                    "its children need \(needed) slots; it holds \(held), and the coordinator counts \(given)"
                )
            }
        }
        return nil
    }

    private func playProblem() -> (Invariant, Int32, String)? {
        guard viewers.count == plan.viewers.count else { return (.healing, -1, "a viewer does not run") }
        let duration = now - (plan.end - SweepChecker.finalInterval)
        guard duration >= .seconds(2) else { return (.healing, -1, "too early to tell") }
        let idle = viewers.map(\.record).filter { !plays($0, in: duration) }
        return idle.first.map {
            let count = $0.outputCount - (finalCounts?[$0.host] ?? 0)
            let detail =
                "it has put out \(count) packets in \(duration.count / 1_000_000) ms, long after the last fault"
            return (.healing, $0.host, detail)
        }
    }

    /// True if `record` has put out the live stream in the last `duration`.
    private func plays(_ record: ViewerRecord, in duration: Nanoseconds) -> Bool {
        guard let run = runs.last, let part = record.parts.last, part.run == runs.count - 1 else {
            return false
        }
        // The span may begin just after a keyframe, and end just after the source has sent another.
        let excess = plan.video.excessCount
        let count = record.outputCount - (finalCounts?[record.host] ?? 0)
        return SweepPlan.interval * (run.last - part.highest - Int64(excess)) <= plan.latency + .seconds(1)
            && SweepPlan.interval * Int64(count + excess) >= (duration - .milliseconds(500)) * 9 / 10
    }

    /// Ends a span of the ``SweepShortage`` when that is due.
    private func checkShortage() {
        let start = plan.end - SweepShortage.interval * Int64(SweepShortage.intervalCount + 1)
        guard now >= max(start, intervalDeadline), now < plan.end else { return }
        intervalDeadline = now + SweepShortage.interval
        defer { finalCounts = Dictionary(viewers.map { ($0.record.host, $0.record.outputCount) }) { $1 } }
        guard finalCounts != nil else { return }
        let seen = viewers.map(\.record).map { record in
            SweepShortage.Viewer(
                host: record.host, branch: record.options.branch,
                plays: plays(record, in: SweepShortage.interval),
                isShown: isShownInTrouble(record), isForgotten: isForgotten(record))
        }
        if let (host, detail) = shortage?.note(seen) { fail(.capacity, host, detail) }
    }

    private func isShownInTrouble(_ record: ViewerRecord) -> Bool {
        guard let member = record.member, let stream = coordinator?.stream else { return false }
        return stream.coordinator.isStarved(member) || stream.coordinator.isCongested(member)
            || stream.coordinator.isDamaged(member)
    }

    private func isForgotten(_ record: ViewerRecord) -> Bool {
        guard let member = record.member, let stream = coordinator?.stream else { return false }
        return stream.coordinator.record(of: member) == nil
    }
}
