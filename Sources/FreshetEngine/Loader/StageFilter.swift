internal import FreshetCore

/// The stages that a user puts into a ready-made pipeline by `--filter`. Together they take and give MPEG-TS.
enum StageFilter {
    /// For text that is no stage, and may be a command.
    static let programAdvice = "; to run a program, write exec command='PROGRAM ARGUMENT …'"

    /// The stages of `text`, for the entry at `location`. No character of `text` is replaced.
    static func nodes(of text: String, at location: SourceLocation, _ budget: inout WorkBudget)
        throws(PipelineError) -> [StageNode]
    {
        var nodes: [StageNode]
        do { nodes = try PipelineText.stages(text, at: location) } catch {
            throw refusal(error.message + programAdvice, at: location)
        }
        for index in nodes.indices {
            try budget.addStage()
            guard nodes[index].branches.isEmpty else {
                throw refusal("it cannot have branches", at: location)
            }
            nodes[index].isInFilter = true
            nodes[index].location = location
        }
        return nodes
    }

    /// Throws unless the first stage of a filter takes MPEG-TS.
    static func checkInput(of first: StageDescriptor, at location: SourceLocation) throws(PipelineError) {
        guard PortKinds.transportStream.flowing(into: first.takes).isEmpty else { return }
        let reason = first.takes.isEmpty ? "is a source" : "takes \(first.takes)"
        throw .usage("a filter must take MPEG-TS, but \(first.name) \(reason)", at: location)
    }

    /// Throws unless `stage` passes the stream on, and does so as MPEG-TS if it `isLast` of its filter.
    static func checkOutput(of stage: PlannedStage, isLast: Bool) throws(PipelineError) {
        guard stage.output.isEmpty || isLast && !stage.output.contains(.transportStream) else { return }
        let missing = stage.output.contains(.rtp) ? "depacketize" : "packetize ! depacketize"
        let advice = stage.output.isDisjoint(with: [.rtp, .samples]) ? "" : "; put \(missing) after it"
        throw .usage(
            "a filter must give MPEG-TS, but \(stage.name) gives \(stage.output)\(advice)", at: stage.location
        )
    }

    /// The error for a filter that cannot be used for `reason`.
    static func refusal(_ reason: String, at location: SourceLocation) -> PipelineError {
        .usage("--filter: \(reason)", at: location)
    }

    /// `error` of the stage called `name`, which stands in a filter.
    static func naming(_ name: String, in error: StageError) -> StageError {
        let reason = error.message.trimmingPrefix("\(name): ")
        return StageError(
            error.kind,
            error.kind == .usage ? "--filter: \(name): \(reason)" : "the filter \(name) failed: \(reason)")
    }
}
