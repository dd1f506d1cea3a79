internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay

/// A stage that receives with a ``NodeDriver``.
protocol ReceivingStage: Stage, ~Copyable {
    /// `nil` while it has none.
    var driver: NodeDriver? { get }
    /// Set before the start where the stage replaces another.
    var succession: Succession? { get set }
}

/// What a receiving stage takes over from one that has given its stream up.
struct Succession {
    var predecessor: StreamNode.Predecessor
    /// It is the same stream again, after a pause.
    var isTrial: Bool
}

/// The parameters that say what a receiver does about congestion.
enum CongestionParameters {
    static let all = [
        StageParameter(
            "congestion", .choice(["auto", "off"]), default: "auto",
            "auto: on a link slower than the stream, limit retransmission, then use fallback or pause a tree"),
        StageParameter(
            "fallback", .text, default: "",
            "rtp://, rist:// or freshet:// URL of a stream with a lower bit rate, for a link that is too slow"
        ),
    ]

    static func mode(_ arguments: StageArguments, _ succession: Succession?) -> CongestionMonitor.Mode {
        arguments.text("congestion") == "off" ? .off : succession?.isTrial == true ? .trial : .on
    }
}

/// Runs a receiving stage, and replaces it when its ``CongestionMonitor`` trips: by one for the fallback stream, or in a
/// tree by a new member after a pause. A direct path without a fallback goes on.
///
/// A loop registers a stage's descriptors once. The first receiver's media descriptor is given as it is; all others are
/// watched by one poller.
struct CircuitBreakerStage<First: ReceivingStage & ~Copyable>: Stage, ~Copyable {
    private enum Phase {
        case receiving
        /// The receiver hands its children over.
        case leaving
        case paused(until: Instant)
    }

    /// The first pause and the longest.
    private static var pauses: ClosedRange<Nanoseconds> { .seconds(10)...Nanoseconds.seconds(160) }
    /// A coordinator that has a stream has said so within this time.
    private static var trialLimit: Nanoseconds { .seconds(5) }

    private var current: Receiver?
    private var fallback: Receiver?
    /// The parameters of the present receiver.
    private var arguments: StageArguments
    private var phase = Phase.receiving
    private var poller: Poller?
    private var predecessor: StreamNode.Predecessor?
    private var pause = Self.pauses.lowerBound
    /// When the present receiver replaced another; `nil` for the first.
    private var replacedAt: Instant?
    /// Until when a member that came back from a pause waits to hear of the stream.
    private var trialDeadline: Instant?

    static var descriptor: StageDescriptor { First.descriptor }
    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        First.output(of: input, arguments: arguments)
    }
    static func waiting(arguments: StageArguments) -> StageWaiting { First.waiting(arguments: arguments) }
    static func keepsTime(arguments: StageArguments) -> Bool { First.keepsTime(arguments: arguments) }
    static func heldCount(arguments: StageArguments) -> Int { First.heldCount(arguments: arguments) }

    init(arguments: StageArguments) throws(StageError) {
        self.arguments = arguments
        current = try ReceiverBox<First>(arguments)
        fallback = try Receiver.fallback(for: arguments, gives: First.output(of: .none, arguments: arguments))
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        guard let current else { return }
        try current.start(nil, context: &context)
        do throws(SystemCallError) {
            let made = try Poller()
            try made.add(current.controlDescriptor, tag: 0)
            poller = consume made
        } catch { throw .failure(error.message) }
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if case .paused(let until) = phase {
            (context.isReadable, context.isControlReadable) = (false, false)
            guard until <= context.now else { return }
            try resume(context: &context)
        }
        guard let current else { return }
        takeReadiness(&context)
        if case .receiving = phase {
            try current.process(&input, into: &output, context: &context)
            if trialDeadline != nil { watchTrial(context: &context) }
            guard current.hasTripped, fallback != nil || current.isInTree else { return }
            announce(current, context: &context)
            phase = .leaving
        }
        guard try current.finish(into: &output, context: &context) else { return }
        predecessor = current.driver?.node.asPredecessor
        // The token file may be a pipe, which can be read only once.
        if let url = (current.driver?.sockets.channel as? CoordinatorChannel)?.url {
            let kept = arguments.givenTexts.filter { $0.name != "url" && $0.name != "token-file" }
            arguments = try StageArguments(
                descriptor: arguments.descriptor, texts: kept + [("url", url.description)])
        }
        self.current = nil
        guard let next = fallback.take() else {
            phase = .paused(until: context.now + min(pause, timeout ?? pause))
            return
        }
        pause = Self.pauses.lowerBound
        try replace(by: next, isTrial: false, context: &context)
    }

    /// A later receiver's media wakes the loop by the poller too.
    private func takeReadiness(_ context: inout StageContext) {
        if replacedAt != nil, context.isControlReadable { context.isReadable = true }
    }

    private var timeout: Nanoseconds? { arguments.duration("timeout").flatMap { $0 > .zero ? $0 : nil } }

    private mutating func announce(_ receiver: Receiver, context: inout StageContext) {
        // A member that was well for long begins with the shortest pause again.
        if let replacedAt, context.now - replacedAt > Self.pauses.upperBound {
            pause = Self.pauses.lowerBound
        }
        let cause = receiver.driver?.node.congestion.summary ?? ""
        let action =
            fallback != nil
            ? "changing to the fallback stream"
            : "pausing for \(pause.count / 1_000_000_000) s (--fallback names a stream with a lower bit rate)"
        context.report(.notice("too slow: \(cause); \(action)"))
    }

    /// Joins the tree again, as a leaf.
    private mutating func resume(context: inout StageContext) throws(StageError) {
        if let timeout, timeout <= pause {
            phase = .receiving
            context.report(.notice("nothing has come for \(timeout.count / 1_000_000) ms: this is the end"))
            return context.finishSource()
        }
        pause = min(pause * 2, Self.pauses.upperBound)
        try replace(by: try Receiver.member(arguments), isTrial: true, context: &context)
        // One of several coordinators may be taking the stream over.
        let hasSeveral = (try? ControlURL(arguments.text("url")))?.otherPlaces.isEmpty == false
        if !arguments.flag("stay") { trialDeadline = context.now + Self.trialLimit * (hasSeveral ? 4 : 1) }
    }

    /// A member that has left does not hear of the end of the stream, and must not wait for it.
    private mutating func watchTrial(context: inout StageContext) {
        if let epoch = current?.driver?.node.tree?.node.epoch, epoch != 0 { trialDeadline = nil }
        guard let due = trialDeadline, due <= context.now else { return }
        trialDeadline = nil
        context.report(.notice("the stream has ended during the pause, or its coordinator is gone"))
        context.finishSource()
    }

    private mutating func replace(by next: Receiver, isTrial: Bool, context: inout StageContext)
        throws(StageError)
    {
        try next.start(predecessor.map { Succession(predecessor: $0, isTrial: isTrial) }, context: &context)
        do throws(SystemCallError) {
            for number in [next.pollDescriptor, next.controlDescriptor] where number >= 0 {
                try poller?.add(number, tag: 0)
            }
        } catch { throw .failure(error.message) }
        (current, arguments, phase, replacedAt) = (next, next.arguments, .receiving, context.now)
        (context.isReadable, context.isControlReadable) = (true, true)
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        takeReadiness(&context)
        trialDeadline = nil
        return try current?.finish(into: &output, context: &context) ?? true
    }

    /// The present receiver's; `nil` in a pause.
    var driver: NodeDriver? { current?.driver }

    var nextDeadline: Instant? {
        if case .paused(let until) = phase { return until }
        return earliest(current?.nextDeadline, trialDeadline)
    }
    var pollDescriptor: Int32 { current?.pollDescriptor ?? -1 }
    var controlDescriptor: Int32 { poller.peek { $0.number } ?? -1 }
}
