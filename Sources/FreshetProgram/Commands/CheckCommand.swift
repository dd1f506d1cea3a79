import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import FreshetService

/// `freshet check FILE [name=value …]`: checks a pipeline and draws it, or lists what a folder plays or a recording lacks.
enum CheckCommand {
    /// The command.
    static var command: Command {
        let ofPipeline = Command("check", syntax: { syntax }, withPipeline: run)
        return Command(
            name: "check", syntax: { syntax },
            run: { words throws(PipelineError) in
                if let path = words.first,
                    FolderCheck.isFolder(path) || RecordingCheck.isFileOfRecording(path)
                {
                    return try check(media: path, Array(words.dropFirst()))
                }
                // A pipe can be read only once, and is taken for a pipeline.
                guard let path = words.first, TextFile.isRegular(path),
                    let text = try? ServeCommand.read(path),
                    ServiceConfiguration.isServiceFile(text)
                else { return try ofPipeline.run(words) }
                return try ServeCommand.check(path, Array(words.dropFirst()))
            })
    }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "check",
            summary:
                "Check a pipeline, a service file or a folder of media without running it, or list the gaps of a recording",
            forms: ["FILE [name=value ...]", "STAGE name=value ! STAGE ...", "FOLDER", "RECORDING"],
            operands: [RunCommand.operand],
            examples: [
                "freshet check Pipelines/watch.json5 rtp://239.77.1.1:5004 out=show.ts",
                "freshet check media", "freshet check show.ts",
            ])
    }

    private static func run(
        _ command: PipelineCommand, _ words: [String], _ invocation: String
    ) throws(PipelineError) -> Int32 {
        // It checks a command line of `run`, so it takes the same options.
        let arguments = try Arguments(words, command.syntax)
        if let length = arguments.help {
            return command.showHelp(command.parameterSyntax, length: length, invocation: invocation)
        }
        let description = command.description
        let options = try RunOptions(arguments, beside: Set(description.parameters.map(\.name)))
        func check(_ given: [(name: String, text: String)]) throws(PipelineError) -> Pipeline {
            try Pipeline(description, given: given, settingFlags: options.stageFlags)
        }
        // What is missing gets its example, or its own name, so that a file can be checked without values.
        func example(_ name: String) -> (name: String, text: String) {
            (name, description.details[name]?.example ?? name)
        }
        let missing = description.parameters.filter { arguments.text($0.name) == nil }
        let examples = missing.filter { $0.defaultText == nil }.map { example($0.name) }
        let given = command.given(in: arguments) + examples
        let pipeline: Pipeline
        do { pipeline = try check(given) } catch {
            // A destination may be optional, and yet needed with these values.
            guard let name = description.oneOf.first ?? (missing.contains { $0.name == "to" } ? "to" : nil),
                arguments.text(name) == nil
            else { throw error }
            pipeline = try check(given + [example(name)])
        }
        if let error = pipeline.unclearLimit { throw error }
        if options.showsPipeline { Terminal.write(command.text, to: 1) }
        if !options.isQuiet { Terminal.print(PipelineDiagram.draw(pipeline, masksSecrets: true)) }
        // An example's file is not missed.
        if examples.isEmpty {
            if !options.isQuiet { list(folders: pipeline.inputFolders) }
            var warnings = PipelineWarnings()
            warnings.add(pipeline, of: description.name)
            warn(warnings.lines)
            command.warnOfMissingPacer(in: pipeline, arguments)
        }
        return CommandLineTool.Status.done
    }

    /// Tells what the recordings at `path` cover and lack, and what else a folder plays.
    private static func check(media path: String, _ words: [String]) throws(PipelineError) -> Int32 {
        if let word = words.first(where: { $0 != "--quiet" }) {
            throw .usage("check takes only --quiet with a folder or a recording, not '\(word)'")
        }
        let isQuiet = !words.isEmpty
        do throws(StageError) {
            var lines: [String] = []
            let check = try RecordingCheck(path) { lines.append(SafeText.escaped($0)) }
            if FolderCheck.isFolder(path), check.hasOthers {
                let count = try list(folder: path, skipping: check.segmentPaths, isQuiet: isQuiet)
                if count == 0, lines.isEmpty { throw nothingPlays(in: path) }
            }
            if !isQuiet, !lines.isEmpty { Terminal.print(lines.joined(separator: "\n")) }
            for line in check.complaints where isQuiet { Terminal.error("freshet: \(line)") }
            return check.complaints.isEmpty ? CommandLineTool.Status.done : CommandLineTool.Status.incomplete
        } catch { throw PipelineError(error, at: nil) }
    }

    /// Prints what each of `folders` plays and leaves out. One that plays nothing gets a warning.
    static func list(folders: [String]) {
        var seen: Set<String> = []
        for path in folders where seen.insert(path).inserted {
            do throws(StageError) {
                if try list(folder: path) == 0 { throw nothingPlays(in: path) }
            } catch { warn([error.message]) }
        }
    }

    /// Returns how many files play.
    private static func list(folder path: String, skipping: Set<String> = [], isQuiet: Bool = false)
        throws(StageError) -> Int
    {
        try FolderCheck.run(path, skipping: skipping) { if !isQuiet { Terminal.print(SafeText.escaped($0)) } }
    }

    private static func nothingPlays(in path: String) -> StageError {
        .failure("\(path) has nothing that can be played")
    }

    /// Prints `warnings`, also with `--quiet`.
    static func warn(_ warnings: [String]) {
        for line in warnings { Terminal.error("freshet: warning: \(line)") }
    }
}
