import FreshetCore
import FreshetWire

/// Lays the bytes of a transport stream on one continuous, monotone timeline of 27 MHz ticks.
///
/// Between two clock references time runs linearly with the byte position (ISO/IEC 13818-1 §2.4.2.2), so the schedule of
/// every byte is known as soon as the reference after it has been seen:
///
/// ```
///  time │                       ╱ reference 3
///       │            reference 2     a jump of the wire's clock is taken out:
///       │       ╱                    the line goes on at the measured rate
///       │  reference 1
///       └───────────────────────── byte position
///         ┆ before the first one: its line, backwards
/// ```
///
/// Wraps at 33 bits are unwrapped. A reference that goes back, stands under a discontinuity indicator, leaps
/// by more than a second and four times what the rate lets expect, or implies more than 1 Gbit/s is a jump:
/// the timeline goes on at the last rate and the new clock counts from there. In a stream of variable rate,
/// only a leap of over ten seconds is one, since a still picture needs no bytes. Nor is a step of under 10 ms
/// one: the pictures that an edit list hides are that close, however large they are.
struct PCRTimeline: Sendable {
    /// One reference: where it stands, what it says (wrapped), and where on the timeline that is.
    private struct Reference {
        var position: Int64
        var value: Int64
        var time: Int64
    }

    /// The stretch of the timeline known last.
    private var start = (position: Int64(0), time: Int64(0))
    private var end = (position: Int64(0), time: Int64(0))
    private var slope = LineSlope()
    private var hasLine = false
    private var last: Reference?
    private var rate = ByteRate()
    /// Some stretch has been long, or has taken less than half or more than twice the time that the rate let expect.
    private var isVariable = false
    /// A frame that was too large to hold has come since the last reference.
    private var hasLargeFrame = false
    private let fallback: ByteRate

    /// A step longer than this needs the rate to bear it out.
    static let longStep = MediaTime.ticksPerSecond
    /// A step longer than this needs it too while no rate is known, and at a variable rate.
    static let longestPause = 10 * MediaTime.ticksPerSecond

    /// A reference that follows sooner, with too many bytes for that time, is ignored.
    private static let shortStep = MediaTime.ticksPerSecond / 100
    /// The time that each part of a large frame takes: 10 ms.
    private static let largeFrameStep = MediaTime.ticksPerSecond / 100

    /// A timeline that runs at `fallbackBitRate` bits per second where nothing can be measured.
    init(fallbackBitRate: Int) { fallback = ByteRate(bitsPerSecond: fallbackBitRate) }

    /// The last byte position whose time is known; `nil` while none is.
    var knownPosition: Int64? { hasLine ? end.position : nil }

    /// True once a rate was measured from references.
    var isRateKnown: Bool { rate.isKnown }

    /// The time of the byte at `position`, which must not lie behind ``knownPosition``.
    func time(at position: Int64) -> MediaTime {
        let offset = position &- start.position
        if let ticks = slope.ticks(at: offset) { return MediaTime(ticks: start.time &+ ticks) }
        let byteCount = end.position &- start.position
        guard byteCount > 0 else { return MediaTime(ticks: end.time) }
        let ticks = roundedQuotient(offset, end.time &- start.time, by: byteCount)
        return MediaTime(ticks: start.time &+ ticks)
    }

    /// Takes in the reference `value` (27 MHz, wrapped) of the packet at `position`. True when the clock
    /// jumped there. A stream that `mayHavePaused` may leap further; see ``StillPause``.
    mutating func add(
        _ value: Int64, at position: Int64, isDiscontinuity: Bool = false, mayHavePaused: Bool = false
    ) -> Bool {
        guard let last else {
            let time = hasLine ? extrapolated(to: position) : value
            self.last = Reference(position: position, value: value, time: time)
            if hasLine { extend(to: position, time: time) }
            return false
        }
        defer { hasLargeFrame = false }
        let step = ClockReference.step(from: last.value, to: value)
        let byteCount = position &- last.position
        if isDiscontinuity { return jump(to: value, at: position) }
        let isPause = mayHavePaused && (PCRTimeline.longStep...StillPause.longestTicks * 300).contains(step)
        guard isPause || isPlausible(step: step, byteCount: byteCount) else {
            return (0..<PCRTimeline.shortStep).contains(step) ? false : jump(to: value, at: position)
        }
        if !isVariable, rate.isKnown, case let expected = rate.ticks(for: byteCount) {
            isVariable = step > 2 &* expected || expected > 2 &* step
        }
        if step > PCRTimeline.longStep { isVariable = true }
        rate.add(byteCount: byteCount, ticks: step)
        let time = last.time &+ step
        extend(to: position, time: time)
        self.last = Reference(position: position, value: value, time: time)
        return false
    }

    /// Another clock takes over: its first reference continues the timeline where the old clock would be.
    mutating func changeClock() { last = nil }

    /// Makes the times up to `position` known at the last rate, or the fallback: the end of the stream, or a
    /// reference that does not come. Takes `measured` where no rate is known.
    mutating func extend(to position: Int64, measured: ByteRate? = nil) {
        if let measured, !rate.isKnown { rate = measured }
        extend(to: position, time: extrapolated(to: position))
    }

    /// Makes the times up to `position` known within a frame that is too large to wait for its end. The frame takes no
    /// longer than others, so the mean rate says nothing about it.
    mutating func extendWithinFrame(to position: Int64) {
        hasLargeFrame = true
        extend(to: position, time: (hasLine ? end.time : last?.time ?? 0) &+ PCRTimeline.largeFrameStep)
    }

    private func isPlausible(step: Int64, byteCount: Int64) -> Bool {
        if step <= 0 { return false }
        // More than 1 Gbit/s: 8 bits a byte × 27 MHz / 10⁹ = 27/125.
        if byteCount &* 27 > step &* 125, !hasLargeFrame { return false }
        if step <= PCRTimeline.longStep { return true }
        if step <= PCRTimeline.longestPause, !rate.isKnown || isVariable { return true }
        return rate.isKnown && step <= 4 &* rate.ticks(for: byteCount)
    }

    private mutating func jump(to value: Int64, at position: Int64) -> Bool {
        // Nothing placed and no rate: the stretch after the jump gives the rate for all before it.
        let isPlaced = hasLine || rate.isKnown
        let time = isPlaced ? extrapolated(to: position) : value
        if isPlaced { extend(to: position, time: time) }
        last = Reference(position: position, value: value, time: time)
        return isPlaced
    }

    private func extrapolated(to position: Int64) -> Int64 {
        let pace = rate.isKnown ? rate : fallback
        if hasLine { return end.time &+ pace.ticks(for: position &- end.position) }
        if let last { return last.time &+ pace.ticks(for: position &- last.position) }
        return pace.ticks(for: position)
    }

    private mutating func extend(to position: Int64, time: Int64) {
        if !hasLine {
            start = last.map { ($0.position, $0.time) } ?? (0, 0)
            // A line needs two points; one reference alone at its own place gets the rate's slope.
            if position <= start.position {
                let pace = rate.isKnown ? rate : fallback
                start = (position &- 188, time &- pace.ticks(for: 188))
            }
            end = (position, max(time, start.time))
            hasLine = true
        } else if position > end.position {
            start = end
            // A guess that ran ahead of the clock: stand still until the clock has caught up, never go back.
            end = (position, max(time, end.time))
        }
        slope = LineSlope(byteCount: end.position &- start.position, ticks: end.time &- start.time)
    }
}
