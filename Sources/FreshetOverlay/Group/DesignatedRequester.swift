/// Whether a member sends a NACK at once when it misses a packet, or waits (``NackBackoff``) like everyone else.
///
/// A group that loses the same packets needs one designated requester: it sends its NACK at once, and all others hear that
/// before their back-offs end. Nobody appoints it. A member whose NACK was the first after a back-off, and brought a
/// retransmission, takes the role. If several request the same packet at once, all but the first few by SSRC give the role
/// up, and so does one that gets no retransmissions.
///
/// So each part of the group that loses packets together has one. Where losses are independent, many members have the role
/// and nobody waits. Where both happen, a crowd of them meets at a shared loss. To regain the role, each of them must then
/// be first, alone and served twice as often as before.
///
/// On a segment, the local repairer requests what all members miss. A member that requested it too needs two losses of its
/// own to regain the role. Nobody has the role before some losses of its own, or where the whole segment shares more than
/// about one loss in seventeen.
public struct DesignatedRequester: Sendable {
    /// True while the member sends its NACKs at once.
    public private(set) var isDesignated: Bool
    /// How many may send a NACK at once for one packet.
    private let limit: UInt8
    /// Immediate NACKs in a row that brought no retransmission.
    private var vainCount: UInt8 = 0
    /// Times in a row that this member was first and alone, and how many of them make it a designated requester.
    private var streak: UInt8 = 0
    private var streakNeeded: UInt8 = 1
    /// Immediate NACKs that no crowd sent too, since ``streakNeeded`` changed.
    private var quietCount: UInt8 = 0
    /// Rises with each packet that the whole segment missed, falls with each that this member requested and got from it.
    private var sharedShare: UInt8

    /// From this share on nobody calls.
    static let sharedLimit: UInt8 = 88
    /// What one packet missed by all weighs, against 1 for one that was not.
    static let sharedWeight: UInt8 = 16

    /// Immediate NACKs that may bring no retransmission before the role is given up.
    static let vainLimit: UInt8 = 4
    /// So many better designated requesters for one packet are a crowd.
    static let crowd: UInt8 = 8

    /// Where a segment begins: nine packets of its own make a member a designated requester. Losses are taken for shared
    /// ones until they show that they are not.
    public static let sharedStart: UInt8 = sharedLimit + 8

    /// True while the whole segment misses so many of the packets that this member misses that nobody calls.
    public var areLossesShared: Bool { sharedShare >= DesignatedRequester.sharedLimit }

    /// The role in a scope where `limit` designated requesters for one packet are not too many, and losses are shared as
    /// often as `sharedShare` says to begin with.
    public init(limit: UInt8, isDesignated: Bool = false, sharedShare: UInt8 = 0) {
        self.sharedShare = sharedShare
        self.limit = limit
        self.isDesignated = isDesignated
    }

    /// The source named this member.
    public mutating func appoint() { isDesignated = true }

    /// A gap was closed, or a round is over: what the requests for it say about the role. `isAnswered`: the repair came,
    /// from where it was requested.
    public mutating func judge(_ gap: GroupGap, isAnswered: Bool) {
        if isAnswered, gap.nackCount > 0, sharedShare > 0 { sharedShare &-= 1 }
        if gap.wasNackedAtOnce {
            judge(betterHeard: gap.betterHeard)
            vainCount = isAnswered ? 0 : min(vainCount &+ 1, DesignatedRequester.vainLimit)
            if vainCount == DesignatedRequester.vainLimit { resign() }
            guard gap.betterHeard < limit, isAnswered else { return }
            quietCount &+= 1
            if quietCount == 64 {
                quietCount = 0
                streakNeeded = max(1, streakNeeded / 2)
            }
        } else if gap.wasNackedFirst, gap.betterHeard == 0, isAnswered {
            streak = min(streak &+ 1, 64)
            if streak >= streakNeeded, !areLossesShared {
                isDesignated = true
                vainCount = 0
                streak = 0
            }
        }
    }

    /// `betterHeard` members that go before this one requested a packet that it requested too. Call it again for each of
    /// them that is heard when the packet has come already.
    public mutating func judge(betterHeard: UInt8) {
        if betterHeard >= limit { resign() }
        if betterHeard == DesignatedRequester.crowd {
            streakNeeded = min(streakNeeded &* 2, 64)
            quietCount = 0
        }
    }

    /// The whole segment missed a packet, which its elected member requests: any other NACK for it was needless. It takes
    /// two packets in a row that this member alone missed to become a designated requester then, and more where this
    /// happens often.
    public mutating func meetSharedLoss() {
        sharedShare =
            min(sharedShare, .max - DesignatedRequester.sharedWeight) &+ DesignatedRequester.sharedWeight
        streakNeeded = max(2, streakNeeded)
        quietCount = 0
        resign()
    }

    private mutating func resign() {
        isDesignated = false
        streak = 0
    }
}
