import FreshetCore
import FreshetEngine
import Glibc

/// The commands in which the program describes itself: `help`, `manual`, `completions` and `version`.
enum HelpCommands {
    /// The page of `freshet --help`, as wide as the terminal at `descriptor`.
    static func overview(for descriptor: Int32, length: HelpLength = .full) -> String {
        let mainNames = ["send", "watch", "record", "relay", "serve", "doctor"]
        let commands = Command.all.filter { length == .full || mainNames.contains($0.name) }
        let ending =
            length == .full
            ? "Exit status: " + HelpSection.exitStatus : "'freshet --help' lists all commands."
        return HelpText(for: descriptor).page(
            CommandLineTool.description, usages: ["freshet COMMAND [arguments]"],
            [
                HelpSection(heading: "Commands", rows: commands.map { ($0.name, $0.syntax().summary) }),
                HelpSection(
                    heading: "Examples",
                    commands: [
                        "freshet send clip.mp4 --to rtp://239.77.1.1:5004",
                        "freshet watch rtp://239.77.1.1:5004 --play",
                    ]),
                HelpSection(paragraphs: [ending]),
            ])
    }

    /// `freshet help [COMMAND]`.
    static var help: Command {
        let syntax: @Sendable () -> CommandSyntax = {
            let command = Option(
                "command", .text, value: "COMMAND", "the command; without it, all are listed")
            return CommandSyntax(
                name: "help", summary: "Show a command's options and examples",
                operands: [command.with(\.suggestions, Command.all.map(\.name))],
                examples: ["freshet help send"])
        }
        return Command("help", syntax: syntax) { arguments throws(PipelineError) in
            guard let name = arguments.text("command") else { return show(overview(for: STDOUT_FILENO)) }
            return show(HelpText().page(try Command.named(name).syntax()))
        }
    }

    /// `freshet manual`.
    static var manual: Command {
        let syntax: @Sendable () -> CommandSyntax = {
            CommandSyntax(
                name: "manual", summary: "Print the man page", examples: ["freshet manual | man -l -"])
        }
        return Command("manual", syntax: syntax) { _ in show(ManualPage.text) }
    }

    /// `freshet completions SHELL`.
    static var completions: Command {
        let syntax: @Sendable () -> CommandSyntax = {
            let shells = StageParameter.Kind.choice(Completions.allCases.map(\.rawValue))
            return CommandSyntax(
                name: "completions", summary: "Print a shell's completion script",
                operands: [Option(StageParameter("shell", shells, default: nil, "bash, zsh or fish"))],
                examples: ["source <(freshet completions bash)", "freshet completions fish | source"])
        }
        return Command("completions", syntax: syntax) { arguments throws(PipelineError) in
            show(Completions(rawValue: try arguments.required("shell"))?.script ?? "")
        }
    }

    /// `freshet version`.
    static var version: Command {
        Command(
            "version",
            syntax: { CommandSyntax(name: "version", summary: "Print the version; also --version") }
        ) {
            _ in show("freshet \(CommandLineTool.version)")
        }
    }

    private static func show(_ text: String) -> Int32 {
        Terminal.printOwn(text)
        return CommandLineTool.Status.done
    }
}
