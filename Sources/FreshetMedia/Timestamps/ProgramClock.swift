import FreshetCore
import FreshetWire

/// The clock of one program: unwraps its timestamps, and follows its PCR. Times are ticks of 90 kHz.
final class ProgramClock {
    static let second: Int64 = 90_000

    /// The times through which the PCR has run without a jump, up to the latest; `nil` before the first.
    private(set) var run: ClosedRange<Int64>?
    /// The last timestamp of video or audio.
    private(set) var lastPlayed: Int64?
    /// The latest such timestamp since the PCR has jumped.
    private var furthestPlayed: Int64?
    private var unwrapper = CounterUnwrapper(bitCount: ClockReference.timestampBitCount)

    /// Takes the PCR of `packet`. The stream `mayHavePaused` since the last one.
    func advance(by packet: TSPacket, mayHavePaused: Bool = false) {
        let wrapped = UInt64(packet.clockReference / 300)
        let now = lastPlayed == nil ? unwrapper.unwrap(wrapped) : unwrapper.peek(wrapped)
        if let run,
            (0...(mayHavePaused ? StillPause.longestTicks : ProgramClock.second)).contains(
                now - run.upperBound),
            !packet.flags.contains(.isDiscontinuity)
        {
            self.run = run.lowerBound...now
        } else {
            if run != nil { furthestPlayed = nil }
            run = now...now
        }
    }

    /// The time of a 33-bit `timestamp`. Only one that `isPlayed` says in which period of 26 hours the next ones are.
    func time(of timestamp: Int64, isPlayed: Bool) -> Int64 {
        guard isPlayed else { return unwrapper.peek(UInt64(timestamp)) }
        let time = unwrapper.unwrap(UInt64(timestamp))
        lastPlayed = time
        furthestPlayed = max(furthestPlayed ?? time, time)
        return time
    }

    /// True when `time` is on this clock, and the PCR or another stream is over a second further.
    func confirmsLag(at time: Int64) -> Bool {
        guard let run else { return false }
        let isOnClock = (run.lowerBound...run.upperBound + 2 * ProgramClock.second).contains(time)
        return isOnClock && max(run.upperBound, furthestPlayed ?? time) - time > ProgramClock.second
    }

    /// True when the PCR has run through a gap between the frames at `earlier` and `later`. It may be seconds behind them.
    func confirmsGap(from earlier: Int64, to later: Int64) -> Bool {
        guard let run, later - earlier > ProgramClock.second else { return false }
        return run.lowerBound <= earlier && earlier <= run.upperBound
            && later - run.upperBound < 5 * ProgramClock.second
    }
}
