import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import Glibc

/// The file that keeps the API's changes. It is replaced atomically, and by one service only.
///
/// The file is made at the first change. The lock is on a second file, `PATH.lock`, which is never replaced.
final class StateFile {
    /// The largest file.
    static let byteLimit = 16 << 20

    /// What the default paths of all services begin with, before a dot.
    static var defaultStem: String { ControlCertificate.stateDirectory + "/" + stemName }
    private static let stemName = "api-changes"

    let path: String
    private var lock: Int32?
    /// The file as it was last read, and as the service has it in force; `nil` if there was none.
    private var lastRead: [Int]?
    private var known: [Int]?

    init(path: String) { self.path = path }

    deinit {
        guard let lock else { return }
        // Closing alone would leave the lock with a child process that is just starting.
        flock(lock, LOCK_UN)
        close(lock)
    }

    /// The state file of the service with the file at `path`. Links are not resolved, since a deployment may move them.
    static func defaultPath(
        ofServiceFile path: String, listen: ListenAddress,
        in folder: String = ControlCertificate.stateDirectory
    ) -> String {
        let absolute = absolutePath(of: path)
        // A name such as /dev/stdin does not tell services apart.
        let isPipe = ["dev", "proc"].contains(absolute.split(separator: "/").first)
        let key = isPipe ? listen.url(port: listen.port) : absolute
        return "\(folder)/\(stemName).\(digest(of: key)).json"
    }

    /// `path` from the root, without `.` and `..`. Its links are not resolved.
    static func absolutePath(of path: String) -> String {
        var parts: [Substring] = []
        for part in ((path.hasPrefix("/") ? "" : RealPath.of(".") + "/") + path).split(separator: "/") {
            if part == ".." { _ = parts.popLast() } else if part != "." { parts.append(part) }
        }
        return "/" + parts.joined(separator: "/")
    }

    /// FNV-1a with 64 bits, in hexadecimal. Saved files depend on it.
    static func digest(of text: String) -> String {
        let hash = text.utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        let digits = String(hash, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }

    /// Why changes cannot be saved, as far as that can be told without writing.
    var writeProblem: String? {
        var existing = folder
        while access(existing, F_OK) != 0, errno == ENOENT, existing != DurableFile.folder(of: existing) {
            existing = DurableFile.folder(of: existing)
        }
        return access(existing + "/", W_OK | X_OK) == 0 ? nil : cannotWrite(Errno(errno)).message
    }

    /// The changes in the file; none without one. A service, unlike a check, `isOwner`: it locks the file, and trusts only
    /// its own or root's.
    func read(isOwner: Bool) throws(PipelineError) -> SavedChanges {
        func unreadable(_ reason: String) -> PipelineError {
            PipelineError(.failure, "the API's state file \(path) cannot be read: \(reason)")
        }
        var status = stat()
        guard stat(path, &status) == 0 else {
            // A service that never saves anything may have a home that it cannot enter.
            let error = Errno(errno)
            let isUnused = known == nil && path.hasPrefix(StateFile.defaultStem + ".")
            guard [ENOENT, ENOTDIR].contains(error.code) || error.code == EACCES && isUnused else {
                throw unreadable("\(error)")
            }
            lastRead = nil
            return SavedChanges()
        }
        // A folder that cannot be written still has changes to apply.
        if isOwner, takeLock() == .wouldBlock { throw inUse }
        let file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { throw unreadable("\(Errno(errno))") }
        defer { close(file) }
        guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw unreadable("it is not a regular file")
        }
        if isOwner, ![0, geteuid()].contains(status.st_uid) || status.st_mode & S_IWOTH != 0 {
            throw unreadable("it belongs to another user, or every user may write to it")
        }
        if status.st_size > StateFile.byteLimit {
            throw unreadable("it is larger than \(StateFile.byteLimit >> 20) MiB")
        }
        var bytes = [UInt8](repeating: 0, count: Int(status.st_size))
        let count = Glibc.read(file, &bytes, bytes.count)
        guard count == bytes.count else { throw unreadable(count < 0 ? "\(Errno(errno))" : "it is changing") }
        let changes = try SavedChanges(parsing: bytes, path: path)
        lastRead = StateFile.identity(status)
        return changes
    }

    /// False when there was no file at the last read.
    var wasFound: Bool { lastRead != nil }

    /// True when another program has replaced the file that is in force.
    var isChangedElsewhere: Bool {
        var status = stat()
        return stat(path, &status) == 0 && StateFile.identity(status) != known
    }

    /// What was last read is in force now, so a write may replace it.
    func adopt() { known = lastRead }

    /// Replaces the file's content by `text`, and returns when that is on the disk. After a failure it is as it was.
    /// Returns false if the disk is full.
    func write(_ text: String) throws(PipelineError) -> Bool {
        func outcome(of error: Errno) throws(PipelineError) -> Bool {
            if [ENOSPC, EDQUOT].contains(error.code) { return false }
            throw error == .wouldBlock ? inUse : cannotWrite(error)
        }
        if let error = DurableFile.create(folder: folder) ?? takeLock() { return try outcome(of: error) }
        var status = stat()
        if isChangedElsewhere {
            throw PipelineError(
                .failure,
                "the API's state file \(path) was changed by another program; reload the service first")
        }
        if let error = DurableFile.replace(path, by: text, status: &status) { return try outcome(of: error) }
        known = StateFile.identity(status)
        lastRead = known
        return true
    }

    /// Keeps the present content as `PATH.old`, and returns that path; `nil` if it cannot.
    func keepCopy() -> String? {
        let target = RealPath.of(path)
        unlink(target + ".old")
        return link(target, target + ".old") == 0 ? target + ".old" : nil
    }

    private var folder: String { DurableFile.folder(of: path) }

    private var inUse: PipelineError {
        PipelineError(
            .failure, "another service uses the API's state file \(path); give each its own api.state-file")
    }

    private func cannotWrite(_ error: Errno) -> PipelineError {
        PipelineError(
            .failure,
            "the API's state file \(path) cannot be written: \(error); correct that, or set api.state-file")
    }

    /// Returns why the lock cannot be had.
    private func takeLock() -> Errno? {
        if lock != nil { return nil }
        let file = open(RealPath.of(path) + ".lock", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard file >= 0 else { return Errno(errno) }
        // A file system may have no locks.
        if flock(file, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
            close(file)
            return .wouldBlock
        }
        lock = file
        return nil
    }

    private static func identity(_ status: stat) -> [Int] {
        [
            Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_mtim.tv_sec,
            status.st_mtim.tv_nsec,
        ]
    }

}
