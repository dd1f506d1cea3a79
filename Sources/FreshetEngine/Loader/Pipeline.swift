public import FreshetCore
internal import FreshetNet

/// A checked pipeline: every stage exists, its parameters can be read, and the ports match. Nothing is opened
/// yet.
public struct Pipeline: Sendable {
    /// The pipeline's name.
    public let name: String
    /// The stages of the main chain, in order.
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
        stages = try planner.chain(nodes, fed: nil)
        try ProtectionCheck.check(stages, allowsPlain: parameters.isGiven("plain"))
    }

    /// Checks stages whose parameters are filled in already.
    package init(name: String, resolved nodes: [StageNode], allowsPlain: Bool, registry: StageRegistry)
        throws(PipelineError)
    {
        self.name = name
        stages = try PipelinePlanner(registry: registry, flags: []).chain(nodes, fed: nil)
        try ProtectionCheck.check(stages, allowsPlain: allowsPlain)
    }

    /// Throws for what its stages would refuse, as far as that shows without a file, a socket or a name lookup.
    package func checkWithoutOpening() throws(PipelineError) {
        if let unclearLimit { throw unclearLimit }
        for stage in stages.flattened {
            let hasStreamURLs = stage.has([.receivesDatagrams, .sendsDatagrams])
            let urls = hasStreamURLs ? stage.urls(declared: [.source, .destination]) : []
            do throws(StageError) {
                try stage.kind.descriptor.rules?.check?(stage.arguments)
                for url in urls where URLParts.Schemes.datagram.contains(url) {
                    _ = try AssumedAddress.check { () throws(StageError) in try StreamURL(url) }
                }
            } catch { throw PipelineError(error, at: stage.location) }
        }
    }

    /// Checks a pipeline in text form.
    public init(text: String, registry: StageRegistry = StageRegistry()) throws(PipelineError) {
        let nodes = try PipelineText.stages(text, at: SourceLocation(file: "pipeline", line: 1, column: 1))
        try self.init(PipelineDescription(name: "pipeline", stages: nodes), registry: registry)
    }
}
