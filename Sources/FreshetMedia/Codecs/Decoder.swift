import CFFmpeg
import FreshetCore

/// One of libavcodec's decoders.
final class Decoder {
    /// The codec context; owned by this object.
    let context: UnsafeMutablePointer<AVCodecContext>
    private let ffmpeg: FFmpeg
    private let frame: DecodedFrame

    /// True when this FFmpeg can decode `codec`.
    static func exists(for codec: AVCodecID, _ ffmpeg: FFmpeg) -> Bool {
        ffmpeg.calls.avcodec_find_decoder(codec) != nil
    }

    /// A decoder for `track`, on `threadCount` threads; 0 is one for each core. It gets FFmpeg's options `settings`.
    init(_ ffmpeg: FFmpeg, _ track: MediaTrack, threadCount: Int32, settings: NamedValues = [])
        throws(StageError)
    {
        self.ffmpeg = ffmpeg
        frame = try DecodedFrame(ffmpeg)
        guard let codec = ffmpeg.calls.avcodec_find_decoder(track.codec),
            let context = ffmpeg.calls.avcodec_alloc_context3(codec)
        else { throw .failure("this FFmpeg cannot decode \(track.name)") }
        self.context = context
        ffmpeg.forgetLog()
        var code = ffmpeg.calls.avcodec_parameters_to_context(context, track.parameters)
        context.pointee.pkt_timebase = track.timeBase
        context.pointee.thread_count = threadCount
        var settings = OptionDictionary(ffmpeg, settings)
        if code >= 0 { code = ffmpeg.calls.avcodec_open2(context, codec, &settings.pointer) }
        if code < 0 { throw .failure("cannot decode \(track.name): \(ffmpeg.explain(code))") }
    }

    deinit {
        var context: UnsafeMutablePointer<AVCodecContext>? = context
        ffmpeg.calls.avcodec_free_context(&context)
    }

    /// Decodes `sample`, or what is still held when it is `nil`, and calls `body` with each frame, which it may take
    /// the contents of. False when the data is damaged.
    func decode(
        _ sample: Sample?, _ body: (UnsafeMutablePointer<AVFrame>) throws(StageError) -> Void
    ) throws(StageError) -> Bool {
        var isIntact = ffmpeg.calls.avcodec_send_packet(context, sample?.packet) >= 0
        // Each decoder thread may report an error of its own while draining.
        var errorCount = 0
        while errorCount < 64 {
            let code = ffmpeg.calls.avcodec_receive_frame(context, frame.pointer)
            if code == Int32(CFFMPEG_AGAIN) || code == Int32(CFFMPEG_EOF) { break }
            if code < 0 {
                isIntact = false
                errorCount += 1
                continue
            }
            defer { ffmpeg.calls.av_frame_unref(frame.pointer) }
            try body(frame.pointer)
        }
        return isIntact
    }
}

/// An AVFrame, freed with this object.
final class DecodedFrame {
    let pointer: UnsafeMutablePointer<AVFrame>
    private let ffmpeg: FFmpeg

    /// An empty frame.
    init(_ ffmpeg: FFmpeg) throws(StageError) {
        self.ffmpeg = ffmpeg
        guard let pointer = ffmpeg.calls.av_frame_alloc() else { throw .failure("out of memory for a frame") }
        self.pointer = pointer
    }

    /// A picture whose pixels are not yet set.
    convenience init(_ ffmpeg: FFmpeg, width: Int32, height: Int32, format: AVPixelFormat) throws(StageError)
    {
        try self.init(ffmpeg)
        pointer.pointee.width = width
        pointer.pointee.height = height
        pointer.pointee.format = format.rawValue
        if ffmpeg.calls.av_frame_get_buffer(pointer, 0) < 0 { throw .failure("out of memory for a frame") }
    }

    deinit {
        var pointer: UnsafeMutablePointer<AVFrame>? = pointer
        ffmpeg.calls.av_frame_free(&pointer)
    }
}
