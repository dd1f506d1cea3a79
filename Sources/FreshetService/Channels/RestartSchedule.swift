import FreshetCore
import FreshetNet

/// When a channel starts next.
struct RestartSchedule {
    /// A run that lasted so long resets the back-off.
    private static let stableInterval = Nanoseconds.seconds(30)

    /// `nil` when it has ended and stays so.
    var deadline: Instant? = .zero
    /// The next start follows a failure or an end, and is counted.
    private(set) var isRestart = false
    /// The last failure in the log, until a run is stable.
    var loggedFailure: String?
    private var backOff = BackOff(base: .seconds(1))
    private var random = PRNG(seed: SystemRandom.next())

    /// It starts as soon as it can.
    mutating func startNow() {
        deadline = .zero
        isRestart = false
    }

    /// The same, and earlier failures no longer delay it.
    mutating func reset() {
        startNow()
        backOff.reset()
    }

    mutating func noteRun(lasting duration: Nanoseconds) {
        guard duration >= Self.stableInterval else { return }
        backOff.reset()
        loggedFailure = nil
    }

    /// A run has ended by itself. The next follows after the back-off, unless it `isImmediate`.
    mutating func planRestart(isImmediate: Bool, at now: Instant) {
        if isImmediate { backOff.reset() }
        deadline = now + (isImmediate ? .zero : backOff.next(&random))
        isRestart = true
    }
}
