import CFFmpeg

/// Finds the codec of a stream by its first PES packets, where the PMT names none or a wrong one.
struct CodecProbe {
    private static let byteLimit = 64 << 10
    private static let packetLimit = 64
    /// The codecs of libavformat's raw formats.
    private static let codecs = [
        "aac": AV_CODEC_ID_AAC, "loas": AV_CODEC_ID_AAC_LATM, "mp3": AV_CODEC_ID_MP3, "ac3": AV_CODEC_ID_AC3,
        "eac3": AV_CODEC_ID_EAC3, "dts": AV_CODEC_ID_DTS, "h264": AV_CODEC_ID_H264, "hevc": AV_CODEC_ID_HEVC,
        "m4v": AV_CODEC_ID_MPEG4, "mpegvideo": AV_CODEC_ID_MPEG2VIDEO,
    ]

    /// The packets so far.
    private(set) var packets: [PESPacket] = []
    private var bytes: [UInt8] = []

    /// True when it has seen enough to give up.
    var isExhausted: Bool { bytes.count >= CodecProbe.byteLimit || packets.count >= CodecProbe.packetLimit }

    /// Adds the next packet, and returns the codec if that is now clear.
    mutating func append(_ packet: PESPacket, _ ffmpeg: FFmpeg) -> AVCodecID? {
        packets.append(packet)
        bytes += packet.payload.prefix(CodecProbe.byteLimit)
        var padded = bytes + repeatElement(0, count: Int(AVPROBE_PADDING_SIZE))
        var score: Int32 = 0
        let format = padded.withUnsafeMutableBufferPointer { buffer in
            "".withCString { name in
                var data = AVProbeData(
                    filename: name, buf: buffer.baseAddress, buf_size: Int32(bytes.count), mime_type: nil)
                return ffmpeg.calls.av_probe_input_format3(&data, 1, &score)
            }
        }
        guard let format, score >= AVPROBE_SCORE_MAX / 4 else { return nil }
        return CodecProbe.codecs[String(cString: format.pointee.name)]
    }
}
