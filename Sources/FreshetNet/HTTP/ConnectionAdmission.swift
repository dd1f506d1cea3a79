import Synchronization

/// Admits the connections of an ``HTTPServer``, and spreads them over its loops.
final class ConnectionAdmission: Sendable {
    /// A connection's place. It is free again when neither the connection nor a request of it is left.
    final class Ticket: Sendable {
        let peer: SocketAddress
        /// That of its loop.
        let inbox: LoopInbox
        private let release: @Sendable () -> Void

        fileprivate init(peer: SocketAddress, inbox: LoopInbox, release: @escaping @Sendable () -> Void) {
            self.peer = peer
            self.inbox = inbox
            self.release = release
        }

        deinit { release() }
    }

    private struct State {
        var policy: HTTPServer.Policy
        var places = SharedPlaces(limit: 0)
        var loops: [(thread: ConnectionThread, connectionCount: Int)] = []
        var shedCount = 0
    }

    private let state: Mutex<State>

    init(_ policy: HTTPServer.Policy) { state = Mutex(State(policy: policy)) }

    var policy: HTTPServer.Policy {
        get { state.withLock { $0.policy } }
        set { state.withLock { $0.policy = newValue } }
    }

    var threads: [ConnectionThread] { state.withLock { $0.loops.map(\.thread) } }

    var shedCount: Int { state.withLock { $0.shedCount } }

    func noteShed() { state.withLock { $0.shedCount += 1 } }

    /// Makes `count` loops. A connection that the first accepts meanwhile waits for the others.
    func start(_ count: Int, by make: (Int) throws(SystemCallError) -> ConnectionThread)
        throws(SystemCallError)
    {
        try state.withLock { state throws(SystemCallError) in
            for index in 0..<count { state.loops.append((try make(index), 0)) }
        }
    }

    /// A place on the loop with the fewest connections that is not overloaded; `nil` when `peer` gets none.
    func admit(_ peer: SocketAddress) -> Ticket? {
        state.withLock { state in
            let loads = state.loops.map { ($0.thread.isOverloaded ? 1 : 0, $0.connectionCount) }
            guard let index = loads.indices.min(by: { loads[$0] < loads[$1] }) else { return nil }
            state.places.limit = state.policy.connectionLimit
            let isProxy = state.policy.proxies.contains(peer)
            guard isProxy ? state.places.takeForProxy() : state.places.hasRoom(for: peer) else { return nil }
            if !isProxy { state.places.take(for: peer) }
            state.loops[index].connectionCount += 1
            return Ticket(
                peer: peer, inbox: state.loops[index].thread.inbox
            ) {
                // The trusted proxies may have changed meanwhile.
                self.release(peer, isProxy: isProxy, loopIndex: index)
            }
        }
    }

    private func release(_ peer: SocketAddress, isProxy: Bool, loopIndex: Int) {
        state.withLock { state in
            state.loops[loopIndex].connectionCount -= 1
            if isProxy { state.places.giveBackFromProxy() } else { state.places.giveBack(from: peer) }
        }
    }
}
