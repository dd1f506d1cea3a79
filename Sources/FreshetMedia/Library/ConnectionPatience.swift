import FreshetCore
import Synchronization

/// How long a source that is kept open may be silent, unless the user says so.
///
/// A server that has lost its power closes nothing, so only silence shows that. A still screen is silent too. Video alone
/// therefore gets longer, and TCP's keepalive finds out meanwhile whether its server is still there.
package final class ConnectionPatience: Sendable {
    static let timeout = Nanoseconds.seconds(8)
    /// Keepalive begins after this much silence, and takes as long as is then left of the timeout.
    static let probeDelay = Nanoseconds.seconds(2)

    /// True for a listener, which waits for its caller without a limit.
    let awaitsCaller: Bool
    private let videoAlone = Atomic(false)

    /// That for one connection.
    package init(awaitsCaller: Bool) { self.awaitsCaller = awaitsCaller }

    /// True while the stream has shown video and no audio.
    package var isVideoAlone: Bool {
        get { videoAlone.load(ordering: .relaxed) }
        set { videoAlone.store(newValue, ordering: .relaxed) }
    }
}
