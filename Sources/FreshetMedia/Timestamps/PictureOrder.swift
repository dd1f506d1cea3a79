import CFFmpeg
import FreshetWire

/// Tells when a reordered picture without a timestamp is shown, by its order count and the pictures that have one.
/// Times are ticks of 90 kHz.
struct PictureOrder {
    /// When the picture with the count 0 is shown, and the latest presentation time so far.
    private var origin: Int64?
    private var latest: Int64?
    /// The smallest step of the count. H.264 usually counts fields.
    private var countStep: Int32?
    private var lastCount: Int32?

    /// Takes the next picture of `track`, which lasts `duration`. Unless it `isTimed`, gives it its presentation time.
    mutating func complete(_ sample: Sample, of track: MediaTrack, isTimed: Bool, duration: Int64) {
        guard let (count, restarts) = PictureOrder.order(of: sample, codec: track.codec) else { return }
        let packet = sample.packet
        if let lastCount, !restarts, (Int64(count) - Int64(lastCount)).magnitude == 1 { countStep = 1 }
        lastCount = count
        let offset = Int64(count) * duration / Int64(countStep ?? (track.codec == AV_CODEC_ID_H264 ? 2 : 1))
        if isTimed {
            origin = packet.pointee.pts - offset
        } else {
            if restarts { origin = latest.map { $0 + duration } }
            let delay = origin.map { $0 + offset - packet.pointee.dts }
            if let delay, (-duration / 2...ProgramClock.second).contains(delay) {
                packet.pointee.pts = packet.pointee.dts + max(0, delay)
            }
        }
        latest = restarts ? packet.pointee.pts : max(latest ?? .min, packet.pointee.pts)
    }

    /// The picture's order count, and whether the count starts again with it.
    private static func order(of sample: Sample, codec: AVCodecID) -> (count: Int32, restarts: Bool)? {
        let bytes = sample.bytes
        guard codec != AV_CODEC_ID_MPEG4, let headers = VideoHeaders(codec, extradata: [])?.read(bytes),
            let first = headers.pictureOffset
        else { return nil }
        if codec == AV_CODEC_ID_H264 || codec == AV_CODEC_ID_HEVC {
            return (sample.parsed.orderCount, headers.restartsOrder)
        }
        // The temporal reference of MPEG-2 has 10 bits, and starts again after a GOP header (ISO/IEC 13818-2 §6.3.9).
        var unit: Int? = first
        while let start = unit, bytes[start] != 0 { unit = bytes.bytes.nextUnit(from: start) }
        guard let unit, unit + 2 < bytes.count else { return nil }
        return (Int32(bytes.bytes.uint16(at: unit + 1) >> 6), unit != first)
    }
}
