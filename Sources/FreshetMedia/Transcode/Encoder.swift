import CFFmpeg
import FreshetCore

/// One of libavcodec's encoders, with the filters that convert any decoded frame to what it takes.
final class Encoder {
    /// One second, less a margin for timestamps that were rounded to milliseconds.
    private static let keyframeIntervalMicroseconds: Int64 = 998_000

    let encoding: Encoding
    /// The track that it makes.
    let track: MediaTrack
    /// What the last filters do to a source that does not fit, for the user.
    private(set) var notice: String?
    /// Draws subtitles into the pictures.
    var overlay: SubtitleOverlay?
    private let ffmpeg: FFmpeg
    private let context: UnsafeMutablePointer<AVCodecContext>
    /// The filters, and what they were made for.
    private var graph: FilterGraph?
    private var graphInput: [Int32] = []
    private var graphSource: MediaTrack?
    /// The size of the video within the pictures, which may be padded.
    private var pictureSize: (width: Int32, height: Int32) = (0, 0)
    /// Where the last decoded frame ends, in microseconds; and the last time given to the encoder.
    private var expectedTime: Int64?
    private var lastTime = Int64.min
    /// From when the next video frame is a keyframe, in microseconds.
    private var keyframeDeadline = Int64.min
    /// A source whose times count samples, and have lost their meaning since its sample rate has changed (chained Ogg).
    private var untimedSource: MediaTrack?
    private var drift = SampleDrift()
    private var constantRate: ConstantFrameRate?

    /// An encoder for the frames of `source`.
    init(_ encoding: Encoding, of source: MediaTrack) throws(StageError) {
        self.encoding = encoding
        ffmpeg = source.ffmpeg
        let rate = AVRational(num: encoding.frameRate[0], den: encoding.frameRate[1])
        var attributes = source.attributes
        attributes.timeBase = encoding.timeBase
        attributes.sideData = []
        attributes.containerAspect = nil
        attributes.hiddenMicroseconds = 0
        attributes.isTranscoded = true
        attributes.metadata = attributes.metadata.filter {
            ["language", "title"].contains($0.name.lowercased())
        }
        if encoding.isVideo { attributes.frameRate = rate }
        track = try MediaTrack(ffmpeg, nil, attributes)
        let codec = ffmpeg.calls.avcodec_find_encoder_by_name(encoding.encoder)
        guard let context = ffmpeg.calls.avcodec_alloc_context3(codec) else {
            throw .failure("out of memory for an encoder")
        }
        self.context = context
        context.pointee.time_base = encoding.timeBase
        // The transport stream muxer repeats the configuration at each keyframe.
        context.pointee.flags |= AV_CODEC_FLAG_GLOBAL_HEADER
        if encoding.isVideo {
            (context.pointee.width, context.pointee.height) = (encoding.width, encoding.height)
            context.pointee.pix_fmt = AV_PIX_FMT_YUV420P
            context.pointee.framerate = rate
            context.pointee.sample_aspect_ratio = encoding.pixelAspect.ratio
            let known = source.parameters.pointee
            if known.color_space != AVCOL_SPC_RGB { context.pointee.colorspace = known.color_space }
            context.pointee.color_primaries = known.color_primaries
            context.pointee.color_trc = known.color_trc
        } else {
            context.pointee.sample_rate = encoding.sampleRate
            context.pointee.sample_fmt = encoding.sampleFormat.value
            ffmpeg.calls.av_channel_layout_default(&context.pointee.ch_layout, encoding.channelCount)
        }
        var settings = OptionDictionary(ffmpeg, encoding.settings)
        ffmpeg.forgetLog()
        var code = ffmpeg.calls.avcodec_open2(context, codec, &settings.pointer)
        if code >= 0 { code = ffmpeg.calls.avcodec_parameters_from_context(track.parameters, context) }
        if code < 0 { throw failure(code) }
        if encoding.isUniform {
            constantRate = try ConstantFrameRate(period: AVRational(num: rate.den, den: rate.num), ffmpeg)
        }
    }

    deinit {
        var context: UnsafeMutablePointer<AVCodecContext>? = context
        ffmpeg.calls.avcodec_free_context(&context)
    }

    /// Takes the contents of `frame`, decoded from `source`, and appends the coded frames that are ready to `ready`.
    func encode(
        _ frame: UnsafeMutablePointer<AVFrame>, of source: MediaTrack, ready: inout [Sample]
    ) throws(StageError) {
        let shown = frame.pointee.best_effort_timestamp
        let sourceRate = source.parameters.pointee.sample_rate
        if !encoding.isVideo, frame.pointee.sample_rate != sourceRate, source.timeBase.den == sourceRate {
            untimedSource = source
        }
        let time =
            source !== untimedSource && ffmpeg.isClockTime(shown, in: source.timeBase)
            ? ffmpeg.calls.av_rescale_q(shown, source.timeBase, .microseconds) : expectedTime ?? 0
        let rate = max(1, frame.pointee.sample_rate)
        let base = encoding.isVideo ? .microseconds : AVRational(num: 1, den: rate)
        frame.pointee.pts = ffmpeg.calls.av_rescale_q(time, .microseconds, base)
        let order = encoding.isVideo ? [] : standardiseLayout(of: frame)
        let known = frame.pointee
        let input = [
            known.format, known.width, known.height, rate, known.ch_layout.nb_channels,
            Int32(truncatingIfNeeded: known.ch_layout.u.mask),
        ]
        let isOtherVideo = encoding.isVideo && source !== graphSource && !isFiltered(like: source)
        graphSource = source
        // The filters fill a short gap in the audio with silence; a long one stays a gap.
        let hasDrifted = !encoding.isVideo && drift.isTooLarge(at: time, of: source, frame: known)
        if input != graphInput || isOtherVideo || hasDrifted
            || (!encoding.isVideo && abs(time - (expectedTime ?? time)) > 1_000_000)
        {
            try filter(nil, ready: &ready)
            graph = try FilterGraph(
                ffmpeg, encoding.isVideo ? videoFilters(known, source) : audioFilters(known, order: order))
            graphInput = input
            drift.restart(at: time, frame: known)
        }
        expectedTime =
            time
            + (encoding.isVideo
                ? Int64(encoding.frameRate[1]) * 1_000_000 / Int64(encoding.frameRate[0])
                : Int64(known.nb_samples) * 1_000_000 / Int64(rate))
        try filter(frame, ready: &ready)
    }

    /// Makes the frame at `time`, in the encoder's time base, a keyframe.
    func forceKeyframe(at time: Int64) {
        keyframeDeadline = ffmpeg.calls.av_rescale_q(time, encoding.timeBase, .microseconds)
    }

    /// Appends the frames that are still held.
    func finish(ready: inout [Sample]) throws(StageError) {
        try filter(nil, ready: &ready)
        try send(nil, ready: &ready)
    }

    /// True when the filters for the last source are right for the video `source` too.
    private func isFiltered(like source: MediaTrack) -> Bool {
        graphSource?.isCoded(like: source) == true
            && graphSource?.parameters.pointee.field_order == source.parameters.pointee.field_order
    }

    private func videoFilters(_ frame: AVFrame, _ source: MediaTrack) -> [String] {
        let stated = source.parameters.pointee
        let isInterlaced = ![AV_FIELD_UNKNOWN, AV_FIELD_PROGRESSIVE].contains(stated.field_order)
        // VP8, VP9, AV1 and MJPEG may change their size at any keyframe, without a new track.
        let isResized = frame.width != stated.width || frame.height != stated.height
        if isResized, !encoding.isUniform {
            notice = "the video changes its size; it is scaled to fit \(encoding.width)x\(encoding.height)"
        }
        let orientation = source.orientation
        var size = (width: encoding.width, height: encoding.height)
        if isResized || encoding.isUniform {
            let aspect = Double(frame.width) * source.pixelAspect.value / Double(frame.height)
            size = encoding.shape.size(fitting: orientation.isTransposed ? 1 / aspect : aspect)
        }
        pictureSize = size
        let stored =
            orientation.isTransposed ? "\(size.height):\(size.width)" : "\(size.width):\(size.height)"
        var filters = [
            "buffer=video_size=\(frame.width)x\(frame.height):pix_fmt=\(frame.format):time_base=1/1000000"
        ]
        if isInterlaced { filters.append("yadif=deint=interlaced") }
        filters += ["scale=\(stored):out_range=tv", "format=yuv420p"] + orientation.filters
        if size != (encoding.width, encoding.height) {
            filters.append("pad=\(encoding.width):\(encoding.height):-1:-1")
        }
        return filters + ["buffersink"]
    }

    /// Gives `frame` a layout that the resampler takes: the usual one where it has none, and the standard order.
    /// Returns where each of them is in the frame if that is another order.
    private func standardiseLayout(of frame: UnsafeMutablePointer<AVFrame>) -> [Int] {
        var layout = frame.pointee.ch_layout
        var order: [Int] = []
        if layout.order == AV_CHANNEL_ORDER_UNSPEC {
            ffmpeg.calls.av_channel_layout_default(&layout, layout.nb_channels)
        } else if layout.order == AV_CHANNEL_ORDER_CUSTOM {
            let channels = (0..<Int(layout.nb_channels)).map { layout.u.map[$0].id.rawValue }
            let mask = channels.reduce(UInt64(0)) { $0 | 1 << $1 }
            layout = AVChannelLayout()
            ffmpeg.calls.av_channel_layout_default(&layout, Int32(channels.count))
            if mask.nonzeroBitCount == channels.count {
                (layout.order, layout.u.mask) = (AV_CHANNEL_ORDER_NATIVE, mask)
                order = channels.indices.sorted { channels[$0] < channels[$1] }
            }
        } else {
            return []
        }
        _ = ffmpeg.calls.av_channel_layout_copy(&frame.pointee.ch_layout, &layout)
        return order
    }

    private func audioFilters(_ frame: AVFrame, order: [Int]) -> [String] {
        func name(_ layout: AVChannelLayout) -> String {
            var (layout, text) = (layout, [CChar](repeating: 0, count: 512))
            _ = ffmpeg.calls.av_channel_layout_describe(&layout, &text, text.count)
            return "'\(String(terminated: text))'"
        }
        let size = context.pointee.frame_size
        let hasLayout = frame.ch_layout.order != AV_CHANNEL_ORDER_UNSPEC
        if !hasLayout {
            notice =
                "the audio's \(frame.ch_layout.nb_channels) channels have no known layout: only the first two are kept"
        }
        let (rate, layout) = (frame.sample_rate, name(frame.ch_layout))
        let source = "abuffer=sample_rate=\(rate):sample_fmt=\(frame.format):time_base=1/\(rate)"
        var filters =
            hasLayout
            ? ["\(source):channel_layout=\(layout)"]
            : ["\(source):channels=\(frame.ch_layout.nb_channels)", "pan=stereo|c0=c0|c1=c1"]
        if !order.isEmpty {
            filters.append(
                "channelmap=map=\(order.map(String.init).joined(separator: "|")):channel_layout=\(layout)")
        }
        filters += [
            "aresample=\(encoding.sampleRate):async=1",
            "aformat=sample_fmts=\(encoding.sampleFormat.name):channel_layouts=\(name(context.pointee.ch_layout))",
        ]
        if size > 0 { filters.append("asetnsamples=n=\(size):p=1") }
        return filters + ["abuffersink"]
    }

    private func filter(_ frame: UnsafeMutablePointer<AVFrame>?, ready: inout [Sample]) throws(StageError) {
        try graph?.filter(frame) { frame, base throws(StageError) in
            guard var rate = constantRate else {
                return try send(frame, at: frame.pointee.pts, in: base, ready: &ready)
            }
            let time = ffmpeg.calls.av_rescale_q(frame.pointee.pts, base, .microseconds)
            try rate.take(frame, at: time) { frame, time throws(StageError) in
                try send(frame, at: time, in: .microseconds, ready: &ready)
            }
            constantRate = rate
        }
        if frame == nil { (graph, graphInput) = (nil, []) }
    }

    private func send(
        _ frame: UnsafeMutablePointer<AVFrame>, at time: Int64, in base: AVRational, ready: inout [Sample]
    ) throws(StageError) {
        let time = ffmpeg.calls.av_rescale_q(time, base, encoding.timeBase)
        // A source with more pictures than the fixed rate has loses some.
        if encoding.hasFixedFrameRate, time < lastTime { return }
        // Encoders refuse times that do not rise.
        lastTime = max(time, lastTime + 1)
        frame.pointee.pts = lastTime
        // The source's keyframes are not forced on the encoder.
        frame.pointee.pict_type = AV_PICTURE_TYPE_NONE
        if encoding.isVideo {
            frame.pointee.sample_aspect_ratio = context.pointee.sample_aspect_ratio
            let shown = ffmpeg.calls.av_rescale_q(lastTime, encoding.timeBase, .microseconds)
            if shown >= keyframeDeadline {
                frame.pointee.pict_type = AV_PICTURE_TYPE_I
                keyframeDeadline = encoding.isRendition ? .max : shown + Encoder.keyframeIntervalMicroseconds
            }
            if let drawn = try overlay?.draw(on: frame, at: shown, area: pictureSize) {
                defer { extendLifetime(drawn) }
                return try send(drawn.pointer, ready: &ready)
            }
        }
        try send(frame, ready: &ready)
    }

    private func send(_ frame: UnsafeMutablePointer<AVFrame>?, ready: inout [Sample]) throws(StageError) {
        var code = ffmpeg.calls.avcodec_send_frame(context, frame)
        while code >= 0 {
            let sample = try Sample(ffmpeg)
            code = ffmpeg.calls.avcodec_receive_packet(context, sample.packet)
            if code < 0 { break }
            if encoding.isVideo {
                let period = AVRational(num: encoding.frameRate[1], den: encoding.frameRate[0])
                sample.packet.pointee.duration = ffmpeg.calls.av_rescale_q(1, period, encoding.timeBase)
            }
            ready.append(sample)
        }
        if code != Int32(CFFMPEG_AGAIN), code != Int32(CFFMPEG_EOF) { throw failure(code) }
    }

    private func failure(_ code: Int32) -> StageError {
        .failure(
            "cannot encode with \(encoding.encoder) at \(encoding.bitRate) bit/s: \(ffmpeg.explain(code))")
    }
}
