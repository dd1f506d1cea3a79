import FreshetCore
import FreshetEngine
import FreshetPipelines

/// A command whose pipeline is a part of channels, and whose options are therefore their settings.
enum BuiltInCommand: String, CaseIterable {
    case record, watch, relay, send

    private static let descriptions = Dictionary(
        uniqueKeysWithValues: allCases.map { command in
            let text = EmbeddedPipelines.text(of: command.rawValue) ?? ""
            guard let description = try? PipelineFile.read(text, name: command.rawValue, file: "") else {
                preconditionFailure("the pipeline of \(command) cannot be read")
            }
            return (command, description)
        })

    /// Options that a channel sets by itself, or has no use for.
    private static let withheld: Set = [
        "source", "input", "output", "out", "to", "play", "player", "clients", "cache-keep",
    ]

    /// The names of all options that a channel may have.
    static let settingNames = Set(allCases.flatMap { $0.description.parameters.map(\.name) })
        .subtracting(withheld).sorted()

    /// The command's pipeline.
    var description: PipelineDescription {
        BuiltInCommand.descriptions[self] ?? PipelineDescription(name: rawValue, stages: [])
    }

    /// The heading of the option `name` in the command's help; `nil` when it has no such option.
    func group(of name: String) -> String? { description.details[name].map { $0.group ?? "" } }

    /// True when the command has the option `name`.
    func has(_ name: String) -> Bool { group(of: name) != nil }
}
