import FreshetCore

/// Reads lists of media: M3U, PLS, and FFmpeg's concat lists.
enum Playlist {
    /// What a text file is.
    enum Kind {
        case m3u
        case pls
        case concat
        /// A session description (RFC 8866).
        case sdp
    }

    /// An input that is played in turn, and the headers that its list gives it.
    struct Member {
        var location: String
        var headers = RequestHeaders()
        /// What its list says about it that has no effect.
        var notices: [String] = []
    }

    /// VLC's options for the next member of an M3U list, and the headers that they set.
    private static let headerOptions: [(prefix: String, name: Substring)] = [
        ("#extvlcopt:http-user-agent=", "User-Agent"), ("#extvlcopt:http-referrer=", "Referer"),
        ("#extvlcopt:http-referer=", "Referer"), ("#extvlcopt:http-origin=", "Origin"),
        ("#extvlcopt:http-cookie=", "Cookie"),
    ]

    /// The most bytes of a list.
    static let byteLimit = 16 << 20
    static let memberLimit = 100_000
    /// The most headers of a member.
    private static let headerLimit = 64
    /// What is said of a list whose encoding is guessed.
    static let encodingNotice =
        "it is not UTF-8, and is read as Windows-1252; if names are wrong, save it as UTF-8"

    /// What the input at `location` is, by its first bytes or else its name; `nil` for anything else. An HLS playlist
    /// counts as M3U.
    static func kind(head: [UInt8], location: String) -> Kind? {
        guard let first = TextFile.lines(head).first(where: { $0.hasPrefix("#EXTM3U") || !$0.hasPrefix("#") })
        else { return nil }
        if first.hasPrefix("#EXTM3U") { return .m3u }
        if first == "v=0" { return .sdp }
        if first.lowercased() == "[playlist]" { return .pls }

        let name = (location.contains("://") ? location.prefix { $0 != "?" } : location[...]).lowercased()
        let isText = !first.unicodeScalars.contains { $0.value < 9 }
        guard isText else { return nil }
        if name.hasSuffix(".m3u") || name.hasSuffix(".m3u8") { return .m3u }
        return ["ffconcat version", "file ", "file\t"].contains(where: first.hasPrefix) ? .concat : nil
    }

    /// The members of the list at `list`, in the order of playing; `nil` for a list that only FFmpeg can play: HLS, and
    /// a concat list with directives other than `file`.
    static func members(in lines: [Substring], of kind: Kind, at list: String) throws(StageError) -> [Member]?
    {
        guard let names = names(in: lines, of: kind) else { return nil }
        guard names.count <= memberLimit else {
            throw .failure("\(list) has more than \(memberLimit) members")
        }
        var members: [Member] = []
        var next = Member(location: "")
        do throws(StageError) {
            for line in kind == .m3u ? lines : names.map({ $0[...] }) {
                if kind == .m3u, line.hasPrefix("#") {
                    try readDirective(line, into: &next)
                } else {
                    // A bar in the name of a local file is part of that name.
                    let start = line.prefix { $0 != "|" }
                    let base = start.contains("://") ? String(start) : list
                    let isRemote = base.contains("://") && !base.lowercased().hasPrefix("file:")
                    let url = ProviderURL(
                        isRemote
                            ? try next.headers.take(from: ProviderURL.droppingFinalLabel(of: String(line)))
                            : String(line))
                    next.location = try location(of: url.text, in: list)
                    next.notices += url.notices
                    members.append(next)
                    next = Member(location: "")
                }
            }
        } catch {
            // A bad header in a list is no fault of the command.
            throw error.kind == .usage
                ? .failure("\(list), member \(members.count + 1): \(error.message)") : error
        }
        return members
    }

    /// Gives `member` the headers that a line in front of it sets.
    private static func readDirective(_ line: Substring, into member: inout Member) throws(StageError) {
        let start = line.prefix(32).lowercased()
        var headers = RequestHeaders()
        if let option = headerOptions.first(where: { start.hasPrefix($0.prefix) }) {
            try headers.add(option.name, RequestHeaders.unquoted(line.dropFirst(option.prefix.count)))
        } else if start.hasPrefix("#exthttp:") {
            let value = try? JSON5Parser.parse(String(line.dropFirst("#exthttp:".count)), file: "")
            guard case .object(let fields)? = value?.content,
                fields.allSatisfy({ $0.value.scalarText != nil })
            else {
                return member.notices.append(#"#EXTHTTP is not used unless it has the form {"Name":"value"}"#)
            }
            for field in fields {
                try headers.add(RequestHeaders.corrected(field.name[...]), field.value.scalarText?[...] ?? "")
            }
        } else {
            return
        }
        member.headers.merge(headers)
        guard member.headers.count <= headerLimit else {
            throw .usage("it has more than \(headerLimit) headers")
        }
    }

    private static func names(in lines: [Substring], of kind: Kind) -> [String]? {
        switch kind {
        case .sdp: return nil
        case .m3u:
            let hlsTags = ["#EXT-X-TARGETDURATION", "#EXT-X-STREAM-INF", "#EXT-X-MEDIA"]
            if lines.contains(where: { line in hlsTags.contains(where: line.hasPrefix) }) { return nil }
            return lines.filter { !$0.hasPrefix("#") }.map(String.init)
        case .pls:
            let entries: [(number: Int, name: String)] = lines.compactMap { line in
                guard line.prefix(4).lowercased() == "file", let equals = line.firstIndex(of: "="),
                    let number = Int(TextFile.trimmed(line[..<equals].dropFirst(4)))
                else { return nil }
                return (number, String(TextFile.trimmed(line[equals...].dropFirst())))
            }
            return entries.sorted { $0.number < $1.number }.map(\.name).filter { !$0.isEmpty }
        case .concat:
            let directives = lines.filter { !$0.hasPrefix("#") && !$0.hasPrefix("ffconcat") }
            guard directives.allSatisfy({ $0.hasPrefix("file ") || $0.hasPrefix("file\t") }) else {
                return nil
            }
            return directives.map { InputFiles.unquoted(TextFile.trimmed($0.dropFirst(4))) }
        }
    }

    /// Where `name` leads in the list at `list`. A list on a server may name only other servers' streams.
    static func location(of name: String, in list: String) throws(StageError) -> String {
        let scheme = name.firstRange(of: "://").map { name[..<$0.lowerBound].lowercased() }
        if let range = list.firstRange(of: "://"), !list.hasPrefix("file:"), !FileBytes.exists(list) {
            if let scheme {
                guard remoteSchemes.contains(scheme) else {
                    throw .failure("\(list) names \(name); a list on a server may name only network streams")
                }
                return name
            }
            if name.hasPrefix("//") { return list[..<range.lowerBound] + ":" + name }
            let path = list[range.upperBound...].prefix { $0 != "?" }
            let folder = name.hasPrefix("/") ? nil : path.lastIndex(of: "/")
            let base = list[..<(folder ?? path.firstIndex(of: "/") ?? path.endIndex)]
            return base + (name.hasPrefix("/") ? "" : "/") + name.replacing(" ", with: "%20")
        }
        if let scheme, scheme != "file" { return name }
        let folder = list.lastIndex(of: "/").map { String(list[...$0]) } ?? ""
        let path =
            scheme == nil ? name.trimmingPrefix("file:") : name.dropFirst(7).trimmingPrefix("localhost")
        // As written, else as players write paths: with URL escapes, or with Windows' separators.
        let spellings = [
            String(path), PercentText.lenient(path), String(path.replacing("\\", with: "/")),
        ]
        .map { $0.hasPrefix("/") ? $0 : folder + $0 }
        let found = spellings.first(where: FileBytes.exists) ?? spellings[0]
        // A bare name must not be taken for standard input or a protocol.
        return found.contains("/") ? found : "./" + found
    }

    /// The protocols that lead to no local file.
    static let remoteSchemes = [
        "http", "https", "rtmp", "rtmps", "rtsp", "rtsps", "srt", "rtp", "udp", "rist", "mms", "mmsh",
    ]
}
