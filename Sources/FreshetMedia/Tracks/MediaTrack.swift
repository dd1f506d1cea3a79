import CFFmpeg
import FreshetCore

/// One elementary stream of a medium, as long as it is coded in one way. A stream whose coding changes becomes a new
/// track.
final class MediaTrack: @unchecked Sendable {
    // Safe to share: nothing is written once the track is part of a format.

    /// What the container says about a stream, beside its coding.
    struct Attributes {
        /// The unit of the track's timestamps.
        var timeBase: AVRational
        /// Frames a second, where known; 0/1 where not.
        var frameRate = AVRational(num: 0, den: 1)
        /// AV_DISPOSITION_… bits (default, forced, …).
        var disposition: Int32 = 0
        /// Language, title and the like.
        var metadata: NamedValues = []
        /// The stream's number in its container: the PID in a transport stream.
        var identifier: Int32 = 0
        /// Rotation, HDR metadata, stereo and spherical layout.
        var sideData: [(type: AVPacketSideDataType, bytes: [UInt8])] = []
        /// The container's pixel aspect ratio, where the frames state another one or none.
        var containerAspect: PixelAspect?
        /// True for a track that an encoder of this process makes.
        var isTranscoded = false
        /// How much video an edit list hides between the first keyframe and the first picture that is shown.
        var hiddenMicroseconds: Int64 = 0
        /// When the container says that the stream ends, in microseconds.
        var statedEnd: Int64?
        /// For a track of a playlist's entry: the list's track that it plays on.
        var list: ListTrack?
        /// For subtitles that have a file of their own: its path.
        var subtitleFile: String?
    }

    /// FFmpeg's codec parameters; owned by this object.
    let parameters: UnsafeMutablePointer<AVCodecParameters>
    var attributes: Attributes
    /// The configuration that the frames of an AAC track carry in band (ADTS, LATM).
    var inBandConfiguration: AudioSpecificConfig?
    let ffmpeg: FFmpeg

    /// A track with a copy of `source`, or with empty parameters.
    init(
        _ ffmpeg: FFmpeg, _ source: UnsafePointer<AVCodecParameters>?, _ attributes: Attributes
    ) throws(StageError) {
        self.ffmpeg = ffmpeg
        self.attributes = attributes
        guard let parameters = ffmpeg.calls.avcodec_parameters_alloc() else {
            throw .failure("out of memory for the description of a stream")
        }
        self.parameters = parameters
        if source != nil, ffmpeg.calls.avcodec_parameters_copy(parameters, source) < 0 {
            throw .failure("out of memory for the description of a stream")
        }
    }

    /// What libavformat knows of `stream`.
    convenience init(_ ffmpeg: FFmpeg, _ stream: UnsafeMutablePointer<AVStream>) throws(StageError) {
        let kept = [
            AV_PKT_DATA_DISPLAYMATRIX, AV_PKT_DATA_STEREO3D, AV_PKT_DATA_SPHERICAL,
            AV_PKT_DATA_MASTERING_DISPLAY_METADATA, AV_PKT_DATA_CONTENT_LIGHT_LEVEL, AV_PKT_DATA_DOVI_CONF,
        ]
        let attributes = Attributes(
            timeBase: stream.pointee.time_base, frameRate: stream.pointee.avg_frame_rate,
            disposition: stream.pointee.disposition, metadata: ffmpeg.entries(stream.pointee.metadata),
            identifier: stream.pointee.id, sideData: MediaTrack.sideData(of: stream, types: kept))
        try self.init(ffmpeg, stream.pointee.codecpar, attributes)
        let times = [stream.pointee.start_time, stream.pointee.duration]
        // Matroska has only a tag for it.
        if let tag = attributes.metadata.value("DURATION").flatMap(ParameterReader.seconds) {
            self.attributes.statedEnd = tag.count / 1000
        } else if times.allSatisfy({ ffmpeg.isClockTime($0, in: timeBase) }) {
            self.attributes.statedEnd = times.map(microseconds).reduce(0, +)
        }
        // A container's pixel aspect ratio overrides the codec's.
        let stated = PixelAspect(stream.pointee.sample_aspect_ratio)
        if stated.isStated {
            if stated != pixelAspect { self.attributes.containerAspect = stated }
            parameters.pointee.sample_aspect_ratio = stated.ratio
        }
    }

    deinit {
        var parameters: UnsafeMutablePointer<AVCodecParameters>? = parameters
        ffmpeg.calls.avcodec_parameters_free(&parameters)
    }

    /// The same coding with other `attributes`.
    func copy(with attributes: Attributes) throws(StageError) -> MediaTrack {
        let copy = try MediaTrack(ffmpeg, parameters, attributes)
        copy.inBandConfiguration = inBandConfiguration
        return copy
    }

    /// The same coding with the language and the role of `model`, and on the same track of its playlist.
    func standingIn(for model: MediaTrack) throws(StageError) -> MediaTrack {
        var attributes = attributes
        attributes.metadata = model.attributes.metadata
        attributes.disposition = model.attributes.disposition
        attributes.list = model.attributes.list
        return try copy(with: attributes)
    }

    /// The side data of `stream` that are of one of `types`.
    static func sideData(
        of stream: UnsafeMutablePointer<AVStream>, types: [AVPacketSideDataType]
    ) -> [(type: AVPacketSideDataType, bytes: [UInt8])] {
        var count: Int32 = 0
        let first = cffmpeg_stream_side_data(stream, &count)
        return UnsafeBufferPointer(start: first, count: Int(count)).filter { types.contains($0.type) }
            .map { ($0.type, Array(UnsafeBufferPointer(start: $0.data, count: $0.size))) }
    }

    /// Video, audio, subtitle or data.
    var kind: AVMediaType { parameters.pointee.codec_type }
    var codec: AVCodecID { parameters.pointee.codec_id }
    var timeBase: AVRational { attributes.timeBase }
    var isVideo: Bool { kind == AVMEDIA_TYPE_VIDEO }
    var isAudio: Bool { kind == AVMEDIA_TYPE_AUDIO }
    /// True for video and audio.
    var isPlayed: Bool { isVideo || isAudio }
    var pixelAspect: PixelAspect { PixelAspect(parameters.pointee.sample_aspect_ratio) }
    /// True for cover art: a still picture that belongs to the file.
    var isAttachedPicture: Bool { attributes.disposition & AV_DISPOSITION_ATTACHED_PIC != 0 }

    /// False for subtitles, data and cover art, whose times say nothing about the medium's clock.
    var movesClock: Bool { isPlayed && !isAttachedPicture }
    /// True for video that has begun, and is no cover art.
    var isMovingPicture: Bool { isVideo && !isAttachedPicture && isKnown }
    /// True for video that states a believable frame rate.
    var hasFrameRate: Bool {
        attributes.frameRate.den > 0
            && (1...240).contains(attributes.frameRate.num / attributes.frameRate.den)
    }
    /// How long a frame lasts at the stated frame rate, in the track's time base; 0 where no rate is stated.
    var frameDuration: Int64 {
        let rate = attributes.frameRate
        guard rate.num > 0, rate.den > 0, timeBase.num > 0 else { return 0 }
        return Int64(rate.den) * Int64(timeBase.den) / (Int64(rate.num) * Int64(timeBase.num))
    }
    var identity: TrackIdentity { TrackIdentity(self) }

    /// `ticks` of the track's time base, in microseconds.
    func microseconds(_ ticks: Int64) -> Int64 { ffmpeg.calls.av_rescale_q(ticks, timeBase, .microseconds) }

    /// `time` in the track's time base, in ticks of 27 MHz.
    func ticks(_ time: Int64) -> Int64 { ffmpeg.calls.av_rescale_q(time, timeBase, .ticks27M) }

    /// True for audio codecs whose frames all have the same number of samples.
    var hasEqualFrames: Bool {
        codec == AV_CODEC_ID_AAC || codec == AV_CODEC_ID_AAC_LATM || AudioHeaders.reads(codec)
    }

    /// True for video and audio, but not for the text that FFmpeg shows as video.
    var isMedia: Bool {
        movesClock
            && ![AV_CODEC_ID_ANSI, AV_CODEC_ID_BINTEXT, AV_CODEC_ID_XBIN, AV_CODEC_ID_IDF].contains(codec)
    }

    /// The codec configuration that the container holds.
    var extradata: [UInt8] {
        Array(
            UnsafeBufferPointer(
                start: parameters.pointee.extradata, count: Int(parameters.pointee.extradata_size)))
    }

    /// How the frames of an AAC track are framed; `nil` for raw frames and other codecs.
    var aacFraming: AACFraming.Kind? {
        if codec == AV_CODEC_ID_AAC_LATM { return .latm }
        return codec == AV_CODEC_ID_AAC && parameters.pointee.extradata_size == 0 ? .adts : nil
    }

    /// False for a stream that is announced and has not begun: only its codec is known.
    var isKnown: Bool {
        if isVideo { return parameters.pointee.width > 0 }
        if !isAudio { return true }
        return parameters.pointee.sample_rate > 0 && (aacFraming == nil || inBandConfiguration != nil)
    }

    /// How long an audio frame is, in microseconds; 0 where unknown.
    var frameMicroseconds: Int64 {
        guard parameters.pointee.sample_rate > 0 else { return 0 }
        return Int64(parameters.pointee.frame_size) * 1_000_000 / Int64(parameters.pointee.sample_rate)
    }

    /// How a player turns the picture.
    var orientation: Orientation {
        let matrix = attributes.sideData.first { $0.type == AV_PKT_DATA_DISPLAYMATRIX }
        return matrix?.bytes.withUnsafeBytes(Orientation.init(displayMatrix:)) ?? .upright
    }

    /// The part of the extradata that a decoder needs. FLAC's STREAMINFO also has the file's length and checksum.
    private var configuration: [UInt8] {
        let bytes = extradata
        if codec == AV_CODEC_ID_H264 || codec == AV_CODEC_ID_HEVC {
            let lengthByteCount = VideoHeaders(codec, extradata: bytes)?.lengthByteCount ?? 0
            let filter = codec == AV_CODEC_ID_H264 ? "h264_mp4toannexb" : "hevc_mp4toannexb"
            let headers =
                lengthByteCount == 0
                ? bytes : try? BitstreamFilter(ffmpeg, filter, parameters, timeBase).extradata
            guard let units = headers?.withUnsafeBytes(VideoHeaders.distinctUnits) else { return bytes }
            return [UInt8(lengthByteCount)] + units.joined(separator: [0, 0, 1])
        }
        guard codec == AV_CODEC_ID_FLAC, bytes.count == 34 else { return bytes }
        return Array(bytes[..<4] + bytes[10..<13]) + [bytes[13] & 0xF0]
    }

    /// True when a container's header for `other` describes this track too.
    func isCoded(like other: MediaTrack) -> Bool {
        if self === other { return true }
        let (one, two) = (parameters.pointee, other.parameters.pointee)
        return one.codec_type == two.codec_type && one.codec_id == two.codec_id && one.width == two.width
            && one.height == two.height && one.sample_rate == two.sample_rate
            && one.ch_layout.nb_channels == two.ch_layout.nb_channels
            && (extradata == other.extradata || configuration == other.configuration)
            && inBandConfiguration == other.inBandConfiguration && orientation == other.orientation
            && pixelAspect == other.pixelAspect
    }

    /// "video", "audio", "subtitle", "data" or "attachment".
    var kindName: String {
        switch kind {
        case AVMEDIA_TYPE_VIDEO: "video"
        case AVMEDIA_TYPE_AUDIO: "audio"
        case AVMEDIA_TYPE_SUBTITLE: "subtitle"
        case AVMEDIA_TYPE_DATA: "data"
        default: "attachment"
        }
    }

    /// Codec and kind: "h264 video".
    var name: String { "\(ffmpeg.codecName(codec)) \(kindName)" }

    /// The coding in words: "h264 320x240", "aac 48000 Hz stereo".
    var coding: String {
        let (name, known) = (ffmpeg.codecName(codec), parameters.pointee)
        if isVideo { return "\(name) \(known.width)x\(known.height)" }
        guard isAudio else { return name }
        let count = known.ch_layout.nb_channels
        return
            "\(name) \(known.sample_rate) Hz \(count == 1 ? "mono" : count == 2 ? "stereo" : "\(count) channels")"
    }
}
