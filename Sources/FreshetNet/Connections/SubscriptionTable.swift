import FreshetCore
import Synchronization

/// Which connections of a loop wait for which signal, and when those of a raised one are due.
final class SubscriptionTable {
    private static let paces = StreamSignal.Pace.allCases
    /// Chunks that follow each other so closely, such as audio and video, are written together.
    private static let chunkInterval = Nanoseconds.milliseconds(2)

    /// The subscribers whose visits a busy loop may put off.
    private(set) var viewerCount = 0
    private let inbox: LoopInbox
    private let streamInterval: Nanoseconds
    private var subscriptions: [ObjectIdentifier: Subscription] = [:]
    private var lastRounds = paces.map { _ in Instant.zero }
    private var raised: [Subscription] = []

    init(inbox: LoopInbox, streamInterval: Nanoseconds) {
        self.inbox = inbox
        self.streamInterval = streamInterval
    }

    /// Subscribes `connection` to the signals that its source has now. Returns true if one is new, and so may have been
    /// raised unseen.
    func update(_ connection: SocketConnection) -> Bool {
        let shared = connection.subscriber?.signal
        let own = connection.subscriber?.ownSignal
        if shared === connection.schedule.signal, own === connection.schedule.ownSignal { return false }
        move(connection, from: exchange(&connection.schedule.signal, with: shared), to: shared)
        move(connection, from: exchange(&connection.schedule.ownSignal, with: own), to: own)
        return shared != nil || own != nil
    }

    private func move(_ connection: SocketConnection, from former: StreamSignal?, to next: StreamSignal?) {
        if former === next { return }
        if let former, let subscription = subscriptions[ObjectIdentifier(former)] {
            subscription.connections[connection.id] = nil
            if former.pace != .immediate { viewerCount -= 1 }
            if subscription.connections.isEmpty {
                subscriptions[ObjectIdentifier(former)] = nil
                former.remove(subscription)
            }
        }
        guard let next else { return }
        let subscription =
            subscriptions[ObjectIdentifier(next)] ?? Subscription(pace: next.pace, inbox: inbox)
        if subscriptions.updateValue(subscription, forKey: ObjectIdentifier(next)) == nil {
            next.add(subscription)
        }
        subscription.connections[connection.id] = connection
        if next.pace != .immediate { viewerCount += 1 }
    }

    /// Calls `resume` for the subscribers that are due, with at least `batchInterval` between two rounds of viewers.
    /// Returns when the next are due.
    func resumeDue(at now: Instant, batchInterval: Nanoseconds, by resume: (SocketConnection) -> Void)
        -> Instant?
    {
        var next: Instant?
        for pace in Self.paces where inbox.hasRaised(pace) {
            let interval = max(batchInterval, pace == .stream ? streamInterval : Self.chunkInterval)
            let due = lastRounds[pace.rawValue] + interval
            guard pace == .immediate || due <= now else {
                next = earliest(next, due)
                continue
            }
            lastRounds[pace.rawValue] = now
            inbox.takeRaised(pace, into: &raised)
            for subscription in raised {
                _ = subscription.isRaised.exchange(false, ordering: .acquiringAndReleasing)
                // A viewer that is behind is resumed when its socket has space.
                for connection in subscription.connections.values
                where pace == .immediate || !connection.isBlocked {
                    resume(connection)
                }
            }
            raised.removeAll(keepingCapacity: true)
        }
        return next
    }
}
