import FreshetCore
import FreshetWire

/// Whether a member is leaving, and which children have left it lately. A successor adopts those.
struct MemberDeparture: Sendable {
    /// Children that leave within this time of each other leave for the same reason.
    private static let seriesInterval = Nanoseconds.seconds(3)
    private static let formerChildLimit = 256

    /// When its `leave` came.
    var announcedAt: Instant?
    /// It is about to be removed, because it leaves or has failed.
    var isScheduled = false
    private(set) var formerChildren: [MemberID] = []
    private(set) var childLeftAt: Instant?

    var isAnnounced: Bool { announcedAt != nil }

    /// `child` has changed to another parent by itself.
    mutating func noteLoss(of child: MemberID, now: Instant) {
        if let childLeftAt, now - childLeftAt > Self.seriesInterval { formerChildren = [] }
        childLeftAt = now
        if formerChildren.count < Self.formerChildLimit, !formerChildren.contains(child) {
            formerChildren.append(child)
        }
    }
}
