internal import FreshetCore

/// A pipeline with values for its parameters: puts them in place of `$name` and `${name}`, and keeps the stages whose
/// conditions hold.
///
/// `${name*}` is all values of a list, also inside a `when` or `each` that narrows it.
/// `$$` is a dollar sign. A value that comes out empty leaves the stage's parameter at its own default. Values are
/// put in after the text is parsed, so none of their characters has a meaning.
public struct PipelineParameters {
    private let pipeline: PipelineDescription
    private let values: ParameterValues

    /// The parameters of `pipeline` with the `given` values (name and text), each read by its kind, and
    /// defaults.
    public init(
        of pipeline: PipelineDescription, given: [(name: String, text: String)]
    ) throws(PipelineError) {
        self.pipeline = pipeline
        values = try ParameterValues(of: pipeline, given: given)
    }

    /// True when the parameter `name` was given, and is neither empty nor a flag that is false.
    package func isGiven(_ name: String) -> Bool { values.isGiven(name) }

    /// The pipeline's stages with every `$name` replaced and every condition decided. Branches that this leaves without
    /// stages are left out. Throws when a parameter's rule is broken.
    public func resolvedStages() throws(PipelineError) -> [StageNode] {
        var resolver = StageResolver(values: values, given: values)
        let chain = try resolver.chain(pipeline.stages)
        // A refusal among the stages is about a wrong value, which may be why a rule is broken: it goes first.
        try pipeline.checkRules(of: values, used: resolver.usedParts, &resolver.budget)
        return chain
    }
}

/// One pass over a pipeline's stages.
private struct StageResolver {
    var values: ParameterValues
    /// The same before any list was narrowed.
    let given: ParameterValues
    var budget = WorkBudget()
    /// What names stand for in the part that is being resolved.
    var scope = PartScope()
    /// The inclusions whose stages were reached.
    var usedParts: Set<Int> = []

    /// A whole chain: the pipeline, or a branch.
    mutating func chain(_ nodes: [StageNode]) throws(PipelineError) -> [StageNode] {
        var chain: [StageNode] = []
        try append(nodes, to: &chain)
        if var last = chain.popLast() {
            let replaced = last.argumentsAtEnd.map(\.name)
            last.arguments = last.arguments.filter { !replaced.contains($0.name) } + last.argumentsAtEnd
            last.argumentsAtEnd = []
            chain.append(last)
        }
        return chain
    }

    private mutating func append(_ nodes: [StageNode], to chain: inout [StageNode]) throws(PipelineError) {
        for node in nodes {
            try budget.spend(node.name.utf8.count)
            if let refusal = node.refusal { throw .usage(try replace(refusal, at: node.location)) }
            if let choice = node.choice {
                try append(try take(choice, at: node.location), to: &chain)
            } else if let filter = node.filterText {
                for text in try texts(filter, at: node.location) where !text.isEmpty {
                    chain += try StageFilter.nodes(of: text, at: node.location, &budget)
                }
            } else if let group = node.group {
                try forEachUse(of: group) { resolver, nodes throws(PipelineError) in
                    try resolver.append(nodes, to: &chain)
                }
            } else {
                chain += try stages(node)
            }
        }
    }

    /// The stage that `node` is; for outputs of which one or none is used, its stages without a `tee`.
    private mutating func stages(_ node: StageNode) throws(PipelineError) -> [StageNode] {
        var copy = node
        copy.arguments = try fill(node.arguments)
        copy.argumentsAtEnd = try fill(node.argumentsAtEnd)
        copy.branches = []
        for branch in node.branches {
            // A branch that is one group becomes one branch for each use.
            try forEachUse(of: .enclosing(branch)) { resolver, nodes throws(PipelineError) in
                let stages = try resolver.chain(nodes)
                if !stages.isEmpty { copy.branches.append(stages) }
            }
        }
        if node.isOutputs, copy.branches.count <= 1 { return copy.branches.first ?? [] }
        try budget.addStage()
        return [copy]
    }

    /// Calls `body` once if the group's condition holds, or once for each value of its list. Meanwhile a list has only
    /// the values that pass the condition. If the condition does not hold, `body` gets the stages of `else`.
    private mutating func forEachUse(
        of group: StageGroup, _ body: (inout StageResolver, [StageNode]) throws(PipelineError) -> Void
    ) throws(PipelineError) {
        if let part = group.part {
            return try enter(part) { resolver throws(PipelineError) in try body(&resolver, group.stages) }
        }
        var whole: [String: [ParameterValues.Value]] = [:]
        defer { for (name, list) in whole { values[name] = list } }
        if let condition = group.condition {
            guard try values.satisfy(condition, &budget) else {
                return try forEachUse(of: .enclosing(group.otherwise), body)
            }
            try narrow(to: condition, saving: &whole)
        }
        guard let name = group.each else { return try body(&self, group.stages) }
        let list = values[name] ?? []
        if whole[name] == nil { whole[name] = list }
        for value in list {
            try budget.spend(1)
            values[name] = [value]
            try body(&self, group.stages)
        }
    }

    /// Calls `body` in the scope of `part`. An option that is only for other parts has its default meanwhile.
    private mutating func enter(
        _ part: IncludedPart, _ body: (inout StageResolver) throws(PipelineError) -> Void
    ) throws(PipelineError) {
        let outer = (values, scope)
        defer { (values, scope) = outer }
        scope = part.scope
        usedParts.insert(part.index)
        for option in part.sharedOptions {
            let keepsValue =
                given.isGiven(option.name)
                ? try option.rule.allows(option.name, in: given, &budget) : option.defaultText == nil
            if !keepsValue { values.reset(option.name, to: option.defaultText) }
        }
        try body(&self)
    }

    private mutating func narrow(
        to condition: PipelineCondition, saving whole: inout [String: [ParameterValues.Value]]
    ) throws(PipelineError) {
        switch condition {
        case .all(let parts):
            for part in parts { try narrow(to: part, saving: &whole) }
        case .value(let name, let test) where values.isList(name):
            let list = values[name] ?? []
            if whole[name] == nil { whole[name] = list }
            var passed: [ParameterValues.Value] = []
            for value in list where try test.passes(value, &budget) { passed.append(value) }
            values[name] = passed
        default: break
        }
    }

    private mutating func take(
        _ choice: StageChoice, at location: SourceLocation
    ) throws(PipelineError) -> [StageNode] {
        let subject = try replace(choice.subject, at: location)
        let characters = Array(subject)
        for alternative in choice.alternatives
        where try Pattern.matches(characters, alternative.pattern, &budget) {
            return alternative.stages
        }
        let known = choice.alternatives.map(\.pattern).joined(separator: ", ")
        throw .usage("'\(subject)' fits none of \(known)", at: location)
    }

    // MARK: Values

    private mutating func fill(_ arguments: [StageArgumentText]) throws(PipelineError) -> [StageArgumentText]
    {
        var filled: [StageArgumentText] = []
        for var argument in arguments {
            var isKept = !argument.text.contains("$")
            switch binding(of: argument.text) {
            case .parameter(let name)?:
                argument.isBoolean = values.isBoolean(name)
                // Left out, it would turn encryption off. The planner refuses it.
                isKept = argument.name == "secret-file" && values.emptyNames.contains(name)
            case .fixed(let text)?: argument.isBoolean = text == "true" || text == "false"
            case nil: break
            }
            var items: [String] = []
            for item in argument.items ?? [argument.text] { items += try texts(item, at: argument.location) }
            argument.text = items.joined(separator: ",")
            argument.items = items.count > 1 ? items : nil
            if isKept || !argument.text.isEmpty { filled.append(argument) }
        }
        return filled
    }

    /// The values of a list where `text` is only its name; otherwise `text` with every name replaced.
    private mutating func texts(_ text: String, at location: SourceLocation) throws(PipelineError) -> [String]
    {
        let replaced = try replace(text, at: location)
        guard case .parameter(let name)? = binding(of: text), values.isList(name) else { return [replaced] }
        return values[name]?.map(\.text) ?? []
    }

    /// What `text` stands for, if it is only a `$name`.
    private func binding(of text: String) -> PartScope.Binding? {
        guard text.first == "$" else { return nil }
        var rest = text.dropFirst()
        let name = StageResolver.takeName(&rest)
        return rest.isEmpty ? scope[name] : nil
    }

    private mutating func replace(_ text: String, at location: SourceLocation) throws(PipelineError) -> String
    {
        try budget.spend(text.utf8.count)
        var result = ""
        var rest = text[...]
        while let dollar = rest.firstIndex(of: "$") {
            result += rest[..<dollar]
            rest = rest[rest.index(after: dollar)...]
            if rest.first == "$" {
                result += "$"
                rest = rest.dropFirst()
                continue
            }
            let name = StageResolver.takeName(&rest)
            guard let value = value(of: name) else {
                throw .usage("the pipeline has no parameter '\(name)'", at: location)
            }
            try budget.spend(value.utf8.count)
            result += value
        }
        return result + rest
    }

    /// What `$name` stands for; `nil` when there is no such parameter.
    private func value(of name: String) -> String? {
        let isWhole = name.hasSuffix("*")
        switch scope[isWhole ? String(name.dropLast()) : name] {
        case .fixed(let text): return text
        case .parameter(let name): return (isWhole ? given : values)[name]?.map(\.text).joined(separator: ",")
        }
    }

    private static func takeName(_ rest: inout Substring) -> String {
        if rest.first == "{", let close = rest.firstIndex(of: "}") {
            let name = rest[rest.index(after: rest.startIndex)..<close]
            rest = rest[rest.index(after: close)...]
            return String(name)
        }
        let name = rest.prefix { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" }
        rest = rest[name.endIndex...]
        return String(name)
    }
}
