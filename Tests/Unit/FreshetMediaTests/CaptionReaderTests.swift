import CFFmpeg
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct CaptionReaderTests {
    private static let codecs = [AV_CODEC_ID_H264, AV_CODEC_ID_HEVC, AV_CODEC_ID_MPEG2VIDEO].map(\.rawValue)

    /// The head of a coded picture with `pairs` of the first field, behind another message that has escaped zeros.
    private func picture(_ pairs: [[UInt8]], codec: AVCodecID) -> [UInt8] {
        let triples = pairs.flatMap { [0xFC] + $0.map { $0 | ($0.nonzeroBitCount % 2 == 0 ? 0x80 : 0) } }
        let data =
            Array("GA94".utf8) + [3, 0x40 | UInt8(pairs.count + 1), 0xFF, 0xFE, 0x41, 0x41] + triples + [0xFF]
        let messages: [UInt8] =
            [5, 4, 0, 0, 3, 0, 9, 4, UInt8(data.count + 3), 0xB5, 0, 0x31] + data + [0x80]
        return switch codec {
        case AV_CODEC_ID_H264: [0, 0, 1, 6] + messages + [0, 0, 1, 0x41, 1]
        case AV_CODEC_ID_HEVC: [0, 0, 1, 39 << 1, 1] + messages + [0, 0, 1, 2, 1]
        default: [0, 0, 1, 0, 9, 9, 0, 0, 1, 0xB2] + data + [0, 0, 1, 1, 1]
        }
    }

    /// The cues that come of `frames`, such as "CC1 3 Hi". Each two frames are swapped, as B-frames are.
    private func read(_ frames: [[[UInt8]]], codec: AVCodecID = AV_CODEC_ID_H264, idleCount: Int = 3) throws
        -> [String]
    {
        let ffmpeg = try FFmpeg.load()
        let track = try MediaTrack(ffmpeg, nil, .init(timeBase: AVRational(num: 1, den: 25)))
        track.parameters.pointee.codec_type = AVMEDIA_TYPE_VIDEO
        track.parameters.pointee.codec_id = codec
        track.parameters.pointee.width = 16
        var reader = CaptionReader()
        _ = try reader.take(.format(MediaFormat([.init(track: track)], .init())))
        var lines: [String] = []
        for position in 0..<frames.count + idleCount {
            let number = position ^ 1
            let sample = try Sample(
                ffmpeg, bytes: picture(number < frames.count ? frames[number] : [], codec: codec)[...])
            sample.packet.pointee.pts = Int64(number)
            sample.packet.pointee.dts = Int64(position - 1)
            for track in try reader.take(.frame(sample)) ?? [] {
                let new = track.cues.map { "\(track.id) \($0.time / 40_000) \($0.text)" }
                lines += new.filter { !lines.contains($0) }
            }
        }
        return lines
    }

    @Test(arguments: codecs)
    func `captions are read in the order of their pictures`(codec: UInt32) throws {
        let frames: [[[UInt8]]] = [
            [[0x14, 0x20], [0x14, 0x70]], [[0x48, 0x69]], [[0x20, 0x3C]], [[0x14, 0x2F], [0x14, 0x2F]],
            [[0, 0]], [[0x14, 0x2C]],
        ]
        #expect(try read(frames, codec: AVCodecID(rawValue: codec)) == ["CC1 3 Hi <", "CC1 5 "])
    }

    @Test func `roll-up captions grow, the channels stay apart, and text mode is no caption`() throws {
        let frames: [[[UInt8]]] = [
            [[0x14, 0x25], [0x14, 0x70], [0x41, 0x42]], [[0x1C, 0x25], [0x1C, 0x70], [0x58, 0]],
            [[0x14, 0x2D], [0x43, 0]], [[0x14, 0x2A], [0x54, 0x54]],
        ]
        #expect(try read(frames) == ["CC1 0 AB", "CC2 1 X", "CC1 2 AB\nC"])
    }

    @Test func `a caption that is never erased ends after half a minute`() throws {
        #expect(
            try read([[[0x14, 0x29], [0x14, 0x70], [0x41, 0]]], idleCount: 800) == ["CC1 0 A", "CC1 750 "])
    }

    @Test(arguments: codecs)
    func `a damaged picture has no more pairs than it had`(codec: UInt32) {
        let whole = picture([[0x41, 0x42], [0x43, 0x44]], codec: AVCodecID(rawValue: codec))
        for count in 0...whole.count {
            for value in [0, 1, 0x7F, 0xFF] as [UInt8] {
                for bytes in [
                    whole.prefix(count) + [value], whole.prefix(count) + [value] + whole.dropFirst(count + 1),
                ] {
                    #expect(
                        bytes.withUnsafeBytes {
                            EmbeddedCaptions.pairs(in: $0, codec: AVCodecID(rawValue: codec)).count
                        } <= 3)
                }
            }
        }
    }
}
