import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// The settings of a channel that decide its stages.
struct ChannelOptions {
    private static let notForPublishers = ["loop", "format", "user-agent", "header"]

    /// The settings that `false` turns off.
    static let optionalParts = [
        "record", "to", "backup", "fallback", "renditions", "sdp", "cache", "island", "filter", "rewind",
    ]

    private let name: String
    private let location: SourceLocation
    /// One source, or the files of a playlist.
    private(set) var sources: [Setting]
    private(set) var destinations: [Setting]
    /// The options of `freshet record` that are for the recording alone, with its `output`; empty without one.
    private(set) var recording: [Setting] = []
    /// False for a channel that HTTP clients cannot watch.
    let servesHTTP: Bool
    /// True when the channel says `http: true`, and does not just have it by default.
    let requiresHTTP: Bool
    /// The other options.
    private(set) var others: [Setting] = []
    /// Set when `keep` may be meant for the cache or for the recording.
    private(set) var unclearLimit: PipelineError?

    /// Takes all that is left of `settings`, which are those of the channel `name` at `location`.
    init(_ name: String, at location: SourceLocation, _ settings: inout Settings) throws(PipelineError) {
        self.name = name
        self.location = location
        if let bare = settings.members.first(where: { $0.name == "rewind" })?.value, bare.flag == true {
            throw .usage("rewind must be a duration such as \"2h\"", at: bare.location)
        }
        try settings.removeFalse(among: ChannelOptions.optionalParts)
        for name in ["tree", "announce"] { settings.replaceZero(name) }
        sources = try settings.texts("source")
        destinations = try settings.texts("to")
        let http = try settings.value("http", as: .flag)
        (servesHTTP, requiresHTTP) = (http != .flag(false), http == .flag(true))
        let (record, tree) = (settings.take("record"), try settings.textOrFlag("tree"))
        others = try settings.rest(among: ChannelForm.settingNames)
        others.removeAll { $0.name == "rewind" && ParameterReader.duration($0.text) == .zero }
        for index in others.indices where others[index].name == "subtitles" && others[index].isBoolean {
            others[index].text = others[index].text == "true" ? "auto" : "off"
            others[index].isBoolean = false
        }
        for setting in others where ChannelForm.textNames.contains(setting.name) { try setting.checkIsText() }
        if sources.isEmpty { throw .usage("channel \(name) needs a source or a pipeline", at: location) }
        if isPublished, sources.count > 1 {
            throw .usage("\"publish\" cannot be one of several sources", at: sources[0].location)
        }
        if isPublished, let stray = others.first(where: { ChannelOptions.notForPublishers.contains($0.name) })
        {
            throw .usage("\(stray.name) has no effect with source \"publish\"", at: stray.location)
        }
        if let tree, tree.text != "false" {
            others.append(
                Setting(name: "name", text: tree.text == "true" ? name : tree.text, location: tree.location))
        }
        for index in others.indices where others[index].name == "announce" && others[index].text == "true" {
            others[index].text = name
        }
        // To an input that FFmpeg opens, stay is known as reconnect.
        if !isStream, let index = others.firstIndex(where: { $0.name == "stay" }) {
            others[index].name = "reconnect"
        }
        try readRecording(record)
        for setting in all {
            // These are written as on a command line, so that their secrets are found.
            SafeText.learn(arguments: ["--" + setting.name, setting.text])
        }
    }

    /// True for a source that Freshet receives itself: RTP, RIST, UDP or a tree.
    var isStream: Bool { URLParts.Schemes.stream.contains(sources[0].text) }

    /// True when encoders publish to the channel.
    var isPublished: Bool { sources.contains { $0.text == PublishSettings.source } }

    private var all: [Setting] { sources + destinations + recording + others }

    /// `record` is a path, or an object with `output` and the options of the recording.
    private mutating func readRecording(_ value: JSON5Value?) throws(PipelineError) {
        // Beside `record`, format and streams are those of the input.
        let isKeepForCache = try readCacheKeep(beside: value)
        func isForRecording(_ setting: Setting) -> Bool {
            if setting.name == "keep" { return !isKeepForCache }
            return ChannelForm.recordingNames.contains(setting.name)
                && ChannelForm.parameter(ofRecording: setting.name) == setting.name
        }
        recording = others.filter(isForRecording)
        others.removeAll(where: isForRecording)
        // The forms call it keep, as the commands do.
        for index in others.indices where others[index].name == "cache-keep" { others[index].name = "keep" }
        guard let value else {
            if let stray = recording.first { throw .usage("\(stray.name) needs record", at: stray.location) }
            return
        }
        let object =
            value.members == nil ? JSON5Value(object: [("output", value)], at: value.location) : value
        var settings = try Settings(object, of: "record", declared: .recording)
        guard let output = try settings.text("output") else {
            throw .usage("record needs output, the name of its files", at: value.location)
        }
        for setting in try settings.rest(among: ChannelForm.recordingNames) {
            if ChannelForm.textNames.contains(setting.name) { try setting.checkIsText() }
            if setting.name != "streams", recording.contains(where: { $0.name == setting.name }) {
                throw .usage("'\(setting.name)' is given twice", at: setting.location)
            }
            recording.append(setting)
        }
        // Retention deletes what the index lists, so it needs one.
        if recording.contains(where: { $0.name.hasPrefix("keep") }),
            !recording.contains(where: { $0.name == "index" })
        {
            let path = RecordingFolder.path(of: output.text) + name + "-index.csv"
            recording.append(Setting(name: "index", text: path, location: output.location))
        }
        recording.append(output)
    }

    /// Returns whether `keep` limits the cache. It may only where it cannot pass to the `record` when the cache is removed.
    private mutating func readCacheKeep(beside record: JSON5Value?) throws(PipelineError) -> Bool {
        func setting(_ names: String...) -> Setting? { others.first { names.contains($0.name) } }
        if let own = setting("cache-keep") {
            if setting("cache", "serve", "from", "heal") != nil { return false }
            throw .usage("cache-keep needs cache", at: own.location)
        }
        guard let keep = setting("keep"), setting("cache", "serve") != nil else { return false }
        if let record, record["keep"] == nil {
            unclearLimit = .usage(
                "keep can be for the cache or for the recording; write cache-keep for the cache, and keep beside it "
                    + "only if recorded files are to be deleted", at: keep.location)
        }
        return true
    }

    /// Throws for what the API may not set, and puts relative paths into the first folder.
    mutating func restrict(by rule: FolderRule) throws(PipelineError) {
        // Devices and filter graphs open files by names of their own.
        if let format = others.first(where: { $0.name == "format" }) { throw FolderRule.refusal(of: format) }
        // The service file's headers are secrets, which a request must not send to a server of its choice.
        if let source = sources.first(where: { $0.location.file == FolderRule.bodyName }),
            others.contains(where: { $0.name == "header" && $0.location.file != FolderRule.bodyName })
        {
            throw .usage(
                "the service file's header cannot be used with another source; set header too, or remove it with null",
                at: source.location)
        }
        if !isPublished { sources = try sources.map(rule.location) }
        destinations = try destinations.map(rule.location)
        recording = try recording.map(rule.option)
        others = try others.map(rule.option)
        // Without `cache` these store packets in a temporary folder, which is none of the API's.
        let storing = others.first { ["serve", "heal", "from"].contains($0.name) && $0.text != "false" }
        if let storing, !others.contains(where: { $0.name == "cache" }) {
            throw .usage("through the API, \(storing.name) needs cache", at: storing.location)
        }
    }

    /// `error` about a limit, at the setting that has its value.
    func locate(limit error: PipelineError) -> PipelineError {
        let setting = all.first { error.message.hasPrefix("\($0.name) '\($0.text)'") }
        return .usage(error.message, at: setting?.location ?? location)
    }

    /// `error` of a built-in pipeline, in the words of a service file and at the setting that it is about.
    func locate(_ error: PipelineError) -> PipelineError {
        if error.location?.file.isEmpty == false { return error }
        var message = error.message
        message.trimPrefix("channel: ")
        if message.hasPrefix("channel needs") { message = "it" + message.dropFirst("channel".count) }
        message.replace("as --push.to", with: "as --to")
        message.replace("--push.to", with: "an SRT or RTMP destination")
        for prefix in ["record", "source"] { message.replace("--\(prefix).", with: "--") }
        let mentioned = all.compactMap { setting in
            let byValue = setting.text.count > 3 ? message.firstRange(of: setting.text) : nil
            let range =
                message.firstRange(of: "--\(setting.name) ") ?? message.firstRange(of: "--\(setting.name): ")
                ?? byValue
                ?? message.firstRange(of: ": \(setting.name) ")
            return range.map { (start: $0.lowerBound, location: setting.location) }
        }
        let origin = mentioned.min { $0.start < $1.start }?.location ?? location
        // The options of a command that the message recommends keep their dashes.
        let advice = message.firstRange(of: " freshet ")?.lowerBound ?? message.endIndex
        message =
            (" " + message[..<advice]).replacing(" --", with: " ").replacing("SOURCE", with: "source")
            + message[advice...]
        return PipelineError(error.kind, "channel \(name):\(message)", at: origin)
    }
}
