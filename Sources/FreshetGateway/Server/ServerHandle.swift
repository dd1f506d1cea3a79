package import FreshetCore
package import FreshetNet
internal import Synchronization

/// Decides whether the process has memory for another remuxer. Any thread may ask.
package protocol RemuxerAdmission: Sendable {
    /// Reserves `byteCount` bytes for as long as the result lives, or throws a sentence that names the limit.
    func admitRemuxer(byteCount: Int, at now: Instant) throws(StageError) -> any Sendable
}

/// What the streams of one HTTP server know of it. They may exist before and after the server.
package final class ServerHandle: Sendable {
    let admission: (any RemuxerAdmission)?
    private let server = Mutex<HTTPServer?>(nil)
    private let wakeOther = Mutex<(@Sendable () -> Void)?>(nil)
    private let overloadRefusals = Atomic(0)
    private let clientRefusals = Mutex((count: 0, lastCause: ""))

    /// A handle without a server. Without an `admission`, every remuxer may start.
    package init(admission: (any RemuxerAdmission)? = nil) { self.admission = admission }

    /// The server from now on.
    func set(_ server: HTTPServer?) { self.server.withLock { $0 = server } }

    /// The connections of its server, and those that it has turned away.
    package var connectionCounts: ConnectionCounts { server.withLock { $0?.counts ?? ConnectionCounts() } }

    /// The port that its server listens on; 0 without one.
    package var port: Int { server.withLock { $0?.port ?? 0 } }

    /// True while its server has no time for more viewers.
    package var isOverloaded: Bool { server.withLock { $0?.isOverloaded ?? false } }

    /// The requests that have been refused for that.
    package var overloadRefusalCount: Int { overloadRefusals.load(ordering: .relaxed) }

    /// The response to a new viewer while the server is overloaded; `nil` while it is not.
    func refuseIfOverloaded() -> HTTPAnswer? {
        guard isOverloaded else { return nil }
        overloadRefusals.add(1, ordering: .relaxed)
        return .retryLater("the server is too busy for another viewer; try again later")
    }

    /// The viewers that a limit of clients has refused, and what the last was told.
    var refusedClients: (count: Int, lastCause: String) { clientRefusals.withLock { $0 } }

    func noteRefusedClient(_ cause: String) { clientRefusals.withLock { $0 = ($0.count + 1, cause) } }

    /// Answers that were not ready may be so now.
    package func pollAnswers() { server.withLock { $0?.pollAnswers() } }

    /// From now on, calls `wake` for a second server when one of the streams has grown.
    package func alsoWake(_ wake: (@Sendable () -> Void)?) { wakeOther.withLock { $0 = wake } }

    /// Has that server look after its clients.
    package func wakeOtherServer() { wakeOther.withLock { $0?() } }
}
