import FreshetCore

/// The help of an option or of a stage's parameter, as two cells of a table.
struct ParameterText {
    var defaultValue: String
    var meaning: String

    init(_ parameter: StageParameter) {
        var help = parameter.help
        defaultValue = parameter.defaultText?.asCode ?? "required"
        // A default that depends on something is explained at the end of the help.
        if let match = help.firstMatch(of: /\ \(default:? (?!title)(.*)\)$/) {
            defaultValue = String(match.1).asMarkdown
            help.removeSubrange(match.range)
        }
        meaning = help.asMarkdown + (parameter.isList ? " (repeatable)" : "")
    }
}
