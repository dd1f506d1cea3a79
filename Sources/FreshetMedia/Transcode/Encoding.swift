import CFFmpeg
import FreshetCore
import FreshetWire

/// How one track is encoded: the encoder, what it is fed, and its settings, all chosen for low delay.
struct Encoding: Equatable {
    /// The audio that a track is to continue.
    struct AudioMatch {
        var encoder: String
        var sampleRate: Int32
    }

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
    /// For a still picture: a fixed quantiser in place of the bit rate, from 0 to ``coarsenessLimit``.
    var coarseness: Int?
    // Audio.
    var sampleRate: Int32 = 0
    var channelCount: Int32 = 0

    static let coarsenessLimit = 5
    /// Video encoders, best first.
    static let videoEncoders = ["libx264", "libopenh264", "mpeg2video"]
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

    /// The encoding of `track` for `container`, by the first of the encoders that this FFmpeg has.
    init(
        for track: MediaTrack, in container: MediaContainer, _ options: TranscodeOptions,
        videoEncoders: [String] = Encoding.videoEncoders, matching match: AudioMatch? = nil
    ) throws(StageError) {
        let names =
            track.isVideo
            ? container.muxerName == "webm" ? Encoding.webMVideoEncoders : videoEncoders
            : match.map { [$0.encoder] } ?? Encoding.audioEncoders[container.muxerName] ?? ["aac"]
        guard let name = names.first(where: { track.ffmpeg.calls.avcodec_find_encoder_by_name($0) != nil })
        else {
            throw .failure(
                "\(container.name) needs \(track.kindName) from the encoder \(names.joined(separator: " or ")), "
                    + "which this FFmpeg lacks; use another container")
        }
        encoder = name
        bitRate = 0
        if track.isVideo {
            chooseVideo(track, rate: options.videoRate, size: options.size)
        } else {
            chooseAudio(track, rate: options.audioRate, matching: match)
        }
    }

    /// The encoding of a rendition of `track`. Its rate is a limit, so a still picture takes less.
    init(for track: MediaTrack, _ plan: RenditionPlan) throws(StageError) {
        var options = try TranscodeOptions(.all, videoRate: plan.bitRate)
        options.size = PictureSize(
            height: min(plan.rendition.height ?? .max, Int(track.parameters.pointee.height)))
        try self.init(for: track, in: .hls, options, videoEncoders: Array(Encoding.videoEncoders.dropLast()))
        (isRendition, hasTargetRate) = (true, encoder != "libx264")
    }

    private mutating func chooseVideo(_ track: MediaTrack, rate: Int?, size: PictureSize?) {
        let source = track.parameters.pointee
        // 4:2:0 needs even sizes.
        (width, height) = (max(2, source.width & ~1), max(2, source.height & ~1))
        pixelAspect = track.pixelAspect
        if track.rotation % 180 == 90 {
            swap(&width, &height)
            pixelAspect = pixelAspect.inverse
        }
        if let size { (width, height) = size.fitting((width, height)) }
        let given = track.attributes.frameRate
        if track.hasFrameRate { frameRate = [given.num, given.den] }
        if hasFixedFrameRate {
            func distance(_ rate: [Int32]) -> Double {
                abs(Double(rate[0]) / Double(rate[1]) - framesPerSecond)
            }
            frameRate = Encoding.mpeg2FrameRates.min { distance($0) < distance($1) } ?? frameRate
        }
        // About 3.5 Mbit/s for 720p25; MPEG-2 needs twice as much.
        let bitsPerPixel = encoder == "mpeg2video" ? 0.3 : 0.15
        let fitting = Int(Double(width) * Double(height) * framesPerSecond * bitsPerPixel)
        bitRate = rate ?? min(max(fitting, 500_000), 50_000_000)
        hasTargetRate = rate != nil || encoder != "libx264"
    }

    private mutating func chooseAudio(_ track: MediaTrack, rate: Int?, matching match: AudioMatch?) {
        let source = track.parameters.pointee
        let rates: [Int32] =
            switch encoder {
            case "libopus": []
            case "aac": [8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100]
            default: [32000, 44100]
            }
        // A change of the rate makes players restart their audio, but a low rate would cost quality.
        let wanted = match.flatMap { $0.sampleRate >= 44100 ? $0.sampleRate : nil } ?? source.sample_rate
        sampleRate = rates.contains(wanted) ? wanted : 48000
        // Layouts that every player knows: mono, stereo and 5.1.
        let count = source.ch_layout.nb_channels
        channelCount =
            count <= 2 ? max(1, count) : count > 8 || ["libmp3lame", "mp2"].contains(encoder) ? 2 : 6
        let perChannel =
            ["mp2", "ac3", "eac3", "libmp3lame"].contains(encoder) && channelCount <= 2 ? 96_000 : 64_000
        bitRate = rate ?? min(perChannel, 4 * Int(sampleRate)) * Int(channelCount)
    }

    /// The encoding for `frame` of `source` where that states another pixel aspect ratio; else `nil`. The container's
    /// ratio overrides the frames', and a frame of another size is scaled to fit.
    func adapted(to frame: UnsafePointer<AVFrame>, of source: MediaTrack) -> Encoding? {
        let stated = PixelAspect(frame.pointee.sample_aspect_ratio)
        guard isVideo, stated.isStated, source.attributes.containerAspect == nil,
            frame.pointee.width == source.parameters.pointee.width,
            frame.pointee.height == source.parameters.pointee.height
        else { return nil }
        var next = self
        next.pixelAspect = source.rotation % 180 == 90 ? stated.inverse : stated
        return next.pixelAspect == pixelAspect ? nil : next
    }

    var isVideo: Bool { width > 0 }
    /// True for an encoder that takes frames only at standard rates.
    var hasFixedFrameRate: Bool { encoder == "mpeg2video" }
    private var framesPerSecond: Double { Double(frameRate[0]) / Double(frameRate[1]) }

    /// The unit of the encoder's timestamps.
    var timeBase: AVRational {
        guard isVideo else { return AVRational(num: 1, den: sampleRate) }
        return hasFixedFrameRate
            ? AVRational(num: frameRate[1], den: frameRate[0]) : AVRational(num: 1, den: 90_000)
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
