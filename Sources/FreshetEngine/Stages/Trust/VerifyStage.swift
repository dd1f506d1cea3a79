internal import FreshetCore
internal import FreshetOverlay
internal import FreshetTrust

/// `verify`: passes each authentic packet once, unchanged.
///
/// `signer=` in a receiving stage's URL does the same earlier, where it also protects source selection, repair and
/// forwarding.
struct VerifyStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "verify", summary: "drops RTP packets that are unsigned, altered or replayed", takes: .rtp,
            gives: .rtp,
            parameters: [
                StageParameter("signer", .text, default: nil, "the public key that freshet keys printed"),
                StageParameter(
                    "max-age", .seconds, default: "5min",
                    "drop packets that were signed longer ago; 0: no limit"),
            ], mayRunLate: true,
            example:
                "udp-receive url=rtp://0.0.0.0:5004 ! verify signer=11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo ! "
                + "reorder ! depacketize ! stdout"
        )
        .with(.needsSignatures)
    }

    private let authenticator: Authenticator

    init(arguments: StageArguments) throws(StageError) {
        let configuration = Authenticator.Configuration(
            try SignerKey(arguments.text("signer")), maximumAge: arguments.duration("max-age") ?? .zero)
        authenticator = Authenticator(configuration, latency: .zero)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !output.isFull, let packet = input.popFirst() {
            if passes(packet, context: &context) { output.append(packet) }
        }
    }

    private func passes(_ packet: borrowing Packet, context: inout StageContext) -> Bool {
        guard authenticator.admits(packet.bytes, from: nil, as: .source, context: &context) else {
            return false
        }
        let isNew = authenticator.note(packet.bytes, now: context.now)
        if !isNew { context.counters.add(.duplicates) }
        return isNew
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(VerifyStage.self, in: $0) }
