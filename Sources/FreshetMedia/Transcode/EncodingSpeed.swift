/// Finds out whether video is transcoded more slowly than it plays. Times are in microseconds.
struct EncodingSpeed {
    /// The speed is judged after so much work, so that one slow frame does not count.
    private static let window: Int64 = 4_000_000

    private var start: Int64?
    private var work: Int64 = 0

    /// Notes that the frame which is decoded at `time` has taken `duration`. Returns the speed in percent of real time,
    /// when it has been too low.
    mutating func note(frameAt time: Int64, duration: Int64) -> Int? {
        guard let start else {
            start = time
            return nil
        }
        work += duration
        guard work >= EncodingSpeed.window else { return nil }
        let percent = max(0, time - start) / (work / 100)
        self.start = time
        work = 0
        return percent < 97 ? Int(percent) : nil
    }
}
