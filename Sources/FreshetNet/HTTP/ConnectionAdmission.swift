import FreshetCore
import Synchronization

/// Admits the connections of an ``HTTPServer``, spreads them over its loops, and counts those that it turns away.
final class ConnectionAdmission: Sendable {
    /// Counts a connection as open until neither the connection nor a request of it is left.
    final class Lease: Sendable {
        let loopIndex: Int
        /// That of its loop.
        let inbox: LoopInbox
        private let admission: ConnectionAdmission

        fileprivate init(loopIndex: Int, inbox: LoopInbox, admission: ConnectionAdmission) {
            self.loopIndex = loopIndex
            self.inbox = inbox
            self.admission = admission
        }

        deinit { admission.release(loopIndex: loopIndex) }
    }

    /// Names a connection among those of all loops.
    struct Key: Hashable {
        let loopIndex: Int
        let id: UInt64
    }

    private struct State {
        var policy: HTTPServer.Policy
        var slots = ConnectionSlots<Key>()
        var descriptors = DescriptorBudget()
        var loops: [(thread: ConnectionThread, connectionCount: Int)] = []
        var counts = ConnectionCounts()

        mutating func updateLimits() {
            slots.wanted = (policy.connectionLimit, policy.reserveCount)
            slots.descriptorCount = descriptors.capacity
        }
    }

    private let state: Mutex<State>

    init(_ policy: HTTPServer.Policy) { state = Mutex(State(policy: policy)) }

    var policy: HTTPServer.Policy {
        get { state.withLock { $0.policy } }
        set { state.withLock { $0.policy = newValue } }
    }

    var threads: [ConnectionThread] { state.withLock { $0.loops.map(\.thread) } }

    var counts: ConnectionCounts {
        state.withLock { state in
            state.updateLimits()
            state.counts.openCount = state.slots.openCount
            state.counts.connectionLimit = state.slots.slotCount
            return state.counts
        }
    }

    /// True when another connection may be accepted.
    var canAccept: Bool { withSlots { $0.canAccept } }

    /// Makes `count` loops. A connection that the first accepts meanwhile waits for the others.
    func start(_ count: Int, by make: (Int) throws(SystemCallError) -> ConnectionThread)
        throws(SystemCallError)
    {
        try state.withLock { state throws(SystemCallError) in
            for index in 0..<count { state.loops.append((try make(index), 0)) }
        }
    }

    /// Runs `body` with the slots, whose limits are up to date.
    func withSlots<Result: Sendable>(_ body: (inout ConnectionSlots<Key>) -> Result) -> Result {
        state.withLock { state in
            state.descriptors.update(connectionCount: state.slots.openCount, at: MonotonicClock.now)
            state.updateLimits()
            return body(&state.slots)
        }
    }

    /// Gives `socket` to the loop with the fewest connections that is not overloaded; `nil` when no loop has started.
    func admit(_ socket: TCPConnection) -> Lease? {
        state.withLock { state in
            let loads = state.loops.map { ($0.thread.isOverloaded ? 1 : 0, $0.connectionCount) }
            guard let index = loads.indices.min(by: { loads[$0] < loads[$1] }) else { return nil }
            state.loops[index].connectionCount += 1
            state.slots.openCount += 1
            state.descriptors.noteAccepted(socket.number, connectionCount: state.slots.openCount)
            return Lease(loopIndex: index, inbox: state.loops[index].thread.inbox, admission: self)
        }
    }

    func noteRefusal(at limit: ConnectionCounts.Limit) {
        state.withLock { state in
            state.counts.refused[limit, default: 0] += 1
            state.counts.lastLimit = limit
        }
    }

    func noteEviction() {
        state.withLock { state in
            let limit = state.slots.limit
            state.counts.evicted[limit, default: 0] += 1
            state.counts.lastLimit = limit
        }
    }

    /// The TLS handshake of `peer` has failed for `cause`; `nil` when the peer has not gone on in time.
    func noteFailedHandshake(of peer: SocketAddress, cause: String?) {
        state.withLock { state in
            state.counts.failedHandshakeCount += 1
            if cause == nil { state.counts.timedOutHandshakeCount += 1 }
            state.counts.lastHandshakeFailure = "\(peer.host): \(cause ?? "it has not gone on in time")"
        }
    }

    private func release(loopIndex: Int) {
        state.withLock { state in
            state.loops[loopIndex].connectionCount -= 1
            state.slots.openCount -= 1
        }
    }
}
