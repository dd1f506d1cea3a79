import CFFmpeg
import FreshetCore

/// Fills the pauses of an audio track with silent frames while the video goes on. Times are in microseconds.
///
/// Audio may come in bursts. It counts as paused when the video has played without it for a second, or for longer than
/// between recent bursts. A smoothed stream's video runs ahead of its audio by a time that varies, so the silence stays
/// behind the video by as much as it may have gained.
struct SilenceFiller {
    private static let leastTimeout: Int64 = 1_000_000
    /// A shorter gap is loss, and no pause.
    private static let shortestPause: Int64 = 250_000
    /// How far video is ahead of its audio at most.
    private static let leads: (unsmoothed: Int64, smoothed: Int64) = (80_000, 850_000)
    /// The number of the audio track, which follows the video.
    private static let trackNumber = 1

    let track: MediaTrack
    private lazy var silence = SilentFrame.make(like: track)
    /// Where the last audio of the source ends, and how many silent frames have followed it.
    private var audioEnd: Int64?
    private var silentCount: Int64 = 0
    private var lastVideo: Int64?
    /// How much video has played since that audio, and at most between two frames of audio without a pause.
    private var sinceAudio: Int64 = 0
    private var burstInterval = RecentMaximum()
    /// How far the video was ahead at the last audio, and the most that it has been lately.
    private var lead: Int64 = 0
    private var longestRecentLead = RecentMaximum()
    /// How far the video is ahead of the PCR, and how far it was at the last audio.
    private var clockLead: Int64 = 0
    private var formerClockLead: Int64 = 0

    init(_ track: MediaTrack) { self.track = track }

    /// False for a codec of which no silence can be made.
    mutating func canFill() -> Bool { silence != nil }

    /// The silence that is due before `frame`, and then that frame, unless silence has taken its place.
    mutating func frames(upTo frame: TrackFrame) throws(StageError) -> [Sample] {
        guard frame.track.isAudio else {
            advanceVideo(to: frame.time)
            clockLead = frame.sample.clockLead ?? 0
            let margin = burstInterval.value * 3 / 2
            guard sinceAudio > max(margin, SilenceFiller.leastTimeout) else { return [frame.sample] }
            // Smoothing may also begin to show within the pause.
            let gain = max(possibleGain, min(clockLead - formerClockLead, SilenceFiller.leads.smoothed))
            return try fill(sinceAudio - max(margin, gain) - 100_000) + [frame.sample]
        }
        if audioEnd == nil, let zeroed = SilentFrame.make(zeroing: frame) { silence = zeroed }
        let gap = frame.time - (audioEnd ?? frame.time)
        if abs(gap) < SilenceFiller.shortestPause { burstInterval.add(sinceAudio, at: frame.time) }
        if silentCount > 0, case let overlap = duration(of: silentCount) - gap,
            gap > -SilenceFiller.shortestPause,
            overlap > frame.duration / 2, overlap < MonotonicTimeline.jumpLimit
        {
            // The audio lags by more than it has done. The silence now waits until it has caught up.
            return []
        }
        let isPause =
            gap >= SilenceFiller.shortestPause
            && gap <= max(sinceAudio, duration(of: silentCount)) + SilenceFiller.leastTimeout
        let silent = isPause ? try fill(gap) : []
        audioEnd = frame.time + frame.duration
        lead = (lastVideo ?? frame.time) - frame.time
        formerClockLead = clockLead
        if lead < SilenceFiller.leastTimeout { longestRecentLead.add(lead, at: frame.time) }
        silentCount = 0
        sinceAudio = 0
        return silent + [frame.sample]
    }

    /// By how much the video may be further ahead than at the last audio. Unless it is smoothed, it hardly leads at all.
    private var possibleGain: Int64 {
        guard longestRecentLead.value > SilenceFiller.leads.unsmoothed else { return 0 }
        return max(0, SilenceFiller.leads.smoothed - max(0, lead))
    }

    private mutating func advanceVideo(to time: Int64) {
        let last = lastVideo ?? time
        lastVideo = time
        // A step in both tracks is an outage. A slate may have few pictures.
        if (0...(sinceAudio > SilenceFiller.leastTimeout / 2 ? 5 : 1) * SilenceFiller.leastTimeout).contains(
            time - last)
        {
            sinceAudio += time - last
        } else if let end = audioEnd, abs(end + sinceAudio - last) < abs(end + sinceAudio - time) {
            audioEnd = end + time - last
        }
    }

    private mutating func duration(of frameCount: Int64) -> Int64 {
        guard frameCount > 0, let silence else { return 0 }
        return track.ffmpeg.calls.av_rescale_q(frameCount, silence.duration, .microseconds)
    }

    /// The silent frames that are still missing in the `interval` after the source's audio.
    private mutating func fill(_ interval: Int64) throws(StageError) -> [Sample] {
        guard let audioEnd, let silence else { return [] }
        var frames: [Sample] = []
        while duration(of: silentCount + 1) <= interval + 1000 {
            let frame = try silence.copy(at: audioEnd + duration(of: silentCount), of: track)
            frame.track = SilenceFiller.trackNumber
            frames.append(frame)
            silentCount += 1
        }
        return frames
    }
}
