import FreshetCore

/// What a command accepts and how it describes itself. The parser, the help, the man page and the shell completions all
/// work from this.
struct CommandSyntax {
    /// The command's name.
    var name: String
    /// One line: what it does.
    var summary: String
    /// The forms of its command line, without "freshet NAME"; empty: the operands and "[options]".
    var forms: [String] = []
    /// The arguments that have no name, in order.
    var operands: [Option] = []
    /// The options, in the order of the help.
    var options: [Option] = []
    /// More help, after the options.
    var sections: [HelpSection] = []
    /// Command lines that show it at work.
    var examples: [String] = []
    /// `name=value` means `--name value`.
    var takesAssignments = false

    /// The option or operand called `name`. An operand can be given by its name too.
    subscript(name: String) -> Option? {
        options.first { $0.name == name } ?? operands.first { $0.name == name }
    }

    /// An option or operand as the command line writes it: `--latency` or `SOURCE`.
    func label(_ name: String) -> String {
        operands.contains { $0.name == name } ? name.uppercased() : "--" + name
    }

    /// True when its options end with those that every pipeline has.
    var hasGeneralOptions: Bool {
        options.suffix(RunOptions.all.count).map(\.name) == RunOptions.all.map(\.name)
    }

    /// The complete forms of its command line.
    var usages: [String] {
        let words = operands.map { operand in
            let word = operand.name.uppercased() + (operand.parameter.isList ? "..." : "")
            return operand.parameter.defaultText == nil ? word : "[\(word)]"
        }
        let plain = (words + (options.isEmpty ? [] : ["[options]"])).joined(separator: " ")
        return (forms.isEmpty ? [plain] : forms).map { "freshet \(name)" + ($0.isEmpty ? "" : " " + $0) }
    }
}

/// An option or an operand.
struct Option {
    /// Its name, kind, default and help.
    var parameter: StageParameter
    /// What help calls its value; `nil` for a flag.
    var valueName: String?
    /// The heading under which help lists it.
    var group = "Options"
    /// Values given several times are joined by commas.
    var joinsValues = false
    /// An empty value is accepted.
    var allowsEmpty = true
    /// The value when none follows the option; `nil` if one must.
    var bareText: String?
    /// Values that a shell offers.
    var suggestions: [String] = []
    /// A shell offers the names of files.
    var takesFile: Bool

    /// The name, without dashes.
    var name: String { parameter.name }
    /// The option with its value, as help lists it.
    var term: String { "--" + name + (valueName.map { " " + $0 } ?? "") }

    /// The option for `parameter`; without a `value`, its kind names the value.
    init(_ parameter: StageParameter, value: String? = nil, group: String? = nil) {
        self.parameter = parameter
        self.group = group ?? self.group
        switch parameter.kind {
        case .flag: valueName = nil
        case .duration, .latency, .seconds: valueName = value ?? "DURATION"
        case .bitRate: valueName = value ?? "RATE"
        case .ratio: valueName = value ?? "RATIO"
        case .integer: valueName = value ?? "N"
        case .text: valueName = value ?? "TEXT"
        case .choice(let words):
            valueName = value ?? words.joined(separator: "|")
            suggestions = words
        }
        takesFile = parameter.kind == .text && (value?.hasPrefix("FILE") ?? true)
    }

    /// An option that may be left out.
    init(
        _ name: String, _ kind: StageParameter.Kind, value: String? = nil, default defaultText: String = "",
        _ help: String
    ) {
        self.init(StageParameter(name, kind, default: defaultText, help), value: value)
    }

    /// An operand that must be given.
    init(required name: String, _ help: String) { self.init(StageParameter(name, .text, default: nil, help)) }

    /// The same with one property changed.
    func with<Value>(_ property: WritableKeyPath<Option, Value>, _ value: Value) -> Option {
        var copy = self
        copy[keyPath: property] = value
        return copy
    }
}

extension [Option] {
    /// These options by heading, in the order in which the headings first occur.
    var groups: [(heading: String, options: [Option])] {
        var byHeading = Dictionary(grouping: self, by: \.group)
        return compactMap { option in byHeading.removeValue(forKey: option.group).map { (option.group, $0) } }
    }

    /// These options under the heading `group`.
    func grouped(_ group: String) -> [Option] { map { $0.with(\.group, group) } }
}
