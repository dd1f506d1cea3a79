package import FreshetCore

/// How much of a recording is kept.
package struct RetentionLimits: Equatable, Sendable {
    /// How long after its last write a file is kept; zero for no limit.
    package var age: Nanoseconds
    /// How many bytes of complete files are kept; zero for no limit.
    package var byteCount = 0

    /// Limits of the age alone.
    package init(age: Nanoseconds = .zero) { self.age = age }

    /// True when there is a limit.
    package var isSet: Bool { age > .zero || byteCount > 0 }

    /// The limits in one word, which a ``SegmentMark`` keeps.
    var label: String { "\(age.count / 1_000_000)/\(byteCount)" }
}
