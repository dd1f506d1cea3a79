import CFFmpeg
import FreshetCore

/// Gives each picture of MPEG-4 Part 2 video a frame of its own. DivX and Xvid pack a B-frame into the frame before it,
/// since AVI cannot state that pictures are reordered. The times of such frames are those of no picture.
struct PackedPictures {
    private static let pictureStartCode: [UInt8] = [0, 0, 1, 0xB6]
    private static let userDataStart: [UInt8] = [0, 0, 1, 0xB2] + "DivX".utf8

    private let filter: BitstreamFilter

    /// `nil` unless the configuration of `track` says that it is packed. That mark is then removed.
    init?(_ track: MediaTrack) {
        guard track.codec == AV_CODEC_ID_MPEG4, case let configuration = track.extradata,
            let mark = configuration.firstRange(of: PackedPictures.userDataStart),
            configuration[mark.upperBound...].prefix(while: { $0 != 0 }).last == UInt8(ascii: "p"),
            let filter = try? BitstreamFilter(
                track.ffmpeg, "mpeg4_unpack_bframes", track.parameters, track.timeBase)
        else { return nil }
        self.filter = filter
        try? track.ffmpeg.setExtradata(filter.extradata, of: track.parameters)
        track.parameters.pointee.video_delay = 1
    }

    /// Leaves one picture in `sample`, and no presentation time. False when nothing is left of it.
    func unpack(_ sample: Sample) -> Bool {
        guard filter.apply(to: sample.packet) >= 0 else { return false }
        if sample.packet.pointee.dts != unknownTimestamp { sample.packet.pointee.pts = unknownTimestamp }
        return true
    }

    /// True when `sample` has a B-frame: its vop_coding_type is 2 (ISO/IEC 14496-2 §6.3.5).
    static func isBidirectional(_ sample: Sample) -> Bool {
        let bytes = sample.bytes
        return bytes.firstRange(of: pictureStartCode).flatMap { bytes[$0.upperBound...].first }.map {
            $0 >> 6
        } == 2
    }
}
