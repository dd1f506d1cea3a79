import FreshetCore
import FreshetEngine
import FreshetNet

extension SRTOptions {
    private static let latencyRange = Nanoseconds.milliseconds(20)...Nanoseconds.seconds(8)

    /// Takes its members of `publish`, which `hasPort` for SRT or not.
    init(_ settings: inout Settings, hasPort: Bool) throws(PipelineError) {
        if !hasPort, let member = settings.members.first(where: { $0.name.hasPrefix("srt-") }) {
            throw .usage("\(member.name) needs an SRT port; add srt: \"*:8890\"", at: member.location)
        }
        self.init()
        passphrase = try SRTOptions.passphrase(&settings)
        latency = try settings.value("srt-latency", SRTOptions.latency) ?? latency
    }

    /// Takes `srt-passphrase`, of the service or of a channel.
    static func passphrase(_ settings: inout Settings) throws(PipelineError) -> String? {
        try settings.value("srt-passphrase") { text throws(StageError) in
            guard (10...79).contains(text.utf8.count) else {
                throw .usage("srt-passphrase must have 10 to 79 characters, not \(text.utf8.count)")
            }
            SafeText.learn(secret: text)
            return text
        }
    }

    private static func latency(_ text: String) throws(StageError) -> Nanoseconds {
        guard let latency = ParameterReader.duration(text), latencyRange.contains(latency) else {
            throw .usage("srt-latency must be from 20ms to 8s, not '\(text)'")
        }
        return latency
    }
}
