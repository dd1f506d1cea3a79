import FreshetThreads
import Glibc

/// Tells when the local clock passes a multiple of a segment's length. Times are in milliseconds.
///
/// The multiples of a length up to a day count from each midnight.
struct SegmentAlignment {
    private static let day: Int64 = 86_400_000

    private let length: Int64
    /// The Unix time of the last call.
    private var last: Int64?
    /// How far the local time is ahead of UTC, and in which Unix second that was looked up.
    private var zone: (offset: Int64, second: Int64) = (0, -1)

    init(lengthMicroseconds: Int64) { length = max(1, lengthMicroseconds / 1000) }

    /// True when the host's clock has passed a multiple since the last call.
    mutating func hasPassed() -> Bool {
        let time = WallClock.milliseconds
        if time / 1000 != zone.second {
            var seconds = time_t(time / 1000)
            var parts = tm()
            localtime_r(&seconds, &parts)
            zone = (Int64(parts.tm_gmtoff) * 1000, time / 1000)
        }
        return hasPassed(at: time, zoneOffset: zone.offset)
    }

    /// The same at the Unix `time`. Both times count by the present zone, so an hour that repeats has its own segment.
    mutating func hasPassed(at time: Int64, zoneOffset: Int64) -> Bool {
        let former = exchange(&last, with: time) ?? time
        return multiple(before: former + zoneOffset) != multiple(before: time + zoneOffset)
    }

    private func multiple(before time: Int64) -> Int64 {
        time - (length <= Self.day ? time % Self.day : time) % length
    }
}
