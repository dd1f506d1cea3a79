package import FreshetCore
package import FreshetWire

/// What the coordinator knows of one member. Its parents and children are in the ``Forest``.
package struct MemberRecord: Sendable {
    package let id: MemberID
    package let role: JoinMessage.Role
    package let joined: Instant
    /// Its control connection; `nil` while there is none.
    package internal(set) var connection: UInt32?
    var disconnectedAt: Instant?
    /// It waits for the stream to start.
    var isWaiting = false
    /// It has come from another tree of the stream, or from an earlier coordinator.
    var hasResumed = false
    /// It has come from another rendition, so its link has been too slow before.
    var hasSwitched = false
    /// The record is free for another member.
    var isRemoved = false

    package internal(set) var endpoint: MemberEndpoint
    package internal(set) var location = MemberLocation()
    package internal(set) var slots = MemberSlots()
    package internal(set) var reception = MemberReception()
    package internal(set) var reputation = MemberReputation()
    package internal(set) var ping = MemberPing()
    package internal(set) var site = MemberSite()
    var renditions = SiteRenditions.probes
    var starvation = MemberStarvation()
    var health = MemberHealth()
    var trial = MemberTrial()
    var moves = MemberMoves()
    var departure = MemberDeparture()

    /// It is queued for new warm backups.
    var hasStaleBackups = false
    /// When it was last given cold backups, and for which run of the source.
    var coldBackupsGiven: (at: Instant, epoch: UInt32)?

    /// It is a source or a relay whose capacity is stated, so it is there to feed others and needs no trial.
    var isDedicated: Bool { role != .viewer && slots.isStated }

    init(id: MemberID, role: JoinMessage.Role, endpoint: MemberEndpoint, joined: Instant) {
        (self.id, self.role, self.endpoint, self.joined) = (id, role, endpoint, joined)
    }
}
