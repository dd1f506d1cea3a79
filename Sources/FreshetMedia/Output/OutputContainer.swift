import CFFmpeg
import FreshetCore

/// One run of a libavformat muxer: a header that describes fixed streams, their frames, and a trailer.
final class OutputContainer {
    /// `FF_MOV_FLAG_FRAGMENT` of libavformat's `movenc.h`, for which the option `movflags` has no name.
    private static let fragmentFlag = 1 << 1

    /// The format context; owned by this object.
    let context: UnsafeMutablePointer<AVFormatContext>
    private(set) var streams: [OutputStream] = []
    private let ffmpeg: FFmpeg
    private let container: MediaContainer
    private let bridge: OutputBridge
    private var isFinished = false
    private var isHybrid = false
    /// For a fragmented MP4.
    private var fragmentStart: FragmentStart?

    /// Frames that describe the streams, for the next file of the same format.
    var examples: [Sample?] { fragmentStart?.examples ?? [] }

    /// A muxer of `container` into `bytes`. Add the streams, then call ``begin(settings:metadata:examples:)``.
    init(_ ffmpeg: FFmpeg, _ container: MediaContainer, into bytes: MuxedBytes) throws(StageError) {
        self.ffmpeg = ffmpeg
        self.container = container
        bridge = OutputBridge(ffmpeg, bytes)
        var made: UnsafeMutablePointer<AVFormatContext>?
        let code = ffmpeg.calls.avformat_alloc_output_context2(&made, nil, container.muxerName, nil)
        guard code >= 0, let made else {
            throw .failure("FFmpeg has no muxer for \(container.name): \(ffmpeg.explain(code))")
        }
        context = made
        context.pointee.pb = bridge.context
    }

    deinit { ffmpeg.calls.avformat_free_context(context) }

    /// Adds a stream for `track`.
    func addStream(_ track: MediaTrack, pid: Int32) throws(StageError) -> OutputStream {
        // FFmpeg 5.1 calls FLAC in MP4 experimental.
        if track.codec == AV_CODEC_ID_FLAC {
            context.pointee.strict_std_compliance = FF_COMPLIANCE_EXPERIMENTAL
        }
        let stream = try OutputStream(track, pid: pid, in: context, container)
        streams.append(stream)
        return stream
    }

    /// Writes the header.
    func begin(settings: NamedValues, metadata: NamedValues, examples: [Sample?]) throws(StageError) {
        for (name, value) in metadata {
            _ = ffmpeg.calls.av_dict_set(&context.pointee.metadata, name, value, 0)
        }
        isHybrid = settings.contains { $0.value.contains("hybrid_fragmented") }
        var settings = OptionDictionary(ffmpeg, container.settings + settings)
        ffmpeg.forgetLog()
        let code = ffmpeg.calls.avformat_write_header(context, &settings.pointer)
        if code < 0 { throw failure(code, "cannot begin") }
        if container.isFragmented {
            fragmentStart = FragmentStart(ffmpeg, context, examples: examples)
        }
    }

    /// Writes a frame of `stream` whose times are in `base`; false when it is damaged and left out.
    func write(_ sample: Sample, to stream: OutputStream, from base: AVRational) throws(StageError) -> Bool {
        ffmpeg.forgetLog()
        var code = try stream.prepare(sample, from: base)
        if code == Int32(CFFMPEG_AGAIN) { return true }
        if code >= 0 {
            fragmentStart?.note(sample.packet)
            // An OrderedWriter has interleaved a transport stream.
            code =
                container.isTransportStream
                ? ffmpeg.calls.av_write_frame(context, sample.packet)
                : ffmpeg.calls.av_interleaved_write_frame(context, sample.packet)
        }
        if code >= 0 { code = beginFragments(atEnd: false) }
        // FFmpeg also takes a damaged header for one of a kind that it does not support.
        if code == Int32(CFFMPEG_INVALID_DATA) || code == Int32(CFFMPEG_PATCH_WELCOME) { return false }
        if code < 0 { throw failure(code, "cannot write") }
        return true
    }

    /// Begins an MP4's fragments without the streams that are silent, when it is time; 0 or above, or an error code.
    private func beginFragments(atEnd: Bool) -> Int32 {
        guard fragmentStart?.isDue(atEnd: atEnd) == true else { return 0 }
        // A stream that begins later cannot begin before zero any more.
        for stream in streams where stream.lastDecode == nil { stream.lastDecode = -1 }
        return fragmentStart?.write() ?? 0
    }

    /// Writes what the muxer itself holds: the frames of an MP4's fragment, or the audio of a PES packet.
    func writeHeldFrames() throws(StageError) {
        let code = ffmpeg.calls.av_write_frame(context, nil)
        flush()
        if code < 0 { throw failure(code, "cannot write") }
    }

    /// Hands on what the I/O buffer holds.
    func flush() { ffmpeg.calls.avio_flush(bridge.context) }

    /// Writes the frames that wait to be interleaved.
    func drain() throws(StageError) {
        if isFinished { return }
        var code = ffmpeg.calls.av_interleaved_write_frame(context, nil)
        // This muxer also holds short audio frames until they fill a TS packet.
        if code >= 0, container.muxerName == "mpegts" { code = ffmpeg.calls.av_write_frame(context, nil) }
        flush()
        if code < 0 { throw failure(code, "cannot write") }
    }

    /// Writes all that a transport stream's muxer holds, and makes it repeat its tables before the next frame.
    func endSegment() throws(StageError) {
        try drain()
        var code = ffmpeg.calls.av_write_frame(context, nil)
        flush()
        if code >= 0 {
            code = ffmpeg.calls.av_opt_set(context.pointee.priv_data, "mpegts_flags", "+resend_headers", 0)
        }
        if code < 0 { throw failure(code, "cannot write") }
    }

    /// Writes the frames that are held, then the trailer.
    func finish() throws(StageError) {
        if isFinished { return }
        isFinished = true
        ffmpeg.forgetLog()
        var beginning = beginFragments(atEnd: true)
        if isHybrid, beginning >= 0 { beginning = endFragments() }
        let code = min(beginning, ffmpeg.calls.av_write_trailer(context))
        flush()
        if code < 0 { throw failure(code, "cannot complete") }
    }

    /// Writes the last fragment of a hybrid MP4; 0 or above, or an error code. FFmpeg 7.1 would give the edits in the final
    /// index no duration, as it does for fragments, and players would drop the frames. So the muxer's flag for fragments is
    /// cleared.
    private func endFragments() -> Int32 {
        var code = ffmpeg.calls.av_interleaved_write_frame(context, nil)
        // The first of these calls may write only the header.
        for _ in 0..<2 where code >= 0 { code = ffmpeg.calls.av_write_frame(context, nil) }
        guard code >= 0 else { return code }
        // A track that has begun late has turned the edit lists off.
        _ = ffmpeg.calls.av_opt_set(context.pointee.priv_data, "use_editlist", "1", 0)
        return ffmpeg.calls.av_opt_set(context.pointee.priv_data, "movflags", "-\(Self.fragmentFlag)", 0)
    }

    private func failure(_ code: Int32, _ what: String) -> StageError {
        .failure("\(what) the \(container.name) output: \(ffmpeg.explain(code))")
    }
}
