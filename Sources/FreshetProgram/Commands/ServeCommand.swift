import FreshetEngine
import FreshetService

/// `freshet serve FILE`: runs many channels as a service.
enum ServeCommand {
    /// The command.
    static var command: Command { Command("serve", syntax: { syntax }, needsWords: true, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "serve", summary: "Run many channels as a service, with HTTP outputs, metrics and an API",
            operands: [Option(required: "file", "the service file, in JSON5")],
            sections: [
                HelpSection(paragraphs: [
                    "A service file is '{ listen: \"127.0.0.1:8080\", channels: { news: { source: "
                        + "\"rtp://239.77.1.1:5004\" } } }'. "
                        + "A channel may have to, record, tree, on-demand, and most options of record, watch, relay "
                        + "and send. 'freshet check FILE' checks it, and 'freshet reload FILE' or SIGHUP reloads it.",
                    "The dashboard is at /, and a channel's page for viewers at /NAME/. "
                        + "The server also has /NAME/stream.ts, /NAME/stream.mp4, /NAME/index.m3u8, /channels.m3u, "
                        + "/metrics, /healthz and /api/channels.",
                    "OBS and other encoders publish by RTMP or SRT: add publish: { rtmp: \"*:1935\" }, and give a channel "
                        + "source: \"publish\" and a publish-key.",
                ])
            ],
            examples: ["freshet serve /etc/freshet/service.json5"])
    }

    /// Reads a service file, or a pipeline file that one names.
    static let read: ServiceConfiguration.FileReader = { path throws(PipelineError) in
        try TextFile.read(path, limit: PipelineLimits.byteCount)
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        try Service.run(path: given.text("file") ?? "", read: read)
        return CommandLineTool.Status.done
    }

    /// `freshet check FILE` for a service file, with the `words` after it.
    static func check(_ path: String, _ words: [String]) throws(PipelineError) -> Int32 {
        if let word = words.first(where: { $0 != "--quiet" }) {
            throw .usage("check takes only --quiet with a service file, not '\(word)'")
        }
        let configuration = try ServiceConfiguration(path: path, read: read)
        let saved = try configuration.checkSavedChanges()
        if words.isEmpty {
            Terminal.print(saved.lines.joined(separator: "\n"))
            CheckCommand.list(folders: configuration.inputFolders)
        }
        CheckCommand.warn(configuration.warnings + saved.warnings)
        return CommandLineTool.Status.done
    }
}
