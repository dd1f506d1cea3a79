internal import FreshetCore
internal import FreshetNet
internal import FreshetStages

/// A condition on a pipeline's parameters: the value of `when`, `needs` or `excludes`. Each test looks at one
/// parameter's value as a whole, so no value can act as a pattern or reach into another.
indirect enum PipelineCondition: Sendable {
    case all([PipelineCondition])
    case any([PipelineCondition])
    case not(PipelineCondition)
    /// The parameter was given, and is neither empty nor a flag that is false.
    case given(String)
    /// The parameter's value passes the test; for a list, one of its values does. An empty value passes none.
    case value(String, ValueTest)

    /// Holds always, or never.
    static func constant(_ holds: Bool) -> PipelineCondition { holds ? .all([]) : .any([]) }

    /// Whether it holds, if that depends on no parameter.
    private var constant: Bool? {
        switch self {
        case .all(let parts) where parts.isEmpty: true
        case .any(let parts) where parts.isEmpty: false
        default: nil
        }
    }

    /// The same condition without its constant members, which a message must not name.
    var simplified: PipelineCondition {
        switch self {
        case .all(let parts):
            parts.contains { $0.constant == false }
                ? .constant(false) : .all(parts.filter { $0.constant == nil })
        case .any(let parts):
            parts.contains { $0.constant == true }
                ? .constant(true) : .any(parts.filter { $0.constant == nil })
        case .not(let part): part.constant.map { .constant(!$0) } ?? self
        case .given, .value: self
        }
    }

    /// The conditions of which one must hold.
    var alternatives: [PipelineCondition] {
        switch self {
        case .all(let parts) where parts.count == 1: parts[0].alternatives
        case .any(let parts): parts.flatMap(\.alternatives)
        default: [self]
        }
    }

    /// The condition in words, such as "--name or a freshet:// URL as --to".
    func text(in pipeline: PipelineDescription) -> String {
        switch self {
        case .all(let parts): parts.map { $0.text(in: pipeline) }.joined(separator: " and ")
        case .any(let parts): parts.map { $0.text(in: pipeline) }.joined(separator: " or ")
        case .not(let part): "a command without " + part.text(in: pipeline)
        case .given(let name): pipeline.label(name)
        case .value(let name, .equals(_, let texts)): "\(pipeline.label(name)) \(ValueTest.either(texts))"
        case .value(let name, let test): "\(test.text) as \(pipeline.label(name))"
        }
    }
}

/// A test of one value.
indirect enum ValueTest: Sendable {
    /// What a value can look like.
    enum Form: String, CaseIterable {
        /// It begins with `SCHEME://`.
        case url
        /// It is a network address without a scheme, such as `:8080`.
        case address
        /// It is a URL whose host is a multicast address, or a name that may stand for one.
        case multicast
        /// It is a stream URL with `signer=`.
        case signed
        /// It selects one program, as `p:2` does. A list must have no other value.
        case program
        /// It is a stream URL, and not one that only FFmpeg can read. A list must have no other value.
        case receivable
    }

    /// It is one of these, compared by the parameter's kind: `1s` is `1000ms`, and `yes` is `true`.
    case equals([ParameterValue], texts: [String])
    /// It is a URL with one of these schemes, in any letter case.
    case scheme([String])
    case form(Form)
    case not(ValueTest)
    case all([ValueTest])

    /// True when `value` passes.
    func passes(_ value: ParameterValues.Value, _ budget: inout WorkBudget) throws(PipelineError) -> Bool {
        try budget.spend(value.text.utf8.count)
        switch self {
        case .equals(let values, _):
            try budget.spend(values.count)
            return value.parsed.map(values.contains) ?? false
        case .scheme(let schemes):
            try budget.spend(schemes.count)
            return URLParts.scheme(of: value.text).map(schemes.contains) ?? false
        case .form(.url): return URLParts.scheme(of: value.text) != nil
        case .form(.signed): return URLParts.hasSigner(value.text)
        case .form(.program): return ProgramFilter.number(in: value.text) != nil
        case .form(.receivable):
            return URLParts.Schemes.stream.contains(value.text) && !ReceiveOptions.isOnlyForFFmpeg(value.text)
        case .form(.address): return URLParts.isBareAddress(value.text)
        case .form(.multicast):
            return StreamURL.split(list: value.text).contains(where: ValueTest.mayBeMulticast)
        case .not(let test): return try !test.passes(value, &budget)
        case .all(let tests):
            for test in tests where try !test.passes(value, &budget) { return false }
            return true
        }
    }

    private static func mayBeMulticast(_ text: String) -> Bool {
        guard let parts = try? URLParts(text), parts.scheme != nil else { return false }
        return SocketAddress(parts.host, port: 0)?.isMulticast ?? !["", "*", "localhost"].contains(parts.host)
    }

    /// What passes, in words.
    var text: String {
        switch self {
        case .equals(_, let texts): ValueTest.either(texts)
        case .scheme(let schemes):
            "\(["rtp", "rtmps", "http", "https"].contains(schemes.first) ? "an" : "a") "
                + "\(ValueTest.either(schemes.map { $0 + "://" })) URL"
        case .form(.url): "a URL"
        case .form(.signed): "a URL with signer="
        case .form(.program): "one program"
        case .form(.receivable): "one stream URL"
        case .form(.address): "an address"
        case .form(.multicast): "a multicast group"
        case .not(let test): "something other than " + test.text
        case .all(let tests): tests.map(\.text).joined(separator: " that is ")
        }
    }

    /// "a, b or c".
    static func either(_ words: [String]) -> String {
        guard let last = words.last, words.count > 1 else { return words.joined() }
        return words.dropLast().joined(separator: ", ") + " or " + last
    }
}
