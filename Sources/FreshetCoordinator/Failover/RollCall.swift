import FreshetCore

/// Tells from the complaints of children when many members have failed at once. Then everybody is asked for a sign of life,
/// for nobody complains of a relay whose children have died with it.
struct RollCall {
    /// Complaints are counted over this interval, and those within it after a roll call are of the failure that caused it.
    private static let interval = Nanoseconds.seconds(1)
    /// A roll call is a message to everybody and one back, so there is none for so long after one…
    private static let rest = Nanoseconds.seconds(5)
    /// …unless so many times more complain: a false alarm must not hide the failure that follows it.
    private static let escalation = 4

    private var complaintCount = 0
    private var countedSince = Instant.zero
    /// The last roll call, and the most complaints within ``interval`` that its cause brought.
    private var last: (at: Instant, complaintCount: Int)?

    /// Counts a complaint; true when everybody is to be asked now.
    /// - Parameters:
    ///   - hopCount: Members times stripes: a few lost packets make any of these hops seem silent.
    ///   - now: When it came.
    mutating func noteComplaint(among hopCount: Int, now: Instant) -> Bool {
        if now - countedSince > RollCall.interval {
            countedSince = now
            complaintCount = 0
        }
        complaintCount += 1
        guard complaintCount > max(8, hopCount / 100) else { return false }
        if let last, now - last.at < RollCall.interval {
            self.last = (last.at, max(last.complaintCount, complaintCount))
            return false
        }
        if let last, now - last.at < RollCall.rest,
            complaintCount <= last.complaintCount * RollCall.escalation
        {
            return false
        }
        last = (now, complaintCount)
        return true
    }
}
