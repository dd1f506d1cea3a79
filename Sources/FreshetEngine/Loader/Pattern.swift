/// Patterns of a choice: `*` stands for anything, `|` separates alternatives.
enum Pattern {
    /// True when `text` fits one alternative of `pattern`. Every comparison is taken from `budget`.
    static func matches(_ text: [Character], _ pattern: String, _ budget: inout WorkBudget)
        throws(PipelineError) -> Bool
    {
        for part in pattern.split(separator: "|", omittingEmptySubsequences: false) {
            if try matches(text, Array(part), &budget) { return true }
        }
        return false
    }

    private static func matches(_ text: [Character], _ pattern: [Character], _ budget: inout WorkBudget)
        throws(PipelineError) -> Bool
    {
        try budget.spend(pattern.count)
        var textIndex = 0
        var patternIndex = 0
        var star: (pattern: Int, text: Int)?
        while textIndex < text.count {
            try budget.spend(1)
            if patternIndex < pattern.count, pattern[patternIndex] == "*" {
                star = (patternIndex, textIndex)
                patternIndex += 1
            } else if patternIndex < pattern.count, pattern[patternIndex] == text[textIndex] {
                patternIndex += 1
                textIndex += 1
            } else if let last = star {
                patternIndex = last.pattern + 1
                textIndex = last.text + 1
                star = (last.pattern, textIndex)
            } else {
                return false
            }
        }
        return pattern[patternIndex...].allSatisfy { $0 == "*" }
    }
}
