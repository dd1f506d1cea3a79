/// Tells the media in a folder from what else people and systems keep there. Letter case never matters.
enum FolderRules {
    /// Why a file or a subfolder is left out by its name. The raw value is what a notice calls several of them.
    enum Reason: String, CaseIterable {
        case hidden = "hidden files"
        case deleted = "recycle bins and snapshots"
        case system = "system files"
        case thumbnail = "thumbnails"
        case cover = "album covers"
        case document = "documents"
        case archive = "archives"
        case rawPhoto = "raw photos"
    }

    private static let names: [String: Reason] = table([
        .deleted:
            "$recycle.bin recycler recycled #recycle @recycle trashbox #snapshot @recently-snapshot ~snapshot",
        .system: "lost+found __macosx @tmp @sharebin @sharesnap @transcode desktop.ini canonmsc",
        .thumbnail: "@eadir @__thumb thumbs.db ehthumbs.db ehthumbs_vista.db thmbnl avchdtn",
    ])
    private static let prefixes: [(prefix: String, reason: Reason)] = [
        ("network recycle bin", .deleted), ("network trash folder", .deleted), ("@gmt-", .deleted),
        ("backups.backupdb", .deleted), ("system volume information", .system), ("temporary items", .system),
        ("synophoto_thumb", .thumbnail), ("synofile_thumb", .thumbnail),
    ]
    private static let extensions: [String: Reason] = table([
        .thumbnail: "thm lrv lrf",
        .document:
            "pdf doc docx odt rtf xls xlsx ods ppt pptx pps ppsx odp pages numbers key epub mobi djvu xps ps eps ai "
            + "psd indd htm html mht eml msg",
        .archive: "zip rar 7z tar gz tgz bz2 xz zst cab cbz cbr iso dmg",
        .rawPhoto: "dng cr2 cr3 nef nrw arw orf rw2 raf pef srw",
    ])
    /// How documents and archives begin, whatever their names.
    private static let signatures: [(offset: Int, bytes: [UInt8], kind: String)] = [
        (0, Array("%PDF-".utf8), "a document"), (0, Array("%!PS".utf8), "a document"),
        (0, Array("{\\rtf".utf8), "a document"), (0, [0xD0, 0xCF, 0x11, 0xE0], "a document"),
        (0, Array("PK".utf8) + [3, 4], "an archive or a document"), (0, Array("Rar!".utf8), "an archive"),
        (0, [0x37, 0x7A, 0xBC, 0xAF], "an archive"), (0, [0x1F, 0x8B, 8], "an archive"),
        (257, Array("ustar".utf8), "an archive"),
    ]
    private static let musicExtensions = words(
        "mp3 mp2 flac m4a m4b aac ogg oga opus wav wma aif aiff ac3 dts mka")
    private static let videoExtensions = words(
        "mp4 m4v mov mkv webm avi flv wmv ts m2ts mts mpg mpeg vob m2v mjpg mjpeg h264 264 h265 hevc dv 3gp")
    private static let pictureExtensions = words("jpg jpeg png")
    /// What music players take for an album's cover.
    private static let coverStems = ["cover", "folder", "front"]

    /// The usual names of an album's cover.
    static let coverNames = coverStems.flatMap { stem in
        ["jpg", "jpeg", "png"].flatMap {
            [
                "\(stem).\($0)", "\(stem.prefix(1).uppercased())\(stem.dropFirst()).\($0)",
                "\(stem).\($0)".uppercased(),
            ]
        }
    }

    /// Why the member `name` is left out; `nil` if it may be media. Its folder `isAlbum` if it has music.
    static func reason(toLeaveOut name: String, isAlbum: Bool, isFolder: () -> Bool) -> Reason? {
        if name.utf8.first == UInt8(ascii: ".") { return .hidden }
        let name = name.lowercased()
        if let reason = names[name] ?? prefixes.first(where: { name.hasPrefix($0.prefix) })?.reason {
            return reason
        }
        let ending = fileExtension(of: name)
        if pictureExtensions.contains(ending) {
            if isAlbum, name.hasPrefix("albumart") || coverStems.contains(where: { name.hasPrefix($0 + ".") })
            {
                return .cover
            }
            // Windows writes these as the picture of any folder.
            if ["folder.jpg", "albumartsmall.jpg"].contains(name) { return .thumbnail }
        }
        return extensions[ending].flatMap { isFolder() ? nil : $0 }
    }

    /// "a document" or the like for a file that begins with `head` and is no media, although it may contain some.
    static func foreignKind(of head: [UInt8]) -> String? {
        signatures.first { head.dropFirst($0.offset).starts(with: $0.bytes) }?.kind
    }

    /// True when the file at `path` is named like music.
    static func isMusic(_ path: String) -> Bool { musicExtensions.contains(fileExtension(of: path)) }

    /// True when it is named like music or video.
    static func isNamedLikeMedia(_ path: String) -> Bool {
        isMusic(path) || videoExtensions.contains(fileExtension(of: path))
    }

    /// What follows the last dot of `path`, in lower case.
    static func fileExtension(of path: String) -> String {
        path.lastIndex(of: ".").map { path[$0...].dropFirst().lowercased() } ?? ""
    }

    private static func words(_ text: String) -> Set<String> {
        Set(text.split(separator: " ").map(String.init))
    }

    private static func table(_ lists: [Reason: String]) -> [String: Reason] {
        Dictionary(uniqueKeysWithValues: lists.flatMap { reason, text in words(text).map { ($0, reason) } })
    }
}
