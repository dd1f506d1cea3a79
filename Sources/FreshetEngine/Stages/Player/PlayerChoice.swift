internal import FreshetCore

/// Decides which player runs: the first that is installed and can run, and after a crash the same one again.
struct PlayerChoice {
    /// What follows a failure.
    enum Step: Equatable {
        /// Another player is tried at once.
        case next
        /// The same player is started after this time.
        case restart(after: Nanoseconds)
    }

    private var candidates: [Player]
    private let restarts: Bool
    private var failures: [String] = []
    private var restart = ProgramRestart()

    /// Chooses among the `installed` players. Only the `named` one counts, if there is one.
    init(named: Player?, installed: [Player], restarts: Bool) throws(StageError) {
        candidates = installed.filter { named == nil || $0 == named }
        self.restarts = restarts
        guard candidates.isEmpty else { return }
        guard let named else {
            throw .failure("no player is installed; install the package mpv, or vlc or ffmpeg (for ffplay)")
        }
        throw .failure("\(named.rawValue) is not installed; install the package \(named.package)")
    }

    /// The player to start.
    var player: Player { candidates[0] }

    /// The failures of the players before it, as a part of a sentence.
    var earlierFailures: String { failures.joined(separator: "; ") }

    /// The player reads its stream at `now`.
    mutating func noteWork(at now: Instant) { restart.noteWork(at: now) }

    /// The player has failed as `failure` says. Throws if none is left to start.
    mutating func step(after failure: String, random: inout PRNG) throws(StageError) -> Step {
        if restart.hasWorked {
            guard restarts else { throw .failure(failure) }
            return .restart(after: restart.delay(random: &random))
        }
        failures.append(failure)
        guard candidates.count > 1 else {
            throw .failure(failures.count == 1 ? failure : "no player can run here: \(earlierFailures)")
        }
        candidates.removeFirst()
        restart = ProgramRestart()
        return .next
    }
}
