import FreshetCore
import FreshetEngine

/// The words after a command's name, read by its syntax. This is the parser of every command.
///
/// An option is `--name value` or `--name=value`, and a flag `--name`. Everything after `--` is an operand (POSIX
/// utility syntax guideline 10).
struct Arguments {
    /// The syntax they were read by.
    let syntax: CommandSyntax
    /// The help that `--help` or `-h` has asked for; then nothing else was read.
    private(set) var help: HelpLength?
    /// The operands that stand behind `--to`, and not behind `--`.
    private(set) var operandsAfterDestination: [String] = []
    private let options: [String: Option]
    private var values: [String: [String]] = [:]

    /// Reads `words`, and checks each value against its option's kind.
    init(_ words: [String], _ syntax: CommandSyntax) throws(PipelineError) {
        self.syntax = syntax
        options = Dictionary((syntax.options + syntax.operands).map { ($0.name, $0) }) { first, _ in first }
        if words.prefix(while: { $0 != "--" }).contains("--help") { help = .full }
        var operands: [String] = []
        var rest = words[...]
        while help == nil, let word = rest.popFirst() {
            if word == "--" {
                operands += rest
                break
            } else if word == "-h" {
                help = .short
            } else if word.hasPrefix("--") {
                try readOption(word, &rest, hasOperand: !operands.isEmpty)
            } else if syntax.takesAssignments, let (name, text) = assignment(word) {
                try add(text, to: try option(name, written: name))
            } else if let error = Suggestions(syntax).error(forSingleDash: word) {
                throw error
            } else {
                operands.append(word)
                if values["to"] != nil { operandsAfterDestination.append(word) }
            }
        }
        if help == nil { try place(operands) }
    }

    private func option(_ name: String, written: String) throws(PipelineError) -> Option {
        guard let option = options[name] else {
            throw Suggestions(syntax).unknownOption(name, written: written)
        }
        return option
    }

    private mutating func readOption(
        _ word: String, _ rest: inout ArraySlice<String>, hasOperand: Bool
    ) throws(PipelineError) {
        let (name, attached) = Arguments.split(word.dropFirst(2))
        let option = try option(name, written: "--" + name)
        if let attached { return try add(attached, to: option) }
        if option.parameter.kind == .flag { return try add("true", to: option) }
        if let bare = option.bareText {
            // In `send --announce clip.ts`, the word after the option is the operand.
            let next = rest.first ?? "--"
            let isOperand = !hasOperand && (next == "-" || next.contains("://") || TextFile.exists(next))
            if next.hasPrefix("--") || isOperand { return try add(bare, to: option) }
        }
        let missing = "\(syntax.name): --\(name) needs a value (\(option.valueName ?? ""))"
        guard let text = rest.popFirst() else { throw .usage(missing) }
        // The value was forgotten, or is an empty shell variable: the next option must not vanish into it.
        if text.hasPrefix("--"), options[Arguments.split(text.dropFirst(2)).name] != nil {
            throw .usage("\(missing), but \(text) follows it; if that is the value, write --\(name)=\(text)")
        }
        try add(text, to: option)
    }

    private static func split(_ word: Substring) -> (name: String, value: String?) {
        guard let sign = word.firstIndex(of: "=") else { return (String(word), nil) }
        return (String(word[..<sign]), String(word[word.index(after: sign)...]))
    }

    private func assignment(_ word: String) -> (String, String)? {
        guard case (let name, let value?) = Arguments.split(word[...]), !name.isEmpty,
            name.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" })
        else { return nil }
        return (name, value)
    }

    private mutating func add(_ text: String, to option: Option) throws(PipelineError) {
        var parameter = option.parameter
        parameter.name = syntax.label(option.name)
        let value: ParameterValue
        do { value = try ParameterReader.read(text, as: parameter, of: syntax.name) } catch {
            throw .usage(error.message + Suggestions.hint(forValue: text, of: option))
        }
        if text.isEmpty, !option.allowsEmpty {
            throw .usage("\(syntax.name): \(parameter.name) is empty; is a shell variable not set?")
        }
        guard !parameter.isList, let earlier = values[option.name]?.first else {
            return values[option.name, default: []].append(text)
        }
        if option.joinsValues {
            values[option.name] = [earlier + "," + text]
        } else if (try? ParameterReader.read(earlier, as: parameter, of: syntax.name)) != value {
            // Scripts override their defaults this way.
            Terminal.error("freshet: \(syntax.name): \(parameter.name) is given twice; the last value counts")
            values[option.name] = [text]
        }
    }

    /// Gives `words` to the operands that were not given by name. A list takes what the later ones leave.
    private mutating func place(_ words: [String]) throws(PipelineError) {
        let open = syntax.operands.filter { $0.parameter.isList || values[$0.name] == nil }
        var rest = words[...]
        for (index, operand) in open.enumerated() {
            let count = operand.parameter.isList ? max(1, rest.count - (open.count - 1 - index)) : 1
            for word in rest.prefix(count) { try add(word, to: operand) }
            rest = rest.dropFirst(count)
        }
        if let extra = rest.first { throw Suggestions(syntax).extraOperand(extra) }
    }

    // MARK: Values

    /// Every value given, with the name of its option or operand.
    var given: [(name: String, text: String)] {
        values.keys.sorted().flatMap { name in texts(name).map { (name, $0) } }
    }

    /// The values given for `name`, in order.
    func texts(_ name: String) -> [String] { values[name] ?? [] }

    /// The value given for `name`.
    func text(_ name: String) -> String? { values[name]?.first }

    /// The value of an operand that must be given.
    func required(_ name: String) throws(PipelineError) -> String {
        if let text = text(name) { return text }
        throw .usage("\(syntax.name) needs \(syntax.label(name)) (\(syntax[name]?.parameter.help ?? ""))")
    }

    private func value(_ name: String) -> ParameterValue? {
        guard let text = text(name), let option = options[name] else { return nil }
        return try? ParameterReader.read(text, as: option.parameter, of: syntax.name)
    }

    /// True when the flag is set.
    func flag(_ name: String) -> Bool { value(name) == .flag(true) }

    /// The whole number given for `name`.
    func integer(_ name: String) -> Int? {
        if case .integer(let number)? = value(name) { number } else { nil }
    }

    /// The duration given for `name`.
    func duration(_ name: String) -> Nanoseconds? {
        if case .duration(let interval)? = value(name) { interval } else { nil }
    }

    /// The value of `--seed`, which has all 64 bits.
    func seed() throws(PipelineError) -> UInt64? {
        guard let text = text("seed") else { return nil }
        guard let seed = UInt64(text) else {
            throw .usage("\(syntax.name): --seed must be a whole number, not '\(text)'")
        }
        return seed
    }
}
