/// Follows the clocks of a stream, which are its PCRs and the times of its tracks, and finds where they all skip.
///
/// A track that pauses while another clock runs has lost nothing. Only steps are compared, so the clocks need not agree.
/// Times are in microseconds.
struct ClockSteps {
    /// How a clock has gone on.
    enum Step: Equatable {
        case usual
        /// By so much more than usual, as after a missing frame.
        case long(Int64)
        /// All clocks skip so much here. It is negative where they go back.
        case skip(Int64)

        var isLong: Bool { if case .long = self { true } else { false } }
    }

    private struct Clock {
        let id: Int
        let isAudio: Bool
        var latest: Int64
        /// About the longest of its last steps; `nil` before the first.
        var usual: Int64?
        /// The stream's ``position`` at its last step, and how much of the stream's skips it has made.
        var position: Int64
        var skipped: Int64
    }

    private static let second: Int64 = 1_000_000
    /// A shorter skip is left to the continuity counters.
    static let shortestSkip = second / 2
    /// Tracks are stored so far apart.
    private static let longestLag = 2 * second
    private static let clockLimit = 64

    /// About how long the stream has played, without its skips.
    private(set) var position: Int64 = 0
    private var clocks: [Clock] = []
    private var skipped: Int64 = 0
    private var skipPosition: Int64 = 0

    init() { clocks.reserveCapacity(Self.clockLimit) }

    /// True while audio runs. Video alone may rightly stand still.
    var hasAudio: Bool { clocks.contains { $0.isAudio && position - $0.position < Self.longestLag } }

    /// Another stream begins.
    mutating func restart() { clocks.removeAll(keepingCapacity: true) }

    /// The clock `id` shows `time`. `distance` gives the microseconds from one of its times to another.
    mutating func take(_ time: Int64, of id: Int, isAudio: Bool, distance: (Int64, Int64) -> Int64) -> Step {
        guard let index = clocks.firstIndex(where: { $0.id == id }) else {
            if clocks.count == Self.clockLimit { clocks.removeLast() }
            clocks.append(Clock(id: id, isAudio: isAudio, latest: time, position: position, skipped: skipped))
            return .usual
        }
        var clock = clocks[index]
        var step = distance(clock.latest, time)
        // Pictures without decoding times are out of order.
        if (-Self.second...0).contains(step) { return .usual }
        defer {
            clock.latest = time
            clock.position = position
            clocks[index] = clock
        }
        let (covered, owed) = (position - clock.position, skipped - clock.skipped)
        let followsSkip = abs(step - owed - covered) < abs(step - covered)
        if followsSkip { step -= owed }
        if followsSkip || position - skipPosition > Self.longestLag { clock.skipped = skipped }
        let usual = clock.usual ?? Self.second
        if followsSkip, abs(step - covered) < Self.longestLag { return .usual }
        // A track may resume far ahead of the clocks that have run meanwhile. Those show a skip themselves.
        if covered > Self.longestLag, step > 0 { return .long(step - usual) }
        guard step > 0, step - max(covered, usual) < Self.shortestSkip else {
            let skip = step < 0 ? step : step - max(covered, clock.usual ?? 0)
            skipped += skip
            (clock.skipped, skipPosition) = (skipped, position)
            return .skip(skip)
        }
        position = max(position, clock.position + step)
        clock.usual = min(Self.second, max(step, (clock.usual ?? 0) * 7 / 8))
        return step > usual * 3 / 2 ? .long(step - usual) : .usual
    }
}
