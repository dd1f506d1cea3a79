internal import FreshetCore
internal import FreshetMedia

/// `limit`: ends a live transport stream after a duration, as `demux` does with its own input.
struct LimitStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "limit", summary: "ends MPEG-TS after a duration, between two frames",
            takes: .transportStream, gives: .transportStream,
            parameters: [
                StageParameter(
                    "duration", .seconds, default: nil,
                    "how much of the stream passes; while its source is silent, the clock counts"),
                StageParameter(
                    "timeout", .seconds, default: "0",
                    "the clock also counts once the first packet has been awaited this long; 0: never"),
            ],
            example: "udp-receive url=udp://127.0.0.1:5004 ! limit duration=10 ! stdout")
    }

    /// A source is silent after so long without a packet.
    private static let silenceTimeout = Nanoseconds.seconds(1)

    private let duration: Nanoseconds
    private let startTimeout: Nanoseconds
    private var limit: TransportStreamLimit
    /// When the duration is over by the clock.
    private var endDeadline: Instant?
    private var silenceDeadline = Instant.zero
    private(set) var nextDeadline: Instant?

    init(arguments: StageArguments) throws(StageError) {
        duration = arguments.duration("duration") ?? .zero
        startTimeout = arguments.duration("timeout") ?? .zero
        limit = TransportStreamLimit(microseconds: duration.count / 1000)
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        guard duration > .zero else { throw .usage("limit: duration must be more than 0") }
        if startTimeout > .zero { endDeadline = context.now + startTimeout + duration }
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if !input.isEmpty { noteArrival(at: context.now) }
        nextDeadline = endDeadline.map { max($0, silenceDeadline) }
        while !context.isInputComplete, !output.isFull, var packet = context.takeWritable(from: &input) {
            limit.trim(&packet)
            if packet.byteCount > 0 { output.append(packet) }
            context.isInputComplete = limit.isReached
        }
        if let nextDeadline, nextDeadline <= context.now { context.isInputComplete = true }
        guard context.isInputComplete else { return }
        input.removeAll()
        nextDeadline = nil
    }

    private mutating func noteArrival(at now: Instant) {
        let end = min(endDeadline ?? .distantFuture, now + duration)
        if now >= silenceDeadline { limit.shorten(to: max(1, (end - now).count / 1000)) }
        endDeadline = end
        silenceDeadline = now + LimitStage.silenceTimeout
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(LimitStage.self, in: $0) }
