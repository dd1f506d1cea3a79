import CFFmpeg
import FreshetCore

/// Which streams of an input to take: `all`, or FFmpeg's stream specifiers joined by "," (`v:0,a:1`, `p:2`,
/// `a:m:language:eng`). Without specifiers it is everything but cover art and fonts.
///
/// Of an adaptive stream (HLS, DASH) only the rendition with the highest bit rate is taken, unless the selection is `all`
/// or picks streams by number.
struct StreamSelection {
    typealias Context = UnsafeMutablePointer<AVFormatContext>

    /// The film's subtitle files, which count as streams behind its own.
    var files: [SubtitleFile] = []
    /// True for an entry of a list, which plays also without the subtitles that are selected.
    var mayLackSubtitles = false
    private let specifiers: [String]
    private let picksBest: Bool

    /// A selection from its text.
    init(_ text: String) {
        specifiers = text == "all" ? [] : text.split(separator: ",").map(String.init)
        picksBest = text != "all" && !text.contains(where: \.isNumber)
    }

    /// The numbers of the selected streams of `context`, in rising order; and what to tell about the choice.
    func streams(
        _ ffmpeg: FFmpeg, of context: Context, name: String
    ) throws(StageError) -> (selected: [Int], notice: String?) {
        let all = 0..<Int(context.pointee.nb_streams)
        var notice: String?
        for specifier in specifiers {
            let matches = all.map {
                ffmpeg.calls.avformat_match_stream_specifier(context, context.pointee.streams[$0], specifier)
            }
            if matches.contains(where: { $0 < 0 }) {
                throw .usage("streams: '\(specifier)' is not a stream specifier such as v:0, a:1, s or p:1")
            }
            if matches.contains(where: { $0 > 0 }) { continue }
            if try !files(matching: specifier, after: StreamSelection.subtitleCount(of: context), ffmpeg)
                .isEmpty
            {
                continue
            }
            if mayLackSubtitles, specifier.split(separator: ":").first == "s" {
                notice = "\(name) has no stream '\(specifier)', and plays without these subtitles"
                continue
            }
            let programs = InputProgram.all(of: context, ffmpeg).map { String($0.id) }
            let has =
                specifier.hasPrefix("p:") && !programs.isEmpty
                ? "its programs are \(programs.joined(separator: ", "))" : "it has \(all.count) streams"
            throw .failure("\(name) has no stream '\(specifier)'; \(has)")
        }
        let selected = all.filter { matches(stream: $0, of: context, ffmpeg) }
        guard picksBest, let best = Renditions.best(among: selected, of: context, ffmpeg) else {
            return (selected, notice)
        }
        return (best.streams, "\(name) \(best.notice)")
    }

    /// True when the specifiers take stream number `index`.
    func matches(stream index: Int, of context: Context, _ ffmpeg: FFmpeg) -> Bool {
        let stream = context.pointee.streams[index]
        if specifiers.isEmpty { return StreamSelection.isMedia(stream) }
        return specifiers.contains { ffmpeg.calls.avformat_match_stream_specifier(context, stream, $0) > 0 }
    }

    /// The numbers of the tracks of `format` that are selected, in rising order. Without specifiers it is
    /// all of them. With `isStrict` every specifier must match.
    func tracks(
        of format: MediaFormat, _ ffmpeg: FFmpeg, name: String, isStrict: Bool
    ) throws(StageError) -> [Int] {
        if specifiers.isEmpty { return Array(format.tracks.indices) }
        // Specifiers are matched against a container's streams only.
        guard let context = ffmpeg.calls.avformat_alloc_context() else {
            throw .failure("out of memory for a choice of streams")
        }
        defer { ffmpeg.calls.avformat_free_context(context) }
        for track in format.tracks {
            guard let stream = ffmpeg.calls.avformat_new_stream(context, nil),
                ffmpeg.calls.avcodec_parameters_copy(stream.pointee.codecpar, track.parameters) >= 0
            else { throw .failure("out of memory for a stream") }
            stream.pointee.id = track.attributes.identifier
            stream.pointee.disposition = track.attributes.disposition
            for (name, value) in track.attributes.metadata {
                _ = ffmpeg.calls.av_dict_set(&stream.pointee.metadata, name, value, 0)
            }
        }
        if isStrict { _ = try streams(ffmpeg, of: context, name: name) }
        return format.tracks.indices.filter { matches(stream: $0, of: context, ffmpeg) }
    }

    /// The selected ``files`` of a film that has `ownCount` streams of subtitles.
    func selectedFiles(after ownCount: Int, _ ffmpeg: FFmpeg) throws(StageError) -> [SubtitleFile] {
        var numbers: [Int] = []
        for specifier in specifiers { numbers += try files(matching: specifier, after: ownCount, ffmpeg) }
        return files.indices.filter { specifiers.isEmpty || files[$0].isNamed || numbers.contains($0) }.map {
            files[$0]
        }
    }

    static func subtitleCount(of context: Context) -> Int {
        (0..<Int(context.pointee.nb_streams)).count {
            context.pointee.streams[$0]?.pointee.codecpar.pointee.codec_type == AVMEDIA_TYPE_SUBTITLE
        }
    }

    /// A file is selected as a subtitle stream, or by any code of its language.
    private func files(matching specifier: String, after ownCount: Int, _ ffmpeg: FFmpeg) throws(StageError)
        -> [Int]
    {
        guard let first = files.first, specifier.hasPrefix("s") || specifier.hasPrefix("m:") else {
            return []
        }
        var parts = specifier.split(separator: ":").map(String.init)
        if let key = parts.firstIndex(of: "language"), let language = parts.dropFirst(key + 1).first {
            parts[key + 1] = Language(known: language)?.code ?? language
        }
        var entries: [MediaFormat.Entry] = []
        for file in repeatElement(first, count: ownCount) + files {
            entries.append(.init(track: try file.track(ffmpeg, codec: AV_CODEC_ID_TEXT)))
        }
        let numbers = try StreamSelection(parts.joined(separator: ":"))
            .tracks(of: MediaFormat(entries, .init()), ffmpeg, name: "", isStrict: false)
        return numbers.map { $0 - ownCount }.filter { $0 >= 0 }
    }

    private static func isMedia(_ stream: UnsafeMutablePointer<AVStream>?) -> Bool {
        guard let stream else { return false }
        if stream.pointee.disposition & AV_DISPOSITION_ATTACHED_PIC != 0 { return false }
        switch stream.pointee.codecpar.pointee.codec_type {
        case AVMEDIA_TYPE_VIDEO, AVMEDIA_TYPE_AUDIO, AVMEDIA_TYPE_SUBTITLE, AVMEDIA_TYPE_DATA: return true
        default: return false
        }
    }
}
