import FreshetEngine
import FreshetService

/// `freshet reload FILE`: reloads a running service, and reports the result.
enum ReloadCommand {
    /// The command.
    static var command: Command { Command("reload", syntax: { syntax }, needsWords: true, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "reload", summary: "Make a running service read its file again, and wait for the result",
            operands: [Option(required: "file", "the service file that freshet serve runs")],
            sections: [
                HelpSection(paragraphs: [
                    "After a reload, the service is what a fresh start with the file would be. If it refuses the file, "
                        + "nothing changes and the exit status is 1.",
                    "Run this on the service's host, as its user or as root.",
                ])
            ],
            examples: ["freshet reload /etc/freshet/service.json5"])
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        // For systemctl reload, the journal has these lines from the service.
        let isQuiet = Journal.isStandardError
        let client = ReloadClient(path: given.text("file") ?? "") { if !isQuiet { CheckCommand.warn([$0]) } }
        for line in try client.reload() where !isQuiet { Terminal.print(line) }
        return CommandLineTool.Status.done
    }
}
