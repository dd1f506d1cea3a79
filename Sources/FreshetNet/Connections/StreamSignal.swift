import Synchronization

/// Tells the connections that wait for one source that it has something new. Any thread may raise it.
package final class StreamSignal: Sendable {
    /// How soon the connections are visited. Longer waits make writes fewer and larger.
    package enum Pace: Int, CaseIterable, Sendable {
        /// At once.
        case immediate
        /// Within 2 ms, and later on a busy loop.
        case chunks
        /// At the server's write interval, and later on a busy loop.
        case stream
    }

    let pace: Pace
    /// One for each loop that has subscribers.
    private let subscriptions = Mutex<[Subscription]>([])

    /// A signal without subscribers.
    package init(_ pace: Pace) { self.pace = pace }

    /// Has the subscribers visited. This is cheap while an earlier visit is still to come.
    package func raise() { subscriptions.withLock { for subscription in $0 { subscription.raise() } } }

    func add(_ subscription: Subscription) { subscriptions.withLock { $0.append(subscription) } }

    func remove(_ subscription: Subscription) {
        subscriptions.withLock { $0.removeAll { $0 === subscription } }
    }
}

/// The connections of one loop that wait for one signal.
final class Subscription: @unchecked Sendable {
    // Safe to share: only the loop's thread uses `connections`.
    var connections: [UInt64: SocketConnection] = [:]
    /// True while it is in the inbox.
    let isRaised = Atomic(false)
    let pace: StreamSignal.Pace
    private let inbox: LoopInbox

    init(pace: StreamSignal.Pace, inbox: LoopInbox) {
        self.pace = pace
        self.inbox = inbox
    }

    fileprivate func raise() {
        if !isRaised.exchange(true, ordering: .acquiringAndReleasing) { inbox.add(self) }
    }
}
