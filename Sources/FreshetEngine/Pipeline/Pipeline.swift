public import FreshetCore

/// A checked pipeline: every stage exists, its parameters can be read, and each plug fits. Nothing is opened
/// yet.
public struct Pipeline: Sendable {
    /// The pipeline's name.
    public let name: String
    /// The stages of the main line, in order.
    public let stages: [PlannedStage]

    /// Checks `description` with the `given` parameter values against `registry`.
    public init(
        _ description: PipelineDescription, given: [(name: String, text: String)] = [],
        registry: StageRegistry = StageRegistry()
    ) throws(PipelineError) {
        try self.init(description, given: given, settingFlags: [], registry: registry)
    }

    /// Checks `description`, with the flags named by `flags` set on every stage that has them.
    package init(
        _ description: PipelineDescription, given: [(name: String, text: String)],
        settingFlags flags: [String],
        registry: StageRegistry = StageRegistry()
    ) throws(PipelineError) {
        let parameters = try PipelineParameters(of: description, given: given)
        let planner = PipelinePlanner(registry: registry, flags: flags)
        let nodes = try parameters.resolvedStages()
        if nodes.isEmpty { throw .usage("\(description.name) has no stages with these parameters") }
        name = description.name
        stages = try planner.line(nodes, fed: nil)
        try ProtectionCheck.check(stages, allowsPlain: parameters.isGiven("plain"))
    }

    /// Checks stages whose parameters are filled in already.
    package init(name: String, resolved nodes: [StageNode], allowsPlain: Bool, registry: StageRegistry)
        throws(PipelineError)
    {
        self.name = name
        stages = try PipelinePlanner(registry: registry, flags: []).line(nodes, fed: nil)
        try ProtectionCheck.check(stages, allowsPlain: allowsPlain)
    }

    /// Checks a pipeline in text form.
    public init(text: String, registry: StageRegistry = StageRegistry()) throws(PipelineError) {
        let nodes = try PipelineText.stages(text, at: SourceLocation(file: "pipeline", line: 1, column: 1))
        try self.init(PipelineDescription(name: "pipeline", stages: nodes), registry: registry)
    }
}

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
    /// The lines behind a `tee`.
    public internal(set) var branches: [[PlannedStage]]

    /// The name of its kind.
    package var name: String { kind.descriptor.name }

    /// True when it sends to a tree whose coordinator is in this process.
    package var hostsTree: Bool { name == "tree-send" && text(ifAny: "coordinator").isEmpty }

    /// The value of the parameter `name`; empty when its kind has none of that name.
    package func text(ifAny name: String) -> String {
        kind.descriptor.parameter(name)?.kind == .text ? arguments.text(name) : ""
    }
}

extension [PlannedStage] {
    /// These stages and those of all their branches.
    package var flattened: [PlannedStage] { flatMap { [$0] + $0.branches.flatMap(\.flattened) } }

    /// True when they read an input as fast as it is taken.
    var isUnpaced: Bool { first?.name == "demux" && !flattened.contains { $0.name == "pace" } }
}

/// Checks stages against a registry, and plugs against each other.
struct PipelinePlanner {
    let registry: StageRegistry
    /// Flags that are set on every stage that has them.
    let flags: [String]

    /// Checks one line; `fed` is what flows into its first stage, `nil` when that must be a source.
    func line(_ nodes: [StageNode], fed: PortKinds?) throws(PipelineError) -> [PlannedStage] {
        var planned: [PlannedStage] = []
        var flowing = fed
        for (index, node) in nodes.enumerated() {
            let stage = try plan(node, after: planned, fed: flowing)
            let isLast = index == nodes.count - 1
            if isLast && !stage.output.isEmpty {
                throw .usage(
                    "\(node.name) gives \(stage.output) to nobody; end the line with a sink such as \(sinkExamples)",
                    at: node.location)
            }
            if !isLast && stage.output.isEmpty {
                throw .usage(
                    "\(node.name) gives nothing, so nothing can follow it", at: nodes[index + 1].location)
            }
            flowing = stage.output
            planned.append(stage)
        }
        return planned
    }

    private var sinkExamples: String {
        let sinks = ["record", "stdout", "udp-send", "multicast-send"].filter { registry[$0] != nil }
        return sinks.isEmpty ? "file" : sinks.joined(separator: ", ")
    }

    private func plan(
        _ node: StageNode, after earlier: [PlannedStage], fed: PortKinds?
    ) throws(PipelineError) -> PlannedStage {
        guard let kind = registry[node.name] else {
            let hint =
                registry.nearest(to: node.name).map { "; did you mean \($0)?" } ?? "; see 'freshet stages'"
            throw .usage("there is no stage '\(node.name)'\(hint)", at: node.location)
        }
        let input = try flow(
            into: narrowed(kind.descriptor, by: node), at: node, after: earlier, fed: fed)
        var texts = PipelinePlanner.texts(node, kind.descriptor)
        for flag in flags where kind.descriptor.parameter(flag)?.kind == .flag {
            texts.removeAll { $0.name == flag }
            texts.append(StageArgumentText(name: flag, text: "true", location: node.location))
        }
        let arguments = try arguments(texts, node, kind.descriptor)
        let output = kind.output(input, arguments)
        var branches: [[PlannedStage]] = []
        if kind.descriptor.name == TeeStage.descriptor.name {
            guard !node.branches.isEmpty else {
                throw .usage("tee needs branches: tee [ … ] [ … ]", at: node.location)
            }
            for branch in node.branches { branches.append(try line(branch, fed: input)) }
        } else if !node.branches.isEmpty {
            throw .usage("only tee has branches, not \(node.name)", at: node.location)
        }
        return PlannedStage(
            kind: kind, arguments: arguments, argumentTexts: texts, location: node.location,
            input: input,
            output: output, branches: branches)
    }

    private func flow(
        into descriptor: StageDescriptor, at node: StageNode, after earlier: [PlannedStage], fed: PortKinds?
    ) throws(PipelineError) -> PortKinds {
        guard let fed else {
            if !descriptor.takes.isEmpty {
                throw .usage(
                    "\(descriptor.name) takes \(descriptor.takes) and cannot begin a pipeline; "
                        + "begin with a source such as demux or multicast-receive",
                    at: node.location)
            }
            return .none
        }
        let flowing = fed.flowing(into: descriptor.takes)
        if !flowing.isEmpty { return flowing }
        let giver = earlier.last?.name ?? "tee"
        let between = PortAdvice.stages(from: fed, to: descriptor, before: earlier.map(\.name))
        let hint = between.map { "; put \($0) between them" } ?? ""
        let takes = descriptor.takes.isEmpty ? "takes nothing" : "takes \(descriptor.takes)"
        throw .usage("\(giver) gives \(fed) but \(descriptor.name) \(takes)\(hint)", at: node.location)
    }

    /// A stage's arguments, with one for each value of a list parameter.
    private static func texts(_ node: StageNode, _ descriptor: StageDescriptor) -> [StageArgumentText] {
        node.arguments.flatMap { argument -> [StageArgumentText] in
            guard let items = argument.items, descriptor.parameter(argument.name)?.isList == true else {
                return [argument]
            }
            return items.map {
                StageArgumentText(
                    name: argument.name, text: $0, location: argument.location, isBoolean: argument.isBoolean)
            }
        }
    }

    /// `descriptor` with the input port that the arguments of `node` select.
    private func narrowed(_ descriptor: StageDescriptor, by node: StageNode) -> StageDescriptor {
        var narrowed = descriptor
        let ports = node.arguments.compactMap { descriptor.parameter($0.name)?.inputPorts[$0.text] }
        narrowed.takes = ports.first ?? descriptor.takes
        return narrowed
    }

    /// Reads a stage's parameters; an error names the place of the one that is wrong.
    private func arguments(
        _ written: [StageArgumentText], _ node: StageNode, _ descriptor: StageDescriptor
    ) throws(PipelineError) -> StageArguments {
        var seen: Set<String> = []
        var texts: [(name: String, text: String)] = []
        for argument in written {
            guard let parameter = descriptor.parameter(argument.name) else {
                let names = descriptor.parameters.map(\.name)
                let hint =
                    Spelling.nearest(to: argument.name, among: names).map { "; did you mean \($0)?" }
                    ?? "; it has: \(names.isEmpty ? "none" : names.joined(separator: ", "))"
                throw .usage("\(node.name) has no parameter '\(argument.name)'\(hint)", at: argument.location)
            }
            if !parameter.isList, !seen.insert(argument.name).inserted {
                throw .usage("\(argument.name) is given twice", at: argument.location)
            }
            if argument.isBoolean, parameter.kind == .text,
                !parameter.acceptedBooleans.map(String.init).contains(argument.text)
            {
                throw .usage(
                    "\(node.name): \(argument.name) must be text, not true or false; give it a value or leave it out",
                    at: argument.location)
            }
            // An empty value would turn encryption off.
            if argument.name == "secret-file", argument.text.isEmpty {
                throw .usage(
                    "\(node.name): secret-file is empty; give it a value or leave it out",
                    at: argument.location)
            }
            do { _ = try ParameterReader.read(argument.text, as: parameter, of: node.name) } catch {
                throw PipelineError(error, at: argument.location)
            }
            texts.append((argument.name, argument.text))
        }
        do { return try StageArguments(descriptor: descriptor, texts: texts) } catch {
            throw PipelineError(error, at: node.location)
        }
    }
}
