import FreshetCore
package import FreshetWire

/// What a member reports of the stream that it receives.
package struct MemberReception: Sendable {
    /// A member counts as damaged for so long after it reports loss.
    private static let damageInterval = Nanoseconds.seconds(10)
    /// Loss is reported when its latency is over, so for so long it may still be due to a former parent.
    private static let lossDelay = Nanoseconds.seconds(5)

    /// Rate, latency and paths, by its last report.
    package private(set) var kilobits: UInt32 = 0
    package private(set) var latencyMilliseconds: UInt32 = 0
    package private(set) var paths = PathReport()
    /// The length of a source's longest packet; 0 if it does not say.
    package private(set) var packetByteCount: UInt16 = 0
    /// Packets in all.
    package private(set) var lostCount: UInt64 = 0
    package private(set) var repairedCount: UInt64 = 0
    /// Packets in time on its worst stripe; a moving average.
    package private(set) var inTimePerMille: Int32 = 1000
    /// Consecutive reports below the threshold.
    var badReportCount = 0
    /// Consecutive reports without media, while the source was sending.
    private(set) var emptyReportCount = 0
    private var lastDamage: Instant?
    private var lastInheritedDamage: Instant?

    mutating func note(_ delivery: DeliveryReport, expectsMedia: Bool, now: Instant) {
        (kilobits, latencyMilliseconds, paths) = (
            delivery.kilobits, delivery.latencyMilliseconds, delivery.paths
        )
        packetByteCount = delivery.packetByteCount
        lostCount &+= UInt64(delivery.lostCount)
        repairedCount &+= UInt64(delivery.repairedCount)
        emptyReportCount = kilobits == 0 && expectsMedia ? emptyReportCount + 1 : 0
        if delivery.lostCount > 0 || delivery.damagedCount > 0 { lastDamage = now }
    }

    mutating func note(inTimePerMille sample: Int32) { inTimePerMille += (sample - inTimePerMille) / 4 }

    /// Both it and a parent are damaged.
    mutating func noteInheritedDamage(now: Instant) { lastInheritedDamage = now }

    func isDamaged(now: Instant) -> Bool { lastDamage.isWithin(Self.damageInterval, before: now) }

    /// Its last damage may have come from a parent.
    var isDamageInherited: Bool {
        guard let lastDamage, let lastInheritedDamage else { return false }
        return lastDamage - lastInheritedDamage <= Self.lossDelay
    }
}
