import FreshetCore
import Glibc

/// The files and subfolders of a folder, as the members of a playlist. None of them is opened.
struct FolderListing {
    /// Folders that Windows, Linux and file servers keep for themselves.
    private static let systemNames: Set = [
        "$RECYCLE.BIN", "System Volume Information", "lost+found", "@eaDir",
    ]
    /// How browsers and copying programs end the name of a file until it is complete.
    private static let partialEndings = [".part", ".partial", ".filepart", ".crdownload", ".tmp"]
    /// A notice names so many hidden files.
    private static let namedLimit = 10

    /// In natural order.
    private(set) var members: [Playlist.Member] = []
    /// Which hidden files are left out.
    private(set) var notice: String?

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
        var hidden: [String] = []
        for (_, name) in names {
            if name.utf8.first == UInt8(ascii: ".") || FolderListing.systemNames.contains(name) {
                hidden.append(name)
            } else {
                members.append(Playlist.Member(location: prefix + name, origin: .folder))
            }
        }
        if hidden.isEmpty { return }
        let more = hidden.count - FolderListing.namedLimit
        notice =
            "hidden files are left out: " + hidden.prefix(FolderListing.namedLimit).joined(separator: ", ")
            + (more > 0 ? " and \(more) more" : "")
    }

    /// True when there is a folder at `path`.
    static func isFolder(_ path: String) -> Bool { stat.of(path)?.fileType == S_IFDIR }

    /// True when the name of the file at `path` says that it is not complete.
    static func hasPartialName(_ path: String) -> Bool { partialEndings.contains(where: path.hasSuffix) }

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
