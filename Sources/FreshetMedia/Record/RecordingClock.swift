import FreshetThreads
import Glibc
import Synchronization

/// A reading of the wall clock and of a steady clock, with the steps that the wall clock has made. Times are in
/// milliseconds.
///
/// The ages of files are counted by the steady clock, so a step deletes nothing.
package struct RecordingClock: Sendable {
    /// A smaller change of the wall clock, such as a leap second, is no step.
    static let stepLimit: Int64 = 2000
    private static let periodLimit = 64
    private static let latest = Mutex<RecordingClock?>(nil)

    /// The steady time, and the Unix time.
    package private(set) var now: Int64
    private(set) var wall: Int64
    /// The steady time of the first reading.
    let start: Int64
    /// The Unix time minus the steady time. Only a step changes it.
    private(set) var offset: Int64
    /// The earlier offsets, each with the steady time by which it had ended.
    private var periods: [(offset: Int64, end: Int64)] = []

    /// A first reading.
    init(wall: Int64, steady: Int64) {
        self.wall = wall
        now = steady
        start = steady
        offset = wall - steady
    }

    /// The host's clocks now. The steady one also counts while the host is suspended.
    package static func read() -> RecordingClock {
        latest.withLock { latest in
            var steady = bootMilliseconds
            var wall = WallClock.milliseconds
            // The process may have been stopped between the two.
            while case let later = bootMilliseconds, later - steady > stepLimit / 4 {
                steady = later
                wall = WallClock.milliseconds
            }
            var clock = latest ?? RecordingClock(wall: wall, steady: steady)
            clock.advance(wall: wall, steady: steady)
            latest = clock
            return clock
        }
    }

    private static var bootMilliseconds: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec / 1_000_000)
    }

    /// Takes a later reading.
    mutating func advance(wall: Int64, steady: Int64) {
        self.wall = wall
        now = steady
        guard abs(wall - steady - offset) > Self.stepLimit else { return }
        // The first period explains the files of earlier runs.
        if periods.count == Self.periodLimit { periods.remove(at: 1) }
        periods.append((offset, steady))
        offset = wall - steady
    }

    /// The latest steady time at which the wall clock may have shown `time`; `nil` for a time that is still to come.
    func steadyTime(of time: Int64) -> Int64? {
        (periods + [(offset, now + Self.stepLimit)]).filter { time - $0.offset <= $0.end }
            .map { time - $0.offset }.max()
    }

    /// A line for the log if the clock has been set since it had the `former` offset.
    func stepNotice(since former: Int64) -> String? {
        guard abs(offset - former) > Self.stepLimit else { return nil }
        let seconds = (abs(offset - former) + 500) / 1000
        let units: [(seconds: Int64, name: String)] = [(86_400, "days"), (3600, "h"), (60, "min")]
        let unit = units.first { seconds >= 2 * $0.seconds } ?? (seconds: 1, name: "s")
        let amount = "\((seconds + unit.seconds / 2) / unit.seconds) \(unit.name)"
        return "the clock was set \(offset > former ? "forward" : "back") by \(amount); "
            + "the recording's files keep their age"
    }
}
