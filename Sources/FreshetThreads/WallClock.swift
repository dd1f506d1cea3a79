import CLinux

/// Reads `CLOCK_REALTIME`, for the modules of both media and network.
package enum WallClock {
    /// Nanoseconds since 1970.
    package static var nanoseconds: Int64 { clinux_realtime_nanoseconds() }

    /// Whole milliseconds since 1970.
    package static var milliseconds: Int64 { nanoseconds / 1_000_000 }
}
