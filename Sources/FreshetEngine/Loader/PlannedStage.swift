public import FreshetCore
internal import FreshetNet

/// One stage of a checked pipeline.
public struct PlannedStage: Sendable {
    /// Descriptor and how to make it.
    public let kind: StageKind
    /// Its parameters, read and checked.
    public internal(set) var arguments: StageArguments
    /// The parameters as they were written, for drawing.
    public let argumentTexts: [StageArgumentText]
    /// Where it stands in the text.
    public let location: SourceLocation
    /// The kinds that flow into it; `.none` for a source.
    public let input: PortKinds
    /// The kinds that flow out of it; `.none` for a sink.
    public let output: PortKinds
    /// The branches of a `tee`.
    public internal(set) var branches: [[PlannedStage]]
    /// It is a stage of `--filter`.
    package internal(set) var isInFilter = false

    /// The name of its kind, for messages. What the engine does with a stage follows from its declarations.
    package var name: String { kind.descriptor.name }

    /// Its role. A stage that declares none, and whose arguments make it a sink, is a network output.
    package var role: StageRole {
        let role = kind.descriptor.role
        return role == .filter && output.isEmpty && kind.descriptor.declaredRole == nil
            ? .networkOutput : role
    }

    /// True when it has one of `traits`.
    package func has(_ traits: StageTraits) -> Bool { !kind.descriptor.traits.isDisjoint(with: traits) }

    /// True when it sends to a tree whose coordinator is in this process.
    package var hostsTree: Bool { has(.treeSource) && text(ifAny: "coordinator").isEmpty }

    /// True when it hosts the coordinator that the trees of its renditions use too.
    package var hostsMainTree: Bool { hostsTree && text(ifAny: "rendition").isEmpty }

    /// True when it encrypts or decrypts the stream.
    package var hasStreamSecret: Bool {
        has([.encrypts, .decrypts]) && !arguments.texts(declared: .streamSecretFile).isEmpty
    }

    /// The URLs and paths that it reads a stream from.
    package var sources: [String] { urls(declared: .source) }

    /// The values of its parameters with `traits`, with each URL of a list by itself.
    func urls(declared traits: StageParameter.Traits) -> [String] {
        let texts = arguments.texts(declared: traits)
        return has(.hasURLList) ? texts.flatMap(StreamURL.split) : texts
    }

    /// The value of the parameter `name`; empty when its kind has none of that name.
    package func text(ifAny name: String) -> String {
        kind.descriptor.parameter(name)?.kind == .text ? arguments.text(name) : ""
    }

    /// `error`, which it has thrown, as it is reported to the user.
    func explained(_ error: StageError) -> StageError {
        isInFilter ? StageFilter.naming(name, in: error) : error
    }

    /// The arguments that were given, without those of parameters that can change by one of `traits` while it runs.
    func fixedTexts(changingBy traits: StageParameter.Traits) -> [(name: String, text: String)] {
        arguments.givenTexts.filter { name, _ in
            let own = kind.descriptor.parameter(name)?.traits ?? []
            return own.isDisjoint(with: traits) || !own.isDisjoint(with: [.destination, .tcpPort, .udpPort])
        }
    }
}

extension [PlannedStage] {
    /// These stages and those of all their branches.
    package var flattened: [PlannedStage] { flatMap { [$0] + $0.branches.flatMap(\.flattened) } }

    /// True when they read an input as fast as it is taken.
    var isUnpaced: Bool { first?.has(.readsAhead) == true && !flattened.contains { $0.has(.paces) } }

    /// True when running stages can go on as these: all are the same, but for the values of changeable parameters.
    package func canContinue(_ running: [PlannedStage]) -> Bool {
        elementsEqual(running) { next, former in
            let fixed = [next, former].map {
                [$0.name] + $0.fixedTexts(changingBy: .changeable).map { "\($0)=\($1)" }
            }
            return fixed[0] == fixed[1] && next.branches.elementsEqual(former.branches) { $0.canContinue($1) }
        }
    }
}
