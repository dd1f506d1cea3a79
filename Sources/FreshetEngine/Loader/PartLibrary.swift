internal import FreshetCore
internal import FreshetPipelines

/// What pipeline files can name: the built-in parts and option sets, each as `FILE/NAME`, and the conditions, as `@NAME`.
enum PartLibrary {
    private static let parts: [String: JSON5Value] = {
        var parts = definitions(in: EmbeddedPipelines.parts)
        for (command, text) in EmbeddedPipelines.all {
            let entries = parsed(text)["stages"]?.items ?? []
            for entry in entries + entries.compactMap({ $0["else"] }) {
                if let name = entry["part"]?.scalarText { parts["\(command)/\(name)"] = entry }
            }
        }
        return parts
    }()
    private static let deprecatedParts = parsed(EmbeddedPipelines.deprecatedParts)
    private static let optionSets = definitions(in: EmbeddedPipelines.options)
    private static let conditions = Dictionary(
        uniqueKeysWithValues: (parsed(EmbeddedPipelines.conditions).members ?? []).map { ($0.name, $0.value) }
    )

    /// The part called `name`, which stands at `location`, with the members of its option set.
    static func part(_ name: String, at location: SourceLocation?) throws(PipelineError) -> JSON5Value {
        guard let found = parts[name] ?? deprecatedParts[name] else {
            throw unknown("part", name, among: parts, at: location)
        }
        if let presentName = found.scalarText { return try part(presentName, at: location) }
        return try OptionSetMerge.merged(found)
    }

    /// The option set called `name`.
    static func optionSet(_ name: String, at location: SourceLocation) throws(PipelineError) -> JSON5Value {
        if let set = optionSets[name] { return set }
        throw unknown("option set", name, among: optionSets, at: location)
    }

    /// The condition called `name`.
    static func condition(_ name: String, at location: SourceLocation) throws(PipelineError) -> JSON5Value {
        if let condition = conditions[name] { return condition }
        throw unknown("condition", name, among: conditions, at: location)
    }

    private static func unknown(
        _ kind: String, _ name: String, among known: [String: JSON5Value], at location: SourceLocation?
    ) -> PipelineError {
        let names = known.keys.sorted()
        let hint =
            Spelling.nearest(to: name, among: names).map { "did you mean \($0)?" }
            ?? "there are " + names.joined(separator: ", ")
        return .usage("there is no \(kind) '\(name)'; \(hint)", at: location)
    }

    private static func definitions(in files: [(name: String, text: String)]) -> [String: JSON5Value] {
        var definitions: [String: JSON5Value] = [:]
        for (file, text) in files {
            for member in parsed(text).members ?? [] { definitions["\(file)/\(member.name)"] = member.value }
        }
        return definitions
    }

    /// Without a file name, errors name no position: one in the program's own file means nothing to the user.
    private static func parsed(_ text: String) -> JSON5Value {
        do { return try JSON5Parser.parse(text, file: "") } catch {
            preconditionFailure("a built-in pipeline file cannot be read: \(error)")
        }
    }
}
