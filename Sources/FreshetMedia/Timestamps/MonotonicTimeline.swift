/// Keeps the timestamps of one medium's tracks on one timeline that never goes back, whatever the source's clock does, and
/// without moving the tracks against each other.
///
/// A jump (a source that has restarted, a spliced file) moves everything that follows, so that the timeline goes on where
/// it was. Frames keep their distances otherwise. Only video and audio move the timeline; subtitles and data are placed on
/// it. Times are in microseconds.
struct MonotonicTimeline {
    /// What one track is known by.
    private struct Track {
        /// The last decoding time, moved, and how long that frame lasts.
        var lastDecode: Int64?
        var lastDuration: Int64 = 0
        /// Which shift the track follows.
        var shiftIndex = 0
        /// True for a track that the medium has had from its start.
        var isOriginal = false
        /// True until its first frame from a new source, whose clock may be another.
        var hasNewSource = false

        /// Where the track is. A frame that lasts through a pause does not take the other tracks with it.
        var position: Int64? { lastDecode.map { $0 + min(lastDuration, MonotonicTimeline.backwardLimit) } }
    }

    /// Where the clock may jump, a step of more than this is a jump and not a gap.
    static let jumpLimit: Int64 = 10_000_000
    /// A step back of more than this is a jump too: decoding times rise.
    static let backwardLimit: Int64 = 1_000_000
    /// For so long the timeline is starting, and a track that is added after that may be so far behind.
    private static let startLimit: Int64 = 2_000_000
    /// 142 years: no stream gets there, but damaged times can add up to it. Jumps go no further.
    private static let end: Int64 = 1 << 52

    /// False for a medium with one clock throughout, in which a long step forward is a gap.
    var mayJump: Bool
    /// How often the clock jumped.
    private(set) var jumpCount = 0
    /// True once a gap was closed because it was longer than the longest.
    private(set) var hasClosedGap = false
    private let longestGap: Int64
    private var tracks: [Track]
    /// The first decoding time.
    private var start: Int64?
    /// What is added to all that follows each jump; the first is 0.
    private var shifts: [Int64] = [0]

    /// A timeline for `trackCount` tracks that has seen nothing. It closes a gap beyond `longestGap` like a jump.
    init(trackCount: Int, mayJump: Bool, longestGap: Int64 = .max) {
        tracks = Array(repeating: Track(isOriginal: true), count: trackCount)
        self.mayJump = mayJump
        self.longestGap = longestGap
    }

    /// What is added to times since the last jump.
    var newestShift: Int64 { shifts[shifts.count - 1] }

    private var furthest: Int64? { tracks.lazy.compactMap(\.position).max() }

    /// Goes on with other tracks, each of which continues the old track that `predecessors` names. Where the source
    /// `isNew`, its clock may be another, so that all tracks continue where the timeline has ended.
    mutating func change(predecessors: [Int?], isNew: Bool) {
        let added = Track(lastDecode: isNew ? furthest : nil, shiftIndex: shifts.count - 1)
        tracks = predecessors.map { $0.map { tracks[$0] } ?? added }
        for index in tracks.indices where isNew { tracks[index].hasNewSource = true }
    }

    /// What to add to the times of `frame`, the next one of its stream.
    mutating func shift(of frame: TrackFrame) -> Int64 {
        guard frame.track.movesClock else { return shift(ofSubtitleAt: frame.time) }
        if frame.sample.isLagging, frame.stream < tracks.count, tracks[frame.stream].lastDecode == nil,
            let furthest, (0...MonotonicTimeline.jumpLimit).contains(furthest - frame.time - newestShift)
        {
            // Its first frame would otherwise be taken for a restart of the clock.
            tracks[frame.stream].lastDecode = frame.time + newestShift
        }
        return shift(
            track: frame.stream, decode: frame.time, duration: frame.duration,
            followsPause: frame.sample.followsPause
        )
    }

    /// What to add to the `time` of a subtitle or of data. One that is on no clock of the medium is put at the timeline's
    /// end.
    func shift(ofSubtitleAt time: Int64) -> Int64 {
        guard let furthest else { return newestShift }
        func distance(_ shift: Int64) -> Int64 { abs(time + shift - furthest) }
        if !mayJump || distance(newestShift) <= InterleaveLimits.microseconds { return newestShift }
        return furthest - time
    }

    /// What to add to the times of the next video or audio frame of `track`, which is decoded at `decode` and lasts
    /// `duration`. One that `followsPause` is known to be after a gap and not after a jump.
    mutating func shift(track index: Int, decode: Int64, duration: Int64, followsPause: Bool = false) -> Int64
    {
        while tracks.count <= index { tracks.append(Track(shiftIndex: shifts.count - 1)) }
        var track = tracks[index]
        start = start ?? decode
        if let furthest {
            let hasOneClock = followsPause || !(mayJump || track.hasNewSource)
            let forwardLimit =
                hasOneClock ? longestGap : min(longestGap, MonotonicTimeline.jumpLimit + track.lastDuration)
            if let found = bestShift(track, decode: decode, forwardLimit: forwardLimit, furthest: furthest) {
                track.shiftIndex = found
            } else {
                jumpCount += 1
                if hasOneClock, decode + newestShift > furthest { hasClosedGap = true }
                // After everything there is, so that no track runs into its own past.
                shifts.append(min(furthest, MonotonicTimeline.end) - decode)
                if shifts.count > 64 { forgetOldShifts(&track) }
                track.shiftIndex = shifts.count - 1
            }
        } else {
            track.shiftIndex = shifts.count - 1
        }
        let shift = shifts[track.shiftIndex]
        track.lastDecode = decode + shift
        track.lastDuration = max(0, duration)
        track.hasNewSource = false
        tracks[index] = track
        return shift
    }

    /// The shift under which the frame is nearest to where it must be; `nil` when it is nowhere near under
    /// any. Tracks pass a jump one after the other, so the newest shift is not always the right one.
    private func bestShift(_ track: Track, decode: Int64, forwardLimit: Int64, furthest: Int64) -> Int? {
        let expected = track.position ?? furthest
        let back =
            track.lastDecode == nil
            ? firstLag(of: track, furthest: furthest) : MonotonicTimeline.backwardLimit
        var best: (index: Int, distance: Int64)?
        for candidate in stride(from: shifts.count - 1, through: track.shiftIndex, by: -1) {
            let shifted = decode + shifts[candidate]
            let isInPlace = shifted - expected >= -back && shifted - expected <= forwardLimit
            let isWithOthers = shifted >= expected && abs(shifted - furthest) <= MonotonicTimeline.jumpLimit
            guard isInPlace || isWithOthers else { continue }
            // A track that was away belongs where the others are, not where it stopped.
            let wasAway = furthest - expected > MonotonicTimeline.startLimit
            let distance = min(wasAway ? .max : abs(shifted - expected), abs(shifted - furthest))
            if best.map({ distance < $0.distance }) ?? true { best = (candidate, distance) }
        }
        return best?.index
    }

    /// How far behind the others `track` may begin. By much only at the start: later the clock has restarted.
    private func firstLag(of track: Track, furthest: Int64) -> Int64 {
        let played = furthest - (start ?? furthest)
        let isStarting =
            played < (track.isOriginal ? InterleaveLimits.microseconds : MonotonicTimeline.startLimit)
        return isStarting ? played + MonotonicTimeline.jumpLimit : MonotonicTimeline.startLimit
    }

    private mutating func forgetOldShifts(_ track: inout Track) {
        let count = shifts.count - 8
        shifts.removeFirst(count)
        for index in tracks.indices { tracks[index].shiftIndex = max(0, tracks[index].shiftIndex - count) }
        track.shiftIndex = max(0, track.shiftIndex - count)
    }
}
