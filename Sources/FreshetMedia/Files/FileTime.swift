import FreshetThreads
import Glibc

/// Keeps the modification times of files on this host's clock, since a file server has another. Times are in Unix
/// milliseconds. Every call may wait for the disk.
enum FileTime {
    /// Times that differ by less are left alone. An outage completes a segment some seconds after its last write.
    static let tolerance: Int64 = 15_000

    /// Gives the file at `path` the modification `time`; false where that is not allowed.
    @discardableResult
    static func set(_ time: Int64, of path: String) -> Bool {
        let exact = timespec(tv_sec: Int(time / 1000), tv_nsec: Int(time % 1000) * 1_000_000)
        return utimensat(AT_FDCWD, path, [exact, exact], AT_SYMLINK_NOFOLLOW) == 0
    }

    /// The regular file at `path` has been completed at `time`. It gets that time if it has a very different one.
    static func correct(_ path: String, to time: Int64) {
        guard let status = stat.of(path), status.fileType == S_IFREG else { return }
        if abs(status.modificationMilliseconds - time) > tolerance { set(time, of: path) }
    }

    /// What must be added to the times of the files in `folder`, which is "" or ends with a slash. That is 0 unless its
    /// file system has another clock, and does not let a program set a time.
    static func lag(in folder: String) -> Int64 {
        let path = folder + ".freshet-clock-\(UInt32.random(in: 0...UInt32.max))"
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return 0 }
        defer { unlink(path) }
        _ = write(descriptor, "\n", 1)
        close(descriptor)
        let now = WallClock.milliseconds
        set(now, of: path)
        let lag = now - (stat.of(path)?.modificationMilliseconds ?? now)
        return abs(lag) > tolerance ? lag : 0
    }
}

extension stat {
    /// When the file was last written, in Unix milliseconds.
    var modificationMilliseconds: Int64 {
        min(max(0, Int64(st_mtim.tv_sec)), RewindView.latestTime / 1000 - 1) * 1000
            + Int64(st_mtim.tv_nsec / 1_000_000)
    }
}
