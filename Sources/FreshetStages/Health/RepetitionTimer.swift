import FreshetCore

/// Times something that must recur within a limit, on a clock that moves in steps.
///
/// The step in which it occurred does not count, so the timer never expires early.
struct RepetitionTimer {
    private var age = Nanoseconds.zero
    private var hasOccurred = true
    private var wasAssumed = false

    /// It has occurred.
    mutating func reset() {
        hasOccurred = true
        wasAssumed = false
    }

    /// It may have occurred in a packet that was lost. That is assumed only once, so that steady loss hides no absence.
    mutating func noteLoss() {
        if !wasAssumed { hasOccurred = true }
        wasAssumed = true
    }

    /// Moves the clock. True once for each `limit` that passes without a reset.
    mutating func advance(by step: Nanoseconds, limit: Nanoseconds) -> Bool {
        (age, hasOccurred) = (hasOccurred ? .zero : age + step, false)
        guard age > limit else { return false }
        age = .zero
        return true
    }
}
