internal import FreshetCore
internal import FreshetMedia
internal import FreshetTrust

/// `sign-end`: adds the signed end packets where they are missing.
///
/// On a signal, `pace` drops what it holds, and with it the end packets of `sign`. Receivers then ignore the BYE.
struct SignEndStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "sign-end",
            summary: "after pace: ends a signed stream properly when a signal cuts it short",
            takes: .rtp, gives: .rtp,
            parameters: [StageParameter("key-file", .text, default: nil, "the .key file of the sign stage")],
            example:
                "demux input=a.ts ! packetize ! sign key-file=a.key ! pace ! sign-end key-file=a.key ! "
                + "udp-send to=rtp://239.77.1.1:5004"
        )
        .declaring(.signingKeyFile, for: "key-file")
        .with(.needsSignatures)
    }

    private let path: String
    private let fileRule: FileRule
    private var pair: KeyPair?
    private var closer = StreamCloser()

    init(arguments: StageArguments) throws(StageError) {
        fileRule = arguments.fileRule
        path = arguments.text("key-file")
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        pair = try KeyFiles.key(at: path, rule: fileRule)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !output.isFull, let packet = input.popFirst() {
            closer.note(packet)
            output.append(packet)
        }
    }

    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        guard let pair, !context.isRestarting else { return true }
        return closer.close(by: PacketSigner(pair), into: &output, context: &context)
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(SignEndStage.self, in: $0) }
