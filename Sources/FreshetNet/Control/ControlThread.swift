import FreshetCore
import Synchronization

/// A thread that several ``ControlClient``s share, so that a TLS handshake never stalls media. Ends when it and they are
/// released.
public final class ControlThread: Sendable {
    let hub: ControlHub
    private let thread: ConnectionThread
    private let isDetached = Atomic<Bool>(false)

    /// A thread for about `connectionLimit` connections; messages are at most `messageLimit` bytes long.
    public convenience init(connectionLimit: Int = 4, messageLimit: Int = 65_536) throws(ControlError) {
        if connectionLimit >= 128 { ProcessUsage.raiseDescriptorLimit() }
        try self.init(.control, messageLimit: messageLimit)
    }

    /// A thread whose clients connect to the feeds of caches.
    package static func forFeeds() throws(ControlError) -> ControlThread {
        try ControlThread(.feed, messageLimit: 65_536)
    }

    private init(_ subprotocol: ControlProtocol, messageLimit: Int) throws(ControlError) {
        let pinning = try TLSClientContext(usesAuthorities: false)
        do { thread = try ConnectionThread(name: "freshet-control") } catch { throw .failure(error.message) }
        hub = ControlHub(subprotocol, messageLimit: messageLimit, pinning: pinning, inbox: thread.inbox)
    }

    /// Nobody will wait for the thread to end, so an event loop may release this object.
    package func detach() { isDetached.store(true, ordering: .relaxed) }

    deinit {
        let stop: @Sendable () -> Void = { [thread] in
            ConnectionThread.stop([thread], within: ControlProtocol.closeTimeout)
        }
        if isDetached.load(ordering: .relaxed) {
            _ = BackgroundJob(name: "freshet-stop", stop)
        } else {
            stop()
        }
    }
}
