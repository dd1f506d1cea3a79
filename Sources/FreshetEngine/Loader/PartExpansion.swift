internal import FreshetCore

/// What the names in a part stand for. A name without a binding is the pipeline's parameter of that name.
struct PartScope: Sendable {
    enum Binding: Sendable {
        /// A parameter of the pipeline.
        case parameter(String)
        /// A constant, which is empty for an option that is left out.
        case fixed(String)
    }

    var bindings: [String: Binding] = [:]

    subscript(name: String) -> Binding { bindings[name] ?? .parameter(name) }
}

/// Replaces each `include` among a pipeline file's stages by the stages of its part, and gathers the parts' options.
///
/// ```json5
/// { include: "stages/demux", with: { input: "$source", loop: true }, without: ["format"] }
/// { options: "output/sender", part: "outputs", stages: […] }   // a part that stands where it is used
/// ```
struct PartExpansion {
    /// An entry of `parameters`, in the pipeline file or in a part.
    struct Declaration {
        /// The name of the pipeline's parameter.
        var name: String
        var value: JSON5Value
        /// The index of the inclusion in ``scopes``; `nil` for the pipeline file itself.
        var inclusion: Int?
    }

    /// The member that stands in place of `include`, with the index of the inclusion.
    static let marker = "\0part"
    private static let inclusionLimit = 1000

    /// The pipeline's stages, without `include`.
    private(set) var stages: JSON5Value?
    private(set) var declarations: [Declaration] = []
    /// The scope of each inclusion.
    private(set) var scopes: [PartScope] = []
    /// For each inclusion, the names that are empty unless the pipeline has such a parameter.
    private var optionalNames: [[String]] = []

    /// Expands the pipeline file `root`.
    init(_ root: JSON5Value) throws(PipelineError) {
        try declare(root, in: PartScope(), inclusion: nil)
        if let value = root["stages"] { stages = try expanded(value, in: PartScope()) }
        let declared = Set(declarations.map(\.name))
        for (index, names) in optionalNames.enumerated() {
            for name in names {
                guard case .parameter(let target) = scopes[index][name], !declared.contains(target) else {
                    continue
                }
                scopes[index].bindings[name] = .fixed("")
            }
        }
    }

    private mutating func declare(_ owner: JSON5Value, in scope: PartScope, inclusion: Int?)
        throws(PipelineError)
    {
        guard let parameters = owner["parameters"] else { return }
        guard let members = parameters.members else {
            throw .usage("parameters must be an object, not \(parameters.kindName)", at: parameters.location)
        }
        for member in members {
            guard case .parameter(let name) = scope[member.name] else { continue }
            declarations.append(Declaration(name: name, value: member.value, inclusion: inclusion))
        }
    }

    private mutating func expanded(_ value: JSON5Value, in scope: PartScope) throws(PipelineError)
        -> JSON5Value
    {
        switch value.content {
        case .array(var items):
            for index in items.indices { items[index] = try expanded(items[index], in: scope) }
            return JSON5Value(content: .array(items), location: value.location)
        case .object(var members):
            // Beside `stage`, these words are the stage's parameters.
            let isStage = value["stage"] != nil
            if !isStage, value["include"] != nil || value["options"] != nil {
                return try included(by: value, in: scope)
            }
            for (index, member) in members.enumerated() {
                if ["branches", "else"].contains(member.name)
                    || !isStage && ["stages", "outputs"].contains(member.name)
                {
                    members[index].value = try expanded(member.value, in: scope)
                } else if member.name == "from", value["choose"] != nil, var choices = member.value.members {
                    for choice in choices.indices {
                        choices[choice].value = try expanded(choices[choice].value, in: scope)
                    }
                    members[index].value.content = .object(choices)
                }
            }
            return JSON5Value(content: .object(members), location: value.location)
        default: return value
        }
    }

    /// The part that `entry` names, or that it is.
    private static func part(of entry: JSON5Value) throws(PipelineError) -> JSON5Value {
        let name = entry["include"]
        let keyword = name == nil ? "options" : "include"
        let allowed = (name == nil ? ["part", "stages"] : []) + ["with", "without", "when", "else"]
        if let stray = entry.members?.first(where: { !(allowed + [keyword, "each"]).contains($0.name) }) {
            throw .usage(
                "only \(allowed.joined(separator: ", ")) and each stand beside \(keyword), not '\(stray.name)'",
                at: stray.location)
        }
        guard let name else { return try OptionSetMerge.merged(entry) }
        return try PartLibrary.part(try name.text("include"), at: name.location)
    }

    /// `entry` as `{ when, else, each, stages: { marker, stages } }`: only the stages are in the part's scope.
    private mutating func included(by entry: JSON5Value, in outer: PartScope) throws(PipelineError)
        -> JSON5Value
    {
        let part = try PartExpansion.part(of: entry)
        guard scopes.count < PartExpansion.inclusionLimit else {
            throw .usage(
                "the pipeline includes more than \(PartExpansion.inclusionLimit) parts, which is the limit")
        }
        let (scope, index) = (try PartExpansion.scope(of: entry, in: outer), scopes.count)
        scopes.append(scope)
        optionalNames.append(try part["optional"]?.texts("optional") ?? [])
        try declare(part, in: scope, inclusion: index)
        func member(_ name: String, _ content: JSON5Value.Content) -> JSON5Member {
            JSON5Member(
                name: name, location: entry.location,
                value: JSON5Value(content: content, location: entry.location))
        }
        var stages = member("stages", .array([]))
        if let own = part["stages"] { stages.value = try expanded(own, in: scope) }
        let body = member("stages", .object([member(PartExpansion.marker, .number("\(index)")), stages]))
        var kept = (entry.members ?? []).filter { ["when", "else", "each"].contains($0.name) }
        if let index = kept.firstIndex(where: { $0.name == "else" }) {
            kept[index].value = try expanded(kept[index].value, in: outer)
        }
        return JSON5Value(content: .object(kept + [body]), location: entry.location)
    }

    /// The scope of the part that `entry` includes. It keeps the bindings of `outer`.
    private static func scope(of entry: JSON5Value, in outer: PartScope) throws(PipelineError) -> PartScope {
        var scope = outer
        for item in entry["without"]?.items ?? [] {
            let name = try item.text("without")
            // The name of a part stands for all its options.
            let part = name.contains("/") ? try PartLibrary.part(name, at: item.location) : nil
            for name in part.map({ $0["parameters"]?.members?.map(\.name) ?? [] }) ?? [name] {
                scope.bindings[name] = .fixed("")
            }
        }
        guard let with = entry["with"] else { return scope }
        guard let members = with.members else {
            throw .usage("with must be an object, not \(with.kindName)", at: with.location)
        }
        for member in members {
            let text = try member.value.text(member.name)
            scope.bindings[member.name] = text.first == "$" ? outer[String(text.dropFirst())] : .fixed(text)
        }
        return scope
    }
}
