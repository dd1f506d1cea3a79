import FreshetCore

/// `smooth`: gives a stream to a ``Smoother`` from the datagram on that the ``SmoothingRule`` chooses. Until then its
/// packets pass untouched.
struct SmoothStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "smooth",
            summary: "between packetize and pace: spreads large video frames, so that no bursts are sent",
            takes: .rtp, gives: .rtp,
            parameters: [
                StageParameter(
                    "window", .duration, default: "",
                    "how early a file's video or how late a live source's may be sent, up to 1s; left out: 700ms, or "
                        + "100ms for a live source, and an MPEG-TS input passes bit for bit"),
                StageParameter(
                    "tree", .flag, default: "false",
                    "the stream goes to a relay tree: a live source has 700ms, also if it is MPEG-TS with bursts"
                ),
                StageParameter(
                    "delay", .duration, default: "",
                    "a fixed delay of a live source's clock, within the window; left out: what its bursts need"
                ),
                StageParameter(
                    "bypass", .flag, default: "false", "no output needs smoothing, so do not begin with it"),
            ],
            example:
                "demux input=media/clip.mp4 ! packetize ! smooth ! pace ! udp-send to=rtp://239.77.1.1:5004"
        )
        .declaring(.followsOutputs, for: "tree", "bypass")
    }

    /// So much of a live transport stream is held at its start, to tell a keyframe from a high rate.
    private static let probation = Nanoseconds.milliseconds(150)
    private static let probationCount = 1024

    private var rule: SmoothingRule
    private var smoother: Smoother?
    private var held = PacketBatch(capacity: SmoothStage.probationCount)
    private var probationEnd: Instant?
    private var publishedSSRC: UInt32?
    private var hasBegun = false

    static func heldCount(arguments: StageArguments) -> Int { arguments.flag("tree") ? probationCount : 0 }

    init(arguments: StageArguments) throws(StageError) {
        let window = arguments.duration("window")
        guard window ?? .zero <= .seconds(1) else {
            throw .usage("smoothing must be 1s or less, since decoders buffer no more than that")
        }
        if let window, window > .zero, window < .milliseconds(10) {
            throw .usage("smoothing must be 0, or 10ms or more; a number without a unit is in milliseconds")
        }
        rule = SmoothingRule(window: window, delay: arguments.duration("delay"))
        setOutputs(arguments)
    }

    private mutating func setOutputs(_ arguments: StageArguments) {
        rule.isForTree = arguments.flag("tree")
        rule.isBypassed = arguments.flag("bypass")
    }

    var nextDeadline: Instant? { earliest(probationEnd, smoother.peek { $0.nextDeadline } ?? nil) }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if let changed = context.takeChangedArguments() { setOutputs(changed) }
        if !hasBegun { holdStart(&input, now: context.now) }
        guard hasBegun else { return }
        if !held.isEmpty { rule.move(&held, through: &smoother, into: &output, context: &context) }
        if held.isEmpty { rule.move(&input, through: &smoother, into: &output, context: &context) }
        if context.now < context.shared.sourceClockDemand, !output.isEmpty {
            publishDelay(of: output[0].info.ssrc, in: context.shared)
        }
    }

    private mutating func publishDelay(of ssrc: UInt32, in shared: SharedStageState) {
        if let former = exchange(&publishedSSRC, with: ssrc), former != ssrc {
            shared.smoothingDelays[former] = nil
        }
        shared.smoothingDelays[ssrc] = smoother.peek { $0.delay }
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        if !hasBegun { endProbation() }
        rule.move(&held, through: &smoother, into: &output, context: &context)
        return smoother?.process(&held, into: &output, isFinal: true, context: &context) ?? held.isEmpty
    }

    private mutating func holdStart(_ input: inout PacketBatch, now: Instant) {
        if let probationEnd, probationEnd <= now { return endProbation() }
        while !input.isEmpty {
            let info = input[0].info
            let duration = held.isEmpty ? .zero : info.mediaTime.since(held[0].info.mediaTime)
            guard rule.awaitsBurst(info), duration < SmoothStage.probation, !held.isFull,
                let packet = input.popFirst()
            else { return endProbation() }
            probationEnd = probationEnd ?? now + SmoothStage.probation * 2
            held.append(packet)
        }
    }

    private mutating func endProbation() {
        hasBegun = true
        probationEnd = nil
        rule.detector.begin(with: held)
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(SmoothStage.self, in: $0) }
