import CFFmpeg
import FreshetCore
import FreshetWire

/// What libavformat's HLS and DASH demuxers could not fetch or read. They go on, or end, as if nothing had happened.
/// Times are in microseconds.
struct SegmentFaults {
    /// How a frame follows the last one of its track.
    enum Step {
        case usual
        /// It has been given before.
        case repeated
        /// The clock skips, and the playlist explains that.
        case spliced
    }

    /// The frames that were read before a playlist failed are given, while other playlists go on for so many.
    private static let lastFrameCount = 100
    /// A track that is so far behind another has stopped.
    private static let longestLag: Int64 = 10_000_000
    /// A longer step back is a new start of the clock.
    private static let longestRepetition: Int64 = 120_000_000

    /// True when segments were left out, until the user is told.
    var hasNews = false
    /// How long the manifest says that it plays; `nil` for a live one, and for any other input.
    var statedLength: Int64?
    /// True when each track has segments of its own, and so may end alone.
    var hasSeparateTracks = false
    /// False for HLS, whose clock may start again at any segment.
    var isDASH = false
    /// Where the input before this one has broken off, until the first frame has come.
    var formerRestart: PlaylistRestart?
    /// The faults that were met since they were last taken.
    private var faults: Int32 = 0
    /// What HLS has shown of its playlists.
    private var isSpliced = false
    private var isRenumbered = false
    /// A segment is missing that no step of the clock has shown.
    private var hasHadGap = false
    /// How far beyond the last frame the demuxer was last made to go on; 0 once it has.
    private var skip: Int64 = 0
    private var hasLaggingTrack = false
    /// How many more frames are read, once a playlist cannot go on.
    private var framesLeft: Int?
    /// By stream: the time of its last frame, and how long the input has played until that.
    private var progress: [Int32: (time: Int64, played: Int64)] = [:]

    /// Where the input would go on, if its playlist started again now.
    var restart: PlaylistRestart { PlaylistRestart(lastTimes: progress.mapValues(\.time)) }

    /// Runs `body`, which reads from `context` on this thread. A failed request for a DASH segment is repeated.
    mutating func watch(_ context: UnsafeMutablePointer<AVFormatContext>, _ body: () -> Int32) -> Int32 {
        cffmpeg_watch_segments(context)
        defer {
            cffmpeg_watch_segments(nil)
            faults |= cffmpeg_take_segment_faults(~0)
        }
        return body()
    }

    /// A frame of video or audio at `time` was read. The input has played for `skipped` before its first one.
    mutating func note(time: Int64, of stream: Int32, isAudio: Bool, skipped: Int64, for gaps: StreamGaps?)
        -> Step
    {
        if formerRestart.take()?.isContinued(at: time, of: stream) == false {
            gaps?.report(.outage, before: Instant(nanoseconds: SilenceTimeout.now()))
        }
        // A track may begin late.
        let last = progress[stream] ?? (time, progress.values.map(\.played).max() ?? skipped)
        let step = time - last.time
        if isDASH, progress[stream] != nil, (-Self.longestRepetition...0).contains(step) { return .repeated }
        let isJump = PlayedTime.isJump(step / 100 * 9, mayHavePaused: true)
        let skips = step >= ClockSteps.shortestSkip
        progress[stream] = (time, last.played + (isJump ? 0 : step))
        if exchange(&skip, with: 0) > 0 || skips && exchange(&isRenumbered, with: false) {
            gaps?.report(.segment, before: .zero)
            hasNews = true
        }
        if isDASH, skips { hasHadGap = false }
        if hasSeparateTracks, statedLength == nil {
            // The demuxer of live DASH may pass over a track's segments, or give up the track, without a word.
            if isAudio, !isJump, !isSpliced, step > 1_000_000 { gaps?.report(.segment, before: .zero) }
            let lags = progress.values.contains { last.played - $0.played > Self.longestLag }
            let beginsToLag = !exchange(&hasLaggingTrack, with: lags) && lags
            if beginsToLag || isJump && isDASH { gaps?.report(.loss, before: .zero, length: .zero) }
        }
        return isSpliced && skips && step <= MonotonicTimeline.jumpLimit ? .spliced : .usual
    }

    /// At the end of DASH: how far into it to go on, if that has come early. The demuxer ends at a segment that it cannot
    /// read. Each try goes twice as far, and so passes over no whole segment.
    mutating func nextResumption() -> Int64? {
        guard isDASH, let statedLength, let shortfall else { return nil }
        skip = max(1_000_000, 2 * skip)
        return skip < shortfall ? statedLength - shortfall + skip : nil
    }

    /// Takes the fault that a playlist was not read at the start. Another one may have the same tracks.
    mutating func takePlaylistFault(isGap: Bool, for gaps: StreamGaps?) {
        if isGap, faults & CFFMPEG_PLAYLIST_MISSED != 0 {
            gaps?.report(.loss, before: .zero, length: .zero)
            hasNews = true
        }
        faults &= ~CFFMPEG_PLAYLIST_MISSED
    }

    /// Takes the faults since the last call. If they `areGaps`, `gaps` is told.
    mutating func take(areGaps: Bool, for gaps: StreamGaps?) {
        if faults == 0 { return }
        if faults & CFFMPEG_PLAYLIST_SPLICED != 0 { isSpliced = true }
        if faults & CFFMPEG_PLAYLIST_RENUMBERED != 0 { isRenumbered = true }
        let faults = exchange(&faults, with: 0) & ~(CFFMPEG_PLAYLIST_SPLICED | CFFMPEG_PLAYLIST_RENUMBERED)
        guard faults != 0, areGaps, !MediaInterrupt.isRequested else { return }
        if faults & CFFMPEG_SEGMENTS_STOPPED != 0 {
            framesLeft = framesLeft ?? Self.lastFrameCount
            return
        }
        // The DASH demuxer asks for one segment more than a template has.
        if let statedLength, progress.values.contains(where: { statedLength - $0.played < 250_000 }) {
            return
        }
        gaps?.report(.segment, before: .zero)
        (hasNews, hasHadGap) = (true, true)
    }

    /// True when the input is to end with a failure, after one more frame or at its end.
    mutating func endsInput(isAtEnd: Bool) -> Bool {
        framesLeft? -= 1
        return framesLeft.map { isAtEnd || $0 < 0 } ?? false
    }

    /// At the input's end: how much of its stated length has not come, unless missing segments explain that.
    /// Stated lengths are rounded, so a little may be missing.
    var shortfall: Int64? {
        let played = progress.values.map(\.played)
        guard let statedLength, !hasHadGap, let reached = hasSeparateTracks ? played.min() : played.max()
        else { return nil }
        return statedLength - reached > 1_500_000 + statedLength / 100 ? statedLength - reached : nil
    }
}
