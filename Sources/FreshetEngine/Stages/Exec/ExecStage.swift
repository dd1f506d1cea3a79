public import FreshetCore
internal import FreshetNet

/// What the three exec stages share: the command, and the program once it runs.
struct ExecCommand {
    /// The stages' parameters.
    static let parameters = [
        StageParameter(
            "command", .text, default: nil, "the program and its arguments, quoted as in a shell"),
        StageParameter(
            "mode", .choice(["bytes", "packets"]), default: "bytes",
            "bytes: a byte stream; packets: each packet has a 4-byte big-endian length prefix"),
    ]

    private let command: String
    private let isFramed: Bool
    /// The program is not declared to read RTP, and no warning has said that it gets some.
    private var warnsOfRTP: Bool
    /// The program, while it runs.
    private(set) var program: ChildProgram?

    /// A command that can be split into words; runs nothing.
    init(_ arguments: StageArguments) throws(StageError) {
        command = arguments.text("command")
        isFramed = arguments.text("mode") == "packets"
        warnsOfRTP = arguments.has("takes") && arguments.text("takes") != "rtp"
        _ = try CommandLineWords.split(command)
    }

    /// Starts the program with pipes to its standard input, from its output, or both.
    mutating func start(input: Bool, output: Bool) throws(StageError) {
        let poller = if let program { program.poller } else { try SharedPoller() }
        program = try ChildProgram(command, input: input, output: output, isFramed: isFramed, poller: poller)
    }

    /// Writes to the program as far as its pipe allows.
    mutating func write(_ input: inout PacketBatch, context: inout StageContext) {
        if warnsOfRTP, !input.isEmpty, input[0].info.headerByteCount > 0 {
            warnsOfRTP = false
            context.report(.notice(ExecPorts.rtpWarning))
        }
        program?.write(&input, context: &context)
    }

    /// True when the program is gone; throws what it ended with, when that was an error.
    func hasEnded(context: inout StageContext) throws(StageError) -> Bool {
        try program?.hasEnded(context: &context) ?? true
    }

    /// Once the program reads no more: drops what it was to get, and ends the pipeline when the program has ended.
    /// Throws what it ended with, when that was an error.
    func endWithProgram(_ input: inout PacketBatch, context: inout StageContext) throws(StageError) {
        let isGone = try hasEnded(context: &context)
        guard let program, program.isInputBroken else { return }
        input.removeAll()
        if isGone { context.requestStop() }
    }

    /// Readable when a pipe is ready.
    var pollDescriptor: Int32 { program?.pollDescriptor ?? -1 }
    /// While the program is being waited for.
    var nextDeadline: Instant? { program?.nextDeadline }
}

/// Any program as a stage: packets go to its standard input, what it writes to its standard output comes
/// back.
///
/// Full pipes are back-pressure. A program that ends before its input does ends the pipeline, or its branch. With bytes,
/// the output is cut into packets of up to 1316 bytes, on 188-byte boundaries.
public struct ExecStage: Stage, ~Copyable {
    private var child: ExecCommand
    /// Set in a `--filter`.
    private var outputCheck: FilterOutputCheck?

    /// A stage that will run a command.
    public init(arguments: StageArguments) throws(StageError) { child = try ExecCommand(arguments) }

    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "exec", summary: "filters the stream through a program",
            takes: [.transportStream, .rtp, .bytes], gives: [.transportStream, .bytes],
            parameters: ExecCommand.parameters + [ExecPorts.takesParameter, ExecPorts.givesParameter],
            example: "demux input=media/clip.ts ! exec command='cat' ! record output=copy.ts"
        )
        .with(rules: StageRules(warnings: ExecPorts.warnings))
    }

    /// What the program is declared to write.
    public static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        ExecPorts.output(arguments)
    }

    /// Starts the program.
    public mutating func start(context: inout StageContext) throws(StageError) {
        try child.start(input: true, output: true)
        if context.isInFilter, let name = child.program?.name {
            outputCheck = FilterOutputCheck(program: name)
        }
    }

    /// Writes to the program and reads from it, as far as its pipes allow. A program that has ended well ends the
    /// pipeline.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        child.write(&input, context: &context)
        try read(into: &output, context: &context)
        let wasEnding = context.isStopRequested || context.isStopping
        try child.endWithProgram(&input, context: &context)
        if context.isStopRequested, !wasEnding, let name = child.program?.name {
            try outputCheck?.requireOutput()
            context.report(.notice("\(name) has exited before the end of its input, so the stream ends here"))
        }
    }

    /// Closes the program's input and reads the rest of its output.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        child.program?.closeInput(context.now)
        try read(into: &output, context: &context)
        guard try child.hasEnded(context: &context) else { return false }
        if context.counters[.bytesIn] > 0 { try outputCheck?.requireOutput() }
        return true
    }

    private mutating func read(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
    {
        let given = output.count
        try child.program?.read(into: &output, context: &context)
        try outputCheck?.check(&output, from: given, context: &context)
    }

    /// Readable when a pipe is ready.
    public var pollDescriptor: Int32 { child.pollDescriptor }
    /// While the program is being waited for.
    public var nextDeadline: Instant? { child.nextDeadline }
}

/// Any program as a source: what it writes to its standard output.
public struct ExecSourceStage: Stage, ~Copyable {
    private var child: ExecCommand

    /// A source that will run a command.
    public init(arguments: StageArguments) throws(StageError) { child = try ExecCommand(arguments) }

    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "exec-source", summary: "reads a program's standard output", takes: .none,
            gives: [.transportStream, .bytes],
            parameters: ExecCommand.parameters + [ExecPorts.givesParameter],
            example: "exec-source command='cat media/clip.ts' ! record output=copy.ts")
    }

    /// What the program is declared to write.
    public static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        ExecPorts.output(arguments)
    }

    /// Starts the program.
    public mutating func start(context: inout StageContext) throws(StageError) {
        try child.start(input: false, output: true)
    }

    /// Reads what the program has written.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try child.program?.read(into: &output, context: &context)
        if try child.hasEnded(context: &context) { context.finishSource() }
    }

    /// Looks again whether the program has ended.
    public mutating func advance(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {}

    /// Readable when the program has written.
    public var pollDescriptor: Int32 { child.pollDescriptor }
    /// While the program is being waited for.
    public var nextDeadline: Instant? { child.nextDeadline }
}

/// Any program as a sink: packets go to its standard input.
public struct ExecSinkStage: Stage, ~Copyable {
    private var child: ExecCommand
    /// Set if a program that has crashed is started again.
    private var restart: ProgramRestart?
    /// Set until then.
    private var restartTime: Instant?

    /// A sink that will run a command.
    public init(arguments: StageArguments) throws(StageError) {
        child = try ExecCommand(arguments)
        restart = arguments.flag("restart") ? ProgramRestart() : nil
    }

    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "exec-sink", summary: "writes to a program's standard input",
            takes: [.transportStream, .rtp, .bytes], gives: .none,
            parameters: ExecCommand.parameters + [
                ExecPorts.takesParameter,
                StageParameter(
                    "restart", .flag, default: "false", "start the program again when it has crashed"),
            ],
            example: "demux input=media/clip.ts ! exec-sink command='ffprobe -i -'"
        )
        .declaring(.localOutput)
        .with(rules: StageRules(outputName: .fixed("program"), warnings: ExecPorts.warnings))
    }

    /// Starts the program.
    public mutating func start(context: inout StageContext) throws(StageError) {
        try child.start(input: true, output: false)
    }

    /// Writes to the program as far as its pipe allows. A program that has ended well ends the pipeline.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if let restartTime {
            guard context.now >= restartTime else { return input.removeAll() }
            self.restartTime = nil
            try child.start(input: true, output: false)
        }
        child.write(&input, context: &context)
        if context.counters[.bytesIn] > 0, child.program?.isInputBroken == false {
            restart?.noteWork(at: context.now)
        }
        do {
            try child.endWithProgram(&input, context: &context)
        } catch {
            guard let status = child.program?.exitStatus, !ChildProcess.wasAskedToEnd(status),
                restart?.hasWorked == true, let delay = restart?.delay(random: &context.random)
            else { throw error }
            input.removeAll()
            restartTime = context.now + delay
            context.report(.notice("\(error.message); starting it again"))
        }
    }

    /// Looks again whether the program has ended.
    public mutating func advance(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {}

    /// Closes the program's input and waits for its end.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        if restartTime != nil { return true }
        child.program?.closeInput(context.now)
        return try child.hasEnded(context: &context)
    }

    /// Readable when the pipe has space.
    public var pollDescriptor: Int32 { child.pollDescriptor }
    /// While the program is being waited for.
    public var nextDeadline: Instant? { child.nextDeadline }
}

@section("freshet_stages") @used
private let filterRegistration: StageRegistration = { register(ExecStage.self, in: $0) }
@section("freshet_stages") @used
private let sourceRegistration: StageRegistration = { register(ExecSourceStage.self, in: $0) }
@section("freshet_stages") @used
private let sinkRegistration: StageRegistration = { register(ExecSinkStage.self, in: $0) }
