import FreshetWire

/// How long a transport stream has played, without the jumps of its clock. Times are ticks of 90 kHz.
///
/// The frames of the leading stream tell the time. While that has stopped or is scrambled, any other timestamps or PCRs do,
/// and without those the wall clock.
struct PlayedTime {
    private struct Clock {
        var pid: UInt16
        var isReference: Bool
        var latest: Int64
        /// How far it has run since the leading stream's last frame.
        var elapsed: Int64
    }

    static let second: Int64 = 90_000
    /// A longer step than one of these, forwards or backwards, is a jump of the clock.
    static let longestStep = 10 * second
    private static let longestStepBack = second
    /// Tracks may be stored so far apart, so a shorter silence of the leading stream says nothing.
    private static let shortestSilence = 2 * second
    /// After so long the leading stream has stopped.
    private static let stopTimeout = 5 * second
    /// The wall clock counts when packets have come for so long without any clock running.
    private static let wallClockTimeout = 3 * second
    private static let clockLimit = 64

    /// `nil` until some clock has run.
    private(set) var ticks: Int64?
    /// The leading stream's latest time, and how much had been played at that.
    private var leading: (pid: UInt16, time: Int64)?
    private var ticksAtFrame: Int64 = 0
    private var silence: Int64 = 0
    private var clocks: [Clock] = []
    /// The wall-clock time since a clock ran last, and the silence by then.
    private var unclocked: (ticks: Int64, silence: Int64) = (0, 0)

    init() { clocks.reserveCapacity(PlayedTime.clockLimit) }

    /// True while no frame of the leading stream is to be expected.
    var isLeadingStopped: Bool {
        silence >= (leading == nil ? PlayedTime.shortestSilence : PlayedTime.stopTimeout)
    }

    /// Takes the decoding time of a frame of the leading stream, which `mayHavePaused` before it.
    mutating func take(frameTime time: Int64, of pid: UInt16, mayHavePaused: Bool = false) {
        let step = leading.flatMap { $0.pid == pid ? PlayedTime.step(from: $0.time, to: time) : nil }
        if step == 0 { return }
        let isJump = step.map { PlayedTime.isJump($0, mayHavePaused: mayHavePaused) } ?? true
        if !isJump, let step, step < 0 { return }
        ticksAtFrame += isJump ? 0 : step ?? 0
        if isJump || isLeadingStopped { ticksAtFrame = max(ticksAtFrame, ticks ?? 0) }
        ticks = max(ticks ?? 0, ticksAtFrame)
        leading = (pid, time)
        silence = 0
        unclocked = (0, 0)
        for index in clocks.indices { clocks[index].elapsed = 0 }
    }

    /// Takes a PCR, or the time of another stream's frame.
    mutating func take(otherTime time: Int64, of pid: UInt16, isReference: Bool) {
        guard let index = clocks.firstIndex(where: { $0.pid == pid && $0.isReference == isReference }) else {
            if clocks.count == PlayedTime.clockLimit { clocks.removeLast() }
            return clocks.append(Clock(pid: pid, isReference: isReference, latest: time, elapsed: silence))
        }
        let step = PlayedTime.step(from: clocks[index].latest, to: time)
        if step > 0 || step < -PlayedTime.longestStepBack { clocks[index].latest = time }
        guard (1...PlayedTime.second).contains(step) else { return }
        // A clock that has paused goes on where the others are.
        clocks[index].elapsed = max(clocks[index].elapsed, silence - PlayedTime.second) + step
        raiseSilence(to: clocks[index].elapsed)
        unclocked = (0, silence)
    }

    /// Packets have come for a further `step` of the wall clock.
    mutating func take(wallClockStep step: Int64) {
        unclocked.ticks += step
        if unclocked.ticks >= PlayedTime.wallClockTimeout {
            raiseSilence(to: unclocked.silence + unclocked.ticks)
        }
    }

    /// An outage begins, which does not count as played.
    mutating func interrupt() {
        leading?.pid = TSPacket.nullPID
        clocks.removeAll(keepingCapacity: true)
        unclocked = (0, silence)
    }

    private mutating func raiseSilence(to next: Int64) {
        silence = max(silence, next)
        if silence >= PlayedTime.shortestSilence { ticks = max(ticks ?? 0, ticksAtFrame + silence) }
    }

    /// True when a `step` from one frame to the next is a jump of the clock.
    static func isJump(_ step: Int64, mayHavePaused: Bool) -> Bool {
        !(-longestStepBack...(mayHavePaused ? StillPause.longestTicks : longestStep)).contains(step)
    }

    /// From one timestamp to another, the shorter way round.
    static func step(from earlier: Int64, to later: Int64) -> Int64 {
        ClockReference.step(from: earlier * 300, to: later * 300) / 300
    }
}
