import FreshetCore
import Glibc

/// The files and subfolders of a folder, as the members of a playlist. None of them is opened.
struct FolderListing {
    /// How browsers and copying programs end the name of a file until it is complete.
    private static let partialExtensions = [".part", ".partial", ".filepart", ".crdownload", ".tmp"]

    /// In natural order.
    private(set) var members: [Playlist.Member] = []
    private var leftOut: [FolderRules.Reason: [String]] = [:]

    init(path: String) throws(StageError) {
        let all = try FolderListing.names(in: path)
        // These play with their films.
        let subtitles = SubtitleFolder(names: all).names
        var names = all.filter { !subtitles.contains($0) }.map {
            (key: FolderListing.sortKey(of: $0), name: $0)
        }
        names.sort { $0.key.lexicographicallyPrecedes($1.key) }
        let prefix = path.hasSuffix("/") ? path : path + "/"
        let isAlbum = names.contains { FolderRules.isMusic($0.name) }
        for (_, name) in names {
            let location = prefix + name
            let reason = FolderRules.reason(toLeaveOut: name, isAlbum: isAlbum) {
                FolderListing.isFolder(location)
            }
            if FolderListing.describesRecording(location) { continue }
            if let reason {
                leftOut[reason, default: []].append(name)
            } else {
                members.append(Playlist.Member(location: location, origin: .folder))
            }
        }
    }

    /// True for a sidecar or an index. They belong to the media beside them.
    static func describesRecording(_ path: String) -> Bool {
        Sidecar.isSidecar(path) || !FolderRules.isNamedLikeMedia(path) && IndexFormat(path: path).isWritten
    }

    /// The names in the folder at `path`, in any order.
    static func names(in path: String, limit: Int = Playlist.memberLimit) throws(StageError) -> [String] {
        guard let folder = opendir(path) else {
            throw .failure("cannot open \(path): \(FileBytes.errorText())")
        }
        defer { closedir(folder) }
        var names: [String] = []
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if name == "." || name == ".." { continue }
            guard names.count < limit else {
                throw .failure("\(path) has more than \(limit) members")
            }
            names.append(name)
        }
        return names
    }

    /// Which files are left out by their names: one sentence for each reason, with up to `nameLimit` names.
    func notices(nameLimit: Int) -> [String] {
        FolderRules.Reason.allCases.compactMap { reason in
            guard let names = leftOut[reason] else { return nil }
            let more = names.count > nameLimit ? " and \(names.count - nameLimit) more" : ""
            return
                "\(reason.rawValue) are left out: \(names.prefix(nameLimit).joined(separator: ", "))\(more)"
        }
    }

    /// The path of the album's cover in the folder of the file at `path`, if it has one.
    static func cover(beside path: String) -> String? {
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
        return FolderRules.coverNames.lazy.map { folder + $0 }.first(where: MediaInput.isFile)
    }

    /// True when there is a folder at `path`.
    static func isFolder(_ path: String) -> Bool { stat.of(path)?.fileType == S_IFDIR }

    /// True when the name of the file at `path` says that it is not complete.
    static func hasPartialName(_ path: String) -> Bool {
        partialExtensions.contains(where: path.lowercased().hasSuffix)
    }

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
