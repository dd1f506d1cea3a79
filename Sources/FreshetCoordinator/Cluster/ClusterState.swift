package import FreshetCore

/// What one of several coordinators may do, by what it knows of etcd and of the others.
///
/// It directs a stream only while no other can: while its lease is known to last, or while all others have promised to
/// take no stream because they cannot reach etcd either.
package struct ClusterState: Sendable {
    /// Where a client of a stream belongs.
    package enum Route: Equatable, Sendable {
        /// Here; members are told the revision.
        case here(revision: Int64)
        /// At the coordinator with this address.
        case elsewhere(String)
        /// No coordinator is in charge.
        case unassigned
        /// It is assigned to this coordinator, which may not direct it now.
        case suspended
    }

    /// How long a lease lasts after its renewal.
    package static let leaseInterval = Nanoseconds.seconds(4)
    /// How long a promise binds.
    package static let promiseInterval = Nanoseconds.seconds(3)
    /// Leases and promises are relied on for this much less, since orders take time to leave.
    private static let margin = Nanoseconds.milliseconds(250)

    /// This coordinator.
    package private(set) var own: StreamDirectory.Registration
    /// The directory, as last read.
    package private(set) var directory = StreamDirectory()
    /// The last request to etcd succeeded.
    package private(set) var hasEtcd = false
    /// Until when this coordinator may direct its streams.
    package private(set) var deadline = Instant.zero
    private var promiseDeadline = Instant.zero
    /// The streams that it had when it made the promise.
    private var streamsAtPromise: [String: StreamDirectory.Assignment] = [:]

    /// A coordinator at `address` that is not registered yet.
    package init(address: String) { own = .init(address: address, lease: 0) }

    /// The other coordinators.
    package var peers: [StreamDirectory.Registration] { directory.coordinators.filter { $0 != own } }

    /// `lease` was renewed by a request sent at `sent`, and `directory` was read after that.
    package mutating func confirm(_ lease: Int64, sent: Instant, _ directory: StreamDirectory) {
        own.lease = lease
        self.directory = directory
        hasEtcd = true
        let isRegistered = directory.coordinators.contains(own)
        deadline = isRegistered ? sent + ClusterState.leaseInterval - ClusterState.margin : .zero
    }

    /// A request to etcd has failed.
    package mutating func loseEtcd() { hasEtcd = false }

    /// The lease has expired or was given up.
    package mutating func loseLease() {
        directory.coordinators = peers
        deadline = .zero
    }

    /// Promises to take no stream for ``promiseInterval``, and returns the leases that still count here. Returns none,
    /// and promises nothing, while etcd answers.
    package mutating func promise(now: Instant) -> [Int64] {
        if hasEtcd { return [] }
        if promiseDeadline <= now { streamsAtPromise = directory.streams }
        promiseDeadline = now + ClusterState.promiseInterval
        return directory.coordinators.map(\.lease)
    }

    /// Every peer has promised, in answer to requests sent at `sent`.
    package mutating func notePromises(sent: Instant) {
        guard directory.coordinators.contains(own) else { return }
        deadline = max(deadline, sent + ClusterState.promiseInterval - ClusterState.margin)
    }

    /// Where a client of `stream` belongs.
    package func route(_ stream: String, now: Instant) -> Route {
        guard let assignment = directory.streams[stream] else { return .unassigned }
        guard assignment.owner.address == own.address else { return .elsewhere(assignment.owner.address) }
        let isPromisedAway = now < promiseDeadline && streamsAtPromise[stream] != assignment
        guard assignment.owner == own, now < deadline, !isPromisedAway else { return .suspended }
        return .here(revision: assignment.revision)
    }
}
