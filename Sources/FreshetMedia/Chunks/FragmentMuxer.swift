import CFFmpeg
import FreshetCore

/// Writes one track as CMAF fragments that end on request. Their timeline is in microseconds since `zero`.
final class FragmentMuxer {
    private static let videoTimeScale: Int32 = 90_000
    private static let container = MediaContainer(
        name: "CMAF", muxerName: "mp4",
        settings: [
            // frag_discont keeps the first frame's time. skip_trailer keeps no index, which would grow for ever.
            ("movflags", "+frag_custom+delay_moov+default_base_moof+frag_discont+skip_trailer"),
            ("use_editlist", "0"), ("video_track_timescale", "\(videoTimeScale)"),
        ])

    private final class Bytes: MuxedBytes {
        var bytes: [UInt8] = []

        override func write(_ more: UnsafeRawBufferPointer) -> Int32 {
            bytes += more
            return 0
        }
    }

    /// The initialisation segment; empty until the first frame.
    private(set) var initialization: [UInt8] = []
    /// The length of the frames since the last ``take()``, in microseconds.
    private(set) var pendingMicroseconds: Int64 = 0
    private let track: MediaTrack
    private let ffmpeg: FFmpeg
    private let base: AVRational
    private let zero: Int64
    private let output = Bytes()
    private var container: OutputContainer?
    private var videoTimes: VideoTimes
    private var audioTimes: AudioTimes

    /// A muxer of `track`, whose time `zero`, in microseconds, becomes 0.
    init(_ track: MediaTrack, zero: Int64) {
        (self.track, ffmpeg, self.zero) = (track, track.ffmpeg, zero)
        let scale = track.isVideo ? FragmentMuxer.videoTimeScale : track.parameters.pointee.sample_rate
        base = AVRational(num: 1, den: scale)
        videoTimes = VideoTimes(interval: Int64(scale) / 30, longest: Int64(scale))
        audioTimes = AudioTimes(sampleRate: Int64(scale))
    }

    /// Adds a frame whose times are in `sourceBase`. One before zero is dropped.
    func write(_ sample: Sample, in sourceBase: AVRational) throws(StageError) {
        let packet = sample.packet
        ffmpeg.calls.av_packet_rescale_ts(packet, sourceBase, base)
        ffmpeg.move(packet, in: base, by: -zero, .microseconds)
        let time = packet.pointee.dts
        guard time >= 0 else { return }
        if track.isVideo {
            let placed = videoTimes.place(time)
            packet.pointee.pts = videoTimes.show(
                at: packet.pointee.pts, movedBy: placed.time - time, isKeyframe: sample.isKeyframe)
            packet.pointee.dts = placed.time
            return try write(sample, at: placed.time, duration: placed.duration)
        }
        let frameSize = Int64(track.parameters.pointee.frame_size)
        let duration = frameSize > 0 ? frameSize : packet.pointee.duration
        guard duration > 0 else { return }
        switch audioTimes.place(time, duration: duration) {
        case .afterGap:
            // libavformat closes gaps between fragments, and a new muxer has none.
            try container.take()?.writeHeldFrames()
            try write(sample, at: time, duration: duration)
        case .following(let start, let count):
            for index in 0..<Int64(count) {
                try write(sample.copy(ffmpeg), at: start + index * duration, duration: duration)
            }
        }
    }

    /// The fragments of the frames since the last call.
    func take() throws(StageError) -> [UInt8] {
        if pendingMicroseconds > 0 { try container?.writeHeldFrames() }
        defer { (output.bytes, pendingMicroseconds) = ([], 0) }
        return output.bytes
    }

    private func write(_ sample: Sample, at time: Int64, duration: Int64) throws(StageError) {
        let packet = sample.packet
        packet.pointee.pts += time - packet.pointee.dts
        // The muxer counts a frame's length in 32 bits.
        (packet.pointee.dts, packet.pointee.duration) = (time, min(duration, Int64(Int32.max)))
        if let container {
            guard try container.write(sample, to: container.streams[0], from: base) else { return }
        } else {
            guard try open(with: sample) else { return }
        }
        pendingMicroseconds += max(1, ffmpeg.calls.av_rescale_q(duration, base, .microseconds))
    }

    /// Begins a muxer with `sample`, which some codecs' headers are made from. False when that is damaged.
    private func open(with sample: Sample) throws(StageError) -> Bool {
        let start = output.bytes.count
        defer { output.bytes.removeSubrange(start...) }
        let container = try OutputContainer(ffmpeg, FragmentMuxer.container, into: output)
        container.context.pointee.avoid_negative_ts = Int32(AVFMT_AVOID_NEG_TS_DISABLED)
        // FFmpeg 4 and 5 call some mappings experimental.
        container.context.pointee.strict_std_compliance = FF_COMPLIANCE_EXPERIMENTAL
        let stream = try container.addStream(track, pid: 0)
        try container.begin(settings: [], metadata: [], examples: [])
        guard try container.write(sample, to: stream, from: base) else { return false }
        // With delay_moov, the first request writes the header alone.
        try container.writeHeldFrames()
        if initialization.isEmpty { initialization = Array(output.bytes[start...]) }
        self.container = container
        return true
    }
}
