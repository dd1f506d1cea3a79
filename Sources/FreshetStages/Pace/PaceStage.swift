public import FreshetCore

/// Lets each packet go when its media time says; see ``Pacer``, and `LiveSchedule` for the RTP packets of a live source.
///
/// Packets leave in the order they came. One without a media time (a format, a packet of a source that has
/// none) goes with its predecessor; a stream that begins with bytes that have none is refused. At most `hold` packets
/// wait here; the rest waits in the input.
public struct PaceStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "pace", summary: "releases packets at the speed of the stream's clock",
            takes: [.samples, .rtp, .transportStream], gives: [.samples, .rtp, .transportStream],
            parameters: [
                StageParameter(
                    "mode", .choice(["pcr", "off"]), default: "pcr",
                    "pcr: by the PCR, or by the decoding timestamps of coded frames; off: unpaced"),
                StageParameter("speed", .text, default: "1", "stream time per real time, such as 2 or 0.5"),
                StageParameter(
                    "batch", .duration, default: "0",
                    "how early or late a packet may go to join a batch: less CPU, more jitter"),
                StageParameter(
                    "burst-limit", .duration, default: "5ms", "packets late by no more than this go at once"),
                StageParameter(
                    "catch-up", .integer(1...1000), default: "4",
                    "how many times faster than the stream a longer backlog goes out"),
                StageParameter(
                    "late-limit", .duration, default: "500ms",
                    "a packet later than this restarts the schedule"),
                StageParameter("delay", .duration, default: "0", "how long the first packet waits"),
                StageParameter(
                    "lead", .duration, default: "0",
                    "how much of the stream goes out ahead of its time at the start, to fill receivers' buffers"
                ),
                StageParameter(
                    "follow", .choice(["auto", "true", "false"]), default: "auto",
                    "follow the source's clock drift; auto: for live sources, not for files"),
                StageParameter(
                    "smooth", .flag, default: "true",
                    "false: the packets of a camera or encoder pass as they come, for outputs that take bursts"
                ),
                StageParameter(
                    "jitter", .duration, default: "500ms",
                    "how late a live source's packets may come without that being a stall"),
                StageParameter(
                    "gentle", .flag, default: "false",
                    "a live stream that Freshet has muxed or smoothed makes up a short backlog slowly, without a burst"
                ),
                StageParameter(
                    "second", .flag, default: "false",
                    "follows a pace stage with smooth=false: reports no stalls, and passes what that one has spaced"
                ),
                StageParameter(
                    "hold", .integer(1...65_536), default: "512", "the most packets queued here"),
            ],
            example: "demux input=media/clip.ts ! packetize ! pace speed=2 ! udp-send to=rtp://127.0.0.1:5004"
        )
        .declaring(.followsOutputs, for: "smooth", "gentle")
        .with(.paces)
    }

    private var pacer: Pacer
    /// `nil` where the parameters ask for a schedule of their own.
    private var live: LiveSchedule?
    private var notices = DelayNotices()
    /// That of the stream's first packet, or `stored` where ``live`` is not used.
    private var delivery = Delivery.stored
    private let isOff: Bool
    private let speedPartsPerMillion: Int64
    private var isSecond = false
    private var isGentle = false
    /// Whether the schedule keeps in step with the source now.
    private var follows: Bool
    /// Whether that is found out from how packets come, as long as any do.
    private var findsOut: Bool
    private let batch: Nanoseconds
    private var held: PacketBatch
    private var deadline: Instant?
    /// All that departs up to here goes in one batch; kept while the output has no space for all of it.
    private var batchEnd = Instant.zero
    private var isBlocked = false
    private var seenRestartCount = 0
    /// Whether the next stage has taken the first packet.
    private var beginning = Beginning.none
    /// When a file that Freshet has muxed may begin.
    private var fillEnd: Instant?

    private enum Beginning { case none, offered, taken }

    /// How soon it is looked again whether the first packet was taken.
    private static let offerInterval = Nanoseconds.milliseconds(1)
    /// At the start of a file, the stages before fill their queues on this thread. Packets that were due meanwhile would
    /// leave in a burst, so the first one waits this long.
    private static let fillTime = Nanoseconds.milliseconds(30)
    private let inPlace = InPlace()

    /// A stage that paces as `configuration` says and lets packets go together that are due within `batch` of now, on
    /// either side.
    public init(_ configuration: Pacer.Configuration = .init(), batch: Nanoseconds = .zero, hold: Int = 512) {
        self.init(configuration, isOff: false, findsOut: false, batch: batch, hold: hold)
    }

    private init(
        _ configuration: Pacer.Configuration, isOff: Bool, findsOut: Bool, batch: Nanoseconds, hold: Int
    ) {
        pacer = Pacer(configuration)
        self.isOff = isOff
        speedPartsPerMillion = configuration.speedPartsPerMillion
        follows = configuration.followsSource && !isOff
        self.findsOut = findsOut && !isOff
        self.batch = batch
        held = PacketBatch(capacity: hold)
    }

    /// Unless it is off.
    public static func keepsTime(arguments: StageArguments) -> Bool { arguments.text("mode") != "off" }
    /// What may wait here.
    public static func heldCount(arguments: StageArguments) -> Int { arguments.integer("hold") ?? 0 }

    /// A stage with the parameters of ``descriptor``.
    public init(arguments: StageArguments) throws(StageError) {
        var configuration = Pacer.Configuration()
        configuration.speedPartsPerMillion = try PaceStage.speed(arguments.text("speed"))
        configuration.delay = arguments.duration("delay") ?? .zero
        configuration.lead = arguments.duration("lead") ?? .zero
        configuration.burstLimit = arguments.duration("burst-limit") ?? configuration.burstLimit
        configuration.catchUpFactor = Int64(arguments.integer("catch-up") ?? 4)
        configuration.lateLimit = arguments.duration("late-limit") ?? configuration.lateLimit
        configuration.followsSource = arguments.text("follow") != "false"
        self.init(
            configuration, isOff: arguments.text("mode") == "off",
            findsOut: arguments.text("follow") == "auto", batch: arguments.duration("batch") ?? .zero,
            hold: arguments.integer("hold") ?? 512)
        isSecond = arguments.flag("second")
        isGentle = arguments.flag("gentle")
        let isPlain =
            configuration.speedPartsPerMillion == 1_000_000 && configuration.delay == .zero
            && configuration.lead == .zero
        if isPlain, follows {
            live = LiveSchedule(
                isSmooth: arguments.flag("smooth"),
                jitterLimit: arguments.duration("jitter") ?? LiveSchedule.usualJitterLimit)
        }
    }

    /// Parts per million of a number such as `2`, `0.5` or `1.25`.
    private static func speed(_ text: String) throws(StageError) -> Int64 {
        let isNumber = text.utf8.allSatisfy { ($0 >= 0x30 && $0 <= 0x39) || $0 == 0x2E }
        // A bare number of milliseconds is read to the nanosecond, which is the number in parts per million.
        guard isNumber, let duration = ParameterReader.duration(text), duration.count >= 1_000,
            duration.count <= 1_000_000_000
        else { throw .usage("pace: speed must be a number from 0.001 to 1000, not '\(text)'") }
        return duration.count
    }

    /// Tells the source that the stream is paced.
    public mutating func start(context: inout StageContext) throws(StageError) {
        if !isOff { context.position?.notePacer(speedPartsPerMillion: speedPartsPerMillion) }
    }

    /// Takes what it may hold and gives what is due.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if context.hasChangedArguments { takeArguments(from: &context) }
        if isSecond, held.isEmpty, !PaceStage.passSpaced(&input, into: &output) { return }
        if beginning == .none, held.isEmpty, !input.isEmpty {
            if !context.isStopping { try requireTime(of: input[0]) }
            let flags = input[0].info.flags
            delivery = live != nil && flags.contains(.hasSequence) ? flags.delivery : .stored
            if flags.delivery == .stored, input[0].info.isRemuxed, !isOff {
                fillEnd = context.now + PaceStage.fillTime
            }
        }
        if context.isStopping, !isLive { input.removeAll() }
        // What comes when all before it has departed was waited for: its source has a clock of its own.
        if findsOut, held.isEmpty, !input.isEmpty { follows = true }
        move(&input, into: &output, context: &context)
        // Where more waits than may be held, the source is ahead of the schedule.
        if findsOut, !context.isStopping, !input.isEmpty || context.pool.freeCount == 0 { follows = false }
    }

    @inline(never)
    private mutating func takeArguments(from context: inout StageContext) {
        guard let changed = context.takeChangedArguments() else { return }
        live?.isSmooth = changed.flag("smooth")
        isGentle = changed.flag("gentle")
    }

    /// Passes the spaced packets at the front of `input`; false when `output` is full before them.
    ///
    /// With this loop inside `process`, Swift's pass for the debug info of moved variables does not end.
    private static func passSpaced(_ input: inout PacketBatch, into output: inout PacketBatch) -> Bool {
        while !input.isEmpty, isSpaced(input[0].info) {
            if output.isFull { return false }
            if let packet = input.popFirst() { output.append(packet) }
        }
        return true
    }

    /// True for a packet that an earlier stage has spaced, and that smoothing cannot have moved since.
    private static func isSpaced(_ info: PacketInfo) -> Bool {
        info.flags.delivery != .realTime && !info.isRemuxed
    }

    /// True when what is held may have been received from a live source, and was not just read ahead.
    private var isLive: Bool { delivery == .pipe ? follows : delivery != .stored }

    private mutating func move(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) {
        while true {
            // By the half, so that the stages before work seldom and then for many packets; a live source's
            // come as they come.
            let notes = follows || delivery != .stored
            if follows || delivery == .realTime || held.count * 2 <= held.capacity {
                while !held.isFull, let packet = input.popFirst() {
                    if notes { noteArrival(packet, isBlocked: held.freeCount == 1, context: &context) }
                    held.append(packet)
                }
            }
            // What departs first has been asked already, and its time has not come.
            if let deadline, deadline > context.now, !notes, !context.isStopping { return }
            let count = held.count
            release(into: &output, context: &context)
            if held.count == count || input.isEmpty || beginning == .offered { return }
        }
    }

    /// Gives what is due.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        release(into: &output, context: &context)
    }

    /// Gives what is due; true when nothing is held.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        // Nothing more comes that could be followed.
        if findsOut, delivery == .stored { follows = false }
        findsOut = false
        release(into: &output, context: &context)
        return held.isEmpty
    }

    /// The departure of the first packet held; `nil` when there is none, or it waits for space.
    public var nextDeadline: Instant? { deadline }

    /// Refuses bytes that no stage has read a clock of: they would all go at once.
    private func requireTime(of first: borrowing Packet) throws(StageError) {
        if isOff || first.info.flags.contains(.hasMediaTime) || first.byteCount == 0 { return }
        throw .usage(
            "pace: the stream has no times to go by; put packetize before pace, or jitter if it comes as RTP")
    }

    private mutating func noteArrival(
        _ packet: borrowing Packet, isBlocked: Bool, context: inout StageContext
    ) {
        let info = packet.info
        guard info.flags.contains(.hasMediaTime) else { return }
        let isDry = context.pool.freeCount == 0
        let now = context.now - batch
        if delivery == .stored {
            return pacer.arrived(info.mediaTime, now: now, isBlocked: isBlocked || isDry)
        }
        live?.isGentle = isGentle && info.isRemuxed
        let isHeldBack = isBlocked || isDry || !follows
        if let correction = live?.arrived(info.mediaTime, by: delivery, now: now, isBlocked: isHeldBack) {
            if !isSecond { notices.note(correction, context: &context) }
        }
    }

    private mutating func release(into output: inout PacketBatch, context: inout StageContext) {
        deadline = nil
        // When the user asks to end, what was received goes at once, and what was read ahead never does.
        if context.isStopping, !isLive { held.removeAll() }
        if beginning == .none, let fillEnd, context.now < fillEnd, !held.isEmpty {
            deadline = fillEnd
            return
        }
        // The schedule's clock is slow by the batch, so the first packet of one leaves that much late, and what leaves
        // with it may be as much ahead of time.
        let clock = context.now - batch
        // A downstream stage may wait for its receivers before it takes anything. A file begins then; a live source does
        // not wait, and what it gave meanwhile is a backlog.
        if beginning == .offered, !output.isEmpty, !isOff {
            if delivery != .realTime, !follows {
                pacer.postpone(now: clock)
                live?.postpone(now: clock)
            }
            deadline = context.now + PaceStage.offerInterval
            return
        }
        if beginning == .offered { beginning = .taken }
        if !isBlocked || batchEnd < clock { batchEnd = clock }
        var departed: MediaTime?
        while !held.isEmpty, !output.isFull {
            if !isOff, !context.isStopping, held[0].info.flags.contains(.hasMediaTime) {
                let time = held[0].info.mediaTime
                let departure =
                    delivery == .stored
                    ? pacer.departure(of: time, now: clock) : live?.departure(of: time, by: delivery) ?? clock
                if departure > batchEnd {
                    deadline = departure + batch
                    break
                }
                departed = time
                if departure <= clock { batchEnd = context.now + batch }
                if delivery != .stored { live?.departed(time, by: delivery, now: clock) }
            }
            if let packet = held.popFirst() { output.append(packet) }
            if beginning == .none, !isOff {
                beginning = .offered
                deadline = context.now
                break
            }
        }
        if let departed { context.position?.noteDeparture(of: departed, isStarved: held.isEmpty) }
        isBlocked = output.isFull || beginning == .offered
        if pacer.restartCount != seenRestartCount {
            context.counters.add(.underruns, pacer.restartCount - seenRestartCount)
            seenRestartCount = pacer.restartCount
        }
        context.counters[.queued] = held.count
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(PaceStage.self, in: $0) }
