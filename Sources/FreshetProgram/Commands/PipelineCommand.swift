import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetStages

/// A pipeline as a command: its parameters are the options. `send`, `watch`, `record` and `relay` are such commands, and
/// `run` and `check` make one of a file.
struct PipelineCommand {
    /// The pipeline.
    let description: PipelineDescription
    /// The text it was read from.
    let text: String
    /// It is one of the program's own commands.
    var isBuiltIn = false

    /// The command of a pipeline file that is built into the program.
    static func builtIn(_ name: String, text: String) -> Command {
        @Sendable func load() throws(PipelineError) -> PipelineCommand {
            // Without a file name, errors name no position: one in the program's own file means nothing to the user.
            let description = try PipelineFile.read(text, name: name, file: "")
            return PipelineCommand(description: description, text: text, isBuiltIn: true)
        }
        return Command(
            name: name, syntax: { (try? load().syntax) ?? CommandSyntax(name: name, summary: "") },
            run: { words throws(PipelineError) in try load().run(words) })
    }

    /// The pipeline in the file `target`, or the one that `target` itself is.
    static func load(_ target: String) throws(PipelineError) -> PipelineCommand {
        if target.contains(" ! ") || target.contains("="), !TextFile.exists(target) {
            let stages = try PipelineText.stages(
                target, at: SourceLocation(file: "pipeline", line: 1, column: 1))
            return PipelineCommand(
                description: PipelineDescription(name: "pipeline", stages: stages), text: target + "\n")
        }
        let text = try TextFile.read(
            target, limit: PipelineLimits.byteCount, hint: "; give a pipeline file, or stages joined by '!'")
        let file = target.split(separator: "/").last.map { String($0) } ?? target
        let name = file.hasSuffix(".json5") ? String(file.dropLast(6)) : file
        return PipelineCommand(description: try PipelineFile.read(text, name: name, file: target), text: text)
    }

    private var parameterNames: Set<String> { Set(description.parameters.map(\.name)) }

    /// The syntax of its parameters alone.
    var parameterSyntax: CommandSyntax {
        var syntax = CommandSyntax(
            name: description.name, summary: description.summary, examples: description.examples,
            takesAssignments: !isBuiltIn)
        let positionalNames = Set(description.positionalNames)
        for parameter in description.parameters {
            let details = description.details[parameter.name]
            var option = Option(parameter, value: details?.valueName, group: details?.group)
            // In a user's file, text that is given twice is a list joined by commas.
            option.joinsValues = !isBuiltIn && parameter.kind == .text
            option.bareText = details?.bareText
            option.allowsEmpty = details?.allowsEmpty ?? true
            if positionalNames.contains(parameter.name) {
                syntax.operands.append(option)
            } else {
                syntax.options.append(option)
            }
        }
        if description.details.values.contains(where: \.isLocation) {
            syntax.sections = [.streamURLs, .treeURLs]
        }
        return syntax
    }

    /// The syntax of its parameters and of the options that every run has.
    var syntax: CommandSyntax {
        var syntax = parameterSyntax
        let names = parameterNames
        syntax.options += RunOptions.all.filter { !names.contains($0.name) }
        return syntax
    }

    /// The values of the pipeline's own parameters.
    func given(in arguments: Arguments) -> [(name: String, text: String)] {
        let names = parameterNames
        return arguments.given.filter { names.contains($0.name) }
    }

    /// Prints the help; `invocation` is what follows "freshet" in the usage of a file.
    func showHelp(_ syntax: CommandSyntax, length: HelpLength, invocation: String) -> Int32 {
        var shown = syntax
        shown.name = invocation
        Terminal.print(HelpText().page(shown, length: length))
        return CommandLineTool.Status.done
    }

    /// Runs the pipeline with the options in `words`.
    func run(_ words: [String], invocation: String? = nil) throws(PipelineError) -> Int32 {
        let arguments = try Arguments(words, syntax)
        if let length = arguments.help {
            return showHelp(arguments.syntax, length: length, invocation: invocation ?? description.name)
        }
        let options = try RunOptions(arguments, beside: parameterNames)
        // The file does not show where a filter comes to stand.
        if options.showsPipeline, isBuiltIn, arguments.text("filter") != nil {
            let pipeline = try Pipeline(description, given: given(in: arguments))
            Terminal.print(PipelineDiagram.draw(pipeline, masksSecrets: true))
            return CommandLineTool.Status.done
        }
        if options.showsPipeline {
            Terminal.write(text, to: 1)
            return CommandLineTool.Status.done
        }
        if isBuiltIn { try Suggestions(arguments.syntax).checkSources(arguments) }
        do { return try run(arguments, options: options) } catch {
            guard isBuiltIn else { throw error }
            if error.message == DepacketizeStage.missingSecret.message, !parameterNames.contains("secret") {
                throw PipelineError(
                    .failure, "the stream is encrypted; use freshet relay, which forwards it as it is")
            }
            throw DestinationAdvice.adding(to: error, arguments)
        }
    }

    private func run(_ arguments: Arguments, options: RunOptions) throws(PipelineError) -> Int32 {
        guard let given = try resolvingAnnounced(arguments, options: options) else {
            return CommandLineTool.Status.done
        }
        func resolve() throws(PipelineError) -> Pipeline {
            try Pipeline(description, given: given, settingFlags: options.stageFlags)
        }
        let pipeline = options.isDryRun ? try AssumedAddress.check(resolve) : try resolve()
        if isBuiltIn, let loop = SourceLoop.all(in: pipeline).first(where: \.isDatagram) {
            throw PipelineError(.usage, "\(loop.description); send to another address, port or interface")
        }
        if !options.isQuiet { warnOfMissingPacer(in: pipeline, arguments) }
        if options.isDryRun {
            try DryRun.show(pipeline, isQuiet: options.isQuiet)
            return CommandLineTool.Status.done
        }
        if !isBuiltIn { try DryRun.refuseMaskedSecret(in: pipeline) }
        return try PipelineRun(pipeline, options: options).run()
    }

    /// Warns of a file that goes to the network unpaced, unless `--pace off` has asked for that.
    func warnOfMissingPacer(in pipeline: Pipeline, _ arguments: Arguments) {
        guard arguments.text("pace") != "off", let warning = PacingWarning.text(for: pipeline) else { return }
        CheckCommand.warn([warning])
    }
}
