internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay

/// A ``ReceivingStage`` of any type, so that one can take the place of another.
class Receiver {
    /// The stage's parameters.
    let arguments: StageArguments

    fileprivate init(arguments: StageArguments) { self.arguments = arguments }

    var driver: NodeDriver? { nil }
    var nextDeadline: Instant? { nil }
    var pollDescriptor: Int32 { -1 }
    var controlDescriptor: Int32 { -1 }
    func start(_ succession: Succession?, context: inout StageContext) throws(StageError) {}
    func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {}
    func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        true
    }

    /// True when the stream goes on and is to be given up.
    final var hasTripped: Bool {
        guard let driver else { return false }
        return driver.node.congestion.hasTripped && !driver.node.hasEnded
    }

    final var isInTree: Bool { arguments.descriptor.name == TreeReceiveStage.descriptor.name }

    /// A new member of the tree that `arguments` name.
    static func member(_ arguments: StageArguments) throws(StageError) -> Receiver {
        try ReceiverBox<TreeReceiveStage>(arguments)
    }

    /// The receiver of the `fallback` URL, with those of the other parameters that apply to it; `nil` without one.
    static func fallback(for arguments: StageArguments, gives: PortKinds) throws(StageError) -> Receiver? {
        let url = arguments.text("fallback")
        if url.isEmpty { return nil }
        guard let scheme = try URLParts(url).scheme, ["rtp", "rist", "freshet"].contains(scheme) else {
            throw .usage("the fallback '\(url)' must begin with rtp://, rist:// or freshet://")
        }
        guard arguments.text("congestion") != "off" else {
            throw .usage("a fallback is used on congestion, so it cannot be given with congestion off")
        }
        guard gives.contains(.rtp) else {
            throw .usage("a fallback needs a source with RTP sequence numbers, and an output for its packets")
        }
        // Otherwise whoever can congest the link would choose what is played.
        if URLParts.hasSigner(arguments.text("url")), !URLParts.hasSigner(url) {
            throw .usage("the source has signer=, so the fallback '\(url)' needs one too")
        }
        let descriptor = scheme == "freshet" ? TreeReceiveStage.descriptor : MulticastReceiveStage.descriptor
        // These describe the first stream.
        var own = ["url", "group", "protocol", "source", "fallback", "standby"]
        if (try? ControlURL(url))?.token.isEmpty == false { own.append("token-file") }
        var texts = arguments.givenTexts.filter {
            descriptor.parameter($0.name) != nil && !own.contains($0.name)
        }
        texts.append(("url", url))
        // A tree has no such parameter to carry over, and stray packets must not take the fallback's place.
        if scheme != "freshet", arguments.descriptor.parameter("probation") == nil {
            texts.append(("probation", "16"))
        }
        let next = try StageArguments(descriptor: descriptor, texts: texts)
        return scheme == "freshet" ? try member(next) : try ReceiverBox<MulticastReceiveStage>(next)
    }
}

/// The ``Receiver`` for one type of stage.
final class ReceiverBox<Body: ReceivingStage & ~Copyable>: Receiver {
    // Unchecked exclusivity: a stage belongs to one thread.
    @exclusivity(unchecked) private var body: Body

    init(_ arguments: StageArguments) throws(StageError) {
        body = try Body(arguments: arguments)
        super.init(arguments: arguments)
    }

    override var driver: NodeDriver? { body.driver }
    override var nextDeadline: Instant? { body.nextDeadline }
    override var pollDescriptor: Int32 { body.pollDescriptor }
    override var controlDescriptor: Int32 { body.controlDescriptor }

    override func start(_ succession: Succession?, context: inout StageContext) throws(StageError) {
        body.succession = succession
        try body.start(context: &context)
    }

    override func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try body.process(&input, into: &output, context: &context)
    }

    override func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        try body.finish(into: &output, context: &context)
    }
}
