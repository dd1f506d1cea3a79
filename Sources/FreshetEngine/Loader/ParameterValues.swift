internal import FreshetCore
internal import FreshetNet

/// The values of a pipeline's parameters: those given, those taken from a URL's query, and defaults.
struct ParameterValues {
    /// One value, as written and as read by its parameter's kind. A default that cannot be read is only text.
    struct Value {
        var text: String
        var parsed: ParameterValue?
    }

    private let pipeline: PipelineDescription
    private let parameters: [String: StageParameter]
    /// Each parameter's values; none for an empty one.
    private var values: [String: [Value]] = [:]
    private var givenNames: Set<String> = []
    /// The parameters that were given an empty value, as by a shell variable that is not set.
    private(set) var emptyNames: Set<String> = []

    /// Reads `given`. A list parameter collects its values; for any other the last one counts.
    init(of pipeline: PipelineDescription, given: [(name: String, text: String)]) throws(PipelineError) {
        self.pipeline = pipeline
        parameters = Dictionary(pipeline.parameters.map { ($0.name, $0) }) { first, _ in first }
        for (name, text) in given { try set(name, text) }
        emptyNames = Set(values.filter(\.value.isEmpty).keys)
        givenNames = Set(values.filter { $0.value.contains { $0.parsed != .flag(false) } }.keys)
        var queries: [String: [String: [String]]] = [:]
        for (name, url) in pipeline.queryParameters where values[name] == nil {
            if queries[url] == nil { queries[url] = query(of: url) }
            guard let texts = queries[url]?[name] else { continue }
            // Of several URLs the first counts; the smallest, where the option is a count and so a limit.
            let smallest = texts.compactMap { Int($0) }.min()
            if case .integer? = parameters[name]?.kind, let smallest {
                try set(name, "\(smallest)")
            } else {
                try set(name, texts[0])
            }
        }
        for parameter in pipeline.parameters where values[parameter.name] == nil {
            guard let text = parameter.defaultText else {
                throw .usage("\(pipeline.name) needs \(pipeline.label(parameter.name)) (\(parameter.help))")
            }
            reset(parameter.name, to: text)
        }
    }

    /// Makes the parameter `name` one that was not given, with `defaultText` or else its own default.
    mutating func reset(_ name: String, to defaultText: String?) {
        guard let parameter = parameters[name] else { return }
        let text = defaultText ?? parameter.defaultText ?? ""
        let parsed = try? ParameterReader.read(text, as: parameter, of: pipeline.name)
        values[name] = text.isEmpty ? [] : [Value(text: text, parsed: parsed)]
        givenNames.remove(name)
    }

    /// True when the parameter `name` was given, and is neither empty nor a flag that is false.
    func isGiven(_ name: String) -> Bool { givenNames.contains(name) }

    private mutating func set(_ name: String, _ given: String) throws(PipelineError) {
        guard var parameter = parameters[name] else {
            let known = pipeline.parameters.map(\.name).joined(separator: ", ")
            throw .usage(
                "\(pipeline.name) has no parameter '\(name)'; it has: \(known.isEmpty ? "none" : known)")
        }
        let details = pipeline.details[name] ?? ParameterDetails()
        if details.isSplit, parameter.isList, given.contains(where: { $0 == "," || $0 == " " }) {
            let parts = given.split { $0 == "," || $0 == " " }
            for part in parts.isEmpty ? [""] : parts { try set(name, String(part)) }
            return
        }
        let text = details.isLocation ? URLParts.lowercasingScheme(given) : given
        let parsed: ParameterValue
        parameter.name = pipeline.label(name)
        do { parsed = try ParameterReader.read(text, as: parameter, of: pipeline.name) } catch {
            throw PipelineError(error, at: nil)
        }
        if text.isEmpty, !details.allowsEmpty {
            throw .usage("\(pipeline.name): \(parameter.name) is empty; is a shell variable not set?")
        }
        if !parameter.isList || values[name] == nil { values[name] = [] }
        if !text.isEmpty { values[name, default: []].append(Value(text: text, parsed: parsed)) }
    }

    /// The options in the stream URLs that the parameter `name` holds. The query of any other URL is a server's.
    private func query(of name: String) -> [String: [String]] {
        var options: [String: [String]] = [:]
        for text in values[name, default: []].flatMap({ StreamURL.split(list: $0.text) }) {
            guard URLParts.scheme(of: text).flatMap(StreamURL.Scheme.init) != nil else { continue }
            // A URL that cannot be read is reported by the stage that opens it.
            for (key, value) in (try? StreamURLOptions.read(URLParts(text))) ?? [] {
                options[key, default: []].append(value)
            }
        }
        return options
    }

    /// The values of the parameter `name`; `nil` when there is no such parameter.
    subscript(name: String) -> [Value]? {
        get { values[name] }
        set { values[name] = newValue }
    }

    /// True when the value of `name` was written as a boolean.
    func isBoolean(_ name: String) -> Bool {
        guard let details = pipeline.details[name] else { return false }
        return isGiven(name) ? details.isGivenAsBoolean : details.hasBooleanDefault
    }

    /// True when `name` is a list parameter.
    func isList(_ name: String) -> Bool { parameters[name]?.isList == true }

    /// True when `condition` holds.
    func satisfy(_ condition: PipelineCondition, _ budget: inout WorkBudget) throws(PipelineError) -> Bool {
        try budget.spend(1)
        switch condition {
        case .all(let parts):
            for part in parts where try !satisfy(part, &budget) { return false }
            return true
        case .any(let parts):
            for part in parts where try satisfy(part, &budget) { return true }
            return false
        case .not(let part): return try !satisfy(part, &budget)
        case .given(let name): return givenNames.contains(name)
        case .value(let name, .form(let form))
        where [.program, .receivable].contains(form) && values[name]?.count != 1:
            return false
        case .value(let name, let test):
            for value in values[name, default: []] where try test.passes(value, &budget) { return true }
            return false
        }
    }
}
