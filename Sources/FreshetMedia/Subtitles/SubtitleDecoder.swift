import CFFmpeg
import FreshetCore

/// One of libavcodec's decoders of subtitles. It gives text as events of ASS, and anything else as bitmaps.
final class SubtitleDecoder {
    /// What one packet shows. Times are in microseconds.
    struct Subtitle {
        var start: Int64
        /// `nil` where the next one ends it.
        var end: Int64?
        var events: [String] = []
        var picture: SubtitlePicture
    }

    /// True once a packet could not be decoded.
    private(set) var hasDamage = false
    let track: MediaTrack
    private let decoder: Decoder

    /// A decoder for `track`, with FFmpeg's options `settings`.
    init(_ track: MediaTrack, settings: NamedValues = []) throws(StageError) {
        self.track = track
        // CEA-608 would else give a caption only at its end.
        let settings = settings + [("real_time", "1")]
        decoder = try Decoder(track.ffmpeg, track, threadCount: 1, settings: settings)
    }

    /// What `sample` shows; `nil` if it changes nothing. Bitmaps that state no size for their picture are for `video`.
    func decode(_ sample: Sample, video: VideoShape = .usual) -> Subtitle? {
        let calls = track.ffmpeg.calls
        var decoded = AVSubtitle()
        var hasSubtitle: Int32 = 0
        let code = calls.avcodec_decode_subtitle2(decoder.context, &decoded, &hasSubtitle, sample.packet)
        defer { calls.avsubtitle_free(&decoded) }
        if code < 0 { hasDamage = true }
        guard code >= 0, hasSubtitle != 0 else { return nil }
        let stated = decoder.context.pointee
        let hasSize = (2...4096).contains(stated.width) && (2...4096).contains(stated.height)
        let picture = SubtitlePicture(
            width: Int(hasSize ? stated.width : video.width),
            height: Int(hasSize ? stated.height : video.height))
        let time = track.microseconds(sample.packet.pointee.pts)
        var subtitle = Subtitle(start: time + Int64(decoded.start_display_time) * 1000, picture: picture)
        if (1..<UInt32.max).contains(decoded.end_display_time) {
            subtitle.end = time + Int64(decoded.end_display_time) * 1000
        }
        for case let rectangle? in UnsafeBufferPointer(start: decoded.rects, count: Int(decoded.num_rects)) {
            if let event = rectangle.pointee.ass { subtitle.events.append(text(of: String(cString: event))) }
            guard rectangle.pointee.type == SUBTITLE_BITMAP else { continue }
            subtitle.picture.add(rectangle.pointee)
        }
        return subtitle
    }

    /// SubRip files that were made of web pages have these, and libavcodec leaves them.
    private func text(of event: String) -> String {
        guard track.codec == AV_CODEC_ID_SUBRIP, event.utf8.contains(UInt8(ascii: "&")) else { return event }
        let entities = [
            ("lt", "<"), ("gt", ">"), ("quot", "\""), ("apos", "'"), ("#39", "'"), ("nbsp", "\\h"),
            ("amp", "&"),
        ]
        return entities.reduce(event) { $0.replacing("&\($1.0);", with: $1.1) }
    }
}

extension SubtitlePicture {
    fileprivate mutating func add(_ rectangle: AVSubtitleRect) {
        guard let pixels = rectangle.data.0, let colors = rectangle.data.1 else { return }
        let palette = UnsafeRawBufferPointer(start: colors, count: 4 * min(256, Int(rectangle.nb_colors)))
        add(
            x: Int(rectangle.x), y: Int(rectangle.y), width: Int(rectangle.w), height: Int(rectangle.h),
            pixels: pixels, stride: Int(rectangle.linesize.0),
            palette: Array(palette.bindMemory(to: UInt32.self)))
    }
}
