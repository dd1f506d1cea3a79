import Glibc
import Synchronization

/// Identifies a file, whichever name or link leads to it.
struct FileIdentity: Hashable {
    private let device: dev_t
    private let number: ino_t

    init(_ status: stat) {
        device = status.st_dev
        number = status.st_ino
    }
}

extension stat {
    /// The status of the file that `path` leads to; `nil`, with `errno` set, when there is none.
    static func of(_ path: String) -> stat? {
        var status = stat()
        return fstatat(AT_FDCWD, path, &status, 0) == 0 ? status : nil
    }

    /// The status of an open file.
    static func of(descriptor: Int32) -> stat? {
        var status = stat()
        return fstat(descriptor, &status) == 0 ? status : nil
    }

    /// The file's type: `S_IFREG`, `S_IFIFO` and so on.
    var fileType: mode_t { st_mode & S_IFMT }
}

/// Marks a file as an input of this process while the value lives. No output may write to such a file.
package final class FileInUse: Sendable {
    private static let counts = Mutex<[FileIdentity: Int]>([:])
    private static let permanent = Mutex<[String: (use: FileInUse, descriptor: Int32)]>([:])
    private let identity: FileIdentity

    /// Marks the regular file of `status`; `nil` for anything else.
    init?(_ status: stat) {
        guard status.fileType == S_IFREG else { return nil }
        let identity = FileIdentity(status)
        self.identity = identity
        FileInUse.counts.withLock { $0[identity, default: 0] += 1 }
    }

    /// Marks the file at `path`.
    package convenience init?(path: String) {
        guard let status = stat.of(path) else { return nil }
        self.init(status)
    }

    deinit {
        let identity = identity
        FileInUse.counts.withLock { counts in
            let count = counts[identity, default: 1] - 1
            counts[identity] = count > 0 ? count : nil
        }
    }

    /// Marks the file at `path` until that path is marked again: for a file that is read once, such as a pipeline file.
    package static func keep(path: String) {
        guard let use = FileInUse(path: path) else { return }
        permanent.withLock { kept in
            // While it is open, a new file cannot get its inode after an editor has replaced it.
            let former = kept.updateValue((use, NamedPipe.openAtOnce(path, O_RDONLY)), forKey: path)
            if let former, former.descriptor >= 0 { _ = close(former.descriptor) }
        }
    }

    /// True while the file of `status` is an input.
    static func contains(_ status: stat) -> Bool { counts.withLock { $0[FileIdentity(status)] != nil } }
}
