internal import FreshetCore
internal import FreshetMedia
internal import FreshetTrust
internal import FreshetWire

/// `sign`: signs each RTP packet, and encrypts it if a secret is given. Ends the stream with signed end packets.
///
/// It belongs before `pace`, where packets wait in runs: see ``PacketSigner``.
struct SignStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "sign", summary: "signs RTP packets, and encrypts them if it has a secret", takes: .rtp,
            gives: .rtp,
            parameters: [
                StageParameter("key-file", .text, default: nil, "the .key file that freshet keys wrote"),
                StageParameter("secret-file", .text, default: "", "encrypt with this .secret file"),
                StageParameter(
                    "stripes", .integer(1...15), default: "1",
                    "the relay tree's stripe count; a wrong one costs its viewers CPU time only"),
                StageParameter("quiet", .flag, default: "false", "do not print the signer's key"),
                ProtectionCheck.parameter,
            ], mayBlock: true,
            example:
                "demux input=media/clip.ts ! packetize payload=6 ! sign key-file=show.key ! pace ! "
                + "udp-send to=rtp://239.77.1.1:5004"
        )
        .declaring(.signingKeyFile, for: "key-file")
        .declaring(.streamSecretFile, for: "secret-file")
        .with(.encrypts)
    }

    /// A run takes a millisecond, which would disturb a pacer on the same thread.
    static func waiting(arguments: StageArguments) -> StageWaiting { .briefly }

    private let arguments: StageArguments
    private let fileRule: FileRule
    private var signer: PacketSigner?
    private var closer = StreamCloser()
    private var run = PacketBatch(capacity: PacketSigner.runLimit)
    private var highest: (stream: StreamIdentity, sequence: Int64)?

    init(arguments: StageArguments) throws(StageError) {
        fileRule = arguments.fileRule
        self.arguments = arguments
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        let pair = try KeyFiles.key(at: arguments.text("key-file"), rule: fileRule)
        signer = PacketSigner(
            pair, secret: try KeyFiles.secret(at: arguments.text("secret-file"), rule: fileRule),
            stride: arguments.integer("stripes") ?? 1)
        if arguments.flag("quiet") { return }
        context.report(
            .notice("receivers verify the stream with signer=\(SignerKey(pair, try Sodium()).text)"))
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        // A signed run waits here for space: signing only what fits would cut the runs short.
        while give(into: &output) {
            while !run.isFull, let packet = input.popFirstUnique(context: &context) {
                if try accepts(packet, context: &context) { run.append(packet) }
            }
            if run.isEmpty { return }
            let clock = closer.clock
            signer?.sign(&run, clock: clock)
        }
    }

    /// True when the whole run has gone.
    private mutating func give(into output: inout PacketBatch) -> Bool {
        while !output.isFull, let packet = run.popFirst() {
            closer.note(packet)
            output.append(packet)
        }
        return run.isEmpty
    }

    /// False for a packet that cannot be signed, which is counted.
    private mutating func accepts(_ packet: borrowing Packet, context: inout StageContext) throws(StageError)
        -> Bool
    {
        let info = packet.info
        guard info.flags.contains(.hasSequence), let header = RTPHeader(parsing: packet.bytes) else {
            throw .usage("sign needs RTP packets; put packetize before it")
        }
        guard SignatureExtension(parsing: packet.bytes) == nil else {
            throw .usage("sign: the stream is signed already; put decrypt before it to remove that signature")
        }
        if header.payloadByteCount == 0 {
            context.counters.add(.malformed)
        } else if packet.spareByteCount < PacketSigner.growthByteCount {
            context.counters.add(.oversized)
        } else if let highest, highest.stream == StreamIdentity(info),
            info.extendedSequence <= highest.sequence
        {
            // Receivers rely on numbers that rise with the clock, and encryption on numbers that are used once.
            context.counters.add(.late)
        } else {
            highest = (StreamIdentity(info), info.extendedSequence)
            return true
        }
        return false
    }

    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        guard give(into: &output) else { return false }
        if context.isRestarting { return true }
        switch signer {
        case .some(let signer): return closer.close(by: signer, into: &output, context: &context)
        case .none: return true
        }
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(SignStage.self, in: $0) }
