import FreshetCore

/// Finds how long before its decoding time audio may be sent, so that it fits a decoder's buffer at its bit rate.
///
/// All tracks get the same lead, so that their packets stay in order. Times are ticks of 27 MHz.
package struct AudioLead {
    private static let millisecond = MediaTime.ticksPerSecond / 1000

    /// The lead. It shrinks at once, and grows by a millisecond with each frame.
    package private(set) var ticks: Int64
    /// The shortest duration of audio that has filled a buffer so far.
    package private(set) var shortestFill = Int64.max
    private let usual: Int64

    /// The lead of audio that is `usual` where the buffer holds that much.
    package init(usual: Int64) {
        self.usual = usual
        ticks = usual
    }

    /// Takes note of a frame with `byteCount` bytes that lasts for `duration`. The lead is shortened by `allowance` for
    /// frames that arrive early, but is not made less than `least`.
    package mutating func note(
        byteCount: Int, duration: Int64, bufferSize: Int?, allowance: Int64, least: Int64
    ) {
        ticks = min(usual, ticks + AudioLead.millisecond)
        guard let bufferSize, byteCount > 0, (1...MediaTime.ticksPerSecond).contains(duration) else { return }
        let fill = duration * Int64(bufferSize) / Int64(byteCount)
        shortestFill = min(shortestFill, fill)
        ticks = min(ticks, max(fill - allowance, least) / AudioLead.millisecond * AudioLead.millisecond)
    }
}
