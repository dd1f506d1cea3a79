import CFFmpeg
import FreshetCore

/// Some of libavcodec's bit stream filters in a row, of the kind that gives one packet for each it takes.
final class BitstreamFilter {
    private let ffmpeg: FFmpeg
    private var context: UnsafeMutablePointer<AVBSFContext>?

    /// The filters `names`, as FFmpeg writes them (`first=option=value,second`), for a stream of `parameters`.
    init(
        _ ffmpeg: FFmpeg, _ names: String, _ parameters: UnsafePointer<AVCodecParameters>,
        _ timeBase: AVRational
    ) throws(StageError) {
        self.ffmpeg = ffmpeg
        guard ffmpeg.calls.av_bsf_list_parse_str(names, &context) >= 0, let context,
            ffmpeg.calls.avcodec_parameters_copy(context.pointee.par_in, parameters) >= 0
        else { throw .failure("FFmpeg has no bit stream filter \(names)") }
        context.pointee.time_base_in = timeBase
        let code = ffmpeg.calls.av_bsf_init(context)
        if code < 0 { throw .failure("FFmpeg's filter \(names) cannot be used: \(ffmpeg.explain(code))") }
    }

    deinit { ffmpeg.calls.av_bsf_free(&context) }

    /// The codec configuration of the converted stream.
    var extradata: [UInt8] {
        let parameters = context?.pointee.par_out.pointee
        return Array(
            UnsafeBufferPointer(start: parameters?.extradata, count: Int(parameters?.extradata_size ?? 0)))
    }

    /// Converts `packet` in place; 0 or an error code.
    func apply(to packet: UnsafeMutablePointer<AVPacket>) -> Int32 {
        var code = ffmpeg.calls.av_bsf_send_packet(context, packet)
        if code >= 0 { code = ffmpeg.calls.av_bsf_receive_packet(context, packet) }
        return code
    }
}
