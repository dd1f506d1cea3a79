/// Limits how many loops with timer slack run between two polls of a ``SharedLoop``, round robin.
///
/// Many of them are due at once. A loop without slack, such as a paced sender, must not wait for them all.
struct TurnQuota {
    /// The most turns in one pass.
    static let limit = 4

    private var turnsLeft = TurnQuota.limit
    private var nextIndex = 0

    /// Starts a pass over the loops. It continues the last pass if that used up the quota.
    mutating func startPass() {
        if turnsLeft > 0 { nextIndex = 0 }
        turnsLeft = TurnQuota.limit
    }

    /// True when the due loop at `index` may run now. Indexes ascend within a pass.
    mutating func admits(_ index: Int) -> Bool {
        guard turnsLeft > 0, index >= nextIndex else { return false }
        (turnsLeft, nextIndex) = (turnsLeft - 1, index + 1)
        return true
    }
}
