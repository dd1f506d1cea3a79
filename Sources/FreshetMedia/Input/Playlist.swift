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

    /// An input that is played in turn, and what its list says about it. Times are in microseconds.
    struct Member {
        /// What has named it.
        enum Origin { case command, list, folder }

        var location: String
        var origin = Origin.command
        var headers = RequestHeaders()
        /// Where in the input it begins and ends.
        var start: Int64 = 0
        var stop: Int64?
        /// The time of its `#EXTINF` line.
        var statedLength: Int64?
        /// What its list says about it that has no effect.
        var notices: [String] = []

        var hasRange: Bool { start > 0 || stop != nil }

        /// This member of `list`, with the headers of that.
        func inheriting(from list: Member?) -> Member {
            var member = self
            member.headers = list?.headers ?? RequestHeaders()
            member.headers.merge(headers)
            return member
        }
    }

    /// Whether a list can be relied on, and read again.
    enum State {
        case whole
        case folder
        /// It came through a pipe.
        case readOnce
        /// It was written a moment ago, so lines may still be added.
        case recent
        /// It is open for writing, or ends within an entry.
        case halfWritten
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
    /// Lists within lists are followed so deep.
    static let depthLimit = 4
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
        var next = Member(location: "", origin: .list)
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
                    if let stop = next.stop, stop <= next.start {
                        next.stop = nil
                        next.notices.append("a stop-time that is not after the start-time is not used")
                    }
                    members.append(next)
                    next = Member(location: "", origin: .list)
                }
            }
        } catch {
            // A bad header in a list is no fault of the command.
            throw error.kind == .usage
                ? .failure("\(list), member \(members.count + 1): \(error.message)") : error
        }
        return members
    }

    /// True when there is a file at `location` whose name is that of a playlist.
    static func isNamedList(_ location: String) -> Bool {
        [".m3u", ".m3u8", ".pls"].contains(where: location.lowercased().hasSuffix)
            && MediaInput.isFile(location)
    }

    /// The state of the local list at `path`, whose `content` has `lines` and `members`.
    static func state(ofListAt path: String, content: [UInt8], lines: [Substring], members: [Member]) -> State
    {
        guard MediaInput.isFile(path) else { return .readOnce }
        let activity = FileActivity(path: path)
        let lastLines = lines.reversed().prefix { $0.hasPrefix("#") }
        let awaitsLocation =
            lastLines.first?.hasPrefix("#EXT") == true && lastLines.contains { $0.hasPrefix("#EXTINF") }
        let endsLine = content.suffix(2).contains { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
        let isLastMissing = members.last.map {
            !$0.location.contains("://") && !FileBytes.exists($0.location)
        }
        if activity == .open || awaitsLocation || !endsLine && isLastMissing == true { return .halfWritten }
        return activity == .recent ? .recent : .whole
    }

    /// Throws if `list` is one of the `parents` that have led to it, or is nested too deeply.
    static func checkNesting(of list: Member, in parents: [Member]) throws(StageError) {
        func identity(_ member: Member) -> String {
            FolderListing.isFolder(member.location) ? RealPath.of(member.location) : member.location
        }
        let name = MediaOpener.name(of: list.location)
        if parents.map(identity).contains(identity(list)) {
            throw .failure("\(name) is a playlist that contains itself")
        }
        guard parents.count < depthLimit else {
            throw .failure("\(name) is nested in more than \(depthLimit) playlists")
        }
    }

    /// Gives `member` the times and the headers that a line in front of it sets.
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
            return readTime(line, start: start, into: &member)
        }
        member.headers.merge(headers)
        guard member.headers.count <= headerLimit else {
            throw .usage("it has more than \(headerLimit) headers")
        }
    }

    /// Reads the time of `#EXTINF`, and VLC's `start-time` and `stop-time`. `start` is how `line` begins, in lower case.
    private static func readTime(_ line: Substring, start: String, into member: inout Member) {
        func microseconds(_ text: Substring) -> Int64? {
            ParameterReader.seconds(String(TextFile.trimmed(text))).map { $0.count / 1000 }
        }
        if start.hasPrefix("#extinf:") {
            let text = TextFile.trimmed(line.dropFirst("#extinf:".count)).prefix { $0 != "," && $0 != " " }
            member.statedLength = microseconds(text).flatMap { $0 > 0 ? $0 : nil }
        }
        for name in ["start-time", "stop-time"] where start.hasPrefix("#extvlcopt:\(name)=") {
            guard let time = microseconds(line.drop { $0 != "=" }.dropFirst()) else {
                return member.notices.append("a \(name) that is no number of seconds is not used")
            }
            if name == "start-time" { member.start = time } else { member.stop = time > 0 ? time : nil }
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
