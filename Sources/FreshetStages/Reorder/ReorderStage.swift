public import FreshetCore

/// Gives RTP packets in the order in which they were sent, waiting at most `latency` for a missing one.
///
/// A packet in order is handed on at once. After a gap packets wait until the gap is filled, or until one of them has
/// waited `latency` since it arrived; then the gap is given up. The very first packets wait for `latency` too, for those
/// that were sent before and arrive after them, unless 2048 in a row have come in order: at hundreds of Mbit/s that spares
/// megabytes. They wait longer while the receiving stage recovers the stream's beginning. Packets without a sequence number
/// pass as they are.
public struct ReorderStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "reorder", summary: "reorder buffer: outputs RTP packets in sequence order",
            takes: [.rtp, .transportStream],
            gives: [.rtp, .transportStream],
            parameters: [
                StageParameter(
                    "latency", .latency, default: "200ms",
                    "how long to wait for a missing packet; auto: set by the receiving stage"),
                StageParameter(
                    "start", .duration, default: "",
                    "how long a stream's first packet waits for earlier ones; by default the latency"),
                StageParameter(
                    "capacity", .integer(64...1_048_576), default: "",
                    "buffer size in packets; by default the latency at 100 Mbit/s, from 8192 to 65536"),
            ],
            mayRunLate: true,
            example:
                "multicast-receive group=239.77.1.1:5004 ! reorder latency=200 ! depacketize ! file path=show.ts"
        )
        .with(.reorders)
    }

    private var latency: Nanoseconds
    private var startWait: Nanoseconds?
    /// Until when the first packets wait for the retransmission of the stream's beginning.
    private var beginningDeadline: Instant?
    private var buffer: ReorderBuffer
    private var deadline: Instant?
    private var gapExpiry = GapExpiry()
    /// An overdue gap waits for the next turn.
    private var mustLookAgain = false
    private var capacityNotice = CapacityNotice()
    private let inPlace = InPlace()

    /// A stage that waits `latency` and holds up to `capacity` packets (rounded up to a power of two, 64 at
    /// least; `nil`: as many as come within `latency` at 100 Mbit/s, from 8192 to 65 536).
    public init(latency: Nanoseconds, capacity: Int? = nil) {
        self.latency = max(latency, .zero)
        let count = capacity ?? ReorderBuffer.capacity(for: latency)
        let size = count.roundedUpToPowerOfTwo(atLeast: 64)
        buffer = ReorderBuffer(capacity: size, keeping: .arrivals)
    }

    /// A stage with the parameters of the descriptor.
    public init(arguments: StageArguments) throws(StageError) {
        self.init(
            latency: arguments.latency("latency") ?? .milliseconds(200),
            capacity: ReorderBuffer.capacity(arguments))
        startWait = arguments.duration("start")
    }

    /// As many as the buffer takes.
    public static func heldCount(arguments: StageArguments) -> Int { ReorderBuffer.capacity(arguments) }

    /// Takes in what came and gives what is in order or has waited long enough.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        gapExpiry.begin(input, now: context.now)
        release(into: &output, isComplete: false, context: &context)
        while !input.isEmpty && !output.isFull {
            // Packets that were made here and not received have come now.
            if input[0].info.arrival == .zero && input[0].isUnique { input[0].info.arrival = context.now }
            let info = input[0].info
            if info.latencyMilliseconds != 0 { latency = .milliseconds(Int64(info.latencyMilliseconds)) }
            if buffer.isNext(info) || !info.flags.contains(.hasSequence) {
                guard let packet = input.popFirst() else { break }
                if info.flags.contains(.hasSequence) { buffer.pass(info, counters: &context.counters) }
                output.append(packet)
                continue
            }
            beginningDeadline = info.awaitsBeginning ? info.arrival + latency : nil
            let admission = buffer.admit(&input, counters: &context.counters)
            if admission == .full, let oldest = buffer.oldestArrival() {
                capacityNotice.note(buffer.capacity, due: oldest.arrival + latency, context: &context)
            }
            release(into: &output, isComplete: input.isEmpty, context: &context)
        }
        release(into: &output, isComplete: input.isEmpty, context: &context)
        settle(&context)
    }

    /// Gives up the gaps whose time is over.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        release(into: &output, context: &context)
        settle(&context)
    }

    /// Gives everything that is held, in order.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        buffer.forceAll(counters: &context.counters)
        release(into: &output, context: &context)
        settle(&context)
        return buffer.isEmpty
    }

    /// When the packet that waits longest has waited long enough.
    public var nextDeadline: Instant? { deadline }

    /// ``nextDeadline``, how many packets wait, and what the next ones in order would do. Changes nothing: a
    /// mutating call is made where the stage is, and for a property the compiler moves something as large, which
    /// counts when there are thousands.
    public mutating func standing() -> (
        nextDeadline: Instant?, heldCount: Int, prospect: ReorderBuffer.Prospect
    ) {
        (deadline, buffer.heldCount, buffer.prospect())
    }

    /// Does what ``process(_:into:context:)`` does with `count` packets in order, up to extended sequence
    /// number `last`, each of which the caller gives on itself; while ``standing()`` says that they
    /// pass. A simulator with many receivers tells each of a whole run of packets at once.
    public mutating func passRun(through last: Int64, count: Int, lastArrival: Instant) {
        buffer.passRun(through: last, count: count, lastArrival: lastArrival)
    }

    /// Gives what is ready, and gives gaps up once all of the input has been taken in.
    private mutating func release(
        into output: inout PacketBatch, isComplete: Bool = true, context: inout StageContext
    ) {
        if context.isStopping { buffer.forceAll(counters: &context.counters) }
        let limit = context.now - latency
        if let arrival = buffer.suspectArrival, arrival <= limit {
            _ = buffer.settleSuspect(counters: &context.counters)
        }
        buffer.forceOrderlyStart()
        let isComplete = isComplete && !awaitsBeginning(at: context.now)
        if isComplete, let start = startDeadline(), start.due <= context.now {
            buffer.force(through: start.position)
        }
        while !output.isFull {
            if let packet = buffer.popReady(counters: &context.counters) {
                output.append(packet)
                continue
            }
            guard isComplete, let oldest = buffer.oldestArrival(), oldest.arrival <= limit else { return }
            guard gapExpiry.allows(oldest.arrival + latency, now: context.now) else {
                mustLookAgain = true
                return
            }
            buffer.force(through: oldest.position)
        }
    }

    private func awaitsBeginning(at now: Instant) -> Bool {
        guard let beginningDeadline, now < beginningDeadline, let head = buffer.head else { return false }
        return !head.isReady && buffer.isFirst(head.position)
    }

    /// When the first packet of a stream has waited for `start`, if it is the next to go.
    private mutating func startDeadline() -> (position: Int64, due: Instant)? {
        guard let startWait, let head = buffer.head, !head.isReady, buffer.isFirst(head.position),
            let oldest = buffer.oldestArrival()
        else { return nil }
        return (head.position, oldest.arrival + startWait)
    }

    private mutating func settle(_ context: inout StageContext) {
        context.counters[.queued] = buffer.heldCount
        let oldest = earliest(buffer.oldestArrival()?.arrival, buffer.suspectArrival)
        deadline = earliest(oldest.map { $0 + latency }, startDeadline()?.due)
        if awaitsBeginning(at: context.now) { deadline = beginningDeadline }
        if mustLookAgain { deadline = deadline.map { max($0, context.now + Nanoseconds(1)) } }
        mustLookAgain = false
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(ReorderStage.self, in: $0) }
