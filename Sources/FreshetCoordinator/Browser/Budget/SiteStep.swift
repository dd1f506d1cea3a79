internal import FreshetCore

/// How many renditions a site has stepped down, so that all its copies fit its budget.
struct SiteStep {
    /// Unless the link is overloaded, a reason to change must last so long.
    private static let delay = Nanoseconds.seconds(3)
    /// No step up follows another step for so long, so that each rendition shows whether it fits.
    private static let holdTime = Nanoseconds.seconds(8)
    /// A step up that has overloaded the link within this time is not repeated for as long.
    private static let probationTime = Nanoseconds.seconds(30)
    /// A step up needs so much more than the mean rate, which varies.
    static let marginPercent = 105

    private(set) var count = 0
    private var pending: (isDown: Bool, since: Instant)?
    private var probationDeadline = Instant.zero
    private var holdDeadline = Instant.zero

    /// Follows the lasting `demands`. The site steps down only if it `isOverloaded`, or a page `isWaiting`.
    mutating func update(
        _ demands: [FeedDemand], budget: Int?, isOverloaded: Bool, isWaiting: Bool, at now: Instant
    ) {
        // The step outlasts a pause of the source, in which no renditions are offered.
        guard let stepCount = demands.map(\.rates.count).max(), stepCount > 1 else { return pending = nil }
        let fitting =
            (0..<stepCount).first { step in
                let need = demands.reduce(0) { $0 + $1.rate(atStep: step) }
                return need * (step < count ? Self.marginPercent : 100) / 100 <= budget ?? .max
            } ?? stepCount - 1
        let isDown = fitting > count
        guard isDown ? isOverloaded || isWaiting : fitting < count && now >= holdDeadline else {
            return pending = nil
        }
        let since = pending.flatMap { $0.isDown == isDown ? $0.since : nil } ?? now
        pending = (isDown, since)
        guard isDown && isOverloaded || now - since >= Self.delay else { return }
        holdDeadline = now + (isOverloaded && now < probationDeadline ? Self.probationTime : Self.holdTime)
        probationDeadline = isDown ? .zero : now + Self.probationTime
        count = fitting
        pending = nil
    }
}
