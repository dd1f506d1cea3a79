/// A duration or a count that an exponential back-off can double.
@usableFromInline package protocol Doublable: Comparable, Sendable {
    /// The value times 2 to the power of `times`, which must be small enough for the result to fit.
    func doubled(times: Int) -> Self
}

extension Int: Doublable {
    @inlinable package func doubled(times: Int) -> Int { self << times }
}

extension Int64: Doublable {
    @inlinable package func doubled(times: Int) -> Int64 { self << times }
}

extension Nanoseconds: Doublable {
    @inlinable package func doubled(times: Int) -> Nanoseconds { Nanoseconds(count << times) }
}

/// A truncated exponential back-off: a value that doubles within a range. For one with jitter, see ``BackOff``.
///
/// Where the first value differs from one use to the next, count the failures and call ``Doublable/doubled(times:)``.
@usableFromInline package struct Doubling<Value: Doublable>: Sendable {
    /// The first value and the largest.
    @usableFromInline package let range: ClosedRange<Value>
    @usableFromInline var current: Value

    /// A back-off at the lower bound of `range`.
    @inlinable package init(_ range: ClosedRange<Value>) {
        self.range = range
        current = range.lowerBound
    }

    /// The value in force.
    @inlinable package var value: Value { current }

    /// Doubles the value, up to the upper bound.
    @inlinable package mutating func double() { current = min(current.doubled(times: 1), range.upperBound) }

    /// Returns the value, and doubles it for the next time.
    @inlinable package mutating func next() -> Value {
        defer { double() }
        return current
    }

    /// Returns to the lower bound.
    @inlinable package mutating func reset() { current = range.lowerBound }
}
