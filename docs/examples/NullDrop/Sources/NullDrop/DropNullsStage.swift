import FreshetCore

/// Drops the null packets that pad a transport stream to a constant rate.
struct DropNullsStage: Stage {
    static let descriptor = StageDescriptor(
        name: "drop-nulls", summary: "drops null packets", takes: .transportStream, gives: .transportStream,
        parameters: [
            StageParameter("enabled", .flag, default: "true", "false keeps them").declaring(.changeable)
        ],
        example: "demux input=in.ts ! drop-nulls ! record output=out.ts")

    private var isEnabled: Bool

    init(arguments: StageArguments) { isEnabled = arguments.flag("enabled") }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) {
        if let changed = context.takeChangedArguments() {
            isEnabled = changed.flag("enabled")
            context.report(.notice(isEnabled ? "null packets are dropped" : "null packets are kept"))
        }
        while !output.isFull, var packet = context.takeWritable(from: &input) {
            if isEnabled { packet.filterTSPackets { $0.pid != TSPacketView.nullPID } }
            if packet.byteCount > 0 { output.append(packet) }
        }
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(DropNullsStage.self, in: $0) }
