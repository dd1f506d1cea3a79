package import FreshetCoordinator

/// A coordinator's link to the others with which it shares streams. Safe to use from any thread.
package protocol Cluster: AnyObject, Sendable {
    /// What is known now, and the number of the last ``lookUp(_:assigns:)`` that it reflects.
    var snapshot: (state: ClusterState, lookupCount: Int) { get }

    /// Has the directory read again. With `assigns`, `stream` is given to a coordinator if it has none. Returns the
    /// lookup's number.
    func lookUp(_ stream: String, assigns: Bool) -> Int

    /// Gives up `stream`, which has no members.
    func release(_ stream: String)

    /// See ``ClusterState/promise(now:)``.
    func promise() -> [Int64]

    /// Leaves the cluster, and gives `streams` to the other coordinators. Waits for etcd.
    func resign(_ streams: [String])

    /// Writes `line` to the log.
    func log(_ line: String)
}

/// What a ``Cluster`` knows of its coordinator.
package struct ClusterSeat: Sendable {
    /// A host by which others reach it.
    package var host: String
    /// The port that it listens on.
    package var port: UInt16
    /// The SHA-256 of its public key.
    package var pin: [UInt8]
    /// Makes it read ``Cluster/snapshot`` again.
    package var wake: @Sendable () -> Void
}
