internal import FreshetCore

/// Reads the `parameters` of a pipeline file.
enum ParameterFileReader {
    private static let fields = [
        "kind", "default", "help", "min", "max", "choices", "positional", "query", "list", "allowEmpty",
        "needs",
        "excludes", "neutral", "value", "group", "example", "bare",
    ]
    private static let kinds: [(name: String, kind: StageParameter.Kind)] = [
        ("text", .text), ("location", .text), ("integer", .integer(0...Int.max)), ("duration", .duration),
        ("seconds", .seconds), ("latency", .latency), ("bitrate", .bitRate), ("ratio", .ratio),
        ("flag", .flag),
    ]

    /// Adds the parameters in `value` to `pipeline`.
    static func read(_ value: JSON5Value, into pipeline: inout PipelineDescription) throws(PipelineError) {
        guard let members = value.members else {
            throw .usage("parameters must be an object, not \(value.kindName)", at: value.location)
        }
        for member in members { pipeline.parameters.append(try parameter(member)) }
        // A rule may name a parameter that is declared after it.
        let conditions = ConditionReader(parameters: pipeline.parameters)
        for (member, parameter) in zip(members, pipeline.parameters) {
            let details = try details(member.value, of: parameter, conditions)
            pipeline.details[member.name] = details
            if details.isPositional { pipeline.positionalNames.append(member.name) }
            if let url = try member.value["query"]?.text("query") {
                pipeline.queryParameters.append((member.name, url))
            }
        }
    }

    private static func parameter(_ member: JSON5Member) throws(PipelineError) -> StageParameter {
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
            case "kind": parameter.kind = try kind(try text(), at: field.value.location)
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

    private static func details(
        _ value: JSON5Value, of parameter: StageParameter, _ conditions: ConditionReader
    ) throws(PipelineError) -> ParameterDetails {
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
        details.needs = try value["needs"].map(conditions.condition)
        details.excludes = try value["excludes"].map(conditions.condition)
        if let neutral = value["neutral"] {
            details.neutralValues = try conditions.values(neutral, of: parameter)
        }
        return details
    }
}
