import FreshetCore

/// The mean rate of the last four to eight seconds, without their largest frame. That frame is left out because a keyframe
/// that has just come would otherwise pass for a high mean rate.
struct MeanRate {
    private struct Window {
        var start: Int64
        var count = 0
        var largestFrame = 0
    }

    private static let windowLength = 4 * MediaTime.ticksPerSecond

    private var older: Window?
    private var newer: Window?
    private var frameCount = 0
    private var last: Int64 = 0

    /// The count per tick of 27 MHz; 0 until a second frame has come.
    var perTick: Double {
        guard let newer, case let start = (older ?? newer).start, last > start else { return 0 }
        let count = newer.count + (older?.count ?? 0) - max(newer.largestFrame, older?.largestFrame ?? 0)
        return Double(count) / Double(last - start)
    }

    /// The next frame begins at `time`.
    mutating func beginFrame(at time: Int64) {
        frameCount = 0
        guard let current = newer, time - current.start >= MeanRate.windowLength else { return }
        older = current
        newer = Window(start: time)
    }

    /// Adds `count` to the current frame at `time`.
    mutating func add(_ count: Int, at time: Int64) {
        var window = newer ?? Window(start: time)
        frameCount += count
        window.count += count
        window.largestFrame = max(window.largestFrame, frameCount)
        newer = window
        last = time
    }
}
