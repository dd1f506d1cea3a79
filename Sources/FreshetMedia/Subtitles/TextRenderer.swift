import CFFmpeg
import CSubtitles
import FreshetCore

/// Draws events of ASS with libass, in the system's fonts.
final class TextRenderer {
    /// An event, and how long it is shown.
    typealias Event = (text: String, microseconds: Int64)

    /// For formats without styles. libavcodec's tags count in this resolution, and with the encoding -1 libass finds the
    /// direction of each line by its text.
    private static let plainHeader = Array(
        """
        [Script Info]
        ScriptType: v4.00+
        PlayResX: 384
        PlayResY: 288
        ScaledBorderAndShadow: yes
        [V4+ Styles]
        Format: Name, Fontname, Fontsize, PrimaryColour, OutlineColour, ScaleX, ScaleY, BorderStyle, Outline, \
        Alignment, MarginL, MarginR, MarginV, Encoding
        Style: Default,sans-serif,16,&H00FFFFFF,&H00000000,100,100,1,0.9,2,20,20,16,-1

        """.utf8)
    /// Any time would do, in milliseconds.
    private static let drawingTime: Int64 = 100_000_000

    private let calls: cass_functions
    private let library: UnsafeMutableRawPointer
    private let renderer: UnsafeMutableRawPointer

    /// Loads libass, and lets it list the fonts.
    init() throws(StageError) {
        var message = [CChar](repeating: 0, count: 512)
        guard let calls = cass_load(&message, message.count)?.pointee else {
            throw .failure(String(terminated: message))
        }
        guard let library = calls.library_init() else { throw .failure("out of memory for libass") }
        cass_catch_messages(library)
        guard let renderer = calls.renderer_init(library) else {
            calls.library_done(library)
            throw .failure("out of memory for libass")
        }
        self.calls = calls
        self.library = library
        self.renderer = renderer
        calls.set_fonts(renderer, nil, "sans-serif", Int32(CASS_SYSTEM_FONTS), nil, 1)
        calls.set_cache_limits(renderer, 1000, 2)
    }

    deinit {
        calls.renderer_done(renderer)
        calls.library_done(library)
    }

    /// Draws `events` of `track` into the empty `picture`, which is stretched over `video`. Each event is drawn as it is in
    /// its middle, so that a fade is over. Returns what to tell.
    func draw(
        _ events: [Event], of track: MediaTrack, over video: VideoShape, into picture: inout SubtitlePicture
    ) -> String? {
        guard let script = calls.new_track(library) else { return "out of memory for libass" }
        defer { calls.free_track(script) }
        let hasStyles = track.codec == AV_CODEC_ID_ASS && !track.extradata.isEmpty
        let header = hasStyles ? track.extradata : TextRenderer.plainHeader
        calls.set_frame_size(renderer, Int32(picture.width), Int32(picture.height))
        calls.set_storage_size(renderer, video.width, video.height)
        // A script's author has seen its text stretched with the video, as libass does without a ratio.
        let aspect = Double(picture.width) / Double(picture.height) / video.displayAspect
        calls.set_pixel_aspect(renderer, hasStyles ? 0 : aspect)
        calls.set_font_scale(renderer, hasStyles ? 1 : min(1, video.displayAspect))
        calls.set_check_readorder(script, 0)
        calls.process_codec_private(script, header, Int32(header.count))
        _ = calls.track_set_feature(script, Int32(CASS_WRAP_UNICODE), 1)
        for event in events {
            let half = min(max(1, event.microseconds / 2000), TextRenderer.drawingTime)
            calls.process_chunk(
                script, event.text, Int32(event.text.utf8.count), TextRenderer.drawingTime - half, 2 * half)
        }
        var next = calls.render_frame(renderer, script, TextRenderer.drawingTime, nil)
        while let image = next?.pointee {
            next = image.next
            guard let mask = image.mask else { continue }
            let opacity = 255 - image.color & 255
            picture.add(
                x: Int(image.x), y: Int(image.y), width: Int(image.width), height: Int(image.height),
                pixels: mask,
                stride: Int(image.stride),
                palette: (0...255).map { ($0 * opacity / 255) << 24 | image.color >> 8 })
        }
        return TextRenderer.missingFontNotice()
    }

    private static func missingFontNotice() -> String? {
        guard case let value = cass_take_missing_character(), value >= 0 else { return nil }
        let (subject, package) =
            switch value {
            case ..<0x500: ("subtitles", "fonts-dejavu-core")
            case 0x1100..<0x1200, 0x2E80..<0xD800, 0xFF00..<0xFFF0:
                ("Chinese, Japanese or Korean", "fonts-noto-cjk")
            default: ("some characters of the subtitles", "fonts-noto-core")
            }
        return
            "no font for \(subject) is installed, so players show them wrongly or not at all; install \(package)"
    }
}
