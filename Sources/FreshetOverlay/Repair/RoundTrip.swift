public import FreshetCore

/// What is known of the path to a peer and back: a smoothed round trip and its spread (RFC 6298 §2, in integers), and the
/// shortest seen lately.
///
/// What is smoothed is the middle one of the last three answers. One that was delayed says how busy a machine was for a
/// moment, and would make the path seem longer for a second and more.
public struct RoundTrip: Sendable {
    /// The smoothed round trip; `nil` before the first measurement.
    public private(set) var smoothed: Nanoseconds?
    /// The mean deviation from it.
    public private(set) var variation = Nanoseconds.zero
    private var shortest = Nanoseconds.zero
    private var last = Nanoseconds.zero
    private var secondLast = Nanoseconds.zero
    /// Answers so far, three at most.
    private var answerCount = 0

    /// Longer answers are not believed: the other side, or the network, is making fun of us.
    public static let limit = Nanoseconds.seconds(10)

    /// Nothing measured.
    public init() {}

    /// An answer came after `duration`.
    public mutating func note(_ duration: Nanoseconds) {
        guard duration.count >= 0, duration <= RoundTrip.limit else { return }
        // The shortest creeps up by 1/32 of its distance, so that a longer route is learnt too.
        shortest = answerCount == 0 || duration < shortest ? duration : shortest + (duration - shortest) / 32
        let isSettled = answerCount == 3
        let usual = middle(with: duration)
        guard isSettled, let old = smoothed else {
            smoothed = usual
            // A quarter at first; each answer that agrees halves it.
            variation = usual / Int64(2 << answerCount)
            return
        }
        let difference = Nanoseconds(abs((usual - old).count))
        variation = variation + (difference - variation) / 4
        // Without outliers there is less to smooth than RFC 6298 has: a longer path is learnt in half the time.
        smoothed = old + (usual - old) / 4
    }

    /// Takes `duration` among the last three and gives the middle one of them; of two the shorter.
    private mutating func middle(with duration: Nanoseconds) -> Nanoseconds {
        defer { (secondLast, last) = (last, duration) }
        answerCount = min(answerCount + 1, 3)
        switch answerCount {
        case 1: return duration
        case 2: return min(duration, last)
        default: return max(min(duration, last), min(max(duration, last), secondLast))
        }
    }

    /// The soonest an answer can come; `fallback` before the first measurement.
    public func soonest(_ fallback: Nanoseconds) -> Nanoseconds { smoothed == nil ? fallback : shortest }

    /// By when nearly every answer has come: four deviations and `margin` over the mean; `fallback` before the first
    /// measurement.
    public func latest(margin: Nanoseconds, _ fallback: Nanoseconds) -> Nanoseconds {
        guard let smoothed else { return fallback }
        return smoothed + variation * 4 + margin
    }
}
