public import FreshetCore
public import FreshetWire

extension NetworkCoordinate {
    /// Moves the coordinate a step towards where the measured round trip says it is: Vivaldi's adaptive timestep
    /// (Dabek et al., §3, constants 1/4) in integers.
    ///
    /// `random` decides the direction when both are at the same point. A measurement under 1 µs or over 10 s
    /// is ignored.
    public mutating func learn(
        roundTripMicroseconds measured: Int32, to other: NetworkCoordinate, random: inout PRNG
    ) {
        guard measured > 0, measured < 10_000_000, other.isSane else { return }
        var dx = Int64(x) - Int64(other.x)
        var dy = Int64(y) - Int64(other.y)
        var length = Int64(UInt64(dx * dx + dy * dy).squareRoot)
        let heights = Int64(max(0, height)) + Int64(max(0, other.height))
        let ownError = Int64(max(1, errorPerMille))
        let weight = 1000 * ownError / (ownError + Int64(max(1, other.errorPerMille)))
        let miss = Int64(measured) - length - heights
        let sample = min(1000, 1000 * abs(miss) / Int64(measured))
        errorPerMille = Int32(
            clamping: max(10, min(1000, (sample * weight + Int64(errorPerMille) * (4000 - weight)) / 4000)))
        let step = miss * weight / 4000
        if length < 100 {
            dx = Int64(random.below(2001)) - 1000
            dy = Int64(random.below(2001)) - 1000
            length = max(1, Int64(UInt64(dx * dx + dy * dy).squareRoot))
        }
        let total = max(1, length + heights)
        let alongPlane = step * length / total
        x = Int32(clamping: Int64(x) + alongPlane * dx / length)
        y = Int32(clamping: Int64(y) + alongPlane * dy / length)
        height = Int32(clamping: max(100, Int64(height) + step - alongPlane))
    }
}
