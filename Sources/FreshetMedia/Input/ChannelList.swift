package import FreshetCore

/// An M3U list of channels, as IPTV providers and players write it.
package struct ChannelList {
    /// A channel of the list.
    package struct Entry: Sendable {
        /// The line of its location, from 1.
        package var line = 0
        /// A URL, or an absolute path.
        package var location = ""
        /// Its request headers as `|Name=value&…`; empty without any.
        package var headerSuffix = ""
        /// The program that `#EXTVLCOPT:program=` chooses.
        package var program: UInt16?
        /// What follows the comma of `#EXTINF`.
        package var title = ""
        /// The attributes of `#EXTINF`, by their names in lower case. `#EXTGRP` counts as `group-title`.
        package var attributes: [String: String] = [:]
    }

    /// The most entries of a list.
    package static var entryLimit: Int { Playlist.memberLimit }
    /// The schemes that lead to no local file.
    package static var remoteSchemes: [String] { Playlist.remoteSchemes }
    private static let locationByteLimit = 8192

    /// The entries that could be read, in their order.
    package private(set) var entries: [Entry] = []
    /// Those that could not, and why.
    package private(set) var problems: [(line: Int, reason: String)] = []
    /// What was guessed or has no effect, each at the first line that it concerns.
    package private(set) var notices: [(line: Int, text: String)] = []
    /// True if it has a line `#EXTM3U` or `#EXTINF`.
    package private(set) var isExtended = false
    /// The attributes of `#EXTM3U`.
    package private(set) var attributes: [String: String] = [:]
    /// The absolute path of the list, with the links in its folder's path resolved.
    private let path: String
    private var next = Entry()
    /// The line of an `#EXTINF` whose location has not come yet.
    private var openLine: Int?
    private var options: [Substring] = []
    /// An `#EXTGRP` in front of an `#EXTINF` holds until the next one.
    private var lastingGroup = ""

    /// The folder of the list, as an absolute path without links that ends in a slash.
    package let folder: String

    /// Reads the file at `path`.
    package init(path: String) throws(StageError) {
        if FileBytes.exists(path), !MediaInput.isFile(path) {
            throw .failure("\(path) is not a regular file")
        }
        let file = try FileBytes(path: path == "-" ? "./-" : path)
        guard let byteCount = file.byteCount, byteCount <= Playlist.byteLimit else {
            throw .usage("\(path) is larger than \(Playlist.byteLimit >> 20) MiB, which is the limit")
        }
        let storage = UnsafeMutableRawBufferPointer.allocate(byteCount: Int(byteCount), alignment: 1)
        defer { storage.deallocate() }
        var count = 0
        while case let read = try file.read(into: .init(rebasing: storage[count...])), read > 0 {
            count += read
        }
        try self.init(Array(storage[..<count]), path: path)
    }

    /// Reads `bytes`, the content of the file at `path`.
    package init(_ bytes: [UInt8], path: String) throws(StageError) {
        let real = RealPath.of(Folder.containing(path))
        folder = real == "/" ? real : real + "/"
        self.path = folder + (path.split(separator: "/").last ?? "")
        let bytes = TextDecoder.utf16(bytes).map { Array($0.utf8) } ?? bytes
        if bytes.prefix(1024).contains(0) {
            throw .usage("\(path) is not text; save the list as UTF-8, or as UTF-16 with a byte order mark")
        }
        var (start, number) = (0, 0)
        while start < bytes.count {
            var end = start
            while end < bytes.count, bytes[end] != 0x0A, bytes[end] != 0x0D { end += 1 }
            number += 1
            // Lists are often joined from several files, each with its own encoding and byte order mark.
            if bytes[start..<end].starts(with: TextDecoder.utf8Mark) { start += TextDecoder.utf8Mark.count }
            let utf8 = String(validating: bytes[start..<end], as: UTF8.self)
            if utf8 == nil { note(Playlist.encodingNotice, line: number) }
            let line = TextFile.trimmed((utf8 ?? TextDecoder.utf8OrWindows1252(bytes[start..<end]))[...])
            if !line.isEmpty { try take(line, number: number, of: path) }
            start = end + (bytes[end...].starts(with: [0x0D, 0x0A]) ? 2 : 1)
        }
        closeOpenEntry()
    }

    private mutating func take(_ line: Substring, number: Int, of name: String) throws(StageError) {
        guard entries.count + problems.count < ChannelList.entryLimit else {
            throw .usage("\(name) has more than \(ChannelList.entryLimit) entries, which is the limit")
        }
        guard line.utf8.first == UInt8(ascii: "#") else {
            if number == 1, line.lowercased() == "[playlist]" {
                throw .usage("\(name) is a PLS list, not M3U")
            }
            if !isExtended, entries.isEmpty, ["<", "{"].contains(line.first) {
                throw .usage("\(name) is a web page or an error message, not an M3U list")
            }
            return add(line, number: number)
        }
        let bytes = Array(line.utf8)
        let end = bytes.firstIndex { $0 == UInt8(ascii: ":") || $0 <= 0x20 } ?? bytes.count
        let rest = bytes.dropFirst(end + 1)
        switch String(decoding: bytes[..<end], as: UTF8.self).uppercased() {
        case "#EXTM3U":
            isExtended = true
            attributes.merge(ExtendedInfo(rest).attributes) { first, _ in first }
        case "#EXTINF":
            isExtended = true
            closeOpenEntry()
            let info = ExtendedInfo(rest)
            (openLine, next.title, next.attributes) = (number, info.title, info.attributes)
        case "#EXTGRP":
            let group = String(decoding: rest, as: UTF8.self)
            if openLine == nil { lastingGroup = group } else { setGroup(group) }
        case "#EXTVLCOPT":
            if line.lowercased().hasPrefix("#extvlcopt:program=") {
                next.program = UInt16(TextFile.trimmed(line.drop { $0 != "=" }.dropFirst()))
            }
            options.append(line)
        case "#EXTHTTP": options.append(line)
        case "#EXT-X-TARGETDURATION", "#EXT-X-STREAM-INF":
            throw .usage("\(name) is the HLS playlist of one stream; give it as a channel's source")
        default: break
        }
    }

    private mutating func note(_ text: String, line: Int) {
        if !notices.contains(where: { $0.text == text }) { notices.append((line, text)) }
    }

    private mutating func setGroup(_ group: String) {
        if next.attributes["group-title", default: ""].isEmpty { next.attributes["group-title"] = group }
    }

    private mutating func closeOpenEntry() {
        guard let line = openLine.take() else { return }
        problems.append((line, "no URL follows it"))
        (next, options) = (Entry(), [])
    }

    private mutating func add(_ location: Substring, number: Int) {
        defer { (next, openLine, options) = (Entry(), nil, []) }
        guard location.utf8.count <= ChannelList.locationByteLimit, options.count <= 64 else {
            return problems.append((number, "it is too long"))
        }
        do {
            guard let member = try Playlist.members(in: options + [location], of: .m3u, at: path)?.first
            else {
                return
            }
            setGroup(lastingGroup)
            for notice in member.notices { note(notice, line: number) }
            (next.line, next.location, next.headerSuffix) = (number, member.location, member.headers.suffix)
            entries.append(next)
        } catch { problems.append((number, String(error.message.trimmingPrefix("\(path), member 1: ")))) }
    }
}

/// What follows `#EXTINF:`, such as `-1 tvg-id="a" group-title="News, UK",Title`.
private struct ExtendedInfo {
    private typealias Bytes = ArraySlice<UInt8>
    private static let (comma, equals) = (UInt8(ascii: ","), UInt8(ascii: "="))

    private(set) var attributes: [String: String] = [:]
    private(set) var title = ""

    init(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes
        while let first = rest.first {
            if first == ExtendedInfo.comma, !ExtendedInfo.startsAttribute(rest.dropFirst()) {
                title = String(decoding: rest.dropFirst(), as: UTF8.self)
                return
            }
            let name = rest.prefix { $0 > 0x20 && $0 != ExtendedInfo.comma && $0 != ExtendedInfo.equals }
            rest = rest.dropFirst(max(1, name.count))
            guard !name.isEmpty, rest.first == ExtendedInfo.equals else { continue }
            rest = rest.dropFirst()
            let value = ExtendedInfo.takeValue(&rest)
            attributes[String(decoding: name, as: UTF8.self).lowercased()] = String(
                decoding: value, as: UTF8.self)
        }
    }

    /// Some lists have a comma between the duration and the attributes, or between two of those.
    private static func startsAttribute(_ bytes: Bytes) -> Bool {
        let start = bytes.prefix(32).drop { $0 <= 0x20 }
        return start.contains(equals)
            && (start.starts(with: "tvg-".utf8) || start.starts(with: "group-".utf8))
    }

    private static func takeValue(_ rest: inout Bytes) -> Bytes {
        guard let quote = rest.first, quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'") else {
            let value = rest.prefix { $0 > 0x20 && $0 != comma }
            rest = rest[value.endIndex...]
            return value
        }
        let inner = rest.dropFirst()
        // Without its closing quotation mark, a value ends at the next comma.
        let closing = inner.firstIndex(of: quote)
        let end = closing ?? inner.firstIndex(of: comma) ?? inner.endIndex
        rest = inner[(closing == nil ? end : end + 1)...]
        return inner[..<end]
    }
}
