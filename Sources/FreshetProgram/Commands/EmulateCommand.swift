import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetStages
import Glibc

/// `freshet emulate FILE` and `freshet emulate --listen … --to …`: a bad network between real programs.
struct EmulateCommand {
    private let options: Arguments

    /// The command.
    static var command: Command {
        Command("emulate", syntax: { syntax }, needsWords: true) { arguments throws(PipelineError) in
            try EmulateCommand(options: arguments).run()
        }
    }

    private static var proxyOptions: [Option] {
        [
            Option("listen", .text, value: "ADDRESS:PORT", "where the proxy receives datagrams"),
            Option(
                "to", .text, value: "ADDRESS:PORT", "where it forwards them; replies go back to the sender"),
            Option(
                "ports", .integer(1...64), default: "2", "number of consecutive ports, as for RTP and RTCP"),
            Option(
                "interface", .text, value: "NAME",
                "network interface for datagrams to a multicast group (default: as the routes say)"),
            Option("both", .text, value: "LINK", "the link in both directions, such as 'loss=5% delay=25ms'"),
            Option(
                "forward", .text, value: "LINK", "further settings for the direction from --listen to --to"),
            Option("back", .text, value: "LINK", "further settings for the return direction"),
        ].grouped("UDP proxy")
    }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "emulate", summary: "Emulate loss, delay and jitter between real programs",
            forms: ["FILE [options]", "--listen ADDRESS:PORT --to ADDRESS:PORT [--both LINK] [options]"],
            operands: [
                Option("file", .text, "a JSON5 file of UDP proxies, and of switches between TAP devices")
            ],
            options: proxyOptions
                + [
                    Option(
                        "seed", .text, value: "N",
                        "the same seed gives the same faults (default: the file's, or 1)"),
                    Option("for", .seconds, "end after this long (default: at a signal)"),
                    Option(
                        "stats", .text, value: "FILE",
                        "write statistics as JSON at the end and on SIGUSR1 ('-': standard error; default: standard output)"
                    ).with(\.allowsEmpty, false),
                    RunOptions.overwrite, RunOptions.noOverwrite,
                ].grouped("General"),
            sections: [
                HelpSection(
                    heading: "Settings in a LINK",
                    rows: LinkModel.Configuration.parameters.map { ($0.name + "=", $0.helpWithDefault) })
            ],
            examples: [
                "freshet emulate --listen 127.0.0.1:7000 --to 127.0.0.1:5004 --both 'loss=5% delay=25ms'",
                "freshet emulate --listen 127.0.0.1:7000 --to 239.77.1.1:5004 --interface lo --forward 'loss=2% burst=5'",
                "freshet emulate network.json5 --seed 7 --stats stats.json",
            ])
    }

    private func plan() throws(PipelineError) -> EmulationPlan {
        var plan = EmulationPlan()
        let file = options.text("file")
        if let file { plan = try EmulationFile.read(try TextFile.read(file), file: file) }
        if let listen = options.text("listen"), let target = options.text("to") {
            let both = options.text("both").map { $0 + " " } ?? ""
            try plan.addProxy(
                listen: listen, target: target, portCount: options.integer("ports") ?? 2,
                interface: options.text("interface"), forward: both + (options.text("forward") ?? ""),
                back: both + (options.text("back") ?? ""))
        } else if file == nil {
            throw .usage("emulate needs a file, or both --listen and --to")
        } else if let option = EmulateCommand.proxyOptions.first(where: { options.text($0.name) != nil }) {
            throw .usage("emulate: --\(option.name) is for a proxy, which needs both --listen and --to")
        }
        plan.seed = try options.seed() ?? plan.seed
        return plan
    }

    private func run() throws(PipelineError) -> Int32 {
        let plan = try plan()
        let duration = options.duration("for")
        let signals = try EmulateCommand.signals()
        var statistics = try statistics()
        let emulator = try LinkEmulator(plan)
        Terminal.error("freshet: emulating; \(plan.ports.count) ports, \(plan.proxies.count) proxies")
        let end = duration.map { MonotonicClock.now + $0 }
        var failure: PipelineError?
        do {
            try emulator.run(signals: signals, until: end) {
                statistics.write(emulator.report(isFinal: false))
            }
        } catch { failure = error }
        statistics.write(emulator.report(isFinal: true))
        if let failure { throw failure }
        return CommandLineTool.Status.done
    }

    private static func signals() throws(PipelineError) -> SignalSource {
        do { return try SignalSource(takesReports: true) } catch {
            throw PipelineError(.failure, error.description)
        }
    }

    private func statistics() throws(PipelineError) -> StatisticsOutput {
        guard let path = options.text("stats") else { return StatisticsOutput(descriptor: STDOUT_FILENO) }
        return try StatisticsOutput(path: path, policy: try RunOptions.policy(by: options.flag))
    }
}
