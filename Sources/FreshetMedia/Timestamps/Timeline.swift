import CFFmpeg

/// Moves frames onto a ``MonotonicTimeline`` that goes on across changes of the format.
struct Timeline {
    /// Where a frame was put, in microseconds.
    struct Placement {
        var decode: Int64
        var duration: Int64
        /// How far it was moved.
        var shift: Int64
    }

    /// A longer gap, in microseconds, is closed like a jump.
    let longestGap: Int64
    private var tracks: [MediaTrack] = []
    private var timeline: MonotonicTimeline?

    init(longestGap: Int64 = .max) { self.longestGap = longestGap }

    /// True once such a gap was closed.
    var hasClosedGap: Bool { timeline?.hasClosedGap == true }

    /// The frames from here on are of `format`.
    mutating func begin(_ format: MediaFormat) {
        defer { tracks = format.tracks }
        guard timeline != nil else {
            timeline = MonotonicTimeline(
                trackCount: format.tracks.count, mayJump: format.medium.mayJump, longestGap: longestGap)
            return
        }
        let isNew = !format.tracks.contains { track in tracks.contains { $0 === track } }
        timeline?.mayJump = format.medium.mayJump
        timeline?.change(predecessors: format.predecessors(in: tracks), isNew: isNew)
    }

    /// Where `sample`, the next frame, belongs. Its times stay as they are.
    mutating func locate(_ sample: Sample) -> Placement {
        let frame = TrackFrame(sample: sample, stream: sample.track, track: tracks[sample.track])
        let shift = timeline?.shift(of: frame) ?? 0
        return Placement(decode: frame.time + shift, duration: frame.duration, shift: shift)
    }

    /// Moves the times of `sample`, the next frame.
    @discardableResult
    mutating func place(_ sample: Sample) -> Placement {
        let placement = locate(sample)
        let track = tracks[sample.track]
        track.ffmpeg.move(sample.packet, in: track.timeBase, by: placement.shift, .microseconds)
        return placement
    }
}
