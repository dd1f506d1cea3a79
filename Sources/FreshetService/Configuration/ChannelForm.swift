import FreshetCore
import FreshetEngine

/// The pipelines in `Pipelines/parts/channel.json5`. Their options are the settings of channels.
enum ChannelForm: String, CaseIterable {
    /// Files, or a URL that FFmpeg opens.
    case media
    /// A received stream, whose RTP packets go on unchanged.
    case relay
    /// A received stream that is sent on as a new RTP stream.
    case restream

    private static let descriptions = Dictionary(
        uniqueKeysWithValues: allCases.map { ($0, read("channel/\($0)")) })

    /// The part that records.
    static let recording = read("stages/record", isIncluded: true)
    /// The options of a recording, without its `output`.
    static let recordingNames = recording.parameters.map(\.name).filter { $0 != "output" }

    /// The names of all options that a channel may have beside its source and outputs.
    static let settingNames = Set(allCases.flatMap { $0.description.parameters.map(\.name) })
        .subtracting(["source", "input", "to", "output", "http"]).union(["cache-keep"]).filter {
            !$0.contains(".")
        }
        .sorted()

    /// The options that take several values.
    static let listNames = Set(allCases.flatMap { $0.description.parameters.filter(\.isList).map(\.name) })

    /// The options that take any text, for which `true` and `false` have no meaning.
    static let textNames = Set(
        allCases.flatMap { form in
            form.description.parameters.filter {
                $0.kind == .text && form.description.details[$0.name]?.bareText == nil
            }.map(\.name)
        })

    /// A part that `isIncluded` in others may have optional names, which a pipeline may not.
    private static func read(_ part: String, isIncluded: Bool = false) -> PipelineDescription {
        do throws(PipelineError) {
            guard isIncluded else { return try PipelineFile.read(part: part, name: "channel") }
            return try PipelineFile.read("{ stages: { include: '\(part)' } }", name: "channel", file: "")
        } catch {
            preconditionFailure("the part \(part) cannot be read: \(error)")
        }
    }

    /// The form's pipeline.
    var description: PipelineDescription {
        ChannelForm.descriptions[self] ?? PipelineDescription(name: rawValue, stages: [])
    }

    /// True when the form has the option `name`.
    func has(_ name: String) -> Bool { description.details[name] != nil }

    /// What the forms call the recording's option `name`: it has a prefix if another part has one of that name.
    static func parameter(ofRecording name: String) -> String {
        media.has("record." + name) ? "record." + name : name
    }
}
