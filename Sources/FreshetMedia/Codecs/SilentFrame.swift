import CFFmpeg
import FreshetCore

/// A frame of silence that a track's decoder takes between the track's own frames.
struct SilentFrame {
    /// The encoders, which libavcodec names by codec.
    private static let encoders: [(codec: AVCodecID, name: String, format: AVSampleFormat)] = [
        (AV_CODEC_ID_AAC, "aac", AV_SAMPLE_FMT_FLTP), (AV_CODEC_ID_AC3, "ac3", AV_SAMPLE_FMT_FLTP),
        (AV_CODEC_ID_EAC3, "eac3", AV_SAMPLE_FMT_FLTP), (AV_CODEC_ID_MP2, "mp2", AV_SAMPLE_FMT_S16),
        (AV_CODEC_ID_MP3, "libmp3lame", AV_SAMPLE_FMT_FLTP), (AV_CODEC_ID_OPUS, "libopus", AV_SAMPLE_FMT_FLT),
    ]
    /// An encoder gives its first frame only after some input.
    private static let inputFrameCount = 8

    let sample: Sample
    /// How long it lasts, in seconds.
    let duration: AVRational

    /// This frame at `time`, in microseconds, on `track`.
    func copy(at time: Int64, of track: MediaTrack) throws(StageError) -> Sample {
        let ffmpeg = track.ffmpeg
        let frame = try sample.copy(ffmpeg)
        frame.packet.pointee.dts = ffmpeg.calls.av_rescale_q(time, .microseconds, track.timeBase)
        frame.packet.pointee.pts = frame.packet.pointee.dts
        frame.packet.pointee.duration = ffmpeg.calls.av_rescale_q(1, duration, track.timeBase)
        return frame
    }

    /// What encoders send by default: AAC-LC at 48 kHz in stereo.
    static func usualTrack(_ ffmpeg: FFmpeg) -> MediaTrack? {
        guard let track = try? MediaTrack(ffmpeg, nil, .init(timeBase: AVRational(num: 1, den: 48_000))),
            (try? ffmpeg.setExtradata([0x11, 0x90], of: track.parameters)) != nil
        else { return nil }
        track.parameters.pointee.codec_type = AVMEDIA_TYPE_AUDIO
        track.parameters.pointee.codec_id = AV_CODEC_ID_AAC
        track.parameters.pointee.format = AV_SAMPLE_FMT_FLTP.rawValue
        track.parameters.pointee.sample_rate = 48_000
        track.parameters.pointee.frame_size = 1024
        ffmpeg.calls.av_channel_layout_default(&track.parameters.pointee.ch_layout, 2)
        return track
    }

    /// libavcodec's encoder for `codec`, if silence can be made of it.
    static func encoderName(for codec: AVCodecID) -> String? { encoders.first { $0.codec == codec }?.name }

    /// Silence for `track`; `nil` for another codec, such as DTS or AAC in LATM.
    static func make(like track: MediaTrack) -> SilentFrame? {
        let ffmpeg = track.ffmpeg
        var known = track.parameters.pointee
        guard let encoder = encoders.first(where: { $0.codec == track.codec }),
            known.ch_layout.nb_channels <= 8,
            let codec = ffmpeg.calls.avcodec_find_encoder_by_name(encoder.name)
        else { return nil }
        var owned = ffmpeg.calls.avcodec_alloc_context3(codec)
        defer { ffmpeg.calls.avcodec_free_context(&owned) }
        guard let context = owned else { return nil }
        context.pointee.sample_fmt = encoder.format
        context.pointee.sample_rate = known.sample_rate
        if let configuration = track.inBandConfiguration {
            guard (1...6).contains(configuration.channels), known.frame_size >= 1024 else { return nil }
            // HE-AAC has a core of half the rate, and perhaps of one channel, which also plays alone.
            context.pointee.sample_rate /= known.frame_size / 1024
            ffmpeg.calls.av_channel_layout_default(&context.pointee.ch_layout, Int32(configuration.channels))
        } else {
            _ = ffmpeg.calls.av_channel_layout_copy(&context.pointee.ch_layout, &known.ch_layout)
            if known.bit_rate > 0 { context.pointee.bit_rate = known.bit_rate }
            if track.codec == AV_CODEC_ID_AAC {
                context.pointee.sample_rate /= max(1, known.frame_size / 1024)
            }
        }
        var settings = OptionDictionary(ffmpeg, [("flags", "+bitexact"), ("reservoir", "0")])
        guard ffmpeg.calls.avcodec_open2(context, codec, &settings.pointer) >= 0,
            let coded = try? encodeZeros(context, ffmpeg),
            let sample = try? Sample(
                ffmpeg, bytes: (track.inBandConfiguration?.adtsFrame(coded.bytes) ?? Array(coded.bytes))[...])
        else { return nil }
        sample.packet.pointee.flags = AV_PKT_FLAG_KEY
        return SilentFrame(
            sample: sample,
            duration: AVRational(num: context.pointee.frame_size, den: context.pointee.sample_rate))
    }

    /// A copy of `frame` with samples of zero, if it is PCM of SMPTE 302M or Blu-ray, whose header has four bytes.
    static func make(zeroing frame: TrackFrame) -> SilentFrame? {
        let bytes = frame.sample.bytes
        guard [AV_CODEC_ID_S302M, AV_CODEC_ID_PCM_BLURAY].contains(frame.track.codec), bytes.count > 4,
            (1000...1_000_000).contains(frame.duration),
            let sample = try? Sample(
                frame.track.ffmpeg, bytes: ArraySlice(bytes[..<4]) + repeatElement(0, count: bytes.count - 4))
        else { return nil }
        sample.packet.pointee.flags = AV_PKT_FLAG_KEY
        return SilentFrame(sample: sample, duration: AVRational(num: Int32(frame.duration), den: 1_000_000))
    }

    private static func encodeZeros(_ context: UnsafeMutablePointer<AVCodecContext>, _ ffmpeg: FFmpeg)
        throws(StageError) -> Sample?
    {
        let input = try DecodedFrame(ffmpeg)
        defer { withExtendedLifetime(input) {} }
        let frame = input.pointer
        var known = context.pointee
        frame.pointee.format = known.sample_fmt.rawValue
        frame.pointee.nb_samples = known.frame_size
        guard ffmpeg.calls.av_channel_layout_copy(&frame.pointee.ch_layout, &known.ch_layout) >= 0,
            ffmpeg.calls.av_frame_get_buffer(frame, 0) >= 0,
            ffmpeg.calls.av_samples_set_silence(
                frame.pointee.extended_data, 0, known.frame_size, known.ch_layout.nb_channels,
                known.sample_fmt) >= 0
        else { return nil }
        var last: Sample?
        for _ in 0..<inputFrameCount where ffmpeg.calls.avcodec_send_frame(context, frame) >= 0 {
            let next = try Sample(ffmpeg)
            if ffmpeg.calls.avcodec_receive_packet(context, next.packet) >= 0 { last = next }
        }
        return last
    }
}
