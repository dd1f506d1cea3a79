import FreshetCore
import FreshetEngine

/// `freshet stages [NAME]`: lists the stages, or shows one.
enum StagesCommand {
    /// The command.
    static var command: Command { Command("stages", syntax: { syntax }, body: run) }

    private static var syntax: CommandSyntax {
        let name = Option("name", .text, value: "NAME", "the stage whose parameters and example are shown")
        return CommandSyntax(
            name: "stages", summary: "List the pipeline stages, or show one",
            operands: [name.with(\.suggestions, StageRegistry().kinds.map(\.descriptor.name))],
            examples: ["freshet stages pace"])
    }

    private static func run(_ arguments: Arguments) throws(PipelineError) -> Int32 {
        let registry = StageRegistry()
        guard let name = arguments.text("name") else {
            let rows = registry.kinds.map(\.descriptor).map {
                ($0.name, "\($0.summary) (\($0.takes) → \($0.gives))")
            }
            Terminal.print(HelpText().page("", [HelpSection(heading: "Stages (input → output)", rows: rows)]))
            return CommandLineTool.Status.done
        }
        guard let kind = registry[name] else {
            let hint = registry.nearest(to: name).map { "; did you mean \($0)?" } ?? "; see 'freshet stages'"
            throw .usage("there is no stage '\(name)'\(hint)")
        }
        Terminal.print(page(kind.descriptor))
        return CommandLineTool.Status.done
    }

    private static func page(_ descriptor: StageDescriptor) -> String {
        var sections = [
            HelpSection(rows: [("input", "\(descriptor.takes)"), ("output", "\(descriptor.gives)")])
        ]
        let rows = descriptor.parameters.map { parameter in
            let kind = parameter.kind == .text ? "" : " [\(ParameterReader.expectation(of: parameter))]"
            let value =
                parameter.kind == .flag && parameter.defaultText?.isEmpty == false
                ? parameter.defaultText : nil
            return (
                parameter.name, parameter.helpWithDefault + (value.map { " (default \($0))" } ?? "") + kind
            )
        }
        if !rows.isEmpty { sections.append(HelpSection(heading: "Parameters", rows: rows)) }
        // The example is one quoted word, which stays on one line to be copied.
        return HelpText().page("\(descriptor.name): \(descriptor.summary)", sections)
            + "\n\nExample:\n  " + example(of: descriptor)
    }

    /// The command line that runs a stage's example.
    static func example(of descriptor: StageDescriptor) -> String {
        let quote = descriptor.example.contains("'") ? "\"" : "'"
        return "freshet run \(quote)\(descriptor.example)\(quote)"
    }
}
