import FreshetCore

/// The last gaps that were given up though they had been requested: a repair that comes all the same shows how long waiting
/// would have had to last.
struct GivenUpGaps: Sendable {
    private var sequences = InlineArray<64, Int64>(repeating: .min)
    private var noticed = InlineArray<64, Instant>(repeating: .zero)
    private var next = 0

    /// `gap` was given up.
    mutating func note(_ gap: Gap) {
        sequences[next & 63] = gap.sequence
        noticed[next & 63] = gap.noticed
        next &+= 1
    }

    /// A repair of `sequence` came at `arrival`: how long after its gap was noticed, where that is remembered.
    mutating func take(_ sequence: Int64, at arrival: Instant) -> Nanoseconds? {
        for slot in 0..<64 where sequences[slot] == sequence {
            sequences[slot] = .min
            return arrival - noticed[slot]
        }
        return nil
    }
}
