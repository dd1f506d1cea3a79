internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// The event loop of an ``RTMPServer``: accepts clients, reads them, and limits those that do not publish.
final class RTMPLoop {
    /// The most connections that do not publish. Each further one closes another.
    static let pendingLimit = 256
    /// So many are accepted in one turn, so that a flood leaves time for the others.
    private static let acceptLimit = 16
    private static let acceptPause = Nanoseconds.milliseconds(100)
    private static let (listenerTag, wakeupTag): (UInt64, UInt64) = (0, 1)

    private let listener: TCPListener
    private let directory: PublishDirectory
    private let wakeup: Wakeup
    private var poller: Poller
    /// By tag. An older connection has a lower one.
    private var connections: [UInt64: RTMPConnection] = [:]
    /// Those of them that do not publish.
    private var pending: [UInt64: RTMPConnection] = [:]
    private var nextTag: UInt64 = 2
    private var buffer = [UInt8](repeating: 0, count: 32 << 10)
    /// When the port is watched again, after accepting has failed.
    private var acceptTime: Instant?
    /// When the next turn may begin; `nil` while more may be waiting to be read.
    private var batchTime: Instant?

    init(_ listener: TCPListener, directory: PublishDirectory, wakeup: Wakeup) throws(SystemCallError) {
        (self.listener, self.directory, self.wakeup) = (listener, directory, wakeup)
        poller = try Poller()
        try poller.add(listener.number, tag: RTMPLoop.listenerTag)
        try poller.add(wakeup.number, tag: RTMPLoop.wakeupTag, onEdge: true)
    }

    /// The least time between two turns with so many publishers. Each read wakes two more threads, so many publishers
    /// are read in batches; a few are read at once.
    static func batchInterval(publisherCount: Int) -> Nanoseconds {
        .milliseconds(Int64(min(max(0, publisherCount - 10), 40)))
    }

    /// Waits for something to do, and does it.
    func turn() throws(SystemCallError) {
        if let time = batchTime.take() { _ = MonotonicClock.sleep(until: time) }
        let deadline = pending.values.reduce(acceptTime) { earliest($0, $1.deadline) }
        let count = try poller.wait(until: deadline)
        let now = MonotonicClock.now
        let interval = RTMPLoop.batchInterval(publisherCount: connections.count - pending.count)
        if interval > .zero, count < Poller.readyLimit { batchTime = now + interval }
        for index in 0..<count {
            switch poller[index].tag {
            case RTMPLoop.listenerTag:
                try accept(now: now)
                batchTime = nil
            case RTMPLoop.wakeupTag: for (tag, connection) in connections { try update(connection, tag: tag) }
            case let tag:
                // A paused connection is reported when it is reset. What its socket holds is still read.
                guard let connection = connections[tag] else { continue }
                if let byteCount = connection.read(using: &buffer, now: now) {
                    if byteCount == buffer.count { batchTime = nil }
                    try update(connection, tag: tag)
                } else {
                    close(tag, nil)
                }
            }
        }
        guard let deadline, deadline <= now else { return }
        for (tag, connection) in pending where connection.deadline ?? now <= now {
            close(
                tag,
                "it has not begun to publish within \(RTMPConnection.setupTimeout.count / 1_000_000_000) s")
        }
        if let time = acceptTime, time <= now {
            acceptTime = nil
            try poller.modify(listener.number, tag: RTMPLoop.listenerTag, reading: true)
        }
    }

    /// Closes all connections.
    func closeAll() {
        for connection in connections.values { connection.publisher?.end("the port is closed") }
        (connections, pending) = ([:], [:])
    }

    /// Follows the state of the connection's publisher.
    private func update(_ connection: RTMPConnection, tag: UInt64) throws(SystemCallError) {
        if connection.publisher?.isEnded == true { return close(tag, nil) }
        pending[tag] = connection.publisher == nil ? connection : nil
        let isFull = connection.publisher?.isFull ?? false
        guard isFull != connection.isPaused else { return }
        connection.isPaused = isFull
        try poller.modify(connection.socket.number, tag: tag, reading: !isFull)
    }

    private func close(_ tag: UInt64, _ problem: String?) {
        pending[tag] = nil
        guard let connection = connections.removeValue(forKey: tag) else { return }
        poller.remove(connection.socket.number)
        connection.end(problem)
    }

    private func accept(now: Instant) throws(SystemCallError) {
        do throws(SystemCallError) {
            for _ in 0..<RTMPLoop.acceptLimit {
                guard let socket = try listener.accept() else { return }
                if pending.count >= RTMPLoop.pendingLimit { evict() }
                try poller.add(socket.number, tag: nextTag)
                let connection = RTMPConnection(socket, directory: directory, wakeup: wakeup, now: now)
                (connections[nextTag], pending[nextTag]) = (connection, connection)
                nextTag += 1
            }
        } catch {
            // Most likely there are no descriptors left.
            directory.log.addRefusal("RTMP \(error.message)")
            if !pending.isEmpty { return evict() }
            acceptTime = now + RTMPLoop.acceptPause
            try poller.modify(listener.number, tag: RTMPLoop.listenerTag, reading: false)
        }
    }

    /// Closes a connection of the host that has the most: one that is slow to publish, or else one without a
    /// handshake, or else the oldest.
    private func evict() {
        // One host has a whole /64 of IPv6.
        func host(_ connection: RTMPConnection) -> UInt64 {
            let (high, low) = connection.socket.peer.mapped
            return high == 0 ? low : high
        }
        var counts: [UInt64: Int] = [:]
        for connection in pending.values { counts[host(connection), default: 0] += 1 }
        let slow = MonotonicClock.now - .seconds(2)
        let ranks = pending.lazy.map {
            (-counts[host($1), default: 0], $1.start < slow ? 0 : $1.isHandshakeComplete ? 2 : 1, $0)
        }
        if let first = ranks.min(by: <) { close(first.2, "too many connections have not begun to publish") }
    }
}
