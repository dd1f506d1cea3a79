import CLinux
import FreshetCore
import Glibc

/// Remembers which segment is being written, so that the next run can list it if a crash or a full disk cuts it short.
///
/// The note is an extended attribute of the index, whose readers expect rows of complete files only. A file system
/// without such attributes remembers nothing.
struct OpenSegmentNote {
    private static let attribute = "user.freshet.open-segment"

    let indexPath: String

    /// Notes the file at `path`, which was begun at wall-clock `seconds`.
    func write(path: String, seconds: Int) {
        guard let inode = stat.of(path)?.st_ino else { return }
        let text = "\(seconds) \(inode) \(path)"
        setxattr(indexPath, Self.attribute, text, text.utf8.count, 0)
    }

    func remove() { removexattr(indexPath, Self.attribute) }

    /// The noted file, with the time from its beginning to its last write; `nil` if it is gone or has been replaced.
    var file: RecordedFile? {
        var bytes = [UInt8](repeating: 0, count: 2 * Int(PATH_MAX))
        let count = max(0, getxattr(indexPath, Self.attribute, &bytes, bytes.count))
        let fields = bytes[..<count].split(separator: UInt8(ascii: " "), maxSplits: 2).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard fields.count == 3, let start = UInt32(fields[0]), let status = stat.of(fields[2]),
            "\(status.st_ino)" == fields[1]
        else { return nil }
        let seconds = UInt32(clamping: status.st_mtim.tv_sec - Int(start))
        return RecordedFile(
            path: fields[2], byteCount: Int64(status.st_size), duration: .seconds(Int64(seconds)))
    }
}
