internal import FreshetCore
package import FreshetEngine
package import FreshetNet
package import FreshetCoordinator
internal import Synchronization

/// A coordinator's membership among several that agree through etcd. An ``EtcdSession`` works for it on a thread of its
/// own.
package final class EtcdCluster: Cluster {
    private let board: ClusterBoard
    private let thread: LoopThread
    private let output: @Sendable (String) -> Void

    /// Registers the coordinator at `seat`, which runs with `coordinator`. Throws when etcd does not answer, or when the
    /// coordinator does not fit with those that run.
    package init(
        _ options: EtcdOptions, seat: ClusterSeat, coordinator: CoordinatorOptions,
        log: @escaping @Sendable (String) -> Void
    ) throws(ControlError) {
        let endpoint = ControlEndpoint(
            host: options.host.isEmpty ? seat.host : options.host, port: options.port ?? seat.port)
        board = try ClusterBoard(address: endpoint.description)
        output = log
        // Safe to share: after `begin` only the thread uses the session.
        nonisolated(unsafe) let session = try EtcdSession(options, seat, coordinator, board, log: log)
        try session.begin()
        guard let thread = LoopThread(name: "freshet-etcd", { session.run() }) else {
            throw .failure("the system gives no more threads")
        }
        self.thread = thread
    }

    deinit { resign([]) }

    /// What is known now, and the number of the last lookup that it reflects.
    package var snapshot: (state: ClusterState, lookupCount: Int) {
        board.shared.withLock { ($0.state, $0.answeredCount) }
    }

    /// Has the directory read again, and `stream` assigned if that is asked for.
    package func lookUp(_ stream: String, assigns: Bool) -> Int {
        board.change { shared in
            if assigns { shared.wanted.insert(stream) }
            shared.lookupCount += 1
            return shared.lookupCount
        }
    }

    /// Gives up `stream`.
    package func release(_ stream: String) { board.change { $0.released.append(stream) } }

    /// Promises to take no stream if etcd does not answer.
    package func promise() -> [Int64] { board.shared.withLock { $0.state.promise(now: MonotonicClock.now) } }

    /// Leaves the cluster, and gives `streams` to the other coordinators.
    package func resign(_ streams: [String]) {
        board.change { $0.handover = $0.handover ?? streams }
        thread.join()
    }

    /// Writes `line` to the log.
    package func log(_ line: String) { output(line) }
}

/// What the coordinator's thread and the etcd thread share.
final class ClusterBoard: Sendable {
    struct Shared {
        var state: ClusterState
        /// Lookups asked for, and how many of them `state` reflects.
        var lookupCount = 0, answeredCount = 0
        /// Streams to assign, and streams to give up.
        var wanted: Set<String> = [], released: [String] = []
        /// The streams to hand over, once the coordinator stops.
        var handover: [String]?
    }

    let shared: Mutex<Shared>
    /// Wakes the etcd thread.
    let wakeup: Wakeup

    init(address: String) throws(ControlError) {
        do { wakeup = try Wakeup() } catch { throw .failure(error.message) }
        shared = Mutex(Shared(state: ClusterState(address: address)))
    }

    /// Changes what is shared, and wakes the etcd thread.
    func change<Result: Sendable>(_ body: (inout Shared) -> Result) -> Result {
        defer { wakeup.signal() }
        return shared.withLock { body(&$0) }
    }
}
