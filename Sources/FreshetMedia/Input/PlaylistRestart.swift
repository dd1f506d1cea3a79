/// Where live HLS has broken off, since its playlist counts the segments from the beginning again.
///
/// An input that is opened with it begins at the playlist's first segment.
package struct PlaylistRestart: Sendable {
    /// By stream: the time of its last frame, in microseconds.
    let lastTimes: [Int32: Int64]

    /// True when nothing is missing before a first frame at `time`.
    func isContinued(at time: Int64, of stream: Int32) -> Bool {
        lastTimes[stream].map { (0..<ClockSteps.shortestSkip).contains(time - $0) } ?? false
    }
}
