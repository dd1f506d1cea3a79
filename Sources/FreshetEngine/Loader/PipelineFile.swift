internal import FreshetCore

/// Reads a pipeline file:
///
/// ```json5
/// {
///   summary: "Record a group to disk",
///   parameters: {
///     source: { help: "where the stream comes from", positional: true },
///     latency: { kind: "duration", default: "200ms", query: "source", help: "how long to wait for a lost packet" },
///     out: { default: "", help: "the file; standard output without it" },
///     segment: { kind: "seconds", default: "", needs: "out", help: "length of each file" },
///   },
///   stages: [
///     { stage: "multicast-receive", url: "$source" },
///     "reorder latency=$latency ! depacketize",
///     { when: { out: "given" }, stage: "record", output: "$out", segment: "$segment", else: "stdout" },
///   ],
/// }
/// ```
///
/// A string among the stages is a pipeline in text form. A file has at most 4 MiB.
public enum PipelineFile {
    /// The pipeline in `text`; `name` is its name, `file` what errors call it.
    public static func read(
        _ text: String, name: String, file: String
    ) throws(PipelineError) -> PipelineDescription {
        try PipelineLimits.checkLength(of: text, file: file)
        return try read(try OptionSetMerge.merged(try JSON5Parser.value(of: text, file: file)), name: name)
    }

    /// The built-in `part` as a pipeline called `name`.
    package static func read(part: String, name: String) throws(PipelineError) -> PipelineDescription {
        try read(try PartLibrary.part(part, at: nil), name: name)
    }

    private static func read(_ root: JSON5Value, name: String) throws(PipelineError) -> PipelineDescription {
        guard let members = root.members else {
            throw .usage(
                "a pipeline file is an object { stages: […] }, not \(root.kindName)", at: root.location)
        }
        var pipeline = PipelineDescription(name: name, stages: [])
        let expansion = try PartExpansion(root)
        let groups = try root["groups"]?.texts("groups") ?? []
        let parts = try ParameterFileReader.read(expansion, groups: groups, into: &pipeline)
        let conditions = ConditionReader(parameters: pipeline.parameters)
        for member in members {
            switch member.name {
            case "summary": pipeline.summary = try member.value.text("summary")
            case "examples": pipeline.examples = try member.value.texts("an example")
            case "stages":
                let reader = StageFileReader(conditions: conditions, parts: parts)
                pipeline.stages = try reader.stages(expansion.stages ?? member.value)
            case "oneOf":
                for name in try member.value.texts("oneOf") {
                    pipeline.oneOf.append(try conditions.parameter(name, at: member.value.location).name)
                }
            case "parameters", "groups": break
            default:
                throw .usage(
                    "'\(member.name)' is not part of a pipeline; "
                        + "it has summary, examples, groups, options, parameters, oneOf and stages",
                    at: member.location)
            }
        }
        if pipeline.stages.isEmpty { throw .usage("the pipeline has no stages", at: root.location) }
        return pipeline
    }
}
