import CFFmpeg
import FreshetCore

/// One stream of a container that is being written: converts its frames to the framing that the container wants, and
/// keeps their times rising.
final class OutputStream {
    /// The coding that the container's header describes.
    let track: MediaTrack
    /// The PID in a transport stream; 0 in other containers.
    let pid: Int32
    /// The last decoding time written, in the stream's time base.
    var lastDecode: Int64?
    /// True when the track's pixel aspect ratio can be stated neither in the container nor in the frames.
    private(set) var losesAspect = false
    private let ffmpeg: FFmpeg
    private let stream: UnsafeMutablePointer<AVStream>
    private var filter: BitstreamFilter?
    /// Takes AAC out of its framing, and puts it into ADTS.
    private var unwrapping: AACFraming?
    private var wrapping: AudioSpecificConfig?

    /// Adds a stream for `track` to `context`, which writes `container`.
    init(
        _ track: MediaTrack, pid: Int32, in context: UnsafeMutablePointer<AVFormatContext>,
        _ container: MediaContainer
    ) throws(StageError) {
        self.track = track
        self.pid = pid
        ffmpeg = track.ffmpeg
        guard let stream = ffmpeg.calls.avformat_new_stream(context, nil),
            ffmpeg.calls.avcodec_parameters_copy(stream.pointee.codecpar, track.parameters) >= 0
        else { throw .failure("out of memory for a stream") }
        self.stream = stream
        // Each container has its own tags for codecs. Apple's players open HEVC only under hvc1.
        stream.pointee.codecpar.pointee.codec_tag =
            container.isMP4 && track.codec == AV_CODEC_ID_HEVC ? OutputStream.tag("hvc1") : 0
        stream.pointee.id = pid
        stream.pointee.time_base = track.timeBase
        stream.pointee.avg_frame_rate = track.attributes.frameRate
        stream.pointee.disposition = track.attributes.disposition
        stream.pointee.sample_aspect_ratio = track.parameters.pointee.sample_aspect_ratio
        for (name, value) in track.attributes.metadata {
            _ = ffmpeg.calls.av_dict_set(&stream.pointee.metadata, name, value, 0)
        }
        for (type, bytes) in track.attributes.sideData
        where cffmpeg_add_stream_side_data(stream, type, bytes, bytes.count) < 0 {
            throw .failure("out of memory for a stream")
        }
        if container.isTransportStream { try chooseVideoFilter() }
        try chooseAACFraming(container)
    }

    private static func tag(_ name: String) -> UInt32 {
        name.utf8.reversed().reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// Gives H.264 or HEVC in MP4 the sample entry whose frames may bring other parameter sets (ISO/IEC 14496-15).
    func markInBandParameterSets() {
        if track.codec == AV_CODEC_ID_H264 { stream.pointee.codecpar.pointee.codec_tag = Self.tag("avc3") }
        if track.codec == AV_CODEC_ID_HEVC { stream.pointee.codecpar.pointee.codec_tag = Self.tag("hev1") }
    }

    /// Its number in the container.
    var index: Int { Int(stream.pointee.index) }

    /// A transport stream has no field for the aspect ratio, so one that only the source's container states is written
    /// into the video's own headers.
    private func chooseVideoFilter() throws(StageError) {
        let (before, after) = headerRepeaters
        func make(_ names: [String]) throws(StageError) -> BitstreamFilter {
            try BitstreamFilter(ffmpeg, names.joined(separator: ","), track.parameters, track.timeBase)
        }
        if let aspect = track.attributes.containerAspect {
            if let name = aspectFilter(aspect), let made = try? make(before + [name] + after) {
                filter = made
                return try ffmpeg.setExtradata(made.extradata, of: stream.pointee.codecpar)
            }
            losesAspect = true
        }
        if !after.isEmpty { filter = try make(before + after) }
    }

    /// A receiver that joins a transport stream needs the codec configuration at each keyframe. libavformat repeats that
    /// of HEVC by itself, that of H.264 only at IDR pictures, and that of MPEG-4 Part 2 never. These filters run before
    /// and after any that edits the configuration.
    private var headerRepeaters: (before: [String], after: [String]) {
        let extradata = track.extradata
        if extradata.isEmpty { return ([], []) }
        switch track.codec {
        case AV_CODEC_ID_H264 where VideoHeaders.isMP4Record(extradata):
            // Such a stream has no start codes. The delimiter comes first in an access unit (ITU-T H.264, 7.4.1.2.3):
            // it is removed, and the muxer puts one in front.
            return (["h264_mp4toannexb", "filter_units=remove_types=9"], ["dump_extra"])
        case AV_CODEC_ID_MPEG4: return ([], ["dump_extra"])
        default: return ([], [])
        }
    }

    /// The filters that write `aspect` into the video's headers; `nil` where there are none.
    private func aspectFilter(_ aspect: PixelAspect) -> String? {
        let option = "sample_aspect_ratio=\(aspect.ratio.num)/\(aspect.ratio.den)"
        switch track.codec {
        case AV_CODEC_ID_H264: return "h264_metadata=\(option)"
        case AV_CODEC_ID_HEVC: return "hevc_mp4toannexb,hevc_metadata=\(option)"
        case AV_CODEC_ID_MPEG2VIDEO:
            // ISO/IEC 13818-2 table 6-3 has square pixels and three display ratios. The filter writes square pixels for
            // any other ratio. ITU-R BT.601 pixels make a picture 2.3 % wider than its nominal ratio.
            let size = track.parameters.pointee
            let display = aspect.value * Double(size.width) / Double(size.height)
            let ratios: [(Double, Double)] = aspect.value == 1 ? [(1, 1)] : [(4, 3), (16, 9), (221, 100)]
            return ratios.first { aspect.value == 1 || abs(display * $1 / $0 - 1) < 0.03 }
                .map { "mpeg2_metadata=display_aspect_ratio=\(Int($0))/\(Int($1))" }
        default: return nil
        }
    }

    /// MP4 and Matroska want raw AAC frames and the configuration in front; the others want ADTS. ADTS and LATM stay as
    /// they are where they fit, unless the channel layout must be repeated in every frame.
    private func chooseAACFraming(_ container: MediaContainer) throws(StageError) {
        let framing = track.aacFraming
        guard track.codec == AV_CODEC_ID_AAC || (framing == .latm && !container.keepsLATM),
            let configuration = track.inBandConfiguration ?? AudioSpecificConfig(track.extradata)
        else { return }
        if container.usesADTS, framing == .adts, configuration.programConfig.isEmpty { return }
        unwrapping = framing.map { AACFraming($0, configuration: configuration) }
        stream.pointee.codecpar.pointee.codec_id = AV_CODEC_ID_AAC
        if container.usesADTS {
            wrapping = configuration
            try ffmpeg.setExtradata([], of: stream.pointee.codecpar)
        } else if framing != nil {
            try ffmpeg.setExtradata(configuration.bytes, of: stream.pointee.codecpar)
        }
    }

    /// Marks the first `microseconds` of the audio as an encoder's priming, by Matroska's codec delay.
    func markPriming(microseconds: Int64) {
        let sampleCount = (microseconds * Int64(track.parameters.pointee.sample_rate) + 500_000) / 1_000_000
        stream.pointee.codecpar.pointee.initial_padding = Int32(clamping: sampleCount)
    }

    /// Makes `sample`, whose times are in `base`, a packet of this stream: 0 or above, or an error code. The code for
    /// "try again" says that nothing is left of it.
    func prepare(_ sample: Sample, from base: AVRational) throws(StageError) -> Int32 {
        let packet = sample.packet
        // Some encoders leave ADTS headers in a container that has the configuration in front.
        if track.codec == AV_CODEC_ID_AAC, sample.bytes.first == 0xFF, track.aacFraming == nil {
            var framing = AACFraming(.adts)
            if let payload = framing.payload(of: sample.bytes) { try sample.setBytes(payload, ffmpeg) }
        }
        if unwrapping != nil {
            guard let payload = unwrapping?.payload(of: sample.bytes) else {
                return Int32(CFFMPEG_INVALID_DATA)
            }
            try sample.setBytes(payload, ffmpeg)
        }
        if let wrapping {
            guard let frame = wrapping.adtsFrame(sample.bytes) else { return Int32(CFFMPEG_INVALID_DATA) }
            try sample.setBytes(frame, ffmpeg)
        }
        ffmpeg.calls.av_packet_rescale_ts(packet, base, stream.pointee.time_base)
        if let lastDecode, packet.pointee.dts <= lastDecode { packet.pointee.dts = lastDecode + 1 }
        packet.pointee.pts = max(packet.pointee.pts, packet.pointee.dts)
        lastDecode = packet.pointee.dts
        packet.pointee.stream_index = stream.pointee.index
        packet.pointee.pos = -1
        guard let code = filter?.apply(to: packet) else { return 0 }
        // The container has the configuration that a filter announces.
        cffmpeg_remove_packet_side_data(packet, AV_PKT_DATA_NEW_EXTRADATA)
        return code
    }
}
