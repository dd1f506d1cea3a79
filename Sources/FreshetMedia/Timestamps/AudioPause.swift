import FreshetCore

/// Finds where an audio track pauses, by the frames of all tracks. Times are in microseconds.
struct AudioPause {
    /// A longer step of the track is a pause. It is below the time for which a muxer waits for a track.
    private static let shortest: Int64 = 700_000

    /// For so long the other tracks must go on. It doubles whenever the audio has only come in bursts.
    private var timeout = Doubling(shortest...InterleaveLimits.microseconds)
    private var clock = Int64.min
    /// The track's last frame, and the clock at that.
    private var last: (time: Int64, clock: Int64)?
    private var isPaused = false

    /// Takes the `time` of the next frame, which `isOwn` or of another track; true once for each pause.
    mutating func begins(at time: Int64, isOwn: Bool) -> Bool {
        clock = max(clock, time)
        guard isOwn else {
            guard let last, !isPaused else { return false }
            isPaused = clock - last.clock > timeout.value
            return isPaused
        }
        if isPaused, let last, time - last.time < AudioPause.shortest / 2 {
            timeout.double()
        }
        last = (time, clock)
        isPaused = false
        return false
    }
}
