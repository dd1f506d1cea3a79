import FreshetEngine

/// `freshet run FILE [name=value …]` and `freshet run 'demux … ! …'`.
enum RunCommand {
    /// The command.
    static var command: Command {
        Command(
            "run", syntax: { syntax },
            withPipeline: { pipeline, words, invocation throws(PipelineError) in
                try pipeline.run(words, invocation: invocation)
            })
    }

    /// The first argument of `run` and `check`.
    static var operand: Option {
        Option(
            required: "file", "a pipeline file, or a pipeline as text: stages joined by '!', in quotes or not"
        )
    }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "run", summary: "Run a pipeline from a file, or written as text",
            forms: ["FILE [name=value ...] [options]", "STAGE name=value ! STAGE ... [options]"],
            operands: [operand],
            options: RunOptions.all,
            sections: [
                HelpSection(paragraphs: [
                    "'freshet run FILE --help' lists the file's own parameters, and 'freshet stages' the stages. A "
                        + "pipeline has at most \(PipelineLimits.byteCount >> 20) MiB and "
                        + "\(PipelineLimits.stageCount) stages."
                ])
            ],
            examples: [
                "freshet run Pipelines/send.json5 clip.mp4 to=rtp://239.77.1.1:5004",
                "freshet run demux input=clip.mp4 ! record output=clip.mkv",
            ])
    }
}

extension Command {
    /// A command whose first word is a pipeline, which decides how the other words are read.
    init(
        _ name: String, syntax: @escaping @Sendable () -> CommandSyntax,
        withPipeline body:
            @escaping @Sendable (PipelineCommand, [String], String) throws(PipelineError) -> Int32
    ) {
        let withoutPipeline = Command(name, syntax: syntax, needsWords: true) { _ throws(PipelineError) in
            throw .usage("\(name) needs the pipeline first: \(syntax().usages[0])")
        }
        self.init(name: name, syntax: syntax) { words throws(PipelineError) in
            guard let first = words.first, !first.hasPrefix("--") && first != "-h" || words.contains("!")
            else {
                return try withoutPipeline.run(words)
            }
            let pipeline = try PipelineWords(words)
            let target = pipeline.target
            let invocation = "\(name) \(TextFile.exists(target) ? target : "PIPELINE")"
            return try body(try PipelineCommand.load(target), pipeline.rest, invocation)
        }
    }
}
