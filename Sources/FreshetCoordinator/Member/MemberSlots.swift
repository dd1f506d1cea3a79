import FreshetWire

/// A member's child slots. A slot carries one stripe to one child.
package struct MemberSlots: Sendable {
    package internal(set) var limit: Int32 = 0
    /// Slots in use, over all stripes.
    package internal(set) var childCount: Int32 = 0
    /// Its uplink as stated and as measured, in kilobits a second; 0 if unknown.
    package private(set) var uplinkKilobits: UInt32 = 0
    package internal(set) var measuredKilobits: UInt32 = 0
    /// The stripe that it forwards; `nil` for all.
    var home: Int?
    /// The members whose warm backup it is, once for each stripe.
    var backupFor: [Int32] = []
    /// The source's limit as ``SourceSlots`` has set it, in place of the default; else 0.
    var adjustedLimit: Int32 = 0
    /// Its own limit, in whole streams; 0 if it stated none.
    private var streamLimit: UInt32 = 0
    private(set) var forwards = true

    /// Slots without a child, reserved or not.
    var unusedCount: Int32 { limit - childCount }
    var isStated: Bool { uplinkKilobits > 0 || streamLimit > 0 }
    var isUplinkKnown: Bool { uplinkKilobits > 0 || measuredKilobits > 0 }
    /// The members of `backupFor`, each once and in order.
    var backupUsers: [Int] { Set(backupFor).sorted().map { Int($0) } }

    func isHome(_ stripe: Int) -> Bool { home == nil || home == stripe }

    mutating func note(_ join: JoinMessage) {
        (streamLimit, uplinkKilobits) = (join.childLimit, join.uplinkKilobits)
        forwards = join.forwards && join.reach != .closed
    }

    /// The slots that its stated limit and uplink allow. Without either, it has the default number, or fewer if that
    /// exceeds three quarters of its measured uplink. Children in its own site do not use that.
    func capacity(streamKilobits: UInt32, _ configuration: CoordinatorConfiguration, inSite: Bool = false)
        -> Int
    {
        func carried(by kilobits: UInt64) -> Int {
            Int(kilobits * UInt64(configuration.stripeCount) / UInt64(streamKilobits))
        }
        guard forwards else { return 0 }
        let stripes = configuration.totalStripes
        var slots = streamLimit > 0 ? Int(streamLimit) * stripes : Int.max
        if uplinkKilobits > 0, streamKilobits > 0 {
            slots = min(slots, carried(by: UInt64(uplinkKilobits)))
        } else if slots == .max {
            slots = configuration.defaultChildren * stripes
            if !inSite, measuredKilobits > 0, streamKilobits > 0 {
                slots = min(slots, carried(by: UInt64(measuredKilobits) * 3 / 4))
            }
        }
        return min(slots, configuration.childrenLimit * stripes)
    }
}
