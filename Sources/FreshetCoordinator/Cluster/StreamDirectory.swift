internal import FreshetCore

/// Which coordinators there are, and which of them is in charge of which stream, as etcd last said.
package struct StreamDirectory: Equatable, Sendable {
    /// One running coordinator.
    package struct Registration: Equatable, Sendable {
        /// The `HOST:PORT` that it advertises.
        package var address: String
        /// Its lease, which differs after each restart.
        package var lease: Int64

        /// The registration of these parts.
        package init(address: String, lease: Int64) {
            self.address = address
            self.lease = lease
        }
    }

    /// Who is in charge of one stream.
    package struct Assignment: Equatable, Sendable {
        /// The coordinator.
        package var owner: Registration
        /// etcd's revision at the assignment. A later assignment of the stream has a higher one.
        package var revision: Int64

        /// The assignment of these parts.
        package init(owner: Registration, revision: Int64) {
            self.owner = owner
            self.revision = revision
        }
    }

    /// The running coordinators.
    package var coordinators: [Registration] = []
    /// The assignments by stream name.
    package var streams: [String: Assignment] = [:]

    /// No coordinators and no streams.
    package init() {}

    /// The names of the streams of the coordinator with `lease`, sorted.
    package func streams(of lease: Int64) -> [String] {
        streams.filter { $0.value.owner.lease == lease }.keys.sorted()
    }

    /// The coordinator with the fewest streams; `nil` when each has `limit`. Ties are broken by a hash of `stream`, so
    /// that coordinators that assign at the same moment do not all choose the same one.
    package func leastLoaded(for stream: String, limit: Int) -> Registration? {
        var counts: [Int64: Int] = [:]
        for assignment in streams.values { counts[assignment.owner.lease, default: 0] += 1 }
        func rank(_ coordinator: Registration) -> (Int, UInt64) {
            var hash = SipHash(key: SipKey(low: 0, high: 0))
            for byte in "\(stream)/\(coordinator.address)".utf8 { hash.combine(UInt64(byte)) }
            return (counts[coordinator.lease, default: 0], hash.tag())
        }
        return coordinators.filter { counts[$0.lease, default: 0] < limit }.min { rank($0) < rank($1) }
    }
}
