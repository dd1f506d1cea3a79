internal import FreshetCore
internal import FreshetNet

/// What turns the stages that a channel runs into those of another pipeline, without a restart of its source.
///
/// An output stays if it has the same parameters and gets the same stream. Any other stage stays while an output needs it.
struct StageChanges {
    /// All stages afterwards, with the outputs in the order of the new pipeline.
    private(set) var stages: [ChannelStage] = []
    /// One that `isReplaced` has a successor with the same destination.
    private(set) var removed: [(stage: ChannelStage, isReplaced: Bool)] = []
    /// Rows of new stages that each end with an output. A row's input runs already, or is in an earlier row.
    private(set) var added: [[ChannelStage]] = []
    private(set) var changedArguments: [(stage: ChannelStage, arguments: StageArguments)] = []
    /// The stages that a new output may share, and their keys.
    private var usable: [(stage: ChannelStage, key: [String])]

    /// The changes from `running` to `wanted`, which also replace the `outdated` stages; `nil` if the source must restart.
    init?(from running: [ChannelStage], to wanted: [ChannelStage], outdated: [ChannelStage] = []) {
        let current = running.filter { stage in
            !stage.path.contains { own in outdated.contains { $0 === own } }
        }
        usable = current.filter { !$0.isOutput }.map { ($0, Self.key(of: $0.planned)) }
        guard let source = counterpart(of: wanted[0]) else { return nil }
        stages = [source]
        for stage in wanted where stage.isChangeable {
            if let own = counterpart(of: stage) { changedArguments.append((own, stage.planned.arguments)) }
        }
        let outputs = wanted.filter(\.isOutput).map { (stage: $0, key: Self.streamKey(of: $0)) }
        var kept = Dictionary(grouping: current.filter(\.isOutput), by: Self.streamKey)
        // Announcements and the trees of renditions depend on the coordinator of the source's tree.
        let hasNewTree = outputs.contains { stage, key in
            stage.planned.hostsMainTree && kept[key] == nil
        }
        for (output, key) in outputs {
            let isDependent = hasNewTree && (output.planned.hostsTree || output.planned.has(.announces))
            let own = (isDependent ? nil : kept[key]?.popLast()) ?? add(output)
            // An output may stay behind stages that differ from the wanted ones, and yet give the same bytes.
            for (kept, wanted) in zip(Self.shapingStages(of: own), Self.shapingStages(of: output))
            where kept.isChangeable {
                changedArguments.append((kept, wanted.planned.arguments))
            }
            stages += own.path.filter { stage in !stages.contains { $0 === stage } }
        }
        // Coded frames cannot be joined in the middle, since their format comes only once.
        guard !added.joined().contains(where: { $0.planned.input.contains(.samples) }) else { return nil }
        // A filter's program must not run twice.
        guard !added.joined().contains(where: \.planned.isInFilter) else { return nil }
        // An output that always passes the stream on cannot end a branch.
        guard added.allSatisfy({ $0.last?.planned.output.isEmpty == true }) else { return nil }
        let destinations = Set(added.joined().flatMap(Self.destinations))
        removed = running.filter { stage in !stages.contains { $0 === stage } }.map {
            ($0, !destinations.isDisjoint(with: Self.destinations(of: $0)))
        }
    }

    /// The stage that does the work of `wanted`, on the same packets.
    private func counterpart(of wanted: ChannelStage) -> ChannelStage? {
        let input = wanted.input.flatMap(counterpart)
        if input == nil, wanted.input != nil { return nil }
        let key = Self.key(of: wanted.planned)
        return usable.first { $0.stage.input === input && $0.key == key }?.stage
    }

    /// Adds a row with `output`, and the stages in front of it that have no counterpart.
    private mutating func add(_ output: ChannelStage) -> ChannelStage {
        var row: [ChannelStage] = []
        var input: ChannelStage?
        for wanted in output.path.dropLast() {
            if let own = counterpart(of: wanted) {
                input = own
                continue
            }
            let stage = ChannelStage(wanted.planned, input: input, isIsolated: true)
            usable.append((stage, Self.key(of: stage.planned)))
            row.append(stage)
            input = stage
        }
        let last = ChannelStage(Self.sink(output.planned), input: input, isIsolated: true)
        added.append(row + [last])
        return last
    }

    /// `output` as the end of a pipeline segment.
    private static func sink(_ output: PlannedStage) -> PlannedStage {
        let texts = output.arguments.givenTexts.filter { $0.name != "pass" } + [("pass", "false")]
        guard let arguments = try? StageArguments(descriptor: output.kind.descriptor, texts: texts) else {
            return output
        }
        return PlannedStage(
            kind: output.kind, arguments: arguments, argumentTexts: output.argumentTexts,
            location: output.location, input: output.input, output: .none, branches: [])
    }

    private static func destinations(of stage: ChannelStage) -> [String] {
        stage.targets.map {
            "\($0.kind) \($0.target.prefix { $0 != "?" }) \(stage.planned.text(ifAny: "listen"))"
        }
    }

    /// Equal for two stages if one can go on as the other.
    private static func key(of stage: PlannedStage) -> [String] {
        let significantText = stage.kind.descriptor.rules?.significantText ?? { _, text, _ in text }
        let texts = stage.fixedTexts(changingBy: [.changeable, .followsOutputs]).compactMap {
            name, text -> String? in
            // An output passes the stream on, or not, by where it stands.
            if name == "pass", stage.role.isOutput { return nil }
            return significantText(name, text, stage.arguments).map { "\(name)=\($0)" }
        }
        return [stage.name] + texts
    }

    /// Equal for two outputs that are alike and get the same bytes.
    private static func streamKey(of output: ChannelStage) -> [[String]] {
        shapingStages(of: output).map { stage in
            let key = Self.key(of: stage.planned)
            // Reorder and jitter buffers with one latency give the same bytes.
            return stage.planned.has(.reorders) ? Array(key.dropFirst()) : key
        }
    }

    /// `output`, and the stages before it that decide which bytes it gets.
    private static func shapingStages(of output: ChannelStage) -> [ChannelStage] {
        output.path.filter { !$0.planned.has(.keepsPayload) }
    }
}
