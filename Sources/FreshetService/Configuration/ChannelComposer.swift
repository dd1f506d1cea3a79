import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// Makes a channel's stages: chooses its ``ChannelForm``, and gives that pipeline the channel's settings.
struct ChannelComposer {
    private typealias Value = (name: String, text: String)

    /// How often a channel that only feeds HTTP clients reads its socket, unless its latency is short.
    private static let batch = Nanoseconds.milliseconds(20)

    /// The channel's stages.
    private(set) var stages: [StageNode] = []
    /// How late the channel's timers may be.
    private(set) var slack = Nanoseconds.zero
    /// The user has allowed outputs that are not encrypted.
    private(set) var allowsPlain = false
    private let options: ChannelOptions
    /// The destinations that FFmpeg connects to, and those that get RTP or UDP.
    private let pushTargets: [String]
    private let targets: [String]

    /// Composes the stages. A stream that they remux has `title` as its service name.
    init(_ options: ChannelOptions, title: String) throws(PipelineError) {
        self.options = options
        pushTargets = options.destinations.map(\.text).filter(URLParts.isPushed)
        targets = options.destinations.map(\.text).filter { !URLParts.isPushed($0) }
        let form = form
        if let stray = others.first(where: { !form.has($0.name) }) {
            throw .usage("\(stray.name) has no effect with this source and these outputs", at: stray.location)
        }
        let hasOwnOutput = !options.destinations.isEmpty || !options.recording.isEmpty || text("name") != nil
        guard hasOwnOutput || options.servesHTTP || form == .relay && (isMember || text("cache") != nil)
        else {
            throw .usage("with http: false it needs to, record or tree")
        }
        let parameters = try PipelineParameters(
            of: form.description,
            given: source(of: form) + settings(of: form) + outputs + [("channel.title", title)])
        stages = try parameters.resolvedStages()
        allowsPlain = parameters.isGiven("plain")
        if form == .relay, !isMember, !isPlayed, options.recording.isEmpty, targets.isEmpty,
            text("batch") == nil
        {
            readInBatches()
        }
    }

    private func text(_ name: String) -> String? { options.others.last { $0.name == name }?.text }

    /// The stated window of smoothing.
    private var window: Nanoseconds? { text("smoothing").flatMap(ParameterReader.duration) }

    /// The settings that ask for something of the channel's form. Every form can do without smoothing.
    private var others: [Setting] {
        options.others.filter { $0.name != "smoothing" || window != .zero }
    }

    private var isMember: Bool { URLParts.scheme(of: options.sources[0].text) == "freshet" }

    private var form: ChannelForm {
        guard options.isStream else { return .media }
        // A new RTP stream is made for what cannot be done with the source's packets.
        let needsSender =
            others.contains { ChannelForm.restream.has($0.name) && !ChannelForm.relay.has($0.name) }
            || (isRemuxed || text("quality") == "auto" || text("filter") != nil) && !targets.isEmpty
            || text("streams") ?? "all" != "all" && !targets.isEmpty
            || targets.contains { URLParts.scheme(of: $0) == "freshet" }
        return needsSender ? .restream : .relay
    }

    private var isRemuxed: Bool { text("transcode") == "all" || text("backup") != nil }

    /// The stream goes through a jitter buffer: a muxer and HTTP clients that begin in the past need real time.
    private var isPlayed: Bool {
        isRemuxed || text("from") != nil && text("heal") == nil && options.servesHTTP
    }

    /// True for a source that may be live and is smoothed. Only its senders wait for that.
    private var smoothsLate: Bool {
        guard text("pace") != "off", window != .zero, window != nil || text("mux-rate") == nil else {
            return false
        }
        return options.isPublished || options.sources.contains { URLParts.scheme(of: $0.text) != nil }
            || text("format") != nil || text("live") == "on"
    }

    /// The source, and how a channel keeps it open. The channel's own settings replace these.
    private func source(of form: ChannelForm) -> [Value] {
        let urls = options.sources.map(\.text)
        guard form == .media else {
            let playout: [Value] = form == .relay ? [("source.playout", "\(isPlayed)")] : []
            return [("source", urls.joined(separator: ",")), ("stay", "true")] + playout
        }
        var values: [Value] =
            options.isPublished
            ? [("input", PublishPoint.channelLocation), ("reconnect", "true")] : urls.map { ("input", $0) }
        if text("pace") == "off" { values.append(("tee.policy", "wait")) }
        // Only datagrams need even spacing, which they get behind the smoother if that comes late.
        let hasDatagrams = !targets.isEmpty || text("name") != nil
        if !hasDatagrams { values.append(("packetize.immediate", "true")) }
        if !hasDatagrams || smoothsLate { values.append(("pace.smooth", "false")) }
        if smoothsLate { values.append(("smooth.late", "true")) }
        guard URLParts.scheme(of: urls[0]) != nil else { return values }
        // A server that has gone silent is opened again; receivers are not told that the stream has ended.
        values.append(("demux.reopens", "true"))
        if hasDatagrams { values.append(("reconnect", "true")) }
        return values
    }

    private func settings(of form: ChannelForm) -> [Value] {
        options.others.filter { form.has($0.name) }.flatMap { setting -> [Value] in
            let (name, text) = (setting.name, setting.text)
            // A receiver's fec says whether to use FEC; a sender's names a scheme.
            if name == "fec", ["auto", "on", "off"].contains(text) {
                return (form == .media ? [] : [("source.fec", text)]) + (text == "off" ? [(name, text)] : [])
            }
            guard !options.recording.isEmpty,
                ["transcode", "video-rate", "audio-rate", "size"].contains(name)
            else {
                return [(name, text)]
            }
            // Where only the recording may transcode, these are its options.
            let own: Value = (ChannelForm.parameter(ofRecording: name), text)
            if form == .relay, !isPlayed { return [own] }
            return [(name, text)] + (text == "off" ? [own] : [])
        }
    }

    private var outputs: [Value] {
        [("http", "\(options.servesHTTP)")] + targets.map { ("to", $0) } + pushTargets.map { ("push.to", $0) }
            + options.recording.map { (ChannelForm.parameter(ofRecording: $0.name), $0.text) }
            + (text("rewind").flatMap { isRecordingRewindable ? [("record.rewind", $0)] : nil } ?? [])
    }

    /// True when viewers can rewind in the channel's `record`, so that they need no recording of their own.
    private var isRecordingRewindable: Bool {
        let texts = options.recording.map { (name: $0.name, text: $0.text) }
            .filter { RecordStage.descriptor.parameter($0.name) != nil }
        // The check of the stage reports a wrong parameter, with its place in the file.
        let recording = try? RecordStage.options(
            StageArguments(descriptor: RecordStage.descriptor, texts: texts))
        return recording?.isRewindable == true
    }

    /// Nothing behind the receiver keeps time, so it reads many packets at once.
    private mutating func readInBatches() {
        let latency = stages[0].arguments.first { $0.name == "latency" }.flatMap {
            ParameterReader.duration($0.text)
        }
        let batch = min(ChannelComposer.batch, (latency ?? .milliseconds(100)) / 10)
        stages[0].set("batch", to: "\(batch.count / 1_000_000)ms")
        if pushTargets.isEmpty, batch >= .milliseconds(1) {
            stages[0].set("batch-max", to: "\(batch.count / 1_000_000 * 5)ms")
        }
        slack = batch / 4
    }
}
