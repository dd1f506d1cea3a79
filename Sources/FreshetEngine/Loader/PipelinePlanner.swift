internal import FreshetCore
internal import FreshetNet

/// Checks stages against a registry, and their ports against each other.
struct PipelinePlanner {
    let registry: StageRegistry
    /// Flags that are set on every stage that has them.
    let flags: [String]

    /// Checks one chain; `fed` is what flows into its first stage, `nil` when that must be a source.
    func chain(_ nodes: [StageNode], fed: PortKinds?) throws(PipelineError) -> [PlannedStage] {
        var planned: [PlannedStage] = []
        var flowing = fed
        for (index, node) in nodes.enumerated() {
            let isLast = index == nodes.count - 1
            let stage =
                node.isInFilter
                ? try plan(
                    inFilter: node, after: planned, fed: flowing,
                    isLast: isLast || !nodes[index + 1].isInFilter)
                : try plan(isLast ? asSink(node) : node, after: planned, fed: flowing)
            if isLast && !stage.output.isEmpty {
                throw .usage(
                    "\(node.name) gives \(stage.output) to nobody; "
                        + "end the line with a sink such as record, stdout, udp-send, multicast-send",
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

    /// `node` as the last stage of a chain. An output that passes its packets on by default does not do so there.
    private func asSink(_ node: StageNode) -> StageNode {
        guard let descriptor = registry[node.name]?.descriptor, descriptor.role.isOutput,
            descriptor.parameter("pass")?.defaultText == "true", !descriptor.gives.isEmpty,
            !node.arguments.contains(where: { $0.name == "pass" })
        else { return node }
        var sink = node
        sink.set("pass", to: "false")
        return sink
    }

    private func plan(inFilter node: StageNode, after earlier: [PlannedStage], fed: PortKinds?, isLast: Bool)
        throws(PipelineError)
        -> PlannedStage
    {
        do throws(PipelineError) {
            if earlier.last?.isInFilter != true, let kind = registry[node.name] {
                try StageFilter.checkInput(of: narrowed(kind.descriptor, by: node), at: node.location)
            }
            var stage = try plan(node, after: earlier, fed: fed)
            stage.isInFilter = true
            try StageFilter.checkOutput(of: stage, isLast: isLast)
            return stage
        } catch { throw StageFilter.refusal(error.message, at: node.location) }
    }

    private func plan(
        _ node: StageNode, after earlier: [PlannedStage], fed: PortKinds?
    ) throws(PipelineError) -> PlannedStage {
        guard let kind = registry[node.name] else {
            let advice = "; see 'freshet stages'" + (node.isInFilter ? StageFilter.programAdvice : "")
            let hint = registry.nearest(to: node.name).map { "; did you mean \($0)?" } ?? advice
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
        if kind.descriptor.traits.contains(.hasBranches) {
            guard !node.branches.isEmpty else {
                throw .usage("tee needs branches: tee [ … ] [ … ]", at: node.location)
            }
            for branch in node.branches { branches.append(try chain(branch, fed: input)) }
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
        let between = PortAdvice.stages(from: fed, to: descriptor, before: earlier.map(\.kind.descriptor))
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

    /// Reads a stage's parameters; an error names the position of the one that is wrong.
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
            if parameter.traits.contains(.streamSecretFile), argument.text.isEmpty {
                throw .usage(
                    "\(node.name): \(argument.name) is empty; give it a value or leave it out",
                    at: argument.location)
            }
            if parameter.traits.contains(.secret) { SafeText.learn(secret: argument.text) }
            if !parameter.traits.isDisjoint(with: [.source, .destination]) {
                FFmpegURL.maskStreamKey(of: argument.text)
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
