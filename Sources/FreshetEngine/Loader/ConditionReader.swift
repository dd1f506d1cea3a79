internal import FreshetCore
internal import FreshetNet

/// Reads the conditions of a pipeline file, and checks them against its parameters.
///
/// ```json5
/// { name: "given", sdp: "absent" }             // every member must hold
/// { pace: "pcr", fec: ["auto", "on"] }         // a value, or one of several; { is: "given" } for that very word
/// { to: { scheme: ["@rtp", "udp"] } }          // also { form: "url" | "address" | "multicast" } and { not: TEST }
/// { anyOf: [CONDITION, …] }  { not: CONDITION }
/// "name"  ["name", CONDITION]                  // short for { name: "given" }; all of an array
/// "@to-tree"                                   // a condition of Pipelines/conditions.json5
/// ```
struct ConditionReader {
    private let parameters: [String: StageParameter]
    private var scope = PartScope()
    /// A named condition serves all pipelines, so a parameter that this one lacks counts as empty there.
    private var isInNamedCondition = false

    init(parameters: [StageParameter]) {
        self.parameters = Dictionary(parameters.map { ($0.name, $0) }) { first, _ in first }
    }

    /// A reader for the conditions of a part.
    func scoped(_ scope: PartScope) -> ConditionReader {
        var reader = self
        reader.scope = scope
        return reader
    }

    /// The parameter that `name` stands for.
    func parameter(_ name: String, at location: SourceLocation) throws(PipelineError) -> StageParameter {
        guard case .parameter(let name) = scope[name] else {
            throw .usage("\(name) must be a parameter here, not a constant", at: location)
        }
        if let parameter = parameters[name] { return parameter }
        let hint = Spelling.nearest(to: name, among: parameters.keys.sorted()).map { "; did you mean \($0)?" }
        throw .usage("the pipeline has no parameter '\(name)'\(hint ?? "")", at: location)
    }

    /// The condition that `value` is.
    func condition(_ value: JSON5Value) throws(PipelineError) -> PipelineCondition {
        switch value.content {
        case .string(let name) where name.first == "@" && parameters[name] == nil:
            var reader = self
            reader.isInNamedCondition = true
            return try reader.condition(try PartLibrary.condition(name, at: value.location))
        case .string(let name): return try given(name, at: value.location)
        case .array(let items): return PipelineCondition.all(try items.map(condition)).simplified
        case .object(let members): return PipelineCondition.all(try members.map(condition(of:))).simplified
        default:
            throw .usage(
                "a condition is an object such as { name: \"given\" }, not \(value.kindName)",
                at: value.location)
        }
    }

    private func condition(of member: JSON5Member) throws(PipelineError) -> PipelineCondition {
        if parameters[member.name] == nil {
            if member.name == "not" { return PipelineCondition.not(try condition(member.value)).simplified }
            if member.name == "anyOf" {
                return PipelineCondition.any(try member.value.items.map(condition)).simplified
            }
        }
        switch member.value.scalarText {
        case "given": return try given(member.name, at: member.location)
        case "absent": return PipelineCondition.not(try given(member.name, at: member.location)).simplified
        default: break
        }
        if let text = constant(member.name) {
            var budget = WorkBudget()
            let test = try test(member.value, of: StageParameter(member.name, .text, default: nil, ""))
            return .constant(
                try test.passes(.init(text: text, parsed: .text(text)), &budget) && !text.isEmpty)
        }
        let parameter = try parameter(member.name, at: member.location)
        return .value(parameter.name, try test(member.value, of: parameter))
    }

    private func given(_ name: String, at location: SourceLocation) throws(PipelineError) -> PipelineCondition
    {
        if let text = constant(name) { return .constant(!text.isEmpty && text != "false") }
        return .given(try parameter(name, at: location).name)
    }

    /// The text that `name` always has here; `nil` when it is a parameter.
    private func constant(_ name: String) -> String? {
        switch scope[name] {
        case .fixed(let text): text
        case .parameter(let name): isInNamedCondition && parameters[name] == nil ? "" : nil
        }
    }

    /// The schemes in `value`, with the members of each set that it names.
    private func schemes(_ value: JSON5Value) throws(PipelineError) -> [String] {
        var schemes: [String] = []
        for text in try value.texts("scheme") {
            guard text.first == "@" else {
                schemes.append(text.lowercased())
                continue
            }
            guard let set = URLParts.Schemes(rawValue: String(text.dropFirst())) else {
                let names = ValueTest.either(URLParts.Schemes.allCases.map { "@" + $0.rawValue })
                throw .usage("a set of schemes is \(names), not '\(text)'", at: value.location)
            }
            schemes += set.names
        }
        return schemes
    }

    private func test(_ value: JSON5Value, of parameter: StageParameter) throws(PipelineError) -> ValueTest {
        guard case .object(let members) = value.content else {
            return .equals(try values(value, of: parameter), texts: try value.texts(parameter.name))
        }
        var tests: [ValueTest] = []
        for member in members {
            switch member.name {
            case "is": tests.append(try test(member.value, of: parameter))
            case "not": tests.append(.not(try test(member.value, of: parameter)))
            case "scheme": tests.append(.scheme(try schemes(member.value)))
            case "form":
                guard let form = ValueTest.Form(rawValue: try member.value.text("form")) else {
                    let forms = ValueTest.either(ValueTest.Form.allCases.map(\.rawValue))
                    throw .usage("form must be \(forms)", at: member.value.location)
                }
                tests.append(.form(form))
            default:
                throw .usage("a test has is, not, scheme and form, not '\(member.name)'", at: member.location)
            }
        }
        return tests.count == 1 ? tests[0] : .all(tests)
    }

    /// One value or an array of them, read by the parameter's kind.
    func values(_ value: JSON5Value, of parameter: StageParameter) throws(PipelineError) -> [ParameterValue] {
        var values: [ParameterValue] = []
        for text in try value.texts(parameter.name) {
            do { values.append(try ParameterReader.read(text, as: parameter, of: "the condition")) } catch {
                throw PipelineError(error, at: value.location)
            }
        }
        return values
    }
}
