internal import FreshetCore

/// When a parameter may be given: the `needs`, `excludes` and `neutral` of one declaration.
struct ParameterRule: Sendable {
    /// It may be given only when this holds.
    var needs: PipelineCondition?
    /// It may not be given when this holds.
    var excludes: PipelineCondition?
    /// Values that ask for nothing, such as `off`: `needs` and `excludes` do not apply to them.
    var neutralValues: [ParameterValue] = []
    /// The inclusion of the part that declares it; `nil` for the pipeline file itself.
    var inclusion: Int?

    /// True when the values of `name` ask for nothing.
    func isNeutral(_ name: String, in values: ParameterValues) -> Bool {
        (values[name] ?? []).allSatisfy { value in neutralValues.contains { $0 == value.parsed } }
    }

    /// True when it allows the parameter `name` beside the other `values`.
    func allows(_ name: String, in values: ParameterValues, _ budget: inout WorkBudget) throws(PipelineError)
        -> Bool
    {
        if isNeutral(name, in: values) { return true }
        if let needs, try !values.satisfy(needs, &budget) { return false }
        if let excludes, try values.satisfy(excludes, &budget) { return false }
        return true
    }
}

extension PipelineDescription {
    /// Throws for the first rule that `values` break: `oneOf`, `needs` or `excludes`. A parameter that several parts
    /// declare must be allowed by one of those that are `used`.
    func checkRules(of values: ParameterValues, used: Set<Int>, _ budget: inout WorkBudget)
        throws(PipelineError)
    {
        if !oneOf.isEmpty, !oneOf.contains(where: values.isGiven) {
            let options = oneOf.map { label($0) + (details[$0]?.valueName.map { " " + $0 } ?? "") }
            throw .usage("\(name) needs \(ValueTest.either(options))")
        }
        for parameter in parameters.map(\.name) where values.isGiven(parameter) {
            guard let rules = details[parameter]?.rules, !rules.isEmpty else { continue }
            var allowing: [ParameterRule] = []
            for rule in rules where try rule.allows(parameter, in: values, &budget) { allowing.append(rule) }
            let isUsed = allowing.contains {
                $0.inclusion.map(used.contains) != false || $0.isNeutral(parameter, in: values)
            }
            if isUsed { continue }
            let reason =
                allowing.isEmpty
                ? try reason(rules, values, &budget) : "has no effect with this source and these outputs"
            throw .usage("\(name): \(label(parameter)) \(reason)")
        }
    }

    /// Why none of `rules` allows its parameter.
    private func reason(_ rules: [ParameterRule], _ values: ParameterValues, _ budget: inout WorkBudget)
        throws(PipelineError) -> String
    {
        var needed: [String] = []
        for rule in rules {
            if let needs = rule.needs, try !values.satisfy(needs, &budget) {
                needed += needs.alternatives.map { $0.text(in: self) }.filter { !needed.contains($0) }
            } else if let excludes = rule.excludes {
                return "cannot be used with " + excludes.text(in: self)
            }
        }
        return "needs " + needed.joined(separator: " or ")
    }
}
