internal import FreshetCore

extension PipelineDescription {
    /// The names among `given` that the pipeline has no use for: their value is of the wrong kind, or their `needs` or
    /// `excludes` is broken. For a caller that offers the same values to several pipelines.
    package func refusedNames(among given: [(name: String, text: String)]) -> Set<String> {
        var refused: Set<String> = []
        for (name, text) in given {
            let parameter = parameters.first { $0.name == name }
            if parameter.flatMap({ try? ParameterReader.read(text, as: $0, of: name) }) == nil {
                refused.insert(name)
            }
        }
        let readable = given.filter { !refused.contains($0.name) }
        guard let values = try? ParameterValues(of: self, given: readable) else { return refused }
        var budget = WorkBudget()
        for (name, _) in readable {
            if (try? values.checkRules(of: name, &budget)) == nil { refused.insert(name) }
        }
        return refused
    }
}
