package import FreshetCore

/// How much of a recording is kept, and whether that looks like a slip.
package struct RetentionLimits: Equatable, Sendable {
    /// Somebody who writes a smaller number without a unit may mean days.
    private static let doubtfulNumberLimit = 1000.0

    /// How long after its last write a file is kept; zero for no limit.
    package var age = Nanoseconds.zero
    /// How many bytes of complete files are kept; zero for no limit.
    package var byteCount = 0
    /// The limits as the user has written them.
    package var ageText = ""
    package var sizeText = ""
    /// The setting that gives the age.
    private(set) var ageName = "keep"
    /// No file was recorded under a longer age, so this one is harmless even if it is a slip.
    var isAgeHarmless = false

    /// No limits.
    package init() {}

    /// Those of a channel's own recording for `rewind`, which the user has written as `text`.
    package init(rewind: Nanoseconds, text: String) {
        age = rewind
        ageText = text
        ageName = "rewind"
    }

    /// True when there is a limit.
    package var isSet: Bool { age > .zero || byteCount > 0 }

    /// The limits in one word, which a ``SegmentMark`` keeps.
    var label: String { "\(age.count / 1_000_000)/\(byteCount)" }

    /// True when the age is probably not what was meant, for segments of the length `segment`.
    func isAgeDoubtful(segment: Nanoseconds) -> Bool {
        guard age > .zero, !isAgeHarmless else { return false }
        // An M may stand for months.
        let number = Double(ageText.hasSuffix("M") ? ageText.dropLast() : ageText[...])
        return age < segment || number ?? .infinity < RetentionLimits.doubtfulNumberLimit
    }

    /// What to tell the user about them, for segments of the length `segment`.
    package func warnings(segment: Nanoseconds) -> [String] {
        var warnings: [String] = []
        if age > .zero, Double(ageText) != nil {
            warnings.append(
                "\(ageName) \(ageText) has no unit, and is read as seconds; write \(ageText)d for days")
        } else if age > .zero, ageText.hasSuffix("M") {
            warnings.append("\(ageName) \(ageText) is read as minutes; for months, write days such as 30d")
        }
        if Double(sizeText) != nil {
            warnings.append(
                "keep-size \(sizeText) has no unit, and is read as bytes; add one such as MB or GB")
        }
        if age > .zero, age < segment {
            warnings.append(
                "\(ageName) is shorter than a segment, so each file is deleted soon after it is finished")
        }
        return warnings
    }
}
