import CLinux
import FreshetCore
import Glibc

/// An extended attribute of a segment, which says that Freshet has written it, and for which index.
///
/// By these marks the next run lists what a crash has left unlisted, and makes a deleted index again. A copy of the file
/// has another inode, so its mark is void. A file system without such attributes has no marks.
struct SegmentMark {
    private static let attribute = "user.freshet.segment"
    /// Releases up to 0.4 noted only the open segment, in this attribute of the index.
    private static let formerAttribute = "user.freshet.open-segment"

    /// The wall-clock second at which the file was begun.
    var startSeconds: Int
    /// How long it plays; `nil` until the index lists it.
    var milliseconds: Int?
    /// The ``RetentionLimits/label`` under which it was recorded.
    var limits: String
    /// The index's name, without its folder; empty without an index.
    var indexName: String

    /// True for a file that was recorded with retention.
    var hasLimits: Bool { limits != RetentionLimits().label }

    /// The age limit under which it was recorded.
    var ageLimit: Nanoseconds? { Int64(limits.prefix { $0 != "/" }.prefix(12)).map(Nanoseconds.milliseconds) }

    /// Marks the file at `path`.
    func write(to path: String) {
        guard let inode = stat.of(path)?.st_ino else { return }
        let text = "\(inode) \(startSeconds) \(milliseconds.map { "\($0)" } ?? "-") \(limits) \(indexName)"
        setxattr(path, SegmentMark.attribute, text, text.utf8.count, 0)
    }

    /// The file at `path`, which has this mark. The duration of an unlisted one is the time up to its last write.
    func file(at path: String) -> RecordedFile? {
        var status = stat()
        guard lstat(path, &status) == 0, status.fileType == S_IFREG else { return nil }
        let estimate = 1000 * Int(UInt32(clamping: status.st_mtim.tv_sec - startSeconds))
        let size = Int64(status.st_size)
        let duration = Nanoseconds.milliseconds(Int64(milliseconds ?? estimate))
        return RecordMark(of: path, byteCount: size)?.file(at: path, byteCount: size, duration: duration)
            ?? RecordedFile(path: path, byteCount: size, duration: duration)
    }

    /// Turns the note that an earlier release has left on the index at `indexPath` into a mark like `model`.
    static func migrateNote(of indexPath: String, in folder: RecordingFolder, like model: SegmentMark) {
        let fields = read(formerAttribute, of: indexPath, fieldCount: 3)
        guard !fields.isEmpty else { return }
        if let start = UInt32(fields[0]), let path = folder.locate(fields[2]),
            stat.of(path).map({ "\($0.st_ino)" }) == fields[1]
        {
            var mark = model
            mark.startSeconds = Int(start)
            mark.write(to: path)
        }
        removexattr(indexPath, formerAttribute)
    }

    /// The fields of an attribute; none unless it has so many.
    static func read(_ attribute: String, of path: String, fieldCount: Int) -> [String] {
        withUnsafeTemporaryAllocation(byteCount: 2 * Int(PATH_MAX), alignment: 1) { bytes in
            let count = max(0, getxattr(path, attribute, bytes.baseAddress, bytes.count))
            let fields = bytes[..<count].split(
                separator: UInt8(ascii: " "), maxSplits: fieldCount - 1, omittingEmptySubsequences: false)
            return fields.count == fieldCount ? fields.map { String(decoding: $0, as: UTF8.self) } : []
        }
    }
}

extension SegmentMark {
    /// The mark of the file at `path`; `nil` when it has none that is its own.
    init?(of path: String) {
        let fields = SegmentMark.read(SegmentMark.attribute, of: path, fieldCount: 5)
        guard !fields.isEmpty, stat.of(path).map({ "\($0.st_ino)" }) == fields[0],
            let start = UInt32(fields[1])
        else { return nil }
        self.init(
            startSeconds: Int(start), milliseconds: UInt32(fields[2]).map(Int.init), limits: fields[3],
            indexName: fields[4])
    }
}
