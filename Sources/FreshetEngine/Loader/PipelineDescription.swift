public import FreshetCore

/// A pipeline as it was written, before stages are made: what `check` draws and the engine builds.
public struct PipelineDescription: Sendable {
    /// The file's name without folder and ".json5", or "pipeline".
    public var name: String
    /// One line: what it is for.
    public var summary: String
    /// What it can be told (`$name` in the stages).
    public var parameters: [StageParameter]
    /// The names of the parameters that stand without a name on the command line, in order.
    public var positionalNames: [String]
    /// Parameters that the query of another one's URL sets too (`latency` of `$source`: `?latency=…`), unless
    /// they are given themselves.
    public var queryParameters: [(name: String, url: String)] = []
    /// Command lines that show it at work.
    public var examples: [String] = []
    /// The stages in order; a `tee` at the end has branches.
    public var stages: [StageNode]
    /// What a parameter says beyond its kind, default and help, by its name.
    package var details: [String: ParameterDetails] = [:]
    /// At least one of these parameters must be given.
    package var oneOf: [String] = []

    /// A pipeline; see the properties.
    public init(
        name: String, summary: String = "", parameters: [StageParameter] = [], positionalNames: [String] = [],
        stages: [StageNode]
    ) {
        self.name = name
        self.summary = summary
        self.parameters = parameters
        self.positionalNames = positionalNames
        self.stages = stages
    }

    /// A parameter as the command line writes it: `SOURCE` or `--latency`.
    package func label(_ name: String) -> String {
        details[name]?.isPositional == true ? name.uppercased() : "--" + name
    }
}

/// The rules of a pipeline's parameter, and how help shows it.
package struct ParameterDetails: Sendable {
    /// What help calls the value, such as `URL`; `nil`: by its kind.
    package var valueName: String?
    /// The heading under which help lists it.
    package var group: String?
    /// The value that `freshet check` uses when none is given.
    package var example: String?
    /// It stands without a name on the command line.
    var isPositional = false
    /// The value is a path or a URL, whose scheme may have any letter case.
    package var isLocation = false
    /// An empty value is accepted.
    package var allowsEmpty = true
    /// Its default was written as `true` or `false` without quotes; and the same for the value that a service file gives.
    var hasBooleanDefault = false
    package var isGivenAsBoolean = false
    /// A list's value with commas or spaces is several values.
    var isSplit = false
    /// The value when the option stands without one on the command line.
    package var bareText: String?
    /// One for each declaration; it may be given if one of them allows it.
    var rules: [ParameterRule] = []
}

/// One stage of a pipeline as it was written.
public struct StageNode: Sendable {
    /// The kind of stage.
    public var name: String
    /// Where its name stands.
    public var location: SourceLocation
    /// Its parameters as text, in order.
    public var arguments: [StageArgumentText]
    /// The branches of a `tee`.
    public var branches: [[StageNode]]
    /// Instead of a stage of its own: alternatives among which a parameter's value chooses.
    public var choice: StageChoice?
    /// Instead of a stage: the sentence by which a pipeline whose choices lead here is refused.
    public var refusal: String?
    /// Instead of a stage: stages that are used under a condition, or once for each value of a list.
    var group: StageGroup?
    /// Instead of a stage: `branches` are outputs, behind a `tee` with `arguments` if several of them are used.
    var isOutputs = false
    /// Instead of a stage: text with `$names`, whose values are the stages of a filter.
    var filterText: String?
    /// It is a stage of `--filter`.
    var isInFilter = false
    /// Further arguments for when this stage is the last of its chain.
    var argumentsAtEnd: [StageArgumentText] = []

    /// A stage; see the properties.
    public init(
        name: String, location: SourceLocation, arguments: [StageArgumentText] = [],
        branches: [[StageNode]] = []
    ) {
        self.name = name
        self.location = location
        self.arguments = arguments
        self.branches = branches
    }
}

extension StageNode {
    /// A stage with the given parameters, all at `location`.
    package init(
        _ name: String, _ arguments: KeyValuePairs<String, String> = [:], at location: SourceLocation
    ) {
        self.init(
            name: name, location: location,
            arguments: arguments.map { StageArgumentText(name: $0.key, text: $0.value, location: location) })
    }

    /// Gives the parameter `name` the value `text`, in place of any other.
    package mutating func set(_ name: String, to text: String) {
        arguments.removeAll { $0.name == name }
        arguments.append(StageArgumentText(name: name, text: text, location: location))
    }
}

/// One `name=value` of a stage as it was written.
public struct StageArgumentText: Sendable {
    /// The parameter's name.
    public var name: String
    /// The value's text, which may have `$names` in it.
    public var text: String
    /// Where it stands.
    public var location: SourceLocation
    /// The separate values, when `text` is a list joined by commas.
    var items: [String]?
    /// The value was written as `true` or `false` without quotes, so it is no name.
    var isBoolean = false
}

/// `{ when: …, each: "name", stages: …, else: … }`.
struct StageGroup: Sendable {
    var condition: PipelineCondition?
    /// The list parameter for each of whose values the stages are repeated.
    var each: String?
    var stages: [StageNode]
    /// The stages for when the condition does not hold.
    var otherwise: [StageNode] = []
    /// The part that the stages are of.
    var part: IncludedPart?

    /// `nodes` as one group, which is the node's own if there is only one.
    static func enclosing(_ nodes: [StageNode]) -> StageGroup {
        (nodes.count == 1 ? nodes[0].group : nil) ?? StageGroup(stages: nodes)
    }
}

/// One inclusion of a part.
struct IncludedPart: Sendable {
    /// An option that other parts declare too.
    struct SharedOption: Sendable {
        var name: String
        var rule: ParameterRule
        /// What the part has where the option is not given, or is not for it; `nil`: the pipeline's default.
        var defaultText: String?
    }

    var index: Int
    var scope: PartScope
    var sharedOptions: [SharedOption] = []
}

/// Stages chosen by a parameter's value: `{ choose: "$source", from: { "rtp://*": "…", "*": "…" } }`.
public struct StageChoice: Sendable {
    /// The text that is compared, with `$names` in it.
    public var subject: String
    /// The alternatives in order; the first whose pattern matches is taken.
    public var alternatives: [Alternative]

    /// One alternative: a pattern, in which `*` stands for anything and `|` separates several, and the stages
    /// in its place.
    public struct Alternative: Sendable {
        /// The pattern.
        public var pattern: String
        /// The stages.
        public var stages: [StageNode]
    }
}
