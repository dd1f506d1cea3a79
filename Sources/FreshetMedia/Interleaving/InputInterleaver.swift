import CFFmpeg

/// Interleaves the frames of an input by time, across the jumps of its clock. The frames keep their timestamps.
///
/// Reading ahead costs no delay while the data is there. So a track times out only when the reader has also had to wait.
struct InputInterleaver {
    /// So many microseconds before its time, a subtitle that is to be drawn comes between the frames.
    static let subtitleLead: Int64 = 500_000
    /// libavformat reads the samples of an MP4 up to a second out of order.
    private static let subtitleLag: Int64 = 1_100_000
    /// For so long the other tracks may run ahead, and for as long again the reader then waits.
    private static let timeoutMicroseconds: Int64 = 500_000
    /// The first fragment of an MP4 may have so much of one track before the next track begins.
    private static let fragmentMicroseconds: Int64 = 12_000_000

    private let timeout: Interleaver<TrackFrame>.Timeout
    private var timeline: MonotonicTimeline
    private var interleaver = Interleaver<TrackFrame>()
    /// How long the reader has waited since a track became overdue.
    private var waitedMicroseconds: Int64 = 0
    private var wasOverdue = false
    /// No subtitle is moved before this time; `nil` where none is moved.
    private var subtitleFloor: Int64?

    /// An interleaver for an input that begins with `streamCount` streams.
    init(streamCount: Int, mayJump: Bool, hasFragments: Bool = false) {
        let later = InputInterleaver.timeoutMicroseconds
        timeout = .init(first: hasFragments ? InputInterleaver.fragmentMicroseconds : later, later: later)
        timeline = MonotonicTimeline(trackCount: streamCount, mayJump: mayJump)
    }

    /// Says whether other frames wait for those of `stream`. Video and audio are also awaited from their next frame on.
    mutating func setAwaited(_ isAwaited: Bool, stream: Int) {
        interleaver.setTimeout(isAwaited ? timeout : nil, track: stream)
    }

    /// Gives subtitles ahead of their time, but behind the first frames, which are at `start`. That delays all frames.
    mutating func advanceSubtitles(after start: Int64) {
        subtitleFloor = start + 1000
        interleaver.leastLead = InputInterleaver.subtitleLead + InputInterleaver.subtitleLag
    }

    /// The reader has waited for its input.
    mutating func noteWait(microseconds: Int64) { waitedMicroseconds += microseconds }

    /// Adds `frames`, and returns those that need not wait any more; all of them if it `drains`.
    mutating func interleave(_ frames: [TrackFrame], drains: Bool) -> [TrackFrame] {
        for frame in frames {
            let isPlayed = frame.track.movesClock
            if isPlayed { setAwaited(true, stream: frame.stream) }
            var time = frame.time + timeline.shift(of: frame)
            if let subtitleFloor, !isPlayed, frame.track.isConvertedSubtitle {
                time = max(time - InputInterleaver.subtitleLead, min(time, subtitleFloor))
            }
            interleaver.append(
                frame, track: frame.stream, time: time,
                byteCount: frame.sample.bytes.count, isPlayed: isPlayed)
        }
        var ready: [TrackFrame] = []
        var isOverdue = false
        let timesOut = waitedMicroseconds > InputInterleaver.timeoutMicroseconds && wasOverdue
        while let frame = drains ? interleaver.popEarliest() : interleaver.pop(timesOut: timesOut) {
            ready.append(frame)
            isOverdue = interleaver.isOverdue
        }
        isOverdue = isOverdue || interleaver.isOverdue || (wasOverdue && ready.isEmpty)
        if !(isOverdue && wasOverdue) { waitedMicroseconds = 0 }
        wasOverdue = isOverdue
        return ready
    }
}
