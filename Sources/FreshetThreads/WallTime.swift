import Glibc

/// A wall-clock time: nanoseconds since 1970-01-01 00:00 UTC, leap seconds left out (CLOCK_REALTIME).
public struct WallTime: Comparable, Hashable, Sendable {
    /// Nanoseconds since 1970.
    public var nanoseconds: Int64

    /// The time `nanoseconds` after 1970.
    public init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    /// Now, on CLOCK_REALTIME.
    public static var now: WallTime { WallTime(nanoseconds: WallClock.nanoseconds) }

    /// Orders times.
    public static func < (a: WallTime, b: WallTime) -> Bool { a.nanoseconds < b.nanoseconds }

    /// Whole seconds since 1970.
    package var unixSeconds: Int64 { nanoseconds / 1_000_000_000 }

    /// RFC 3339 in UTC, with milliseconds.
    package var text: String {
        let milliseconds = String(1000 + nanoseconds / 1_000_000 % 1000).dropFirst()
        return text(in: "%Y-%m-%dT%H:%M:%S", by: gmtime_r) + ".\(milliseconds)Z"
    }

    /// The date and the time of day in this host's zone, for a person.
    package var localText: String { text(in: "%Y-%m-%d %H:%M:%S", by: localtime_r) }

    private func text(
        in format: String,
        by split: (UnsafePointer<time_t>?, UnsafeMutablePointer<tm>?) -> UnsafeMutablePointer<tm>?
    ) -> String {
        var (seconds, parts) = (time_t(unixSeconds), tm())
        _ = split(&seconds, &parts)
        var buffer = [UInt8](repeating: 0, count: 32)
        let count = strftime(&buffer, buffer.count, format, &parts)
        return String(decoding: buffer[..<count], as: UTF8.self)
    }

    /// As the 64-bit fixed-point NTP timestamp of RTCP sender reports: seconds since 1900 and 2⁻³² fractions
    /// (RFC 3550 §4).
    public var ntpTimestamp: UInt64 {
        let seconds = UInt64(bitPattern: nanoseconds / 1_000_000_000) &+ 2_208_988_800
        let rest = UInt64(nanoseconds % 1_000_000_000)
        return (seconds << 32) | ((rest << 32) / 1_000_000_000)
    }
}
