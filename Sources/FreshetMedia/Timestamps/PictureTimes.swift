import CFFmpeg

/// Completes the times of a transport stream's pictures. Times are ticks of 90 kHz.
///
/// A picture states no duration, and only one in 0.7 s needs a timestamp. Some encoders leave out the DTS although they
/// reorder pictures.
struct PictureTimes {
    /// The steps between the last decoding times.
    private var steps: [Int64] = []
    private var last: (decode: Int64, delay: Int64)?
    /// The presentation times that no picture is decoded at yet, sorted.
    private var unused: [Int64] = []
    private var hasDecodeTimes = false
    private var order = PictureOrder()

    /// True when the pictures of `track` get other decoding times than their PES packets state.
    func derivesDecodeTimes(of track: MediaTrack) -> Bool {
        !hasDecodeTimes && track.parameters.pointee.video_delay > 0
    }

    /// Completes the times of `sample`, a picture of `track`. Unless it `isTimed`, it follows the one before.
    mutating func complete(_ sample: Sample, of track: MediaTrack, isTimed: Bool) {
        let packet = sample.packet
        let rate = track.attributes.frameRate
        let nominal =
            track.hasFrameRate
            ? ProgramClock.second * Int64(rate.den) / Int64(rate.num) : ProgramClock.second / 25
        let duration = min(steps.min() ?? nominal, ProgramClock.second)
        if !isTimed, let last {
            packet.pointee.dts =
                last.decode + (packet.pointee.duration > 0 ? packet.pointee.duration : nominal)
            packet.pointee.pts = packet.pointee.dts + last.delay
        } else if packet.pointee.pts != packet.pointee.dts {
            hasDecodeTimes = true
        } else if derivesDecodeTimes(of: track) {
            packet.pointee.dts = decodeTime(
                for: packet.pointee.pts, depth: Int(track.parameters.pointee.video_delay), duration: duration)
        }
        if track.parameters.pointee.video_delay > 0 {
            order.complete(sample, of: track, isTimed: isTimed, duration: nominal)
        }
        if let last, packet.pointee.dts > last.decode {
            steps = steps.suffix(2) + [packet.pointee.dts - last.decode]
        }
        packet.pointee.duration = duration
        last = (packet.pointee.dts, packet.pointee.pts - packet.pointee.dts)
    }

    /// As in a decoder, a picture is decoded when the earliest of the last `depth` + 1 is shown.
    private mutating func decodeTime(for shown: Int64, depth: Int, duration: Int64) -> Int64 {
        var times = unused
        if times.last.map({ abs(shown - $0) > ProgramClock.second }) ?? true {
            times = (1...depth).map { shown - Int64($0) * duration }
        }
        times = (times + [shown]).sorted()
        unused = Array(times.dropFirst())
        return times[0]
    }
}
