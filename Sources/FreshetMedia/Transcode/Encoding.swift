import CFFmpeg
import FreshetCore
import FreshetWire

/// How one track is encoded: the encoder, what it is fed, and its settings, all chosen for low delay.
struct Encoding: Equatable {
    /// libavcodec's name of the encoder.
    var encoder: String
    /// Bits per second; of video without ``hasTargetRate`` the most.
    var bitRate: Int
    var hasTargetRate = true
    // Video.
    var width: Int32 = 0
    var height: Int32 = 0
    var frameRate: [Int32] = [25, 1]
    var pixelAspect = PixelAspect(AVRational())
    /// It has keyframes only where they are forced, and a smaller buffer.
    var isRendition = false
    /// It keeps its size and its frame rate: pictures of another shape are padded, and frames are repeated or dropped.
    var isUniform = false
    /// For a still picture: a fixed quantiser in place of the bit rate, from 0 to ``coarsenessLimit``.
    var coarseness: Int?
    // Audio.
    var sampleRate: Int32 = 0
    var channelCount: Int32 = 0

    static let coarsenessLimit = 5
    /// Video encoders, best first.
    static let videoEncoders = ["libx264", "libopenh264", "mpeg2video"]
    /// The encoders that match other codecs than H.264.
    private static let matchingVideoEncoders = [
        AV_CODEC_ID_HEVC.rawValue: "libx265", AV_CODEC_ID_MPEG2VIDEO.rawValue: "mpeg2video",
        AV_CODEC_ID_MPEG4.rawValue: "mpeg4",
    ]
    private static let webMVideoEncoders = ["libvpx-vp9", "libvpx"]
    /// Audio encoders by muxer, where it is not AAC.
    private static let audioEncoders = [
        "webm": ["libopus", "libvorbis"], "ogg": ["libopus", "libvorbis"], "mp3": ["libmp3lame"],
        "mp2": ["mp2"],
        "ac3": ["ac3"],
    ]
    /// The frame rates of MPEG-2 video (ISO/IEC 13818-2 table 6-4).
    private static let mpeg2FrameRates: [[Int32]] = [
        [24000, 1001], [24, 1], [25, 1], [30000, 1001], [30, 1], [50, 1], [60000, 1001], [60, 1],
    ]

    /// True when video of a playlist can be made to match `codec`, which is not H.264.
    static func hasVideoEncoder(for codec: AVCodecID, _ ffmpeg: FFmpeg) -> Bool {
        matchingVideoEncoders[codec.rawValue].flatMap { ffmpeg.calls.avcodec_find_encoder_by_name($0) } != nil
    }

    /// The encoding of `track` for `container`, by the first of the encoders that this FFmpeg has.
    init(
        for track: MediaTrack, in container: MediaContainer, _ options: TranscodeOptions,
        videoEncoders: [String] = Encoding.videoEncoders
    ) throws(StageError) {
        let list = container.isTransportStream || options.mode == .all ? track.attributes.list : nil
        var names =
            track.isVideo
            ? container.muxerName == "webm" ? Encoding.webMVideoEncoders : videoEncoders
            : Encoding.audioEncoders[container.muxerName] ?? ["aac"]
        if options.mode == .auto, let matching = list.flatMap(Encoding.encoder) {
            names.insert(matching, at: 0)
        }
        guard let name = names.first(where: { track.ffmpeg.calls.avcodec_find_encoder_by_name($0) != nil })
        else {
            throw .failure(
                "\(container.name) needs \(track.kindName) from the encoder \(names.joined(separator: " or ")), "
                    + "which this FFmpeg lacks; use another container")
        }
        encoder = name
        bitRate = 0
        switch list {
        case .video(_, let shape?) where options.mode == .all:
            isUniform = true
            chooseVideo(Encoding.uniformShape(shape, size: options.size), rate: options.videoRate, size: nil)
        case .audio(_, let coding):
            let isMatched = options.mode == .auto && name == Encoding.encoder(for: .audio(number: 0, coding))
            chooseAudio(coding.encodable, isMatched: isMatched, rate: options.audioRate)
        case _ where track.isVideo:
            chooseVideo(VideoShape(track), rate: options.videoRate, size: options.size)
        default: chooseAudio(AudioCoding(track), isMatched: false, rate: options.audioRate)
        }
    }

    /// The encoder that continues a track of a playlist; `nil` for the usual one.
    private static func encoder(for list: ListTrack) -> String? {
        switch list {
        case .video(let codec, _): matchingVideoEncoders[codec.rawValue]
        case .audio(_, let coding): SilentFrame.encoderName(for: coding.encodable.codec)
        }
    }

    /// The shape for all video of a playlist that begins with `first`. Phones state an average frame rate, which is taken
    /// for the standard one near it. That of a slide show would not do for the other entries.
    private static func uniformShape(_ first: VideoShape, size: PictureSize?) -> VideoShape {
        var shape = size?.frame ?? first
        if let size, size.frame == nil {
            (shape.width, shape.height) = size.fitting((first.width, first.height))
        }
        let rate = Double(first.frameRate.num) / Double(first.frameRate.den)
        let standard = nearestStandardRate(to: rate)
        let isNear = abs(Double(standard[0]) / Double(standard[1]) / rate - 1) < 0.02
        shape.frameRate = isNear ? AVRational(num: standard[0], den: standard[1]) : first.frameRate
        if rate < 10 { shape.frameRate = VideoShape.usual.frameRate }
        return shape
    }

    private static func nearestStandardRate(to framesPerSecond: Double) -> [Int32] {
        func distance(_ rate: [Int32]) -> Double { abs(Double(rate[0]) / Double(rate[1]) - framesPerSecond) }
        return mpeg2FrameRates.min { distance($0) < distance($1) } ?? [25, 1]
    }

    /// The encoding of a rendition of `track`. Its rate is a limit, so a still picture takes less.
    init(for track: MediaTrack, _ plan: RenditionPlan) throws(StageError) {
        var options = try TranscodeOptions(.all, videoRate: plan.bitRate)
        options.size = PictureSize(
            height: min(plan.rendition.height ?? .max, Int(track.parameters.pointee.height)))
        try self.init(for: track, in: .hls, options, videoEncoders: Array(Encoding.videoEncoders.dropLast()))
        (isRendition, hasTargetRate) = (true, encoder != "libx264")
    }

    private mutating func chooseVideo(_ shape: VideoShape, rate: Int?, size: PictureSize?) {
        (width, height) = size?.fitting((shape.width, shape.height)) ?? (shape.width, shape.height)
        pixelAspect = shape.pixelAspect
        frameRate = [shape.frameRate.num, shape.frameRate.den]
        if hasFixedFrameRate { frameRate = Encoding.nearestStandardRate(to: framesPerSecond) }
        // About 3.5 Mbit/s for 720p25; MPEG-2 and MPEG-4 Part 2 need twice as much.
        let bitsPerPixel = encoder.hasPrefix("mpeg") ? 0.3 : 0.15
        let fitting = Int(Double(width) * Double(height) * framesPerSecond * bitsPerPixel)
        bitRate = rate ?? min(max(fitting, 500_000), 50_000_000)
        hasTargetRate = rate != nil || !["libx264", "libx265"].contains(encoder)
    }

    /// Audio that `isMatched` gets exactly `coding`. Other audio gets the nearest that its encoder takes.
    private mutating func chooseAudio(_ coding: AudioCoding, isMatched: Bool, rate: Int?) {
        let rates: [Int32] =
            switch encoder {
            case "libopus": []
            case "aac": AudioCoding.aacRates.filter { $0 < 48000 }
            default: [32000, 44100]
            }
        sampleRate = isMatched || rates.contains(coding.sampleRate) ? coding.sampleRate : 48000
        channelCount = AudioCoding.commonChannelCount(
            near: coding.channelCount, isStereoAtMost: ["libmp3lame", "mp2"].contains(encoder))
        let needsMore =
            ["mp2", "ac3", "eac3", "libmp3lame"].contains(encoder) && channelCount <= 2 && sampleRate >= 32000
        bitRate = rate ?? min(needsMore ? 96_000 : 64_000, 4 * Int(sampleRate)) * Int(channelCount)
    }

    /// The encoding for `frame` of `source` where that states another pixel aspect ratio; else `nil`. The container's
    /// ratio overrides the frames', and a frame of another size is scaled to fit.
    func adapted(to frame: UnsafePointer<AVFrame>, of source: MediaTrack) -> Encoding? {
        let stated = PixelAspect(frame.pointee.sample_aspect_ratio)
        guard isVideo, !isUniform, stated.isStated, source.attributes.containerAspect == nil,
            frame.pointee.width == source.parameters.pointee.width,
            frame.pointee.height == source.parameters.pointee.height
        else { return nil }
        var next = self
        next.pixelAspect = source.orientation.isTransposed ? stated.inverse : stated
        return next.pixelAspect == pixelAspect ? nil : next
    }

    var isVideo: Bool { width > 0 }
    var shape: VideoShape { VideoShape(width: width, height: height, pixelAspect: pixelAspect) }
    /// True for an encoder that takes frames only at standard rates.
    var hasFixedFrameRate: Bool { encoder == "mpeg2video" }
    private var framesPerSecond: Double { Double(frameRate[0]) / Double(frameRate[1]) }

    /// The unit of the encoder's timestamps.
    var timeBase: AVRational {
        guard isVideo else { return AVRational(num: 1, den: sampleRate) }
        if hasFixedFrameRate { return AVRational(num: frameRate[1], den: frameRate[0]) }
        // MPEG-4 Part 2 counts the ticks of a second in 16 bits.
        return AVRational(num: 1, den: encoder == "mpeg4" ? 30_000 : 90_000)
    }

    /// The sample format that the encoder takes, and FFmpeg's name for it.
    var sampleFormat: (value: AVSampleFormat, name: String) {
        switch encoder {
        case "mp2": (AV_SAMPLE_FMT_S16, "s16")
        case "libopus": (AV_SAMPLE_FMT_FLT, "flt")
        default: (AV_SAMPLE_FMT_FLTP, "fltp")
        }
    }

    /// The encoder's options. Video has no B-frames and a buffer of one second. ``Encoder`` forces keyframes by time, so
    /// the interval in frames is the longest that MPEG-2's encoder takes.
    var settings: NamedValues {
        if let coarseness { return stillSettings(coarseness: coarseness) }
        var settings: NamedValues = hasTargetRate ? [("b", String(bitRate))] : []
        // FFmpeg's manual calls this coder worse only below that rate. It takes a fraction of the time.
        if encoder == "aac", bitRate >= 64_000 * Int(channelCount) { settings.append(("aac_coder", "fast")) }
        guard isVideo else { return settings }
        settings += [
            ("g", isRendition ? "100000" : "600"), ("bf", "0"), ("maxrate", String(bitRate)),
            ("bufsize", String(isRendition ? bitRate / 2 : bitRate)),
            ("threads", String(CodecThreads.count())),
        ]
        if isRendition, encoder == "libx264" { settings += [("forced-idr", "1"), ("sc_threshold", "0")] }
        switch encoder {
        case "libx264": return settings + [("preset", "veryfast"), ("tune", "zerolatency")]
        case "libx265":
            return settings + [("preset", "ultrafast"), ("tune", "zerolatency"), ("forced-idr", "1")]
                + [("x265-params", "log-level=none:open-gop=0")]
        case "libvpx", "libvpx-vp9":
            return settings + [("deadline", "realtime"), ("cpu-used", "8"), ("lag-in-frames", "0")]
        default: return settings
        }
    }

    /// With a fixed quantiser, the frames behind the keyframe add nothing to it. Each step halves the precision.
    private func stillSettings(coarseness: Int) -> NamedValues {
        let common: NamedValues = [("g", "600"), ("bf", "0"), ("threads", "1")]
        let quantiser = String(
            encoder.hasPrefix("mpeg") ? min(31, 3 << coarseness) : min(51, 22 + 6 * coarseness))
        let fast = [("qp", quantiser), ("preset", "superfast"), ("tune", "zerolatency")]
        switch encoder {
        case "libx264": return common + fast
        case "libx265": return common + fast + [("x265-params", "log-level=none:pools=none:open-gop=0")]
        default: return common + [("qmin", quantiser), ("qmax", quantiser)]
        }
    }
}
