internal import FreshetCore
package import FreshetMedia
internal import Synchronization

/// The streams that encoders may publish, by name and key. The servers of all protocols ask it, from any thread.
package final class PublishDirectory: Sendable {
    private struct Entry {
        let point: PublishPoint
        var key: String

        func hasKey(_ given: String) -> Bool { ConstantTime.matches(given, secret: key) }
    }

    /// Where refusals, and the messages of the points, go.
    package let log: PublishLog
    private let location: String
    private let entries = Mutex<[String: Entry]>([:])
    private let refusals = Atomic(0)

    /// A directory without streams, whose points are read as the input `location`.
    package init(log: PublishLog, location: String = PublishPoint.channelLocation) {
        self.log = log
        self.location = location
    }

    /// How many publishers were refused, also for streams that do not exist.
    package var refusedCount: Int { refusals.load(ordering: .relaxed) }

    /// The point of the stream `name`.
    package func point(of name: String) -> PublishPoint? { entries.withLock { $0[name]?.point } }

    /// Makes the streams those of `keys`. A publisher whose stream is gone, or has another key, is disconnected.
    package func setStreams(_ keys: [String: String]) {
        entries.withLock { entries in
            for (name, entry) in entries where keys[name] != entry.key {
                if let key = keys[name] {
                    entry.point.disconnect(because: "the key has changed")
                    entries[name]?.key = key
                } else {
                    entry.point.disconnect(because: "the channel accepts no publishers now")
                    entries[name] = nil
                }
            }
            for (name, key) in keys where entries[name] == nil {
                do throws(StageError) {
                    let point = try PublishPoint(location: location) { [log] in log.add($0, $1, channel: name)
                    }
                    entries[name] = Entry(point: point, key: key)
                } catch { log.add(.warning, error.message, channel: name) }
            }
        }
    }

    /// Counts and logs a `client` that has not come so far as to name a stream.
    package func refuse(_ client: String, because reason: String) {
        refusals.add(1, ordering: .relaxed)
        log.addRefusal("refused \(client): \(reason)")
    }

    /// Admits `peer` to the stream `name` if it has the `key` and no other publisher is alive. Logs a refusal.
    /// - Parameter wakeServer: Called on any thread when the publisher has ended or is no longer full. It must not wait.
    package func admit(
        _ peer: Publisher.Peer, to name: String, key: String, wakeServer: @escaping @Sendable () -> Void
    ) throws(PublishPoint.Refusal) -> Publisher {
        try withPoint(of: name, key: key, for: peer) { point throws(PublishPoint.Refusal) in
            try point.admit(peer, wakeServer: wakeServer)
        }
    }

    /// Throws and logs as ``admit(_:to:key:wakeServer:)`` would, but admits nobody.
    /// - Parameter isNext: True when the present publisher is about to end, so that only the key matters.
    package func check(
        _ peer: Publisher.Peer, to name: String, key: String, isNext: Bool
    ) throws(PublishPoint.Refusal) {
        try withPoint(of: name, key: key, for: peer) { point throws(PublishPoint.Refusal) in
            if !isNext { try point.checkIsFree() }
        }
    }

    /// Counts and logs that a server has refused `peer` for a `reason` of its own.
    package func refuse(_ peer: Publisher.Peer, of name: String, _ reason: String) {
        refuse(peer, of: name, at: point(of: name), reason)
    }

    private func refuse(_ peer: Publisher.Peer, of name: String, at point: PublishPoint?, _ reason: String) {
        refusals.add(1, ordering: .relaxed)
        point?.countRefusal()
        log.addRefusal("refused \(peer.name): \(reason)", channel: point == nil ? nil : name)
    }

    private func withPoint<Result: Sendable>(
        of name: String, key: String, for peer: Publisher.Peer,
        _ body: (PublishPoint) throws(PublishPoint.Refusal) -> Result
    ) throws(PublishPoint.Refusal) -> Result {
        // The lock is held throughout, so that a key that has just changed admits nobody.
        try entries.withLock { entries throws(PublishPoint.Refusal) in
            let point = entries[name]?.point
            func refuse(_ reason: String) { self.refuse(peer, of: name, at: point, reason) }
            guard let entry = entries[name] else {
                // The name is not logged: it may be a key in the wrong place.
                refuse(key.isEmpty ? "it must give a name and a key" : "nothing is published under its name")
                throw .denied
            }
            guard entry.hasKey(key) else {
                refuse(key.isEmpty ? "it gave no key" : "the key is wrong")
                throw .denied
            }
            do throws(PublishPoint.Refusal) {
                return try body(entry.point)
            } catch {
                if case .busy(let reason) = error { refuse(reason) }
                throw error
            }
        }
    }
}
