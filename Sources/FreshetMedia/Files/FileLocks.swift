import Glibc

/// An advisory lock on one byte of a file; see fcntl(2), open file description locks.
///
/// The byte is far behind any content, so the lock never blocks a player where locks are mandatory, as on SMB shares.
private struct ByteLock {
    /// `F_OFD_GETLK` and `F_OFD_SETLK`, which Swift does not import.
    private static let testCommand: Int32 = 36
    private static let setCommand: Int32 = 37

    let offset: off_t

    /// False when another lock prevents it.
    @discardableResult
    func set(_ type: Int32, on descriptor: Int32) -> Bool {
        var lock = request(type)
        return fcntl(descriptor, Self.setCommand, &lock) == 0 || errno != EAGAIN && errno != EACCES
    }

    func isHeld(path: String) -> Bool {
        let descriptor = NamedPipe.openAtOnce(path, O_RDONLY)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var lock = request(F_WRLCK)
        return fcntl(descriptor, Self.testCommand, &lock) == 0 && lock.l_type != F_UNLCK
    }

    private func request(_ type: Int32) -> flock {
        flock(l_type: Int16(type), l_whence: Int16(SEEK_SET), l_start: offset, l_len: 1, l_pid: 0)
    }
}

/// The lock that a process holds on a file while it writes it. A file system without locks is written without one.
enum WriterLock {
    private static let lock = ByteLock(offset: .max - 1)

    /// Takes the lock; false when another process has it.
    static func take(_ descriptor: Int32) -> Bool { lock.set(F_WRLCK, on: descriptor) }

    /// Releases the lock. Closing is not enough where the descriptor is shared with another process.
    static func release(_ descriptor: Int32) { lock.set(F_UNLCK, on: descriptor) }

    /// True when the file at `path` is locked.
    static func isHeld(path: String) -> Bool { lock.isHeld(path: path) }
}

/// Tells retention, while it lives, that a download still needs a segment and those that follow it.
final class ReaderLock {
    private static let lock = ByteLock(offset: .max - 2)

    let path: String
    private let descriptor: Int32

    init(path: String) {
        self.path = path
        descriptor = NamedPipe.openAtOnce(path, O_RDONLY)
        if descriptor >= 0 { Self.lock.set(F_RDLCK, on: descriptor) }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// True when the file at `path` is locked.
    static func isHeld(path: String) -> Bool { lock.isHeld(path: path) }
}
