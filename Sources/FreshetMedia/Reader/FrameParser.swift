import CFFmpeg
import FreshetCore

/// Cuts the PES packets of one stream into frames, with libavcodec's parser.
///
/// The parser of video finds a frame's end at the beginning of the next, which costs a frame of delay. Once some PES
/// packets in a row were one frame each, it is told so, until a packet shows otherwise.
final class FrameParser {
    private static let probationCount = 4

    private let ffmpeg: FFmpeg
    private let context: UnsafeMutablePointer<AVCodecContext>
    private let timeBase: AVRational
    private var parser: UnsafeMutablePointer<AVCodecParserContext>?
    /// PES packets in a row that were one frame; `nil` where that is not to be expected.
    private var alignedCount: Int?
    private var lastByteCount = 0

    /// A parser for a stream with `parameters`. Packets of a codec that has none are frames. Only one that
    /// `isImmediate` relies on PES packets being frames.
    init(
        _ ffmpeg: FFmpeg, _ parameters: UnsafePointer<AVCodecParameters>, timeBase: AVRational,
        isImmediate: Bool
    )
        throws(StageError)
    {
        guard let context = ffmpeg.calls.avcodec_alloc_context3(nil) else {
            throw .failure("out of memory for a parser")
        }
        (self.ffmpeg, self.context, self.timeBase) = (ffmpeg, context, timeBase)
        _ = ffmpeg.calls.avcodec_parameters_to_context(context, parameters)
        // The parser counts Opus at this rate, and does not say so.
        if context.pointee.codec_id == AV_CODEC_ID_OPUS { context.pointee.sample_rate = 48000 }
        alignedCount = isImmediate && context.pointee.codec_type == AVMEDIA_TYPE_VIDEO ? 0 : nil
        openParser()
    }

    deinit {
        ffmpeg.calls.av_parser_close(parser)
        var context: UnsafeMutablePointer<AVCodecContext>? = context
        ffmpeg.calls.avcodec_free_context(&context)
    }

    private var isAligned: Bool { alignedCount ?? 0 >= FrameParser.probationCount }

    private func openParser() {
        ffmpeg.calls.av_parser_close(parser)
        parser = ffmpeg.calls.av_parser_init(Int32(context.pointee.codec_id.rawValue))
    }

    /// The frames that are complete with the PES packet `sample`.
    func frames(of sample: Sample) throws(StageError) -> [Sample] {
        let packet = sample.packet.pointee
        let beginsFrame =
            packet.pts != unknownTimestamp
            && (sample.bytes.starts(with: [0, 0, 1]) || sample.bytes.starts(with: [0, 0, 0, 1]))
        if isAligned, !beginsFrame {
            alignedCount = nil
            openParser()
        }
        guard let parser else { return [sample] }
        var frames = try parse(packet)
        if isAligned {
            for frame in frames {
                (frame.packet.pointee.pts, frame.packet.pointee.dts) = (packet.pts, packet.dts)
            }
            return frames
        }
        // A start code's first zero may be counted to either frame.
        let wasFrame = beginsFrame && frames.count == 1 && abs(frames[0].bytes.count - lastByteCount) <= 1
        alignedCount = alignedCount.map { wasFrame ? $0 + 1 : 0 }
        lastByteCount = sample.bytes.count
        if isAligned {
            frames += try finish()
            parser.pointee.flags |= PARSER_FLAG_COMPLETE_FRAMES
        }
        return frames
    }

    /// Gives `track` the parameters that the parser has found.
    func describe(_ track: MediaTrack) {
        _ = ffmpeg.calls.avcodec_parameters_from_context(track.parameters, context)
    }

    /// The frame that the parser still holds.
    func flush() throws(StageError) -> [Sample] {
        if isAligned { return [] }
        defer { openParser() }
        return try finish()
    }

    private func finish() throws(StageError) -> [Sample] {
        var end = AVPacket()
        (end.pts, end.dts) = (unknownTimestamp, unknownTimestamp)
        return try parse(end)
    }

    private func parse(_ packet: AVPacket) throws(StageError) -> [Sample] {
        guard let parser else { return [] }
        var (packet, frames) = (packet, [Sample]())
        repeat {
            var (data, size): (UnsafeMutablePointer<UInt8>?, Int32) = (nil, 0)
            // With a negative position, the parser loses the first frame's times.
            let count = ffmpeg.calls.av_parser_parse2(
                parser, context, &data, &size, packet.data, packet.size, packet.pts, packet.dts, 0)
            (packet.pts, packet.dts) = (unknownTimestamp, unknownTimestamp)
            packet.data = packet.data?.advanced(by: Int(count))
            packet.size -= count
            guard let data, size > 0 else { continue }
            let frame = try Sample(ffmpeg)
            guard ffmpeg.calls.av_new_packet(frame.packet, size) >= 0 else {
                throw .failure("out of memory for a frame")
            }
            frame.packet.pointee.data.update(from: data, count: Int(size))
            describe(frame.packet, by: parser.pointee)
            frames.append(frame)
        } while packet.size > 0
        return frames
    }

    private func describe(_ packet: UnsafeMutablePointer<AVPacket>, by parser: AVCodecParserContext) {
        (packet.pointee.pts, packet.pointee.dts) = (parser.pts, parser.dts)
        let isIntra = parser.pict_type == AV_PICTURE_TYPE_I.rawValue
        if parser.key_frame == 1 || parser.key_frame == -1 && isIntra {
            packet.pointee.flags |= AV_PKT_FLAG_KEY
        }
        let rate = context.pointee.framerate
        if [AV_PICTURE_STRUCTURE_TOP_FIELD, AV_PICTURE_STRUCTURE_BOTTOM_FIELD].contains(
            parser.picture_structure), rate.num > 0,
            context.pointee.codec_id == AV_CODEC_ID_H264
        {
            packet.pointee.duration =
                ffmpeg.calls.av_rescale_q(1, AVRational(num: rate.den, den: rate.num), timeBase) / 2
        }
        guard context.pointee.sample_rate > 0, parser.duration > 0 else { return }
        packet.pointee.duration = ffmpeg.calls.av_rescale_q(
            Int64(parser.duration), AVRational(num: 1, den: context.pointee.sample_rate), timeBase)
    }
}
