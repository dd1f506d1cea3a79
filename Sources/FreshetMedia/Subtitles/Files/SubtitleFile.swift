import CFFmpeg
import FreshetCore

/// A file of subtitles, and what its name says of them.
struct SubtitleFile {
    /// A larger file is refused.
    static let byteLimit = 16 << 20
    private static let extensions: Set = ["srt", "vtt", "ass", "ssa"]

    let path: String
    let language: Language
    /// The AV_DISPOSITION_… bits of its track.
    let disposition: Int32
    /// True for the file of `--subtitles`, which must open, and is sent whatever streams are selected.
    var isNamed = false

    /// The file at `path`. Its name has the `labels`, such as de and forced, between the film's name and the extension.
    init(path: String, labels: [Substring]) {
        self.path = path
        let labels = labels.map { $0.lowercased() }
        let position = labels.firstIndex { Language(known: $0) != nil }
        language = position.flatMap { Language(known: labels[$0]) } ?? .undetermined
        // Behind a language, "hi" is not Hindi.
        let others = labels.indices.filter { $0 != position }.map { labels[$0] }
        let isForDeaf = others.contains(where: ["sdh", "cc", "hi"].contains)
        disposition =
            (isForDeaf ? AV_DISPOSITION_HEARING_IMPAIRED : 0)
            | (others.contains("forced") ? AV_DISPOSITION_FORCED : 0)
    }

    /// The file that a user has named. Its labels are the last words of its name: film.de.srt, English.sdh.srt.
    init(named path: String) {
        let name = path.split(separator: "/").last ?? ""
        let words = name.split(separator: ".").dropLast()
        let hasRole = ["forced", "sdh", "cc"].contains(words.last?.lowercased())
        self.init(path: path, labels: words.suffix(hasRole ? 2 : 1))
        isNamed = true
    }

    /// True for the name of a SubRip, WebVTT or ASS file.
    static func isOne(_ name: String) -> Bool { extensions.contains(FolderRules.fileExtension(of: name)) }

    /// The file's bytes, if `rule` allows it and it is within the limit.
    func read(rule: FileRule) throws(StageError) -> [UInt8] {
        try rule.check(path, for: .input)
        // That of watch takes a language.
        if !FileBytes.exists(path), path.allSatisfy(\.isLetter), let language = Language(known: path) {
            throw .failure(
                "--subtitles takes auto, off or a file, and there is no file \(path); "
                    + "--streams v,a,s:m:language:\(language.code) sends one language")
        }
        if FileBytes.exists(path), !MediaInput.isFile(path) { throw .failure("\(path) is no regular file") }
        guard
            let bytes = try FileBytes(path: path == "-" ? "./-" : path).readAll(upTo: SubtitleFile.byteLimit)
        else {
            throw .failure(
                "\(path) is too long for subtitles: the limit is \(SubtitleFile.byteLimit >> 20) MB")
        }
        return bytes
    }

    /// Its track, which counts milliseconds.
    func track(_ ffmpeg: FFmpeg, codec: AVCodecID, header: String = "") throws(StageError) -> MediaTrack {
        var attributes = MediaTrack.Attributes(
            timeBase: AVRational(num: 1, den: 1000), disposition: disposition)
        attributes.metadata = [("language", language.code)]
        attributes.subtitleFile = path
        let track = try MediaTrack(ffmpeg, nil, attributes)
        track.parameters.pointee.codec_type = AVMEDIA_TYPE_SUBTITLE
        track.parameters.pointee.codec_id = codec
        try ffmpeg.setExtradata(Array(header.utf8), of: track.parameters)
        return track
    }
}
