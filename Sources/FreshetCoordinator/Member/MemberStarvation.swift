import FreshetCore
import FreshetWire

/// A member's series of `starving` messages.
struct MemberStarvation: Sendable {
    /// A member that gets nothing repeats its message within this time.
    private static let repeatInterval = Nanoseconds.seconds(1)

    private var first = Instant.zero
    private var last: Instant?
    private var stripes = StripeSet()

    mutating func note(_ stripe: Int, now: Instant) {
        if !last.isWithin(Self.repeatInterval, before: now) { (first, stripes) = (now, []) }
        last = now
        stripes.insert(StripeSet(stripe))
    }

    /// How long the series has lasted; `nil` if the member is not starving on `stripe`.
    func duration(on stripe: Int, now: Instant) -> Nanoseconds? {
        stripes.has(stripe) && last.isWithin(Self.repeatInterval, before: now) ? now - first : nil
    }
}
