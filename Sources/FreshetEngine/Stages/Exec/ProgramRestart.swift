internal import FreshetCore

/// Tells a program that has crashed from one that cannot run at all, and says when to start it again.
struct ProgramRestart {
    /// A program that has taken its stream for this long can run.
    private static let provingDuration = Nanoseconds.seconds(2)
    /// After this long, its next crash counts as the first.
    private static let forgivingDuration = Nanoseconds.seconds(30)

    /// True once the program has shown that it can run.
    private(set) var hasWorked = false
    private var firstWork: Instant?
    private var backOff = BackOff()

    /// The program takes its stream at `now`.
    mutating func noteWork(at now: Instant) {
        let start = firstWork ?? now
        firstWork = start
        if now - start >= ProgramRestart.provingDuration { hasWorked = true }
        if now - start >= ProgramRestart.forgivingDuration { backOff.reset() }
    }

    /// The program has crashed. Returns how long to wait before it is started again.
    mutating func delay(random: inout PRNG) -> Nanoseconds {
        firstWork = nil
        return backOff.next(&random)
    }
}
