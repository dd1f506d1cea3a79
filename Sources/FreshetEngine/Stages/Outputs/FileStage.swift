public import FreshetCore
import FreshetMedia

/// `file`: writes the stream's bytes to a file as they come.
public struct FileStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "file", summary: "writes bytes to a file as they come", takes: [.bytes, .transportStream],
            gives: .none,
            parameters: [
                StageParameter("path", .text, default: nil, "the file"),
                StageParameter("append", .flag, default: "false", "add to a file that exists"),
            ] + OutputReservation.Policy.parameters,
            mayBlock: true, batchInterval: .milliseconds(50),
            example: "demux input=clip.ts ! file path=copy.ts"
        )
        .declaring(.localOutput)
        .declaring(.destination, for: "path")
    }

    private let reservation: OutputReservation
    private var sink: ByteSink?

    /// A stage with the given parameters; reserves the file and changes nothing on disk.
    public init(arguments: StageArguments) throws(StageError) {
        let policy = try OutputReservation.Policy(arguments)
        // A channel restarts by itself, and must not replace what it wrote before.
        let appends = arguments.flag("append") || arguments.host != nil && policy != .refuse
        reservation = try OutputReservation.forMedia(
            path: arguments.text("path"), policy: appends ? .append : policy, rule: arguments.fileRule)
    }

    /// Opens the file.
    public mutating func start(context: inout StageContext) throws(StageError) {
        sink = try ByteSink(reservation)
    }

    /// Writes what comes.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try sink?.take(&input, context: &context)
    }

    /// Hands what has waited to the system.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try sink?.flush(context: &context)
    }

    /// Gives, or completes, what is still held.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        try sink?.flush(context: &context)
        return true
    }

    /// When something is due without new input.
    public var nextDeadline: Instant? { sink?.nextDeadline }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(FileStage.self, in: $0) }
