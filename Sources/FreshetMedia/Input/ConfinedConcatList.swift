import FreshetCore

/// Rewrites a concat list for a channel of the API, so that FFmpeg opens only files that were checked.
///
/// FFmpeg's concat demuxer opens its members without the `io_open` callback. So each member is checked here, is given
/// by its resolved path, and must be of a format that names no further files.
enum ConfinedConcatList {
    private static let formats = [
        "aac", "ac3", "aiff", "asf", "avi", "bmp_pipe", "caf", "dts", "dv",
        "eac3", "flac", "flv", "gif", "h264", "hevc", "image2", "ivf", "jpeg_pipe",
        "loas", "m4v", "matroska", "mov", "mp3", "mpeg", "mpegts", "mpegvideo", "mxf",
        "nut", "ogg", "png_pipe", "w64", "wav", "webp_pipe", "wtv", "yuv4mpegpipe",
    ]
    /// The directives that name no file. `option` is missing, since it could undo the limit on formats.
    private static let plainDirectives: Set<Substring> = [
        "ffconcat", "duration", "inpoint", "outpoint", "file_packet_meta", "file_packet_metadata", "stream",
        "exact_stream_id", "stream_meta", "stream_codec", "stream_extradata", "chapter",
    ]

    /// The lines to give FFmpeg for the `lines` of the list at `list`.
    static func rewrite(_ lines: [Substring], of list: String, rule: FileRule) throws(StageError)
        -> [Substring]
    {
        var rewritten: [Substring] = []
        for line in lines where !line.hasPrefix("#") {
            let directive = line.prefix { $0 != " " && $0 != "\t" }
            guard directive == "file" || plainDirectives.contains(directive), isOneLine(line) else {
                throw .usage("\(list) has the directive '\(directive.prefix(40))', which the API cannot use")
            }
            guard directive == "file" else {
                rewritten.append(line)
                continue
            }
            let name = InputFiles.unquoted(TextFile.trimmed(line.dropFirst(4)))
            let path = try Playlist.location(of: name, in: list)
            try rule.check(path, for: .input)
            let real = RealPath.of(path)
            // FFmpeg reads the other planes of a raw image from files beside its `.y` file.
            guard MediaInput.isMediaFile(real), isOneLine(real[...]), !real.lowercased().hasSuffix(".y")
            else {
                throw .usage("\(list) names \(path), which is missing or is not a media file")
            }
            let quoted = real.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined()
            rewritten += [
                "file 'file:\(quoted)'", "option format_whitelist \(formats.joined(separator: ","))",
                "option pattern_type none",
            ]
        }
        return rewritten
    }

    /// FFmpeg also ends a line at a zero byte.
    private static func isOneLine(_ text: Substring) -> Bool {
        !text.utf8.contains { [0, 10, 13].contains($0) }
    }
}
