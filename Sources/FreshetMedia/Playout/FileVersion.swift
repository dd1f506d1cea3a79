import CFFmpeg
import FreshetCore
import FreshetThreads
import Glibc

/// Tells a regular file from what was at its path before, or will be later.
struct FileVersion: Hashable {
    private let identity: FileIdentity
    private let byteCount: Int
    /// The time of the last write, in nanoseconds of the wall clock.
    fileprivate let writeTime: Int

    /// `nil` when `path` leads to no regular file.
    init?(path: String) {
        guard let status = stat.of(path), status.fileType == S_IFREG else { return nil }
        identity = FileIdentity(status)
        byteCount = status.st_size
        writeTime = status.st_mtim.tv_sec &* 1_000_000_000 &+ status.st_mtim.tv_nsec
    }
}

/// Whether a file is still being written.
enum FileActivity {
    case finished
    /// No writer is known, but it was written a moment ago.
    case recent
    /// A program has it open for writing.
    case open

    /// A file is finished after so long without a write: where it is known to be closed, and where that is not known.
    private static let quietTimes = (closed: Nanoseconds.milliseconds(1500), unknown: Nanoseconds.seconds(5))
    /// Network file systems refuse leases on any file, so a refusal counts only for so long after the last write.
    private static let writerTimeout = Nanoseconds.seconds(60)
    /// `F_SETSIG` and `F_SETLEASE` of fcntl(2), which Swift does not import.
    private static let setSignal: Int32 = 10
    private static let setLease: Int32 = 1024

    /// What is happening to the file at `path`.
    init(path: String) {
        let now = Int(WallClock.nanoseconds)
        let writeTime = FileVersion(path: path)?.writeTime ?? 0
        // The clock of a file server may be ahead.
        let age = Nanoseconds(Int64(clamping: (now &- writeTime).magnitude))
        let hasWriter = age < FileActivity.writerTimeout ? FileActivity.hasWriter(path) : false
        let quietTime = hasWriter == nil ? FileActivity.quietTimes.unknown : FileActivity.quietTimes.closed
        self = hasWriter == true ? .open : age < quietTime ? .recent : .finished
    }

    /// Watches a ``recent`` file until it is finished or is written again. True when it is finished.
    static func awaitFinish(of path: String) -> Bool {
        let version = FileVersion(path: path)
        while FileVersion(path: path) == version {
            let activity = FileActivity(path: path)
            guard activity == .recent else { return activity == .finished }
            // Without a descriptor, this sleeps until it is interrupted.
            if cffmpeg_wait_readable(-1, 50) < 0 { break }
        }
        return false
    }

    /// The kernel gives no read lease on a file that is open for writing. It answers only the file's owner and root.
    private static func hasWriter(_ path: String) -> Bool? {
        let descriptor = NamedPipe.openAtOnce(path, O_RDONLY)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        // A writer that comes meanwhile causes a signal. SIGIO would end the process, and SIGURG is ignored.
        guard fcntl(descriptor, setSignal, SIGURG) == 0 else { return nil }
        guard fcntl(descriptor, setLease, F_RDLCK) == 0 else { return errno == EAGAIN ? true : nil }
        _ = fcntl(descriptor, setLease, F_UNLCK)
        return false
    }
}
