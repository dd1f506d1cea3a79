import CFFmpeg

/// Keeps the frames of a playlist from overlapping where a copied entry and a re-encoded one meet.
struct JoinTrimmer {
    /// By track, in microseconds: where its last audio frame ends, or when its last picture is decoded.
    private var times: [Int64?] = []

    /// Goes on with a format whose tracks continue those with the numbers `predecessors`.
    mutating func begin(predecessors: [Int?]) { times = predecessors.map { $0.flatMap { times[$0] } } }

    /// False for a frame that is left out.
    mutating func admits(_ sample: Sample, of track: MediaTrack) -> Bool {
        if track.isVideo, track.movesClock { delay(sample, of: track) }
        guard track.isAudio, track.hasEqualFrames else { return true }
        // An encoder adds priming and padding to an entry.
        let start = track.microseconds(sample.packet.pointee.pts)
        let overlap = (times[sample.track] ?? start) - start
        if overlap > track.frameMicroseconds / 2, overlap * 27 <= 2 * AudioJoiner.reach { return false }
        times[sample.track] = start + track.frameMicroseconds
        return true
    }

    /// Re-encoded video has no B-frames, so it is decoded later than its source. The first pictures behind it must wait.
    private mutating func delay(_ picture: Sample, of track: MediaTrack) {
        let packet = picture.packet
        if let last = times[picture.track] {
            let least =
                track.ffmpeg.calls.av_rescale_q(last, .microseconds, track.timeBase) + packet.pointee.duration
                / 4
            packet.pointee.dts = max(packet.pointee.dts, min(least, packet.pointee.pts))
        }
        times[picture.track] = track.microseconds(packet.pointee.dts)
    }
}
