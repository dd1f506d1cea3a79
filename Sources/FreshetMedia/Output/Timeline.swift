import CFFmpeg

/// Moves frames onto a ``TimestampLine`` that goes on across changes of the format.
struct Timeline {
    /// Where a frame was put, in microseconds.
    struct Placement {
        var decode: Int64
        var span: Int64
        /// How far it was moved.
        var shift: Int64
    }

    private let closesGaps: Bool
    private var tracks: [MediaTrack] = []
    private var line: TimestampLine?

    /// With `closesGaps`, a long gap is closed like a jump even where the source's clock cannot jump.
    init(closesGaps: Bool = false) { self.closesGaps = closesGaps }

    /// The frames from here on are of `format`.
    mutating func begin(_ format: MediaFormat) {
        defer { tracks = format.tracks }
        guard line != nil else {
            line = TimestampLine(
                trackCount: format.tracks.count, mayJump: format.medium.mayJump || closesGaps)
            return
        }
        let isNew = !format.tracks.contains { track in tracks.contains { $0 === track } }
        line?.change(predecessors: format.predecessors(in: tracks), isNew: isNew)
    }

    /// Moves the times of `sample`.
    @discardableResult
    mutating func place(_ sample: Sample) -> Placement {
        let (packet, ffmpeg, base) = (
            sample.packet, tracks[sample.track].ffmpeg, tracks[sample.track].timeBase
        )
        let time = ffmpeg.calls.av_rescale_q(packet.pointee.dts, base, .microseconds)
        let span = ffmpeg.calls.av_rescale_q(max(0, packet.pointee.duration), base, .microseconds)
        let shift = line?.shift(track: sample.track, decode: time, span: span) ?? 0
        ffmpeg.move(packet, in: base, by: shift, .microseconds)
        return Placement(decode: time + shift, span: span, shift: shift)
    }
}
