import CLinux
public import FreshetCore
import Glibc

/// This host's clocks. The only reader of a clock in the whole program: everything else is given the time.
public enum MonotonicClock {
    /// Now, on CLOCK_MONOTONIC.
    public static var now: Instant { Instant(nanoseconds: clinux_monotonic_nanoseconds()) }

    /// Lets the calling thread sleep until `deadline`, or until a signal comes, and gives the time then.
    public static func sleep(until deadline: Instant) -> Instant {
        clinux_sleep_until(deadline.nanoseconds)
        return now
    }

    /// CPU time that the calling thread has used.
    public static var threadTime: Nanoseconds { Nanoseconds(clinux_thread_cpu_nanoseconds()) }

    /// CPU time that the process has used, in user and kernel.
    public static var processTime: Nanoseconds { Nanoseconds(clinux_process_cpu_nanoseconds()) }

    /// Lets the kernel wake the calling thread at most 1 ns late by choice (it groups wake-ups in 50 µs
    /// otherwise).
    public static func sharpenTimers() { _ = clinux_set_timer_slack(1) }
}

/// Where the wall clock stands against the monotonic one, measured at one moment.
///
/// The kernel stamps datagrams with the wall clock; this turns such a stamp into an ``Instant``. Measure
/// again now and then (``refresh(at:)``), for the wall clock may be stepped or slewed.
public struct ClockMapping: Sendable {
    /// Wall-clock time minus monotonic time.
    public private(set) var offset: Nanoseconds
    private var refreshDeadline: Instant

    /// The mapping now.
    public init() {
        offset = ClockMapping.measure()
        refreshDeadline = MonotonicClock.now + .seconds(1)
    }

    /// Measures again when a second has passed since the last time, or it `isDue` for another reason.
    @inline(__always)
    public mutating func refresh(at now: Instant, isDue: Bool = false) {
        if isDue || now >= refreshDeadline { remeasure(now) }
    }

    @inline(never)
    private mutating func remeasure(_ now: Instant) {
        offset = ClockMapping.measure()
        refreshDeadline = now + .seconds(1)
    }

    /// The monotonic instant of the wall-clock time `wall`.
    @inline(__always)
    public func instant(_ wall: WallTime) -> Instant {
        Instant(nanoseconds: wall.nanoseconds &- offset.count)
    }

    /// The wall-clock time of `instant`.
    public func wallTime(_ instant: Instant) -> WallTime {
        WallTime(nanoseconds: instant.nanoseconds &+ offset.count)
    }

    /// The tightest of three readings: a wall-clock reading between two monotonic ones.
    private static func measure() -> Nanoseconds {
        var best = Int64.max
        var offset: Int64 = 0
        for _ in 0..<3 {
            let before = clinux_monotonic_nanoseconds()
            let wall = clinux_realtime_nanoseconds()
            let after = clinux_monotonic_nanoseconds()
            if after &- before < best {
                best = after &- before
                offset = wall &- (before &+ (after &- before) / 2)
            }
        }
        return Nanoseconds(offset)
    }
}
