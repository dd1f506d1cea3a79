internal import FreshetCore

/// Follows the packets that a tree's receiver gives out, by whichever path they came, and counts what the reorder buffer
/// cannot see: those missing before the first of a run and after its last. It also numbers the runs, as
/// ``PacketInfo/epoch``, so that a run stays one across pauses and changes of path.
struct DeliveryLedger {
    private struct Run {
        var state: RunState
        /// The lowest and the highest packet given out; `highest` is `.min` before the first.
        var lowest = Int64.max, highest = Int64.min
        /// When it was first heard of, or its newest packet came.
        var lastAt: Instant
        /// The latest ``PacketInfo/arrival`` of its packets.
        var lastArrival = Instant.zero
        /// Until when packets before the lowest may still come; `nil` before the first packet.
        var headDeadline: Instant?
        var isHeadCounted = false
        var index: UInt32 = 0
        var kept = KeptHighest(first: .min)

        /// The highest packet that the reorder buffer keeps.
        var last: Int64 { kept.number }
    }

    /// Runs that are remembered before and after their turn.
    private static let runLimit = 16
    /// Packets in flight are not missing: a run that is stopped must have been silent so long beyond the latency.
    private static let stopSilence = Nanoseconds.seconds(1)

    /// The ``PacketInfo/epoch`` of the next run.
    private(set) var nextEpoch: UInt32
    /// When a coordinator first admitted the receiver. It is owed all of each run that begins later.
    private var admittedAt: Instant?
    /// The first run is wanted from its beginning, however long ago that was.
    private var wantsPast: Bool
    private let latency: Nanoseconds
    /// The run whose packets are given out; its SSRC is 0 while there is none.
    private var current = Run(state: RunState(), lastAt: .zero)
    /// Runs that were announced and have given no packet, in order.
    private var coming: [Run] = []
    private var closed: [(epoch: UInt32, lastAt: Instant, hasBeginning: Bool)] = []

    init(firstEpoch: UInt32, latency: Nanoseconds, wantsPast: Bool) {
        (nextEpoch, self.latency, self.wantsPast) = (firstEpoch, latency, wantsPast)
    }

    /// The latest run that is not closed.
    var latest: RunState? { coming.last?.state ?? (current.state.epoch == 0 ? nil : current.state) }

    /// Where a feed takes the run `epoch` over; `nil` if nothing before the present is owed.
    func resumption(of epoch: UInt32) -> StreamFetcher.Start? {
        if epoch == current.state.epoch { return .at(current.last + 1) }
        return coming.contains { $0.state.epoch == epoch && owedFirst(of: $0) != nil } ? .earliest : nil
    }

    // MARK: In

    /// A coordinator has admitted the receiver.
    mutating func noteAdmission(now: Instant) { admittedAt = admittedAt ?? now }

    /// Takes what a coordinator or the tree says of a run.
    mutating func note(_ state: RunState, now: Instant) {
        guard state.epoch != 0 else { return }
        if state.epoch == current.state.epoch { return current.state.merge(state) }
        if let index = coming.firstIndex(where: { $0.state.epoch == state.epoch }) {
            return coming[index].state.merge(state)
        }
        let run = Run(state: state, lastAt: now)
        // A source with a fixed SSRC starts a new run under the old one.
        if let former = closed.last(where: { $0.epoch == state.epoch }) {
            guard state.beginning?.at ?? former.lastAt > former.lastAt else { return }
        }
        guard !state.hasEnded || owedFirst(of: run) != nil || wantsPast else { return }
        closed.removeAll { $0.epoch == state.epoch }
        coming = coming.suffix(DeliveryLedger.runLimit - 1) + [run]
    }

    /// Takes the packets from `start` on, which are on their way out. Those that are too late are removed.
    @inline(__always)
    mutating func admit(_ packets: inout PacketBatch, from start: Int, context: inout StageContext) {
        var index = start
        while index < packets.count {
            if admit(packets[index], context: &context) {
                index += 1
            } else {
                DeliveryLedger.remove(at: index, from: &packets, context: &context)
            }
        }
    }

    @inline(never)
    private static func remove(at position: Int, from packets: inout PacketBatch, context: inout StageContext)
    {
        for index in 0..<packets.count {
            guard let packet = packets.popFirst() else { return }
            if index == position { context.drop(packet, .late) } else { packets.append(packet) }
        }
    }

    @inline(__always)
    private mutating func admit(_ packet: borrowing Packet, context: inout StageContext) -> Bool {
        let number = packet.info.extendedSequence
        if packet.info.ssrc != current.state.epoch || number <= current.highest {
            guard admitOther(packet.info, context: &context) else { return false }
        } else {
            (current.highest, current.lastAt) = (number, context.now)
        }
        current.kept.note(number, latency: latency, now: context.now)
        current.lastArrival = max(current.lastArrival, packet.info.arrival)
        packet.info.epoch = current.index
        packet.info.hasSettledEpoch = true
        return true
    }

    @inline(never)
    private mutating func admitOther(_ info: PacketInfo, context: inout StageContext) -> Bool {
        let (number, now) = (info.extendedSequence, context.now)
        guard info.ssrc == current.state.epoch else { return open(info, context: &context) }
        // After such a silence, all gaps have been given up.
        if now - current.lastAt > latency + DeliveryLedger.stopSilence { return false }
        guard number < current.lowest else { return true }
        guard now < current.headDeadline ?? now else { return false }
        current.lowest = number
        return true
    }

    private mutating func open(_ info: PacketInfo, context: inout StageContext) -> Bool {
        if closed.contains(where: { $0.epoch == info.ssrc && $0.hasBeginning }) { return false }
        closeCurrent(isReplaced: true, context: &context)
        let index = coming.firstIndex { $0.state.epoch == info.ssrc }
        for _ in 0..<(index ?? 0) { close(coming.removeFirst(), isReplaced: true, context: &context) }
        current =
            index == nil ? Run(state: RunState(epoch: info.ssrc), lastAt: context.now) : coming.removeFirst()
        (current.lowest, current.highest) = (info.extendedSequence, info.extendedSequence)
        current.kept = KeptHighest(first: info.extendedSequence)
        // Just before the reorder buffer gives the first packet out.
        (current.lastAt, current.headDeadline) = (context.now, info.arrival + latency * 15 / 16)
        current.index = nextEpoch
        nextEpoch &+= 1
        context.gaps?.awaitsEnd = true
        return true
    }

    // MARK: Counting

    /// Counts what is missing before the first packet, once that is known.
    mutating func advance(context: inout StageContext) {
        guard !current.isHeadCounted, let due = current.headDeadline, due <= context.now else { return }
        current.isHeadCounted = countHead(of: current, context: &context)
    }

    /// The first packet of `run`, if the receiver was there when that was sent.
    private func owedFirst(of run: Run) -> Int64? {
        guard let beginning = run.state.beginning, let admittedAt, admittedAt <= beginning.at else {
            return nil
        }
        return beginning.first
    }

    /// False while the run's first packet is not known.
    private mutating func countHead(of run: Run, context: inout StageContext) -> Bool {
        let owed = owedFirst(of: run)
        guard let first = owed ?? (wantsPast ? run.state.beginning?.first ?? run.state.oldest : nil) else {
            return run.state.beginning != nil && !wantsPast
        }
        wantsPast = false
        guard run.lowest > first else {
            if run.state.beginning == nil, !run.state.isOldestFirst {
                context.gaps?.mayLackBeginning = true
                context.report(
                    .notice("no peer knows where the stream began, so its beginning may be missing"))
            }
            return true
        }
        if owed != nil { context.counters.add(.lost, Int(run.lowest - first)) }
        context.gaps?.reportMissingBeginning()
        let cause = owed == nil ? ": no peer has served them" : ""
        context.report(.notice(DeliveryLedger.missing(Int(run.lowest - first), "first") + cause))
        return true
    }

    /// The notice that the `side` ("first" or "last") `count` packets are missing.
    static func missing(_ count: Int, _ side: String) -> String {
        count == 1
            ? "the \(side) packet of the stream is missing"
            : "the \(side) \(count) packets of the stream are missing"
    }

    /// Closes the runs that have ended, up to the first that `isAwaited`.
    mutating func closeEnded(context: inout StageContext, except isAwaited: (UInt32) -> Bool) {
        if current.state.epoch != 0 {
            guard current.state.hasEnded, !isAwaited(current.state.epoch) else { return }
            closeCurrent(isReplaced: false, context: &context)
        }
        while let run = coming.first, run.state.hasEnded, !isAwaited(run.state.epoch) {
            close(coming.removeFirst(), isReplaced: false, context: &context)
        }
    }

    /// No more packets will be given out. A receiver that `isStopped` while the stream flows has missed nothing.
    mutating func closeAll(isStopped: Bool, context: inout StageContext) {
        let lastAt = current.state.epoch != 0 ? current.lastAt : coming.first?.lastAt ?? context.now
        if isStopped, context.now - lastAt <= latency + DeliveryLedger.stopSilence {
            (current.state.newest, coming) = (nil, [])
        }
        closeCurrent(isReplaced: false, context: &context)
        while !coming.isEmpty { close(coming.removeFirst(), isReplaced: false, context: &context) }
    }

    private mutating func closeCurrent(isReplaced: Bool, context: inout StageContext) {
        guard current.state.epoch != 0 else { return }
        if !current.isHeadCounted { _ = countHead(of: current, context: &context) }
        close(current, isReplaced: isReplaced, context: &context)
        (current, wantsPast) = (Run(state: RunState(), lastAt: .zero), false)
    }

    private mutating func close(_ run: Run, isReplaced: Bool, context: inout StageContext) {
        let state = run.state
        closed =
            closed.suffix(DeliveryLedger.runLimit - 1) + [(state.epoch, run.lastAt, state.beginning != nil)]
        let next = run.headDeadline != nil ? run.last + 1 : owedFirst(of: run)
        let after = max(run.lastArrival, current.lastArrival) + Nanoseconds(1)
        if state.hasEnded, !state.isEndAssumed { context.gaps?.report(.pause, before: after) }
        if state.hasEnded { context.gaps?.awaitsEnd = false }
        if let next, let newest = state.newest, newest >= next {
            let count = Int(min(newest - next + 1, 1 << 40))
            context.counters.add(.lost, count)
            context.gaps?.report(.loss, before: after)
            let rest = DeliveryLedger.missing(count, "last")
            let text = state.hasEnded ? rest : "at least \(rest)"
            context.report(
                .notice(run.headDeadline == nil ? "none of the stream's \(count) packets has arrived" : text))
        }
        if isReplaced, !state.hasEnded || state.isEndAssumed {
            context.report(.notice("the source has restarted; the end of its last stream may be missing"))
        }
    }
}
