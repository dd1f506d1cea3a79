internal import FreshetCore
internal import FreshetPipelines

/// The parts in `Pipelines/parts`, each named `FILE/PART`.
enum PartLibrary {
    private static let parts: [String: JSON5Value] = {
        var parts: [String: JSON5Value] = [:]
        for (file, text) in EmbeddedPipelines.parts {
            // Without a file name, errors name no place: one in the program's own file means nothing to the user.
            guard let members = try? JSON5Parser.parse(text, file: "").members else {
                preconditionFailure("the parts in \(file).json5 cannot be read")
            }
            for member in members { parts["\(file)/\(member.name)"] = member.value }
        }
        return parts
    }()

    /// The part called `name`, which stands at `location`.
    static func part(_ name: String, at location: SourceLocation?) throws(PipelineError) -> JSON5Value {
        if let part = parts[name] { return part }
        let names = parts.keys.sorted()
        let hint =
            Spelling.nearest(to: name, among: names).map { "did you mean \($0)?" }
            ?? "there are " + names.joined(separator: ", ")
        throw .usage("there is no part '\(name)'; \(hint)", at: location)
    }
}
