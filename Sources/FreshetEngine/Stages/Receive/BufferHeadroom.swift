internal import FreshetCore

/// Decides how long packets can wait in a socket's buffer without a burst overflowing it.
///
/// An ordinary host's buffer holds under 200 datagrams, which is less than a keyframe. So packets wait there only while
/// their sender paces them. A sender that sends each frame at once may send a large one at any time.
struct BufferHeadroom {
    private struct Window {
        var start: Instant
        var count = 0
        /// The time in gaps that are too long for a paced stream.
        var pauses = Nanoseconds.zero
    }

    /// What the kernel charges for a datagram, about. It grants twice the size that it reports.
    private static let datagramByteCount = 2304
    /// The time of a datagram on a gigabit link.
    private static let datagramTime = Nanoseconds.microseconds(11)
    /// A buffer of this size holds a keyframe.
    private static let largeByteCount = 1 << 20
    /// A shorter interval saves nothing.
    private static let shortestInterval = Nanoseconds.milliseconds(2)
    /// The peak is the most datagrams in one of these.
    private static let step = Nanoseconds.milliseconds(20)
    private static let windowLength = Nanoseconds.seconds(1)
    /// A peak is remembered for one to two of these.
    private static let peakPeriod = Nanoseconds.seconds(30)
    /// Frames at up to 60 a second leave longer gaps than this.
    private static let pauseLimit = Nanoseconds.milliseconds(14)
    /// With fewer datagrams a second, the gaps say nothing. Such a stream must have had no burst for longer than a GOP.
    private static let leastPacedCount = 150
    private static let slowProbation = (length: Nanoseconds.seconds(12), peakCount: 4)

    /// The datagrams that the buffer holds.
    private let capacity: Int
    /// True for a buffer that needs no pacing.
    let holdsKeyframe: Bool
    private var first: Instant?
    private var last = Instant.zero
    private var window: Window?
    private var stepEnd = Instant.zero
    private var stepCount = 0
    private var peaks = (earlier: 0, recent: 0, end: Instant.zero)
    /// The datagrams in the last window, and whether they were paced.
    private var rate = 0
    private var isPaced = false
    /// After an overflow, packets do not wait for so long. It grows each time.
    private var holdOff = Nanoseconds.seconds(60)
    private var heldOffUntil = Instant.zero

    /// For a buffer of `bufferByteCount`, as the kernel has granted it.
    init(bufferByteCount: Int) {
        capacity = 2 * bufferByteCount / BufferHeadroom.datagramByteCount
        holdsKeyframe = bufferByteCount >= BufferHeadroom.largeByteCount
    }

    /// A datagram has reached the kernel at `arrival`.
    @inline(__always)
    mutating func note(arrival: Instant) {
        if arrival >= stepEnd { beginStep(at: arrival) }
        if arrival - last > BufferHeadroom.pauseLimit { window?.pauses.count += (arrival - last).count }
        last = arrival
        stepCount &+= 1
        peaks.recent = max(peaks.recent, stepCount)
    }

    private mutating func beginStep(at arrival: Instant) {
        stepEnd = arrival + BufferHeadroom.step
        if arrival >= peaks.end { peaks = (peaks.recent, 0, arrival + BufferHeadroom.peakPeriod) }
        if first == nil {
            first = arrival
            last = arrival
        }
        var current = window ?? Window(start: arrival)
        current.count += exchange(&stepCount, with: 0)
        let length = arrival - current.start
        if length >= BufferHeadroom.windowLength {
            rate = Int(Int64(current.count) * BufferHeadroom.windowLength.count / length.count)
            isPaced = current.pauses * 2 < length
            current = Window(start: arrival)
        }
        window = current
    }

    /// The buffer has overflowed while packets waited in it.
    mutating func noteOverflow(now: Instant) {
        guard now >= heldOffUntil else { return }
        heldOffUntil = now + holdOff
        holdOff = min(holdOff * 4, .seconds(86_400))
    }

    /// How long packets may wait, up to `wanted`; zero if each must be read when it comes.
    func interval(upTo wanted: Nanoseconds, now: Instant) -> Nanoseconds {
        // Half of the buffer is kept for the time that the thread may be late.
        var allowed = BufferHeadroom.datagramTime * Int64(capacity / 2)
        let peak = max(peaks.earlier, peaks.recent)
        if now >= heldOffUntil, rate > 0, holdsKeyframe || isEven(peak: peak) {
            allowed = max(allowed, BufferHeadroom.step * Int64(capacity / 4) / Int64(max(1, peak)))
        }
        return allowed >= min(wanted, BufferHeadroom.shortestInterval) ? min(allowed, wanted) : .zero
    }

    private func isEven(peak: Int) -> Bool {
        guard rate >= BufferHeadroom.leastPacedCount else {
            let probation = BufferHeadroom.slowProbation
            return last - (first ?? last) >= probation.length && peak <= probation.peakCount
        }
        let mean = rate / Int(BufferHeadroom.windowLength.count / BufferHeadroom.step.count)
        return isPaced && peak <= max(capacity / 4, 4 * mean)
    }
}
