import FreshetEngine
import FreshetPipelines

/// A command of the program.
struct Command: Sendable {
    /// Its name.
    let name: String
    /// Its syntax and help. Made on demand: some are read from files built into the program.
    let syntax: @Sendable () -> CommandSyntax
    /// Runs it with the words after its name, and returns the exit status.
    let run: @Sendable ([String]) throws(PipelineError) -> Int32

    /// Every command, in the order of the help.
    static var all: [Command] {
        EmbeddedPipelines.all.map { PipelineCommand.builtIn($0.name, text: $0.text) } + [
            ServeCommand.command, ReloadCommand.command, ListCommand.command, ChatCommand.command,
            DoctorCommand.command,
            CoordinateCommand.command, TopCommand.command, KeysCommand.command, TokenCommand.command,
            RunCommand.command, CheckCommand.command,
            StagesCommand.command, EmulateCommand.command, SimulateCommand.command, HelpCommands.help,
            HelpCommands.manual, HelpCommands.completions, HelpCommands.version,
        ]
    }

    /// The command called `name`.
    static func named(_ name: String) throws(PipelineError) -> Command {
        guard let command = all.first(where: { $0.name == name }) else {
            throw Suggestions.unknownCommand(name)
        }
        return command
    }
}

extension Command {
    /// A command whose words are read by its syntax. With `needsWords`, giving none prints its help as wrong usage.
    init(
        _ name: String, syntax: @escaping @Sendable () -> CommandSyntax, needsWords: Bool = false,
        body: @escaping @Sendable (Arguments) throws(PipelineError) -> Int32
    ) {
        self.init(name: name, syntax: syntax) { words throws(PipelineError) in
            let arguments = try Arguments(words, syntax())
            guard arguments.help != nil || words.isEmpty && needsWords else { return try body(arguments) }
            Terminal.print(HelpText().page(arguments.syntax, length: arguments.help ?? .full))
            return words.isEmpty ? CommandLineTool.Status.usage : CommandLineTool.Status.done
        }
    }
}
