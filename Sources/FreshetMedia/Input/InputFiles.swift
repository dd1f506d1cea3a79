import FreshetCore
import Glibc

/// Marks every local file that an input leads to as ``FileInUse``, before any of them is opened.
///
/// The last member of a list is opened long after an output has begun to write, so marking a file when it is opened is
/// too late. This type plays nothing, so it reads generously: a name counts if any list format would take it for a file.
package struct InputFiles {
    /// FFmpeg's protocols that read another URL.
    private static let wrappers = ["file:", "async:", "cache:", "crypto:", "crypto+", "hls+", "concatf:"]
    private static let chunkByteCount = 4096
    /// So many bytes of a file show whether it may be a list.
    private static let headByteCount = 16 << 10
    /// Twice the longest path. Only a list that says what it is may have longer lines.
    private static let lineByteLimit = 8 << 10
    private let rule: FileRule
    private var uses: [FileIdentity: FileInUse] = [:]
    private var folders: Set<FileIdentity> = []
    /// Files that may be lists and have not been read yet.
    private var unread: [String] = []

    /// The files of `location`: a path, `-`, one of FFmpeg's URLs, or a filter graph. Those that `rule` refuses are
    /// neither read nor marked.
    package init(_ location: String, rule: FileRule = .unrestricted) {
        self.rule = rule
        add(location[...], in: "")
        for part in location.split(separator: "movie=", omittingEmptySubsequences: false).dropFirst() {
            let value = part.trimmingPrefix("filename=")
            let name = value.first == "'" ? value : value.prefix { !":,;[".contains($0) }
            add(InputFiles.unquoted(name)[...], in: "")
        }
        while let path = unread.popLast() {
            let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
            for line in InputFiles.lines(of: path) {
                for name in InputFiles.names(in: line) { add(name, in: folder) }
            }
        }
    }

    /// Adds what `location` names; a relative path starts at `folder`, which is empty or ends with a slash.
    private mutating func add(_ location: Substring, in folder: String) {
        if location.isEmpty || location.utf8.count > 1 << 20 { return }
        if location == "-" || location == "fd:" || location.hasPrefix("pipe:") {
            let descriptor = Int32(location.dropFirst(5)) ?? STDIN_FILENO
            if let status = stat.of(descriptor: descriptor) { uses[FileIdentity(status)] = FileInUse(status) }
            return
        }
        for var part in location.hasPrefix("concat:")
            ? location.dropFirst(7).split(separator: "|") : [location]
        {
            while let inner = InputFiles.unwrapped(part) { part = inner }
            part = part.trimmingPrefix("//localhost")
            if part.contains("://") { continue }
            let spellings: Set = [
                String(part), PercentText.lenient(part), String(part.map { $0 == "\\" ? "/" : $0 }),
            ]
            for name in spellings {
                let path = name.hasPrefix("/") ? name : folder + name
                if !add(path: path) { for path in InputFiles.files(numberedLike: path) { add(path: path) } }
            }
        }
    }

    /// False when there is no file at `path`.
    @discardableResult
    private mutating func add(path: String) -> Bool {
        guard let status = stat.of(path) else { return false }
        // A channel replaces only its own files, and outlives those of a folder.
        if status.fileType == S_IFDIR, rule.channel == nil, folders.insert(FileIdentity(status)).inserted {
            addFiles(in: path, depth: 1)
        }
        if uses[FileIdentity(status)] == nil, rule.allows(path, for: .input), let use = FileInUse(status) {
            uses[FileIdentity(status)] = use
            unread.append(path)
        }
        return true
    }

    /// The files of a folder are never lists.
    private mutating func addFiles(in folder: String, depth: Int) {
        for member in (try? FolderListing(path: folder))?.members ?? [] {
            guard let status = stat.of(member.location), uses.count < Playlist.memberLimit else { continue }
            let identity = FileIdentity(status)
            if status.fileType != S_IFDIR {
                uses[identity] = uses[identity] ?? FileInUse(status)
            } else if depth < Playlist.depthLimit, folders.insert(identity).inserted {
                addFiles(in: member.location, depth: depth + 1)
            }
        }
    }

    /// The URL inside one that only wraps it; `nil` for any other.
    private static func unwrapped(_ url: Substring) -> Substring? {
        let start = url.prefix(8).lowercased()
        if let wrapper = wrappers.first(where: start.hasPrefix) { return url.dropFirst(wrapper.count) }
        guard start == "subfile," || start == "subfile:", let colon = url.firstIndex(of: ":") else {
            return nil
        }
        return url[colon...].dropFirst()
    }

    /// The lines of the file at `path`; none unless it may be a list. Only the head of any other file is read.
    static func lines(of path: String) -> [Substring] {
        let descriptor = NamedPipe.openAtOnce(path, O_RDONLY)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        append(from: descriptor, to: &bytes, upTo: chunkByteCount)
        // Nearly all media fail this quick test, which runs for each entry of a list.
        if TextDecoder.decode(bytes).utf8.contains(where: { $0 < 9 }) { return [] }
        let isDeclared = Playlist.kind(head: bytes, location: path) != nil
        append(from: descriptor, to: &bytes, upTo: headByteCount)
        guard isDeclared || isLikeList(bytes) else { return [] }
        append(from: descriptor, to: &bytes, upTo: Playlist.byteLimit)
        return TextFile.lines(bytes)
    }

    private static func append(from descriptor: Int32, to bytes: inout [UInt8], upTo limit: Int) {
        var chunk = [UInt8](repeating: 0, count: chunkByteCount)
        while bytes.count < limit {
            let count = read(descriptor, &chunk, chunk.count)
            if count <= 0 { break }
            bytes += chunk[..<count]
        }
    }

    /// False if `head` has control characters, or a line that is too long for a name. Null packets and raw pictures
    /// have no zero bytes, so those alone do not tell media from text.
    private static func isLikeList(_ head: [UInt8]) -> Bool {
        let text = Array(TextDecoder.decode(head).utf8)
        // Some editors of DOS end a file with 0x1A.
        if text.contains(where: { $0 < 0x20 && !(9...13).contains($0) && $0 != 0x1A }) { return false }
        // XML may be a single line.
        if text.first(where: { $0 > 0x20 }) == UInt8(ascii: "<") { return true }
        return text.split { $0 == 10 || $0 == 13 }.allSatisfy { $0.count <= lineByteLimit }
    }

    /// What a line of an M3U, HLS, PLS, concat or DASH list may name.
    private static func names(in line: Substring) -> [Substring] {
        if line.hasPrefix("#") || line.hasPrefix("<") {
            return ["URI=\"", "media=\"", "initialization=\"", "sourceURL=\"", "<BaseURL>"].flatMap { key in
                line.split(separator: key, omittingEmptySubsequences: false).dropFirst()
                    .map { $0.prefix { $0 != "\"" && $0 != "<" } }
            }
        }
        guard line.prefix(4).lowercased() == "file" else { return [line] }
        let rest = line.dropFirst(4)
        if rest.first?.isWhitespace == true {
            return [line, unquoted(rest.drop(while: \.isWhitespace))[...]]
        }
        return [line, rest.drop { $0 != "=" }.dropFirst().drop(while: \.isWhitespace)]
    }

    /// The first word of `text` by FFmpeg's quoting rules: single quotes and backslashes.
    static func unquoted(_ text: Substring) -> String {
        var (word, rest, isQuoted) = ("", text, false)
        while let character = rest.popFirst() {
            if character == "'" {
                isQuoted.toggle()
            } else if isQuoted {
                word.append(character)
            } else if character == "\\" {
                if let escaped = rest.popFirst() { word.append(escaped) }
            } else if character.isWhitespace
                || !word.isEmpty && text.first == "'" && ":,;[".contains(character)
            {
                break
            } else {
                word.append(character)
            }
        }
        return word
    }

    /// The files of an image sequence (`%03d`) or of a DASH template (`$Number$`).
    private static func files(numberedLike path: String) -> [String] {
        guard path.utf8.count < PATH_MAX, path.contains(where: { $0 == "%" || $0 == "$" }) else { return [] }
        var (pattern, rest, hasNumber) = ("", path[...], false)
        while let character = rest.popFirst() {
            let field = rest.drop { character == "$" ? $0 != "$" : $0.isNumber }
            if character == "%" && field.first == "d" || character == "$" && !field.isEmpty {
                pattern += "[0-9]*"
                rest = field.dropFirst()
                hasNumber = true
            } else {
                pattern += Glob.literal(String(character))
            }
        }
        return hasNumber ? Glob.paths(matching: pattern) : []
    }
}

/// Finds files by the shell's wildcards.
enum Glob {
    /// The pattern that matches only `text`.
    static func literal(_ text: String) -> String {
        text.unicodeScalars.map { "*?[\\".unicodeScalars.contains($0) ? "\\\($0)" : "\($0)" }.joined()
    }

    /// The paths that match `pattern`, in any order.
    static func paths(matching pattern: String) -> [String] {
        var found = glob_t()
        defer { globfree(&found) }
        guard glob(pattern, GLOB_NOSORT, nil, &found) == 0 else { return [] }
        return (0..<Int(found.gl_pathc)).compactMap { found.gl_pathv[$0].map { String(cString: $0) } }
    }
}
