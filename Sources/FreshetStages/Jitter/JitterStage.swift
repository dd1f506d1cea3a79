public import FreshetCore

/// Plays a stream out as evenly as its source meant it, in order, at constant latency, whatever the network
/// did to it.
///
/// From the arrivals and the RTP timestamps it learns the source's clock (``SourceClock``); every packet is due `latency`
/// after the earliest instant at which it could have come, and is held until then. A missing packet is waited for until the
/// one after it is due, and where repairs come for `latency` after that one came: so long it is requested. A raw transport
/// stream has no sequence numbers: it stays in the order of arrival and its clock references serve as timestamps; without
/// any it is delayed by `latency`.
public struct JitterStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "jitter", summary: "jitter buffer: plays packets out in order at constant latency",
            takes: [.rtp, .transportStream], gives: [.rtp, .transportStream],
            parameters: [
                StageParameter(
                    "latency", .latency, default: "200ms",
                    "playout delay after a packet's earliest possible arrival; auto: set by the receiving stage"
                ),
                StageParameter(
                    "delay", .duration, default: "",
                    "play out this long after the source has sent a packet, if that leaves the latency for repairs"
                ),
                StageParameter(
                    "batch", .duration, default: "0",
                    "release packets up to this much early, in batches"),
                StageParameter(
                    "early", .duration, default: "0",
                    "release RTP packets that are in order this much early, for a player stage that keeps their time"
                ),
                StageParameter(
                    "capacity", .integer(64...1_048_576), default: "",
                    "buffer size in packets; by default the latency at 100 Mbit/s, from 8192 to 65536"),
            ],
            example: "multicast-receive group=239.77.1.1:5004 ! jitter latency=200 ! depacketize ! stdout"
        )
        .with(.reorders)
    }

    private var latency: Nanoseconds
    private let batch: Nanoseconds
    private var early = Nanoseconds.zero
    private var buffer: ReorderBuffer
    private var queue: TransportQueue
    private var timeline = SourceTimeline(bitCount: 32, ticksPerUnit: 300)
    private var clock: SourceClock
    private var schedule: PlayoutSchedule
    private var fixedDelay: FixedDelay?
    private var olderTimeline: SourceTimeline?
    private var pace = PacketPace()
    private var epoch: UInt32?
    private var frontMedia: MediaTime?
    private var planned: (position: Int64, changeCount: Int, plan: PlayoutSchedule.Plan)?
    private var deadline: Instant?
    private var gapExpiry = GapExpiry()
    private var isDry = false
    /// Gaps given up since the last repair came.
    private var unrepairedCount = 0
    /// A repair has come.
    private var isRepaired = false
    private var stalls = StallTracker()
    private var capacityNotice = CapacityNotice()
    private var disorder: Int64 = 0
    private var jumpCount = 0
    private var meanDelay: Int64 = 0
    private let inPlace = InPlace()

    /// A stage that plays out at `latency`, lets all that is due within `batch` go at once, and holds up to
    /// `capacity` packets (rounded up to a power of two, 64 at least; `nil`: as many as come within `latency` at
    /// 100 Mbit/s, from 8192 to 65 536).
    public init(latency: Nanoseconds, batch: Nanoseconds = .zero, capacity: Int? = nil) {
        self.latency = max(latency, .zero)
        self.batch = max(batch, .zero)
        let count = capacity ?? ReorderBuffer.capacity(for: latency)
        let size = count.roundedUpToPowerOfTwo(atLeast: 64)
        buffer = ReorderBuffer(capacity: size, keeping: .marks)
        queue = TransportQueue(capacity: size)
        clock = SourceClock(urgentExcess: self.latency)
        schedule = PlayoutSchedule(latency: self.latency)
    }

    /// Always.
    public static func keepsTime(arguments: StageArguments) -> Bool { true }

    /// A stage with the parameters of the descriptor.
    public init(arguments: StageArguments) throws(StageError) {
        self.init(
            latency: arguments.latency("latency") ?? .milliseconds(200),
            batch: arguments.duration("batch") ?? .zero, capacity: JitterStage.heldCount(arguments: arguments)
        )
        early = arguments.duration("early") ?? .zero
        guard let delay = arguments.duration("delay") else { return }
        guard delay <= FixedDelay.limit else {
            throw .usage("the delay must be \(FixedDelay.limit.count / 1_000_000_000)s at most")
        }
        fixedDelay = FixedDelay(delay)
    }

    /// With a delay, makes the receiver ask for the source's clock.
    public mutating func start(context: inout StageContext) throws(StageError) {
        if fixedDelay != nil { context.shared.sourceClockDemand = .distantFuture }
    }

    /// As many as the buffer takes.
    public static func heldCount(arguments: StageArguments) -> Int {
        guard !arguments.has("capacity"), let delay = arguments.duration("delay") else {
            return ReorderBuffer.capacity(arguments)
        }
        return max(ReorderBuffer.capacity(arguments), ReorderBuffer.capacity(for: delay))
    }

    /// Takes in what came and gives what is due.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        gapExpiry.begin(input, now: context.now)
        noteCall(context.now)
        while !input.isEmpty {
            // Packets that were made here and not received have come now.
            if input[0].info.arrival == .zero && input[0].isUnique { input[0].info.arrival = context.now }
            if !input[0].info.flags.contains(.hasSequence) {
                if queue.isFull || !buffer.isEmpty { break }
                guard let packet = input.popFirst() else { break }
                if fixedDelay != nil { reviewDelay(packet.info, media: nil, context: &context) }
                queue.append(packet, clock: &clock)
            } else {
                if !queue.isEmpty || !admit(&input, context: &context) { break }
            }
        }
        release(into: &output, context: &context)
    }

    /// Gives what is due.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        noteCall(context.now)
        release(into: &output, context: &context)
    }

    /// Plays out what is held, each packet when it is due.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        buffer.settleSuspects(counters: &context.counters)
        release(into: &output, context: &context)
        return buffer.isEmpty && queue.isEmpty
    }

    /// When the next packet is due.
    public var nextDeadline: Instant? { deadline }

    // MARK: In

    @inline(__always)
    private mutating func noteCall(_ now: Instant) {
        if let deadline { stalls.noteCall(at: now, due: deadline) }
    }

    /// Takes the front packet of `input`; false when packets must go out first.
    private mutating func admit(_ input: inout PacketBatch, context: inout StageContext) -> Bool {
        let media = frontMedia ?? place(input[0].info)
        let reported = Nanoseconds.milliseconds(Int64(input[0].info.latencyMilliseconds))
        if reported != latency, reported > .zero { change(to: reported) }
        if fixedDelay != nil, frontMedia == nil {
            reviewDelay(input[0].info, media: media, context: &context)
        }
        let admission = buffer.admit(&input, mark: media.ticks, counters: &context.counters)
        switch admission {
        case .blocked, .full:
            frontMedia = media
            if admission == .full, let head = buffer.head {
                capacityNotice.note(buffer.capacity, due: plan(at: head.position).due, context: &context)
            }
            return false
        case .held, .dropped:
            frontMedia = nil
            return true
        }
    }

    @inline(never)
    private mutating func reviewDelay(_ info: PacketInfo, media: MediaTime?, context: inout StageContext) {
        guard var delay = fixedDelay else { return }
        if delay.review(info, media: media, clock: clock, latency: latency, context: &context) {
            planned = nil
        }
        fixedDelay = delay
    }

    /// The packets say how long to wait.
    @inline(never)
    private mutating func change(to reported: Nanoseconds) {
        latency = reported
        clock.urgentExcess = reported.count
        schedule.setLatency(reported)
        planned = nil
    }

    /// Where a packet stands on the stream's line; the clock learns from it.
    @inline(__always)
    private mutating func place(_ info: PacketInfo) -> MediaTime {
        if info.epoch != epoch {
            if let epoch, Int32(bitPattern: info.epoch &- epoch) < 0 { return placeOlder(info) }
            begin(info.epoch)
        }
        let sequence = info.extendedSequence
        stalls.noteArrival(info.arrival, sequence: sequence)
        let expected = pace.expected(sequence) ?? timeline.expected(at: info.arrival)
        let media = timeline.place(UInt64(info.rtpTimestamp), arrival: info.arrival, expected: expected)
        noteOrder(media)
        pace.note(sequence, media)
        // A repair comes later than the path is long, by the time it took to ask for it.
        if info.flags.contains(.isRetransmission) {
            unrepairedCount = 0
            isRepaired = true
        } else {
            clock.observe(media, arrival: info.arrival)
        }
        return media
    }

    /// By how much packets come behind later ones: the most of late, forgotten slowly.
    @inline(__always)
    private mutating func noteOrder(_ media: MediaTime) {
        disorder &-= disorder / 4096
        guard let last = timeline.last?.media, media < last else { return }
        disorder = max(disorder, (last.ticks &- media.ticks) &* 1000 / 27)
    }

    private mutating func begin(_ newEpoch: UInt32) {
        if epoch != nil {
            olderTimeline = timeline
            timeline.restart()
            stalls = StallTracker()
            clock.restart()
            pace = PacketPace()
        }
        epoch = newEpoch
    }

    /// A packet of the source before, overtaken by the new one's.
    private mutating func placeOlder(_ info: PacketInfo) -> MediaTime {
        guard var older = olderTimeline else { return timeline.expected(at: info.arrival) }
        let expected = older.expected(at: info.arrival)
        return older.place(UInt64(info.rtpTimestamp), arrival: info.arrival, expected: expected)
    }

    // MARK: Out

    private mutating func release(into output: inout PacketBatch, context: inout StageContext) {
        if context.isStopping { buffer.forceAll(counters: &context.counters) }
        if let arrival = buffer.suspectArrival, arrival + latency <= context.now {
            _ = buffer.settleSuspect(counters: &context.counters)
        }
        deadline = buffer.suspectArrival.map { $0 + latency }
        releaseRTP(into: &output, context: &context)
        if !queue.isEmpty { releaseRaw(into: &output, context: &context) }
        note(&context)
    }

    private mutating func releaseRTP(into output: inout PacketBatch, context: inout StageContext) {
        // With a batch nobody wakes up for the packets due within it; when one is due, they go too.
        var limit = context.now
        while !output.isFull {
            if buffer.next <= buffer.forcedThrough {
                guard let packet = buffer.popReady(counters: &context.counters) else { continue }
                output.append(packet)
                continue
            }
            guard let head = buffer.head else { return }
            let plan = plan(at: head.position)
            var due = max(plan.due, clock.undecidedUntil ?? .zero)
            if head.isReady { due = due - early }
            // Nothing is given up early.
            let bar = head.isReady ? limit : context.now
            if !head.isReady && due <= bar {
                due = max(due, gapDeadline(head.position, plan.due, context.now))
            }
            if due > bar {
                deadline = earliest(deadline, due)
                return
            }
            if due <= context.now { limit = context.now + batch }
            if !head.isReady && !buffer.isFirst(head.position) { unrepairedCount += 1 }
            guard let packet = buffer.pop(at: head.position, counters: &context.counters) else { return }
            give(packet, plan, into: &output, context: &context)
        }
    }

    /// The plan for the packet at `position`: the one of before while the clock says the same.
    @inline(__always)
    private mutating func plan(at position: Int64) -> PlayoutSchedule.Plan {
        if let planned, planned.position == position, planned.changeCount == clock.changeCount {
            return planned.plan
        }
        let plan = plan(of: MediaTime(ticks: buffer.mark(at: position)))
        planned = (position, clock.changeCount, plan)
        return plan
    }

    @inline(__always)
    private func plan(of media: MediaTime) -> PlayoutSchedule.Plan {
        guard let due = fixedDelay?.due(media, clock: clock, latency: latency) else {
            return schedule.plan(media, clock: clock)
        }
        return schedule.plan(media, sharedTarget: due)
    }

    /// When the gap before the packet at `position` is given up though that packet is overdue: packets behind
    /// a stall come out of order too, and are not all read at once, and what is missing among them is repaired as
    /// much later as they came.
    private func gapDeadline(_ position: Int64, _ due: Instant, _ now: Instant) -> Instant {
        let arrival = buffer.withPacket(at: position) { $0.info.arrival } ?? .zero
        var end = max(due, arrival + min(Nanoseconds(disorder), latency / 2))
        if unrepairedCount < JitterStage.unrepairedLimit, !buffer.isFirst(position),
            let noticed = noticed(position)
        {
            end = max(end, noticed + latency + (isRepaired ? stood(since: noticed, now) : .zero))
        }
        return end <= now && !gapExpiry.allows(end, now: now) ? now + Nanoseconds(1) : end
    }

    /// How long repairs could not come since a gap was noticed: for as long it is waited for beyond the latency.
    private func stood(since noticed: Instant, _ now: Instant) -> Nanoseconds {
        stalls.span(since: noticed) + stalls.silence(at: now, limit: latency)
    }

    /// When the gap before the packet at `position` was noticed: when the first packet behind it came that is no
    /// repair itself. `nil` when that stands far behind.
    private func noticed(_ position: Int64) -> Instant? {
        for index in position..<position + ReorderBuffer.jumpLimit {
            let arrival = buffer.withPacket(at: index) {
                $0.info.flags.contains(.isRetransmission) ? nil : $0.info.arrival
            }
            if let arrival, let arrival { return arrival }
        }
        return nil
    }

    /// After so many gaps that stayed none is repaired, it seems.
    private static let unrepairedLimit = 8

    private mutating func releaseRaw(into output: inout PacketBatch, context: inout StageContext) {
        var horizon = context.now
        while !output.isFull, var front = queue.front {
            let limit = front.arrival + latency
            if front.media == nil && limit <= context.now {
                queue.guess(clock: &clock)
                front = queue.front ?? front
            }
            let plan = front.media.map { self.plan(of: $0) }
            let due = plan.map { max($0.due, clock.undecidedUntil ?? .zero) }
            if (due ?? limit) > horizon && !queue.isFull && !context.isStopping {
                deadline = earliest(deadline, due ?? limit)
                return
            }
            if queue.isFull { capacityNotice.note(buffer.capacity, due: due ?? limit, context: &context) }
            if (due ?? limit) <= context.now { horizon = context.now + batch }
            guard let packet = queue.popFirst() else { return }
            if let plan {
                give(packet, plan, into: &output, context: &context)
            } else {
                noteDelay(packet.info.arrival, context.now)
                output.append(packet)
            }
        }
    }

    @inline(__always)
    private mutating func give(
        _ packet: consuming Packet, _ plan: PlayoutSchedule.Plan, into output: inout PacketBatch,
        context: inout StageContext
    ) {
        let arrival = packet.info.arrival
        let stepCount = schedule.laterStepCount
        schedule.settle(plan)
        planned = nil
        let isLate = arrival > plan.due
        // A fixed delay steps with the source's clock, also while the buffer is full.
        let hasStopped = schedule.laterStepCount > stepCount && fixedDelay == nil
        if (isLate || hasStopped) && !isDry { context.counters.add(.underruns) }
        isDry = isLate
        if early > .zero { context.shared.releaseDue = plan.due }
        noteDelay(arrival, early > .zero ? max(plan.due, context.now) : context.now)
        if packet.isUnique {
            packet.info.mediaTime = plan.media
            packet.info.flags.insert(.hasMediaTime)
        }
        output.append(packet)
    }

    @inline(__always)
    private mutating func noteDelay(_ arrival: Instant, _ now: Instant) {
        let delay = (now - arrival).count
        if meanDelay == 0 { meanDelay = delay }
        meanDelay &+= (delay &- meanDelay) / 64
    }

    private mutating func note(_ context: inout StageContext) {
        context.counters[.queued] = buffer.heldCount + queue.count
        context.counters[.clockDriftPartsPerBillion] = Int(clock.driftPartsPerBillion)
        context.counters[.jitterNanoseconds] = Int(clock.jitter.count)
        context.counters[.latencyNanoseconds] = Int(meanDelay)
        let jumps = timeline.jumpCount + queue.jumpCount
        if jumps > jumpCount {
            context.counters.add(.discontinuities, jumps - jumpCount)
            context.report(.clockJump)
            jumpCount = jumps
        }
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(JitterStage.self, in: $0) }
