package import FreshetCore
package import FreshetCoordinator
internal import FreshetWire

/// A coordinator's streams in a few numbers each, for monitoring.
package struct CoordinatorSummary: Sendable {
    /// One stream.
    package struct Stream: Sendable {
        /// Its name.
        package let name: String
        /// Its members, the source included, and the connected viewers and relays among them.
        package let memberCount: Int, viewerCount: Int
        /// The source's bytes a second; 0 after the end.
        package let byteRate: Int
        /// Members that have come from another rendition.
        package let switchCount: Int
        /// The sites of its members.
        package let sites: [SiteSummary]
        /// Members that get nothing.
        package private(set) var starvedCount = 0
        /// Packets that the present members have lost, and have had repaired.
        package private(set) var lostCount = 0, repairedCount = 0

        init(_ stream: CoordinatedStream) {
            (name, switchCount) = (stream.name, stream.switchCount)
            (memberCount, viewerCount) = (stream.coordinator.memberCount, stream.viewerCount)
            sites = stream.coordinator.sites
            byteRate = stream.coordinator.hasEnded ? 0 : Int(stream.coordinator.streamKilobits) * 125
            for member in stream.coordinator.members {
                guard let record = stream.coordinator.record(of: member) else { continue }
                if stream.coordinator.isStarved(member) { starvedCount += 1 }
                lostCount &+= Int(clamping: record.reception.lostCount)
                repairedCount &+= Int(clamping: record.reception.repairedCount)
            }
        }
    }

    /// How often it is made.
    static let interval = Nanoseconds.seconds(1)

    /// The streams that are directed here, by name.
    package var streams: [Stream] = []
    /// Of several coordinators: who has which stream.
    package var cluster: ClusterState?
    /// When it was made.
    package var madeAt = Instant.zero
}
