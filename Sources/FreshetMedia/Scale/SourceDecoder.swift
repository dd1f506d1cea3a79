import CFFmpeg
import FreshetCore
import FreshetThreads

/// Decodes the PES packets of a transport stream's video, with no probing, and describes the pictures that come of them.
final class SourceDecoder {
    private static let timeBase = AVRational(num: 1, den: 90_000)
    /// The codecs of the stream types that it decodes (ISO/IEC 13818-1 table 2-34).
    private static let codecs: [UInt8: AVCodecID] = [
        0x01: AV_CODEC_ID_MPEG2VIDEO, 0x02: AV_CODEC_ID_MPEG2VIDEO, 0x10: AV_CODEC_ID_MPEG4,
        0x1B: AV_CODEC_ID_H264, 0x24: AV_CODEC_ID_HEVC,
    ]

    /// The pictures as they were last; `nil` before the first.
    private(set) var track: MediaTrack?
    /// PES packets a second, for a stream that states no frame rate or too high a one.
    var measuredRate: Int?
    private let ffmpeg: FFmpeg
    private let parser: FrameParser
    private let decoder: Decoder
    private var lastTime: Int64?

    /// A decoder of video with the PMT's `streamType`.
    init(_ ffmpeg: FFmpeg, streamType: UInt8) throws(StageError) {
        guard let codec = SourceDecoder.codecs[streamType] else {
            throw .failure("video of stream type \(streamType) cannot be decoded")
        }
        let coded = try MediaTrack(ffmpeg, nil, .init(timeBase: SourceDecoder.timeBase))
        (coded.parameters.pointee.codec_type, coded.parameters.pointee.codec_id) = (AVMEDIA_TYPE_VIDEO, codec)
        self.ffmpeg = ffmpeg
        parser = try FrameParser(ffmpeg, coded.parameters, timeBase: SourceDecoder.timeBase)
        // Each further thread delays the pictures by one frame.
        let threadCount = codec == AV_CODEC_ID_HEVC ? min(4, Processors.available.count) : 1
        decoder = try Decoder(ffmpeg, coded, threadCount: Int32(threadCount))
    }

    /// Decodes the payload of a PES packet with `times`, or with `nil` what is still held.
    func decode(
        _ payload: ArraySlice<UInt8>?, times: (presentation: Int64, decode: Int64)?,
        _ body: (UnsafeMutablePointer<AVFrame>, MediaTrack) throws(StageError) -> Void
    ) throws(StageError) {
        var samples: [Sample?]
        if let payload {
            let sample = try Sample(ffmpeg, bytes: payload)
            (sample.packet.pointee.pts, sample.packet.pointee.dts) =
                times ?? (unknownTimestamp, unknownTimestamp)
            samples = try parser.frames(of: sample)
        } else {
            samples = try parser.flush() + [nil]
        }
        try decode(samples, body)
    }

    /// The video has paused: decodes the frame whose end only the next one would show.
    func decodeLastFrame(_ body: (UnsafeMutablePointer<AVFrame>, MediaTrack) throws(StageError) -> Void)
        throws(StageError)
    {
        try decode(try parser.flush(), body)
    }

    private func decode(
        _ samples: [Sample?], _ body: (UnsafeMutablePointer<AVFrame>, MediaTrack) throws(StageError) -> Void
    ) throws(StageError) {
        for sample in samples {
            _ = try decoder.decode(sample) { frame throws(StageError) in
                let track = try describe(frame.pointee)
                let stated = decoder.context.pointee.framerate
                completeTime(of: frame, rate: stated.num > 0 ? stated : track.attributes.frameRate)
                try body(frame, track)
            }
        }
    }

    /// Only the first picture of a PES packet has a timestamp. Another follows the one that is shown before it.
    private func completeTime(of frame: UnsafeMutablePointer<AVFrame>, rate: AVRational) {
        if frame.pointee.pts == unknownTimestamp, let lastTime, rate.num > 0 {
            frame.pointee.best_effort_timestamp = lastTime + 90_000 * Int64(rate.den) / Int64(rate.num)
        }
        if frame.pointee.best_effort_timestamp != unknownTimestamp {
            lastTime = frame.pointee.best_effort_timestamp
        }
    }

    private func describe(_ frame: AVFrame) throws(StageError) -> MediaTrack {
        var rate = decoder.context.pointee.framerate
        if let measuredRate, rate.num <= 0 || Int(rate.num) > measuredRate * 2 * Int(rate.den) {
            // An encoder is not opened again for each change of a variable rate.
            rate = track?.attributes.frameRate ?? AVRational()
            if rate.num <= 0 || Int(rate.num) > measuredRate * 2 * Int(rate.den)
                || Int(rate.num) * 2 < measuredRate
            {
                rate = AVRational(num: Int32(clamping: measuredRate), den: 1)
            }
        }
        if let track, track.parameters.pointee.width == frame.width,
            track.parameters.pointee.height == frame.height,
            track.attributes.frameRate.num == rate.num,
            track.pixelAspect == PixelAspect(frame.sample_aspect_ratio)
        {
            return track
        }
        let next = try MediaTrack(ffmpeg, nil, .init(timeBase: SourceDecoder.timeBase, frameRate: rate))
        guard ffmpeg.calls.avcodec_parameters_from_context(next.parameters, decoder.context) >= 0 else {
            throw .failure("out of memory for the description of a stream")
        }
        (next.parameters.pointee.width, next.parameters.pointee.height) = (frame.width, frame.height)
        next.parameters.pointee.sample_aspect_ratio = frame.sample_aspect_ratio
        track = next
        return next
    }
}
