import Glibc

/// Disk space that is set aside in a file, so that closing a channel can be saved when recordings have filled the disk.
final class DiskReserve {
    /// The space beyond a second copy of the state file: for its growth, and for the key of viewers' tokens.
    private static let marginByteCount = 64 << 10
    private static let stepByteCount = 4 << 10

    private let statePath: String
    private var path: String { statePath + ".reserve" }
    /// It has all the space that it wants, or cannot have any.
    private var isSettled = false

    /// A reserve beside the state file at `statePath`. It has no space yet.
    init(beside statePath: String) { self.statePath = statePath }

    /// True when the disk was too full for all of it.
    var lacksSpace: Bool { !isSettled }

    /// Takes as much of the missing space as the disk has.
    func fill() {
        if isSettled { return }
        _ = DurableFile.create(folder: DurableFile.folder(of: path))
        let file = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0o600)
        var error = errno
        if file >= 0 {
            var status = stat()
            var byteCount = Self.marginByteCount + (stat(statePath, &status) == 0 ? status.st_size : 0)
            error = posix_fallocate(file, 0, byteCount)
            repeat {
                byteCount /= 2
            } while error != 0 && byteCount >= Self.stepByteCount
                && posix_fallocate(file, 0, byteCount) != 0
            close(file)
        }
        isSettled = ![ENOSPC, EDQUOT].contains(error)
    }

    /// Runs `body` with the space free.
    func lend<Result, Failure>(to body: () throws(Failure) -> Result) throws(Failure) -> Result {
        unlink(path)
        isSettled = false
        defer { fill() }
        return try body()
    }

    /// The state file has another size.
    func resize() {
        isSettled = false
        fill()
    }
}
