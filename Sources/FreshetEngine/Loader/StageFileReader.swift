internal import FreshetCore

/// Reads the `stages` of a pipeline file. An entry is text, an array of entries, or one of these objects, each of
/// which may have `when: CONDITION`, and with that `else: ENTRY`:
///
/// ```json5
/// { stage: "tree-send", name: "$name", atEnd: { pass: false } }
/// { stage: "tee", branches: [ENTRY, …] }
/// { stages: ENTRY, each: "list" }
/// { outputs: [ENTRY, …], queue: 4096 }         // behind a tee only if several are used
/// { filter: "$name" }                          // the value is stages, which take and give MPEG-TS
/// { refuse: "why" }
/// { include: "file/part" }                     // replaced before: see PartExpansion
/// { choose: "$name", from: { PATTERN: ENTRY, … } }
/// ```
struct StageFileReader {
    let conditions: ConditionReader
    let parts: [IncludedPart]

    /// The stages of one entry.
    func stages(_ value: JSON5Value) throws(PipelineError) -> [StageNode] {
        switch value.content {
        case .string(let text):
            var afterQuote = value.location
            afterQuote.column += 1
            return try PipelineText.stages(text, at: afterQuote)
        case .object(let members):
            return [try conditional(members, at: value.location)]
        case .array(let items):
            return Array(try items.map(stages).joined())
        default:
            throw .usage("a stage is an object or text, not \(value.kindName)", at: value.location)
        }
    }

    private func conditional(
        _ members: [JSON5Member], at location: SourceLocation
    ) throws(PipelineError) -> StageNode {
        // A stage may have a parameter called `when`, so beside `stage` a condition is an object or a named one.
        let isStage = members.contains { $0.name == "stage" }
        let when = members.first {
            $0.name == "when" && (!isStage || $0.value.members != nil || $0.value.scalarText?.first == "@")
        }
        let otherwise = members.first { $0.name == "else" && (!isStage || when != nil) }
        if let otherwise, when == nil { throw .usage("else needs a when beside it", at: otherwise.location) }
        let rest = members.filter { $0.name != when?.name && $0.name != otherwise?.name }
        var group = StageGroup(stages: [])
        if let marker = rest.first, marker.name == PartExpansion.marker, rest.count == 2,
            let index = marker.value.scalarText.flatMap({ Int($0) }), parts.indices.contains(index)
        {
            let reader = StageFileReader(conditions: conditions.scoped(parts[index].scope), parts: parts)
            group = StageGroup(stages: try reader.stages(rest[1].value), part: parts[index])
        } else if !isStage, let body = rest.first(where: { $0.name == "stages" }) {
            group.stages = try stages(body.value)
            for member in rest where member.name != "stages" {
                guard member.name == "each" else {
                    throw .usage(
                        "only when, else and each stand beside stages, not '\(member.name)'",
                        at: member.location)
                }
                group.each = try conditions.parameter(try member.value.text("each"), at: member.location).name
            }
        } else {
            let node = try node(rest, at: location)
            if when == nil { return node }
            group.stages = [node]
        }
        if let otherwise { group.otherwise = try stages(otherwise.value) }
        if let when { group.condition = try conditions.condition(when.value) }
        var node = StageNode(name: "when", location: location)
        node.group = group
        return node
    }

    private func node(_ members: [JSON5Member], at location: SourceLocation) throws(PipelineError)
        -> StageNode
    {
        if let choose = members.first(where: { $0.name == "choose" }) {
            return try choice(members, choose, at: location)
        }
        if let refuse = members.first, refuse.name == "refuse", members.count == 1 {
            var node = StageNode(name: "refuse", location: location)
            node.refusal = try refuse.value.text("refuse")
            return node
        }
        if let filter = members.first, filter.name == "filter", members.count == 1 {
            var node = StageNode(name: "filter", location: location)
            node.filterText = try filter.value.text("filter")
            return node
        }
        var node = StageNode(name: "tee", location: location)
        if let named = members.first(where: { $0.name == "stage" }) {
            node = StageNode(name: try named.value.text("stage"), location: named.value.location)
        } else if members.contains(where: { $0.name == "outputs" }) {
            node.isOutputs = true
        } else {
            throw .usage("this has no 'stage', 'stages' or 'outputs'", at: location)
        }
        for member in members where member.name != "stage" {
            if member.name == (node.isOutputs ? "outputs" : "branches") {
                node.branches = try branches(member)
            } else if member.name == "atEnd", let arguments = member.value.members {
                node.argumentsAtEnd = try arguments.map(argument)
            } else {
                node.arguments.append(try argument(member))
            }
        }
        return node
    }

    /// An array is a list; a parameter that takes no list gets it joined by commas.
    private func argument(_ member: JSON5Member) throws(PipelineError) -> StageArgumentText {
        let items = try member.value.texts(member.name).filter { !$0.isEmpty }
        return StageArgumentText(
            name: member.name, text: items.joined(separator: ","), location: member.location,
            items: items.count > 1 ? items : nil, isBoolean: member.value.items.contains(where: \.isBoolean))
    }

    private func branches(_ member: JSON5Member) throws(PipelineError) -> [[StageNode]] {
        guard case .array(let items) = member.value.content else {
            throw .usage(
                "\(member.name) must be an array of lines, not \(member.value.kindName)",
                at: member.value.location)
        }
        return try items.map(stages)
    }

    private func choice(
        _ members: [JSON5Member], _ choose: JSON5Member, at location: SourceLocation
    ) throws(PipelineError) -> StageNode {
        guard let alternatives = members.first(where: { $0.name == "from" })?.value.members,
            members.count == 2
        else { throw .usage("a choice is { choose: \"$name\", from: { pattern: stages, … } }", at: location) }
        var node = StageNode(name: "choose", location: location)
        var choice = StageChoice(subject: try choose.value.text("choose"), alternatives: [])
        for alternative in alternatives {
            choice.alternatives.append(
                .init(pattern: alternative.name, stages: try stages(alternative.value)))
        }
        node.choice = choice
        return node
    }
}
