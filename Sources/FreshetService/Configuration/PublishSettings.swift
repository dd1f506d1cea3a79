import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// The service file's `publish`: the ports on which encoders publish to all channels.
struct PublishSettings: Equatable {
    /// The `source` of a channel that encoders publish to.
    static let source = "publish"

    private(set) var rtmp: PublishAddress?
    private(set) var srt: PublishAddress?
    private(set) var srtOptions = SRTOptions()

    /// Reads `value`; without one there are no ports.
    init(_ value: JSON5Value?) throws(PipelineError) {
        guard let value else { return }
        var settings = try Settings(value, of: "publish", declared: .publish)
        rtmp = try settings.value("rtmp") { text throws(StageError) in
            try PublishAddress(text, scheme: "rtmp")
        }
        srt = try settings.value("srt") { text throws(StageError) in try PublishAddress(text, scheme: "srt") }
        srtOptions = try SRTOptions(&settings, hasPort: srt != nil)
        try settings.finish()
        if !hasPort {
            throw .usage("publish needs rtmp or srt, such as rtmp: \"*:1935\"", at: value.location)
        }
    }

    private var hasPort: Bool { rtmp != nil || srt != nil }

    /// Throws for a channel that waits for publishers who have no port, or whose passphrase protects nothing.
    func check(_ channel: ChannelDefinition) throws(PipelineError) {
        if channel.srtPassphrase != nil, srt == nil || channel.publishKey == nil && !channel.plan.servesHTTP {
            let problem =
                srt == nil
                ? "needs an SRT port; add publish: { srt: \"*:8890\" } to the service file"
                : "has no effect, since the channel has neither publishers nor readers"
            throw .usage("channel \(channel.name): srt-passphrase \(problem)", at: channel.value.location)
        }
        guard channel.publishKey != nil, !hasPort else { return }
        throw .usage(
            "channel \(channel.name): source \"publish\" needs a port; "
                + "add publish: { rtmp: \"*:1935\" } to the service file",
            at: channel.value.location)
    }

    /// The `publish-key` of the channel `name` with `plan`, which has one exactly if it is published to.
    static func key(
        _ setting: Setting?, of name: String, at location: SourceLocation, plan: ChannelPlan
    ) throws(PipelineError) -> String? {
        guard let setting else {
            guard plan.isPublished else { return nil }
            throw .usage(
                "channel \(name): source \"publish\" needs publish-key, the stream key", at: location)
        }
        guard plan.isPublished else {
            throw .usage("channel \(name): publish-key needs source: \"publish\"", at: setting.location)
        }
        // These characters end a key in a URL or a stream ID.
        let isPlain = setting.text.utf8.allSatisfy {
            (0x21...0x7E).contains($0) && !"/?#&,%".utf8.contains($0)
        }
        guard isPlain, setting.text.utf8.count <= 128 else {
            throw .usage(
                "channel \(name): publish-key has at most 128 ASCII characters, and no space or any of / ? # & , %",
                at: setting.location)
        }
        return setting.text
    }
}
