import FreshetCore
import FreshetWire

/// A member's site, and what shows whether it really belongs there.
package struct MemberSite: Sendable {
    /// Why a member is treated as a single viewer.
    enum Separation {
        case unreachable, distant

        /// The first wait before it is tried in its site again.
        var retryInterval: Nanoseconds { self == .distant ? .seconds(15) : .seconds(1) }
    }

    private static let doublingLimit = 8

    /// `nil` for the source, a standby relay, and a member on loopback.
    package internal(set) var id: SiteID?
    /// The member has named its site itself.
    var hasOwnName = false
    /// Its site in the ``SiteDirectory``, and its position among that site's members; `nil` while it is separate.
    var index: Int?
    var position = 0
    /// Its site has other members, and is not the source's.
    var sharesUplink = false
    /// Its last report has named a parent.
    var isSubscribed = false
    /// It has received from a member of its site, or sent to one.
    var hasPeered = false
    /// Its last report has shown a long link to its parent in the site.
    var wasDistant = false
    /// Since when parents in its site have not answered it.
    var failingSince: Instant?
    /// When it was last replaced as the entry.
    var replacedAt: Instant?
    /// The last child that was separated because of its link to this member.
    var failedChild: MemberID?
    private(set) var separation: (cause: Separation, until: Instant)?
    private var separationCount = 0

    mutating func separate(_ cause: Separation, now: Instant) {
        separation = (
            cause, now + cause.retryInterval.doubled(times: min(separationCount, Self.doublingLimit))
        )
        separationCount += 1
        wasDistant = false
        failingSince = nil
        failedChild = nil
        hasPeered = false
    }

    mutating func endSeparation() { separation = nil }
}
