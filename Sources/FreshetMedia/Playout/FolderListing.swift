import FreshetCore
import Glibc

/// The files and subfolders of a folder, as the members of a playlist. None of them is opened.
struct FolderListing {
    /// Folders that Windows, Linux and file servers keep for themselves.
    private static let systemNames: Set = [
        "$RECYCLE.BIN", "System Volume Information", "lost+found", "@eaDir",
    ]
    /// How browsers and copying programs end the name of a file until it is complete.
    private static let partialExtensions = [".part", ".partial", ".filepart", ".crdownload", ".tmp"]
    /// What music players take for an album's cover, and the endings of an album's files.
    private static let coverNames = ["cover.", "folder.", "front.", "albumart"]
    private static let musicExtensions = [".mp3", ".flac", ".m4a", ".ogg", ".opus", ".wav"]
    /// A notice names so many files.
    private static let namedLimit = 10

    /// In natural order.
    private(set) var members: [Playlist.Member] = []
    /// Which files are left out by their names.
    private(set) var notices: [String] = []

    init(path: String) throws(StageError) {
        guard let folder = opendir(path) else {
            throw .failure("cannot open \(path): \(FileBytes.errorText())")
        }
        defer { closedir(folder) }
        var names: [(key: [UInt8], name: String)] = []
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if name == "." || name == ".." { continue }
            guard names.count < Playlist.memberLimit else {
                throw .failure("\(path) has more than \(Playlist.memberLimit) members")
            }
            names.append((FolderListing.sortKey(of: name), name))
        }
        names.sort { $0.key.lexicographicallyPrecedes($1.key) }
        let prefix = path.hasSuffix("/") ? path : path + "/"
        let isAlbum = names.contains { FolderListing.musicExtensions.contains(where: $0.name.hasSuffix) }
        var hidden: [String] = []
        var covers: [String] = []
        for (_, name) in names {
            if name.utf8.first == UInt8(ascii: ".") || FolderListing.systemNames.contains(name) {
                hidden.append(name)
            } else if isAlbum, FolderListing.isCover(name.lowercased()) {
                covers.append(name)
            } else {
                members.append(Playlist.Member(location: prefix + name, origin: .folder))
            }
        }
        for (kind, names) in [("hidden files", hidden), ("album covers", covers)] where !names.isEmpty {
            let named = names.prefix(FolderListing.namedLimit).joined(separator: ", ")
            let more = names.count - FolderListing.namedLimit
            notices.append("\(kind) are left out: \(named)" + (more > 0 ? " and \(more) more" : ""))
        }
    }

    private static func isCover(_ name: String) -> Bool {
        coverNames.contains(where: name.hasPrefix)
            && [".jpg", ".jpeg", ".png"].contains(where: name.hasSuffix)
    }

    /// True when there is a folder at `path`.
    static func isFolder(_ path: String) -> Bool { stat.of(path)?.fileType == S_IFDIR }

    /// True when the name of the file at `path` says that it is not complete.
    static func hasPartialName(_ path: String) -> Bool { partialExtensions.contains(where: path.hasSuffix) }

    /// Bytes that put names in natural order: without regard to case, and numbers by their value.
    static func sortKey(of name: String) -> [UInt8] {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        var key: [UInt8] = []
        var rest = ArraySlice(name.lowercased().utf8)
        while let byte = rest.first {
            let run = rest.prefix(while: digits.contains)
            rest = rest.dropFirst(max(1, run.count))
            if run.isEmpty {
                // "talk.mp4" comes before "talk 2.mp4".
                key.append(byte == UInt8(ascii: ".") ? 1 : byte)
            } else {
                let number = run.drop { $0 == digits.lowerBound }
                key += [digits.lowerBound, UInt8(clamping: number.count)] + number
            }
        }
        return key + [0] + name.utf8
    }
}
