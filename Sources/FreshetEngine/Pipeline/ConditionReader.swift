internal import FreshetCore

/// Reads the conditions of a pipeline file, and checks them against its parameters.
///
/// ```json5
/// { name: "given", sdp: "absent" }             // every member must hold
/// { pace: "pcr", fec: ["auto", "on"] }         // a value, or one of several; { is: "given" } for that very word
/// { to: { scheme: ["rtp", "udp"] } }           // also { form: "url" | "address" | "multicast" } and { not: TEST }
/// { anyOf: [CONDITION, …] }  { not: CONDITION }
/// "name"  ["name", CONDITION]                  // short for { name: "given" }; all of an array
/// ```
struct ConditionReader {
    private let parameters: [String: StageParameter]

    init(parameters: [StageParameter]) {
        self.parameters = Dictionary(parameters.map { ($0.name, $0) }) { first, _ in first }
    }

    /// The parameter called `name`.
    func parameter(_ name: String, at location: SourceLocation) throws(PipelineError) -> StageParameter {
        if let parameter = parameters[name] { return parameter }
        let hint = Spelling.nearest(to: name, among: parameters.keys.sorted()).map { "; did you mean \($0)?" }
        throw .usage("the pipeline has no parameter '\(name)'\(hint ?? "")", at: location)
    }

    /// The condition that `value` is.
    func condition(_ value: JSON5Value) throws(PipelineError) -> PipelineCondition {
        switch value.content {
        case .string(let name): return .given(try parameter(name, at: value.location).name)
        case .array(let items): return .all(try items.map(condition))
        case .object(let members): return .all(try members.map(condition(of:)))
        default:
            throw .usage(
                "a condition is an object such as { name: \"given\" }, not \(value.kindName)",
                at: value.location)
        }
    }

    private func condition(of member: JSON5Member) throws(PipelineError) -> PipelineCondition {
        if parameters[member.name] == nil {
            if member.name == "not" { return .not(try condition(member.value)) }
            if member.name == "anyOf" { return .any(try member.value.items.map(condition)) }
        }
        let parameter = try parameter(member.name, at: member.location)
        switch member.value.scalarText {
        case "given": return .given(parameter.name)
        case "absent": return .not(.given(parameter.name))
        default: return .value(parameter.name, try test(member.value, of: parameter))
        }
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
            case "scheme": tests.append(.scheme(try member.value.texts("scheme").map { $0.lowercased() }))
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
