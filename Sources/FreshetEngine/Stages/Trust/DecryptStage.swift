internal import FreshetCore
internal import FreshetMedia
internal import FreshetStages
internal import FreshetTrust
internal import FreshetWire

/// `decrypt`: makes plain RTP of a signed stream. Decrypts the payload, removes the header extension and drops the end
/// packets. It checks no signature.
struct DecryptStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "decrypt",
            summary: "makes plain RTP of a signed stream: decrypts it and removes the signatures",
            takes: .rtp, gives: .rtp,
            parameters: [
                StageParameter(
                    "secret-file", .text, default: "",
                    "the .secret file that freshet keys wrote; leave it out if the stream is only signed"),
                ProtectionCheck.parameter,
            ], mayRunLate: true,
            example:
                "udp-receive url=rtp://0.0.0.0:5004 ! reorder ! decrypt secret-file=show.secret ! depacketize ! stdout"
        )
        .declaring(.streamSecretFile, for: "secret-file")
        .with([.decrypts, .needsSignatures])
    }

    /// So many packets in a row that cannot be read show a wrong secret. Fewer may be damage.
    private static let failureLimit = 16

    private let path: String
    private let fileRule: FileRule
    private var secret: StreamSecret?
    private var hasGiven = false
    /// Packets in a row that could not be read, and why the last could not.
    private var failure: (count: Int, error: StageError)?

    init(arguments: StageArguments) throws(StageError) {
        fileRule = arguments.fileRule
        path = arguments.text("secret-file")
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        secret = try KeyFiles.secret(at: path, rule: fileRule)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        // A shared packet is copied: the retransmission history must keep it as it came.
        while !output.isFull, var packet = input.popFirstUnique(context: &context) {
            let flags = SignatureExtension(parsing: packet.bytes)?.flags
            if flags?.contains(.isEnd) == true { continue }
            if let error = open(&packet, flags) {
                context.counters.add(flags == nil ? DetailCounter.unsigned : .forged)
                let count = (failure?.count ?? 0) + 1
                if count >= DecryptStage.failureLimit { throw error }
                failure = (count, error)
            } else {
                (hasGiven, failure) = (true, nil)
                output.append(packet)
            }
        }
    }

    /// Makes `packet`, whose extension has `flags`, a plain one; or says why that cannot be done.
    private func open(_ packet: inout Packet, _ flags: SignatureExtension.Flags?) -> StageError? {
        let isEncrypted = flags?.contains(.isEncrypted) == true
        if let secret {
            guard isEncrypted else {
                return .failure("the stream is not encrypted; leave out the secret \(path)")
            }
            guard secret.decrypt(&packet) else {
                return .failure(
                    "the secret \(path) does not decrypt this stream; use the source's .secret file")
            }
        } else if isEncrypted {
            return DepacketizeStage.missingSecret
        }
        guard flags != nil, var header = RTPHeader(parsing: packet.bytes) else { return nil }
        if isEncrypted { header.payloadType = RTPHeader.transportStreamPayloadType }
        packet.removeFirst(SignatureExtension.headerByteCount - RTPHeader.fixedByteCount)
        packet.modify { header.write(into: &$0) }
        packet.info.headerByteCount = UInt16(RTPHeader.fixedByteCount)
        return nil
    }

    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        if !hasGiven, let failure { throw failure.error }
        return true
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(DecryptStage.self, in: $0) }
