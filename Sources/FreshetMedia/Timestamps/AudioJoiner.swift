import CFFmpeg
import FreshetCore

/// Lets the audio frames of a playlist follow each other without a gap or an overlap, whatever their entry.
///
/// An entry's audio is seldom as long as its video: it has whole frames, and an encoder's priming in front. So at a
/// join the first frames are left out where they overlap, a short gap gets silence, and the rest is moved by at most
/// half a frame. Nothing adds up from join to join. Times are ticks of 27 MHz on the list's clock.
struct AudioJoiner {
    private struct Track {
        var track: MediaTrack
        let number: Int
        /// True while silence is made for it.
        var isSilent: Bool
        /// Where its last frame ends.
        var end: Int64?
        /// What is added to its entry's times; `nil` until the entry's first frame.
        var shift: Int64?
    }

    /// The most that is left out or filled at a join.
    static let reach = MediaTime.ticksPerSecond / 10
    /// Audio that is so far behind its video has paused or ended.
    static let pauseLimit = MediaTime.ticksPerSecond / 2
    /// Containers round times to milliseconds.
    private static let tolerance = MediaTime.ticksPerSecond / 500
    /// A longer pause of the video is not filled.
    private static let longestFill = ClockFiller.longestGapMicroseconds * 27
    private static let silenceLimit = 16

    /// The longest gap that is filled at a join.
    var longestGap = AudioJoiner.reach
    private var tracks: [Track] = []
    /// The silence of the codings that were used last; `nil` where none can be made.
    private var silences: [(track: MediaTrack, frame: SilentFrame?)] = []

    /// Where the audio ends so far.
    var end: Int64? { tracks.compactMap(\.end).max() }

    /// How long each frame of `track` is; `nil` for a codec whose frames are long or differ, which is not joined.
    static func frameTicks(of track: MediaTrack) -> Int64? {
        let known = track.parameters.pointee
        guard track.hasEqualFrames, known.frame_size > 0, known.sample_rate > 0 else { return nil }
        return Int64(known.frame_size) * MediaTime.ticksPerSecond / Int64(known.sample_rate)
    }

    /// True when silence can be made for `track`.
    mutating func canSilence(_ track: MediaTrack) -> Bool { silence(like: track) != nil }

    /// Goes on with the audio of `format`, whose tracks with the numbers `silent` get silence.
    mutating func begin(_ format: MediaFormat, silent: [Int], isNewEntry: Bool) {
        let numbers = format.tracks.indices.filter { format.tracks[$0].isAudio }
        let earlier = tracks
        let predecessors = TrackIdentity.predecessors(
            of: numbers.map { format.tracks[$0] }, in: earlier.map(\.track))
        tracks = zip(numbers, predecessors).map { number, predecessor in
            let former = predecessor.map { earlier[$0] }
            return Track(
                track: format.tracks[number], number: number, isSilent: silent.contains(number),
                end: former?.end,
                shift: isNewEntry ? nil : former?.shift)
        }
    }

    /// Where the track with `number` ends so far.
    func end(of number: Int) -> Int64? { tracks.first { $0.number == number }?.end }

    /// The track with `number` goes on with the coding of `track`.
    mutating func replace(_ number: Int, with track: MediaTrack) {
        if let index = tracks.firstIndex(where: { $0.number == number }) { tracks[index].track = track }
    }

    /// The numbers of the tracks whose own audio has not come near `time`, in an entry that begins at `start`.
    func pausedTracks(at time: Int64, since start: Int64) -> [Int] {
        tracks.filter { !$0.isSilent && time - max(start, $0.end ?? start) > AudioJoiner.pauseLimit }.map(
            \.number)
    }

    /// Gives the track with `number` silence from where it ends, but not from long before `start`.
    mutating func pause(_ number: Int, since start: Int64) {
        guard let index = tracks.firstIndex(where: { $0.number == number }) else { return }
        tracks[index].isSilent = true
        tracks[index].shift = 0
        if start - (tracks[index].end ?? .min / 2) > longestGap { tracks[index].end = start }
    }

    /// The track with `number` has its own audio again, which is joined to the silence like that of a new entry.
    mutating func resume(_ number: Int) {
        guard let index = tracks.firstIndex(where: { $0.number == number }) else { return }
        tracks[index].isSilent = false
        tracks[index].shift = nil
    }

    /// The frames to give for `sample`, an audio frame on the list's clock.
    mutating func frames(for sample: Sample) throws(StageError) -> [Sample] {
        guard let index = tracks.firstIndex(where: { $0.number == sample.track }) else { return [sample] }
        let track = tracks[index].track
        var time = track.ticks(sample.packet.pointee.pts)
        guard let length = AudioJoiner.frameTicks(of: track) else {
            tracks[index].end = time + track.ticks(max(0, sample.packet.pointee.duration))
            return [sample]
        }
        var frames: [Sample] = []
        if tracks[index].shift == nil, let end = tracks[index].end,
            (-2 * AudioJoiner.reach...longestGap + AudioJoiner.reach).contains(time - end)
        {
            if time - end < -length / 2 { return [] }
            if time - end <= longestGap { frames = try fill(index, upTo: time) }
            let gap = time - (tracks[index].end ?? end)
            if abs(gap) <= length / 2 { tracks[index].shift = -gap }
        }
        let shift = tracks[index].shift ?? 0
        tracks[index].shift = shift
        track.ffmpeg.move(sample.packet, in: track.timeBase, by: shift, .ticks27M)
        time += shift
        if let end = tracks[index].end, abs(time - end) <= AudioJoiner.tolerance { time = end }
        tracks[index].end = time + length
        return frames + [sample]
    }

    /// The silence up to `time` for an entry without audio.
    mutating func silence(upTo time: Int64) throws(StageError) -> [Sample] {
        var frames: [Sample] = []
        for index in tracks.indices where tracks[index].isSilent {
            let longest = tracks[index].shift == nil ? longestGap : AudioJoiner.longestFill
            if tracks[index].end.map({ time - $0 > longest }) ?? true { tracks[index].end = time }
            tracks[index].shift = 0
            frames += try fill(index, upTo: time)
        }
        return frames
    }

    /// Silent frames that bring a track as near to `time` as whole frames can.
    private mutating func fill(_ index: Int, upTo time: Int64) throws(StageError) -> [Sample] {
        let track = tracks[index].track
        // Most joins need none, and making it takes an encoder.
        guard var end = tracks[index].end, time - end > (AudioJoiner.frameTicks(of: track) ?? 0) / 2,
            let silence = silence(like: track)
        else { return [] }
        let length = track.ffmpeg.calls.av_rescale_q(1, silence.duration, .ticks27M)
        var frames: [Sample] = []
        while time - end > length / 2 {
            let frame = try silence.copy(at: end / 27, of: track)
            frame.track = tracks[index].number
            frames.append(frame)
            end += length
        }
        tracks[index].end = end
        return frames
    }

    private mutating func silence(like track: MediaTrack) -> SilentFrame? {
        if let known = silences.last(where: { $0.track.isCoded(like: track) }) { return known.frame }
        let frame = SilentFrame.make(like: track).flatMap { $0.duration.num > 0 ? $0 : nil }
        silences = silences.suffix(AudioJoiner.silenceLimit - 1) + [(track, frame)]
        return frame
    }
}
