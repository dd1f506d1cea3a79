internal import FreshetCore

/// Reads the `parameters` of a pipeline file and of its parts.
///
/// Several parts may declare one option. The first declaration with `help` defines it, and each adds a rule. The
/// pipeline file's own declaration replaces single fields, and the rules if it has `needs` or `excludes`.
enum ParameterFileReader {
    private static let fields = [
        "kind", "default", "help", "min", "max", "choices", "positional", "query", "list", "allowEmpty",
        "split", "needs",
        "excludes", "neutral", "value", "group", "example", "bare",
    ]
    private static let kinds: [(name: String, kind: StageParameter.Kind)] = [
        ("text", .text), ("location", .text), ("integer", .integer(0...Int.max)), ("duration", .duration),
        ("seconds", .seconds), ("latency", .latency), ("bitrate", .bitRate), ("ratio", .ratio),
        ("flag", .flag), ("position", .seconds), ("age", .seconds),
    ]

    private static let ruleFields = ["needs", "excludes", "neutral"]

    /// Adds the parameters of `expansion` to `pipeline`, sorted by the headings in `groups`. Returns its inclusions.
    static func read(_ expansion: PartExpansion, groups: [String], into pipeline: inout PipelineDescription)
        throws(PipelineError) -> [IncludedPart]
    {
        var declared: [String: [PartExpansion.Declaration]] = [:]
        var names: [String] = []
        // An option stands where it is declared last, so a pipeline's own fields do not move it.
        for declaration in expansion.declarations.reversed() {
            if declared[declaration.name] == nil { names.append(declaration.name) }
            declared[declaration.name, default: []].insert(declaration, at: 0)
        }
        var definitions = names.reversed().compactMap { declared[$0].map(definition) }
        func rank(_ definition: PartExpansion.Declaration) -> Int {
            definition.value["group"]?.scalarText.flatMap(groups.firstIndex) ?? groups.count
        }
        if !groups.isEmpty { definitions.sort { rank($0) < rank($1) } }
        pipeline.parameters = try definitions.map(parameter)
        // A rule may name a parameter that is declared after it.
        let conditions = ConditionReader(parameters: pipeline.parameters)
        var parts = expansion.scopes.enumerated().map { IncludedPart(index: $0, scope: $1) }
        for (definition, parameter) in zip(definitions, pipeline.parameters) {
            var details = try details(definition.value, of: parameter)
            details.rules = try rules(declared[parameter.name] ?? [], of: parameter, conditions, &parts)
            pipeline.details[parameter.name] = details
            if details.isPositional { pipeline.positionalNames.append(parameter.name) }
            let scope = definition.inclusion.map { parts[$0].scope } ?? PartScope()
            if let query = try definition.value["query"]?.text("query"),
                case .parameter(let url) = scope[query]
            {
                pipeline.queryParameters.append((parameter.name, url))
            }
        }
        return parts
    }

    /// The one declaration that `declarations` of the same name make.
    private static func definition(_ declarations: [PartExpansion.Declaration]) -> PartExpansion.Declaration {
        let ofParts = declarations.filter { $0.inclusion != nil }
        guard var definition = ofParts.first(where: { $0.value["help"] != nil }) ?? ofParts.first else {
            return declarations[0]
        }
        guard declarations[0].inclusion == nil else { return definition }
        guard let own = declarations[0].value.members else { return declarations[0] }
        let kept = (definition.value.members ?? []).filter { declarations[0].value[$0.name] == nil }
        definition.value.content = .object(kept + own)
        return definition
    }

    /// The rules of `declarations`. An option of several parts is entered into each of them.
    private static func rules(
        _ declarations: [PartExpansion.Declaration], of parameter: StageParameter,
        _ conditions: ConditionReader, _ parts: inout [IncludedPart]
    ) throws(PipelineError) -> [ParameterRule] {
        let own = declarations.first { $0.inclusion == nil }
        let isReplaced = declarations.count == 1 || ruleFields.contains { own?.value[$0] != nil }
        var (rules, mainCount): ([ParameterRule], Int) = ([], 0)
        for declaration in isReplaced ? [declarations[0]] : declarations.filter({ $0.inclusion != nil }) {
            let (value, inclusion) = (declaration.value, declaration.inclusion)
            let reader = inclusion.map { conditions.scoped(parts[$0].scope) } ?? conditions
            let rule = ParameterRule(
                needs: try value["needs"].map(reader.condition),
                excludes: try value["excludes"].map(reader.condition),
                neutralValues: try value["neutral"].map { value throws(PipelineError) in
                    try reader.values(value, of: parameter)
                } ?? [], inclusion: inclusion)
            // A message names the option's main use first.
            rules.insert(rule, at: value["help"] == nil ? rules.count : mainCount)
            if value["help"] != nil { mainCount += 1 }
            guard let inclusion, !isReplaced else { continue }
            let text = own?.value["default"] == nil ? value["default"]?.scalarText : nil
            parts[inclusion].sharedOptions.append(
                .init(
                    name: parameter.name, rule: rule, defaultText: text == parameter.defaultText ? nil : text)
            )
        }
        return rules
    }

    private static func parameter(_ member: PartExpansion.Declaration) throws(PipelineError) -> StageParameter
    {
        guard let members = member.value.members else {
            throw .usage(
                "parameter \(member.name) must be an object { kind, default, help }, not \(member.value.kindName)",
                at: member.value.location)
        }
        var parameter = StageParameter(member.name, .text, default: nil, "")
        var (lower, upper) = (0, Int.max)
        for field in members {
            func text() throws(PipelineError) -> String {
                try field.value.texts(field.name).joined(separator: "|")
            }
            switch field.name {
            case "help": parameter.help = try text()
            case "default": parameter.defaultText = try text()
            case "kind":
                parameter.kind = try kind(try text(), at: field.value.location)
                parameter.isPosition = try text() == "position"
                if try text() == "age" { parameter.traits.insert(.retentionLimit) }
            case "min": lower = Int(try text()) ?? lower
            case "max": upper = Int(try text()) ?? upper
            case "choices": parameter.kind = .choice(try text().split(separator: "|").map { String($0) })
            case "list": parameter.isList = try field.value.flag("list")
            case _ where fields.contains(field.name): break
            default:
                let hint = Spelling.nearest(to: field.name, among: fields).map { "; did you mean \($0)?" }
                throw .usage(
                    "a parameter has no '\(field.name)'\(hint ?? "; it has " + fields.joined(separator: ", "))",
                    at: field.location)
            }
        }
        if case .integer = parameter.kind { parameter.kind = .integer(lower...max(lower, upper)) }
        return parameter
    }

    private static func kind(
        _ text: String, at location: SourceLocation
    ) throws(PipelineError) -> StageParameter.Kind {
        if let known = kinds.first(where: { $0.name == text }) { return known.kind }
        let names = kinds.map(\.name).joined(separator: ", ")
        throw .usage("'\(text)' is not a kind of parameter; there are \(names)", at: location)
    }

    private static func details(_ value: JSON5Value, of parameter: StageParameter) throws(PipelineError)
        -> ParameterDetails
    {
        var details = ParameterDetails()
        details.valueName = try value["value"]?.text("value")
        details.group = try value["group"]?.text("group")
        details.bareText = try value["bare"]?.text("bare")
        details.example = try value["example"]?.text("example")
        if case .boolean(true)? = value["positional"]?.content { details.isPositional = true }
        details.isLocation = value["kind"]?.scalarText == "location"
        // An empty token would count as left out, and open the stream to everybody.
        let isToken = ["token", "source-token", "token-file"].contains(parameter.name)
        details.allowsEmpty = try value["allowEmpty"]?.flag("allowEmpty") ?? !isToken
        details.hasBooleanDefault = value["default"]?.isBoolean == true
        details.isSplit = try value["split"]?.flag("split") ?? false
        return details
    }
}
