/// A stage's name, ports, parameters and role. `freshet stages NAME` prints it.
public struct StageDescriptor: Sendable {
    /// The name in pipelines: lower case, words joined by "-".
    public var name: String
    /// One line: what it does.
    public var summary: String
    /// What it takes; `.none` for a source.
    public var takes: PortKinds
    /// What it gives; `.none` for a sink.
    public var gives: PortKinds
    /// Its parameters.
    public var parameters: [StageParameter]
    /// Its calls may wait for a disk, a server or a program. The engine then runs it on a separate thread.
    public var mayBlock: Bool
    /// How long packets may wait in front of the stage's thread so that one wake-up serves many; zero for at
    /// once. A recorder loses nothing by it and saves a wake-up per packet.
    public var batchInterval: Nanoseconds
    /// Calls may come some dozen milliseconds late without harm, where nothing behind it is in a hurry either: what the
    /// stage waits for is other packets, and its times are limits.
    public var mayRunLate: Bool
    /// A pipeline in text form that shows the stage at work.
    public var example: String
    /// The role that the stage has declared, if any.
    package private(set) var declaredRole: StageRole?
    package private(set) var traits: StageTraits = []
    package private(set) var rules: StageRules?

    /// A descriptor; see the properties.
    public init(
        name: String, summary: String, takes: PortKinds, gives: PortKinds, parameters: [StageParameter] = [],
        mayBlock: Bool = false, batchInterval: Nanoseconds = .zero, mayRunLate: Bool = false,
        example: String
    ) {
        self.name = name
        self.summary = summary
        self.takes = takes
        self.gives = gives
        self.parameters = parameters
        self.mayBlock = mayBlock
        self.batchInterval = batchInterval
        self.mayRunLate = mayRunLate
        self.example = example
    }

    /// The declared role. Without one, a stage that takes nothing is a source. One that gives nothing, or has a destination
    /// or a parameter called `to`, is a network output. Any other is a filter.
    public var role: StageRole {
        if let declaredRole { return declaredRole }
        if takes.isEmpty { return .source }
        let hasDestination = parameters.contains { $0.traits.contains(.destination) || $0.name == "to" }
        return gives.isEmpty || hasDestination ? .networkOutput : .filter
    }

    /// This descriptor with `role`.
    public func declaring(_ role: StageRole) -> StageDescriptor {
        var descriptor = self
        descriptor.declaredRole = role
        return descriptor
    }

    /// This descriptor of a built-in stage with `traits` and `rules`.
    package func with(_ traits: StageTraits = [], rules: StageRules? = nil) -> StageDescriptor {
        var descriptor = self
        descriptor.traits = traits
        descriptor.rules = rules
        return descriptor
    }

    /// This descriptor with `traits` for the parameters called `names`, which other stages have too.
    package func declaring(_ traits: StageParameter.Traits, for names: String...) -> StageDescriptor {
        var descriptor = self
        for name in names {
            guard let index = parameters.firstIndex(where: { $0.name == name }) else {
                preconditionFailure("\(self.name) has no parameter \(name)")
            }
            descriptor.parameters[index].traits.formUnion(traits)
        }
        return descriptor
    }

    /// The parameter called `name`.
    public func parameter(_ name: String) -> StageParameter? { parameters.first { $0.name == name } }
}

/// How long the calls of a stage may wait.
public enum StageWaiting: Sendable {
    /// Not at all.
    case never
    /// For a local disk: worth a thread of its own only beside stages that keep time (``Stage/keepsTime(arguments:)``).
    case briefly
    /// For a server, a pipe or a program, as long as it likes.
    case long
}

/// A parameter of a stage or of a pipeline file.
public struct StageParameter: Sendable {
    /// How a parameter's text is read.
    public enum Kind: Sendable, Equatable {
        /// Any text.
        case text
        /// A whole number in a range.
        case integer(ClosedRange<Int>)
        /// A span of time: a number of milliseconds, or numbers with units, such as `1.5s`, `30min` or `1h30m`.
        case duration
        /// A duration whose bare number is seconds.
        case seconds
        /// A span of time as ``duration``, or `auto`.
        case latency
        /// Bits per second: a number, or one with a unit, such as `800k`, `2Mbps` or `2 Mbit/s`.
        case bitRate
        /// A share: `5%`, `0.05`, or `1/20`; kept as parts per million.
        case ratio
        /// `true` or `false` (`yes`, `no`, `on`, `off`, `1`, `0`).
        case flag
        /// One of a few words.
        case choice([String])
    }

    /// The name: lower case, words joined by "-".
    public var name: String
    /// How the text is read.
    public var kind: Kind
    /// The value when none is given, as text; `nil` means that one must be given, "" that it may be left out.
    public var defaultText: String?
    /// One line: what it does.
    public var help: String
    /// It may be given several times; ``StageArguments/list(_:)`` returns the values in order.
    public var isList = false
    /// What the engine needs to know of it.
    public var traits: Traits = []
    /// The booleans that mean something to a text parameter. Any other is refused, so that it is not taken for a name.
    package private(set) var acceptedBooleans: [Bool] = []
    /// True for a position in a medium, where `12:30` is minutes and seconds, as in every player.
    package var isPosition = false
    /// For each value that narrows the stage's input, what the stage then takes.
    package private(set) var inputPorts: [String: PortKinds] = [:]

    /// A parameter; see the properties.
    public init(_ name: String, _ kind: Kind, default defaultText: String?, _ help: String) {
        self.name = name
        self.kind = kind
        self.defaultText = defaultText
        self.help = help
    }

    /// A text parameter that may be given several times.
    public init(list name: String, default defaultText: String?, _ help: String) {
        self.init(name, .text, default: defaultText, help)
        isList = true
    }

    /// This parameter with further ``traits``, such as `.destination` or `[.secret, .changeable]`.
    public func declaring(_ traits: Traits) -> StageParameter {
        var parameter = self
        parameter.traits.formUnion(traits)
        return parameter
    }

    /// This parameter with ``acceptedBooleans``.
    package func accepting(_ booleans: Bool...) -> StageParameter {
        var parameter = self
        parameter.acceptedBooleans = booleans
        return parameter
    }

    /// This parameter with ``isPosition``.
    package func asPosition() -> StageParameter {
        var parameter = self
        parameter.isPosition = true
        return parameter
    }

    /// This parameter with ``inputPorts``.
    package func narrowingInput(to ports: [String: PortKinds]) -> StageParameter {
        var parameter = self
        parameter.inputPorts = ports
        return parameter
    }

    /// The unit of a bare number, as help shows it; `nil` where there is none.
    public var unit: String? {
        switch kind {
        case .duration, .latency: "ms"
        case .seconds: "s"
        case .bitRate: "bit/s"
        case .ratio: "share"
        default: nil
        }
    }
}
