import CFFmpeg
import FreshetCore
import FreshetWire

/// Cuts the PES packets of one stream into frames, with libavcodec's parser.
///
/// The parser of video finds a frame's end at the beginning of the next one.
final class FrameParser {
    private let ffmpeg: FFmpeg
    private let context: UnsafeMutablePointer<AVCodecContext>
    private let timeBase: AVRational
    private var parser: UnsafeMutablePointer<AVCodecParserContext>?
    /// True while the parser has bytes that it has not given as a frame.
    private(set) var holdsFrame = false

    /// A parser for a stream with `parameters`. Packets of a codec that has none are frames.
    init(_ ffmpeg: FFmpeg, _ parameters: UnsafePointer<AVCodecParameters>, timeBase: AVRational)
        throws(StageError)
    {
        guard let context = ffmpeg.calls.avcodec_alloc_context3(nil) else {
            throw .failure("out of memory for a parser")
        }
        (self.ffmpeg, self.context, self.timeBase) = (ffmpeg, context, timeBase)
        _ = ffmpeg.calls.avcodec_parameters_to_context(context, parameters)
        // The parser counts Opus at this rate, and does not say so.
        if context.pointee.codec_id == AV_CODEC_ID_OPUS { context.pointee.sample_rate = 48000 }
        openParser()
    }

    deinit {
        ffmpeg.calls.av_parser_close(parser)
        var context: UnsafeMutablePointer<AVCodecContext>? = context
        ffmpeg.calls.avcodec_free_context(&context)
    }

    private func openParser() {
        ffmpeg.calls.av_parser_close(parser)
        parser = ffmpeg.calls.av_parser_init(Int32(context.pointee.codec_id.rawValue))
    }

    /// The payload of a PES packet without the end of a picture whose beginning was missed. The parser would put that in
    /// front of the next picture, which muxers then refuse.
    func withoutLeftover(_ payload: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        guard !holdsFrame, [AV_CODEC_ID_H264, AV_CODEC_ID_HEVC].contains(context.pointee.codec_id),
            let unit = payload.withUnsafeBytes({ $0.bytes.nextUnit(from: 0) }),
            payload.prefix(unit - 3).contains(where: { $0 != 0 })
        else { return payload }
        return payload.dropFirst(unit - 3)
    }

    /// The frames that are complete with the PES packet `sample`.
    func frames(of sample: Sample) throws(StageError) -> [Sample] {
        guard parser != nil else { return [sample] }
        holdsFrame = true
        return try parse(sample.packet.pointee)
    }

    /// Gives `track` the parameters that the parser has found.
    func describe(_ track: MediaTrack) {
        _ = ffmpeg.calls.avcodec_parameters_from_context(track.parameters, context)
    }

    /// The frame that the parser still holds.
    func flush() throws(StageError) -> [Sample] {
        guard holdsFrame else { return [] }
        holdsFrame = false
        defer { openParser() }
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
            frame.parsed = Sample.Parsed(
                isIntra: parser.pointee.pict_type == AV_PICTURE_TYPE_I.rawValue,
                orderCount: parser.pointee.output_picture_number)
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
