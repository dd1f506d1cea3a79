internal import FreshetCore
internal import FreshetStages

/// The state of one output of a channel.
package struct OutputReport: Sendable {
    /// What an output is doing.
    package enum State: String, CaseIterable, Sendable {
        /// It is being opened, or connects for the first time.
        case starting
        /// It waits for a peer to connect.
        case listening
        case running
        /// It is tried again, and has not worked since.
        case failed
        /// HTTP that was not asked for, of a stream that is encrypted.
        case unavailable
        /// It has reached its end, or its channel does not run.
        case stopped
    }

    /// Unique in its channel: the kind, and a number from the second of a kind on, as in `rtmp-2`.
    package var id: String
    /// The scheme of its URL, or `record`, `tree`, `http` and so on.
    package var kind: String
    /// Its URL, path or name, with secrets; empty if it has none.
    package var target: String
    package var state = State.running
    /// Why it has failed, with secrets.
    package var error = ""
    package var byteCount = 0
    package var failureCount = 0
    /// Its stage has reported the failure in a notice.
    package var hasOwnNotices = false

    /// It has failed because the stream is encrypted, and the channel has no secret.
    package var lacksSecret: Bool { error == DepacketizeStage.missingSecret.message }
}
