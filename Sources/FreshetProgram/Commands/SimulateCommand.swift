import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetSimulator
import Glibc

/// `freshet simulate SCENARIO [--seed N] [--nodes N] [--json]`: the protocol code on a simulated network.
struct SimulateCommand {
    private let target: String
    private let seed: UInt64
    private let nodeCount: Int?
    private let seconds: Nanoseconds?
    private let wantsJSON: Bool

    /// The command.
    static var command: Command {
        Command("simulate", syntax: { syntax }, needsWords: true) { arguments throws(PipelineError) in
            try SimulateCommand(arguments).run()
        }
    }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "simulate", summary: "Run the protocols on a simulated network, reproducibly",
            operands: [
                Option(required: "scenario", "a JSON5 file, or the name of a built-in scenario")
                    .with(\.suggestions, BuiltInScenarios.all.map(\.name))
            ],
            options: [
                Option("seed", .text, value: "N", default: "1", "the same seed gives the same run"),
                Option("nodes", .integer(1...1_000_000), "number of receivers, in place of the scenario's"),
                Option("duration", .seconds, "how long the source sends, in place of the scenario's time"),
                Option("json", .flag, "print the result as one JSON object"),
            ],
            sections: [
                HelpSection(
                    heading: "Built-in scenarios",
                    rows: BuiltInScenarios.all.map { ($0.name, summary(of: $0.text)) }),
                HelpSection(paragraphs: [
                    "If an invariant is violated, the exit status is 1. The message names the invariant, the virtual "
                        + "time, the host, and the command that reproduces it."
                ]),
            ],
            examples: [
                "freshet simulate unicast-loss --seed 7", "freshet simulate speed --nodes 1000 --json",
            ])
    }

    private static func summary(of text: String) -> String {
        (try? JSON5Parser.parse(text, file: ""))?["summary"]?.scalarText ?? ""
    }

    private init(_ arguments: Arguments) throws(PipelineError) {
        target = try arguments.required("scenario")
        seed = try arguments.seed() ?? 1
        nodeCount = arguments.integer("nodes")
        seconds = arguments.duration("duration")
        wantsJSON = arguments.flag("json")
    }

    private func text() throws(PipelineError) -> (name: String, text: String) {
        if let known = BuiltInScenarios.text(of: target) { return (target, known) }
        if TextFile.exists(target) { return (target, try TextFile.read(target)) }
        let names = BuiltInScenarios.all.map(\.name)
        let hint = Suggestions.nearest(to: target, among: names).map { "; did you mean \($0)?" } ?? ""
        throw .usage(
            "there is no scenario '\(target)', neither a file nor one of \(names.joined(separator: ", "))\(hint)"
        )
    }

    private func run() throws(PipelineError) -> Int32 {
        let (name, text) = try text()
        do {
            if let tree = try TreeScenario(text, name: name, file: name) { return run(tree) }
            if let spread = try SpreadScenario(text, name: name, file: name) { return run(spread) }
            if let pages = try BrowserScenario(text, name: name, file: name) { return run(pages) }
            if let sweep = try SweepScenario(text, name: name, file: name) { return run(sweep) }
            return run(try Scenario(text, name: name, file: name))
        } catch { throw .usage(error.message, at: error.location) }
    }

    private func run(_ plan: TreeScenario) -> Int32 {
        var scenario = plan
        if let nodeCount { scenario.nodeCount = nodeCount }
        if let seconds { scenario.duration = seconds }
        let began = SimulateCommand.nanoseconds
        let result = TreeResult(
            running: scenario, seed: seed, threadTime: { MonotonicClock.threadTime.count },
            heapByteCount: { Heap.byteCount })
        let took = max(1, SimulateCommand.nanoseconds - began)
        printReport(result.report, result.duration, took)
        return status(result.violation)
    }

    private func run(_ plan: SpreadScenario) -> Int32 {
        var scenario = plan
        if let nodeCount { scenario.nodeCount = nodeCount }
        if let seconds { scenario.duration = seconds }
        let result = SpreadResult(running: scenario, seed: seed)
        Terminal.print(wantsJSON ? result.json : result.table)
        return CommandLineTool.Status.done
    }

    private func run(_ plan: BrowserScenario) -> Int32 {
        Terminal.error(
            "freshet: simulate: browser scenarios are deprecated; their model does not limit the copies on an uplink"
        )
        var scenario = plan
        if let nodeCount { scenario.viewerCount = nodeCount }
        if let seconds { scenario.duration = seconds }
        let began = SimulateCommand.nanoseconds
        let result = BrowserResult(running: scenario, seed: seed) { MonotonicClock.threadTime.count }
        printReport(result.report, scenario.duration, max(1, SimulateCommand.nanoseconds - began))
        return status(result.violation)
    }

    private func run(_ plan: SweepScenario) -> Int32 {
        var scenario = plan
        if let nodeCount { scenario.viewerCount = nodeCount }
        if let seconds { scenario.duration = seconds }
        let began = SimulateCommand.nanoseconds
        let result = SweepResult(running: scenario, seed: seed)
        if !wantsJSON { Terminal.print(result.story.joined(separator: "\n")) }
        printReport(result.report, result.duration, max(1, SimulateCommand.nanoseconds - began))
        return status(result.violation)
    }

    private func run(_ plan: Scenario) -> Int32 {
        var scenario = plan
        if let nodeCount { scenario.setReceiverCount(nodeCount) }
        if let seconds { scenario.duration = seconds }
        let began = SimulateCommand.nanoseconds
        let result = Simulation.run(scenario, seed: seed)
        let took = max(1, SimulateCommand.nanoseconds - began)
        printReport(result.report, result.duration, took)
        return status(result.violation)
    }

    private func printReport(_ report: RunReport, _ duration: Nanoseconds, _ took: Int64) {
        if wantsJSON { return Terminal.print(report.json(realNanoseconds: took)) }
        Terminal.print(report.table)
        let speed = duration.count / max(1, took / 10)
        Terminal.print("  real time, ms                         \(took / 1_000_000)")
        Terminal.print("  times faster than real time           \(speed / 10).\(speed % 10)")
    }

    private func status(_ violation: Violation?) -> Int32 {
        guard let violation else { return CommandLineTool.Status.done }
        Terminal.error("freshet: \(violation)")
        Terminal.error("again: \(command)")
        return CommandLineTool.Status.failure
    }

    /// What does this run once more.
    private var command: String {
        var words = ["freshet simulate", target, "--seed \(seed)"]
        if let nodeCount { words.append("--nodes \(nodeCount)") }
        if let seconds { words.append("--duration \(seconds.count / 1_000_000)ms") }
        return words.joined(separator: " ")
    }

    private static var nanoseconds: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
