package import FreshetCore

/// Reports as sentences.
package enum EventText {
    /// What `event` says.
    package static func text(_ event: StageEvent) -> String {
        switch event {
        case .sourceChanged(let source): "the source is now \(source)"
        case .secondSource(let source): "another source sends here and is ignored: \(source)"
        case .silent(let duration):
            "waiting for the stream: nothing has come for \(duration.count / 1_000_000_000) s"
        case .resumed: "receiving"
        case .clockJump: "the stream's clock jumped"
        case .endOfStream: "the source has ended the stream"
        case .notice(let text): text
        }
    }
}
