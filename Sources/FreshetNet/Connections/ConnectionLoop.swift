import FreshetCore

/// What a ``ConnectionLoop`` keeps about one connection.
struct ConnectionSchedule {
    /// What the poller watches for.
    var interest = SocketConnection.Interest()
    /// Since when it waits for a visit, and for a step of its handshake.
    var readySince: Instant?
    var handshakeSince: Instant?
    var lastVisit = Instant.zero
    var isChecked = false
    var signal: StreamSignal?
    var ownSignal: StreamSignal?
}

/// Serves connections on one thread, a little of each in turn. Only that thread may use it; others use its inbox.
///
/// TLS handshakes cost as much as hundreds of writes. They get a third of the time while other connections have work,
/// and all that those leave.
final class ConnectionLoop {
    private static let visitSlice = Nanoseconds.milliseconds(4)
    private static let handshakeSlice = Nanoseconds.milliseconds(2)
    /// How often deadlines are checked, and sources are asked without a signal.
    private static let checkInterval = Nanoseconds.milliseconds(500)
    /// How long the port is not watched after the acceptor has been at its limit.
    private static let acceptInterval = Nanoseconds.milliseconds(10)
    /// The most polls of one turn.
    private static let pollLimit = 8
    private static let wakeupTag = UInt64.max
    private static let acceptorTag = UInt64.max - 1

    let inbox: LoopInbox
    let buffers = LoopBuffers()
    private(set) var connections: [UInt64: SocketConnection] = [:]
    /// What is to run at a time.
    var alarm: (time: Instant, task: LoopInbox.Task)?
    private let subscriptions: SubscriptionTable
    private let reportOverload: (Bool) -> Void
    private var poller: Poller
    private var acceptor: Acceptor?
    private var load = LoopLoad(at: MonotonicClock.now)
    /// The connections that have deadlines, or whose sources must be asked.
    private var checked: [UInt64: SocketConnection] = [:]
    private var ready = FIFO<SocketConnection>()
    /// Handshakes that have begun go first, so that a crowd does not make all of them time out.
    private var handshakes = (begun: FIFO<SocketConnection>(), new: FIFO<SocketConnection>())
    /// Negative after a handshake that was longer than its slice.
    private var handshakeCredit = Nanoseconds.zero
    private var lastID: UInt64 = 0
    private var checkDeadline = Instant.zero
    private var stopDeadline: Instant?
    /// When the port is watched again.
    private var acceptDeadline: Instant?

    /// A loop that resumes streams at most every `streamInterval`, and takes the connections of `acceptor`.
    init(streamInterval: Nanoseconds, acceptor: Acceptor?, reportOverload: @escaping (Bool) -> Void)
        throws(SystemCallError)
    {
        let inbox = try LoopInbox()
        self.inbox = inbox
        self.reportOverload = reportOverload
        subscriptions = SubscriptionTable(inbox: inbox, streamInterval: streamInterval)
        poller = try Poller()
        try poller.add(inbox.wakeup.number, tag: Self.wakeupTag, onEdge: true)
        if let acceptor { try accept(from: acceptor) }
    }

    /// Takes over a connection. Its `owner` is not called before this returns.
    @discardableResult
    func add(
        _ transport: Transport, _ http: HTTPConnection, owner: any ConnectionOwner,
        subscriber: (any HTTPSubscriber)? = nil
    ) -> SocketConnection {
        lastID += 1
        let connection = SocketConnection(id: lastID, transport, http, owner: owner, subscriber: subscriber)
        let interest = connection.interest
        connections[connection.id] = connection
        connection.schedule.interest = interest
        do {
            try poller.add(
                transport.socket.number, tag: connection.id, reading: interest.reads, writing: interest.writes
            )
        } catch { connection.close(.other(error.message)) }
        resume(connection)
        return connection
    }

    /// Has `connection` visited in its turn.
    func resume(_ connection: SocketConnection, at now: Instant = MonotonicClock.now) {
        guard connection.schedule.readySince == nil else { return }
        connection.schedule.readySince = now
        ready.append(connection)
    }

    /// Closes the port. ``run()`` ends when all connections have, or after `timeout`.
    func stop(within timeout: Nanoseconds) {
        stopAccepting()
        stopDeadline = MonotonicClock.now + timeout
    }

    func stopAccepting() {
        if let acceptor = acceptor.take() { poller.remove(acceptor.number) }
    }

    /// Takes the connections of `next`, in a loop that has no acceptor.
    func accept(from next: Acceptor) throws(SystemCallError) {
        try poller.add(next.number, tag: Self.acceptorTag)
        acceptor = next
    }

    func run() {
        var deadline: Instant? = .zero
        while stopDeadline.map({ !connections.isEmpty && MonotonicClock.now < $0 }) ?? true {
            deadline = turn(after: (try? poller.wait(until: deadline)) ?? 0)
        }
    }

    /// Closes the connections that ``run()`` has left.
    func close() {
        for connection in connections.values { remove(connection) }
        alarm = nil
        inbox.close()
    }

    /// Handles the events of a poll, and does a slice of the work. Returns when the next turn is due.
    private func turn(after eventCount: Int) -> Instant? {
        let start = MonotonicClock.now
        handleEvents(count: eventCount, at: start)
        for task in inbox.takeTasks() { task(self) }
        let now = MonotonicClock.now
        if let time = alarm?.time, time <= now { alarm.take()?.task(self) }
        if now >= checkDeadline { check(at: now) }
        if let acceptDeadline, now >= acceptDeadline { pauseAccepting(until: nil) }
        let roundDeadline = subscriptions.resumeDue(at: now, batchInterval: load.batchInterval) {
            resume($0, at: now)
        }
        let visitsEnd = visitReady(from: now)
        let hasBacklog = !ready.isEmpty
        let end = advanceHandshakes(from: visitsEnd, isRationed: hasBacklog)
        load.noteBusy(for: (hasBacklog ? end : visitsEnd) - start)
        load.advance(to: end, viewerCount: subscriptions.viewerCount)
        reportOverload(load.isOverloaded)
        guard ready.isEmpty, handshakes.begun.isEmpty, handshakes.new.isEmpty else { return .zero }
        let timers = earliest(earliest(alarm?.time, stopDeadline), checked.isEmpty ? nil : checkDeadline)
        return earliest(earliest(roundDeadline, load.deadline), earliest(timers, acceptDeadline))
    }

    private func handleEvents(count firstCount: Int, at now: Instant) {
        var count = firstCount
        for poll in 1...Self.pollLimit {
            for index in 0..<count { handle(poller[index], at: now) }
            guard count == Poller.readyLimit, poll < Self.pollLimit else { return }
            count = (try? poller.wait(until: .zero)) ?? 0
        }
    }

    private func handle(_ event: Poller.Ready, at now: Instant) {
        if event.tag == Self.acceptorTag, acceptor?.accept(on: self) == false {
            pauseAccepting(until: now + Self.acceptInterval)
        }
        guard let connection = connections[event.tag] else { return }
        let transport = connection.transport
        if event.isBroken, !connection.interest.reads || transport.isHandshaking {
            connection.close(transport.socket.error.map { .other($0.description) })
            return remove(connection)
        }
        if transport.isHandshaking {
            guard connection.schedule.handshakeSince == nil else { return }
            connection.schedule.handshakeSince = now
            if transport.isSecure {
                handshakes.begun.append(connection)
            } else {
                handshakes.new.append(connection)
            }
            return watch(connection, for: SocketConnection.Interest())
        }
        guard event.isReadable else {
            // A viewer that is behind has much to write, and takes its turn with the others.
            watch(connection, for: SocketConnection.Interest(reads: connection.schedule.interest.reads))
            return resume(connection, at: now)
        }
        connection.read(at: now)
        visit(connection, at: now)
    }

    private func pauseAccepting(until deadline: Instant?) {
        acceptDeadline = deadline
        guard let acceptor else { return }
        // A change needs no resource, so it cannot fail for a descriptor that is registered.
        try? poller.modify(acceptor.number, tag: Self.acceptorTag, reading: deadline == nil)
    }

    /// Visits connections for one slice, and returns the time after that.
    private func visitReady(from start: Instant) -> Instant {
        var now = start
        while now - start < Self.visitSlice, let connection = ready.popFirst() {
            load.noteWait(now - (connection.schedule.readySince.take() ?? now))
            visit(connection, at: now)
            now = MonotonicClock.now
        }
        return now
    }

    /// Goes on with handshakes for one slice, and returns the time after that.
    private func advanceHandshakes(from start: Instant, isRationed: Bool) -> Instant {
        handshakeCredit = Self.handshakeSlice + (isRationed ? min(handshakeCredit, .zero) : .zero)
        var now = start
        while now - start < handshakeCredit,
            let connection = handshakes.begun.popFirst() ?? handshakes.new.popFirst()
        {
            connection.http.postponeDeadline(by: now - (connection.schedule.handshakeSince.take() ?? now))
            if !connection.http.isClosed { connection.read(at: now) }
            visit(connection, at: now)
            now = MonotonicClock.now
        }
        handshakeCredit = handshakeCredit - (now - start)
        return now
    }

    private func visit(_ connection: SocketConnection, at now: Instant) {
        let hasMore = connection.advance(at: now)
        guard !connection.http.isClosed else { return remove(connection) }
        connection.schedule.lastVisit = now
        if subscriptions.update(connection) || hasMore { resume(connection, at: now) }
        if connection.schedule.handshakeSince == nil { watch(connection, for: connection.interest) }
        // A WebSocket that raises its own signal for everything needs no timer, however many of them there are.
        // The kernel ends one whose peer takes nothing.
        let needsChecks = connection.schedule.signal != nil || !connection.http.isWebSocket
        guard needsChecks != connection.schedule.isChecked else { return }
        connection.schedule.isChecked = needsChecks
        checked[connection.id] = needsChecks ? connection : nil
    }

    private func watch(_ connection: SocketConnection, for interest: SocketConnection.Interest) {
        guard interest != connection.schedule.interest else { return }
        connection.schedule.interest = interest
        let number = connection.transport.socket.number
        do {
            try poller.modify(number, tag: connection.id, reading: interest.reads, writing: interest.writes)
        } catch {
            connection.close(.other(error.message))
            resume(connection)
        }
    }

    private func check(at now: Instant) {
        checkDeadline = now + Self.checkInterval
        for connection in checked.values where connection.schedule.handshakeSince == nil {
            // A write shows the progress of a slow peer sooner than the poller does.
            let isIdle = now - connection.schedule.lastVisit >= Self.checkInterval / 2
            if connection.http.expire(at: now)
                || isIdle && (connection.isBlocked || connection.subscriber != nil)
            {
                resume(connection, at: now)
            }
        }
    }

    /// Closes `connection` at once.
    func remove(_ connection: SocketConnection) {
        guard connections.removeValue(forKey: connection.id) != nil else { return }
        checked[connection.id] = nil
        // Closing alone would not do while a child process that is starting has a copy of the descriptor.
        poller.remove(connection.transport.socket.number)
        connection.close()
        _ = subscriptions.update(connection)
        connection.owner.closed(connection)
    }
}
