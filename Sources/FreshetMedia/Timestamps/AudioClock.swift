import CFFmpeg

/// Corrects the times of audio frames after the sample rate has changed. libavformat goes on with the rate that it has
/// probed wherever it computes a time: for every frame of a raw stream, and within a PES packet.
struct AudioClock {
    /// The time that libavformat would compute for the next frame.
    private var computed: Int64?
    /// The last time that the container has given, and the samples since then at `rate`.
    private var anchor: Int64 = 0
    private var sampleCount: Int64 = 0
    private var rate: Int32 = 0

    /// Corrects the times of `sample`, a frame of `track`.
    mutating func correct(_ sample: Sample, of track: MediaTrack) {
        let (packet, known) = (sample.packet, track.parameters.pointee)
        guard known.sample_rate > 0, known.frame_size > 0 else { return }
        func ticks(_ count: Int64, at rate: Int32) -> Int64 {
            track.ffmpeg.calls.av_rescale_q(count, AVRational(num: 1, den: rate), track.timeBase)
        }
        let isComputed = computed.map { abs(packet.pointee.dts - $0) <= 1 } ?? false
        let time = isComputed ? anchor + ticks(sampleCount, at: rate) : packet.pointee.dts
        if !isComputed || rate != known.sample_rate {
            (anchor, sampleCount, rate) = (time, 0, known.sample_rate)
        }
        computed = packet.pointee.dts + packet.pointee.duration
        sampleCount += Int64(known.frame_size)
        (packet.pointee.dts, packet.pointee.pts) = (time, time)
        packet.pointee.duration = ticks(Int64(known.frame_size), at: rate)
    }
}
