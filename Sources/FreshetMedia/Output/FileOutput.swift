import CFFmpeg
import FreshetCore
import Glibc

/// An output file, written with plain system calls, so that what was written survives a killed process.
///
/// A regular file is locked while it is open. What it held before is kept until the first write. A new file that
/// cannot be written at all is removed, so attempts on a full disk leave nothing behind.
final class FileOutput: MuxedBytes {
    /// The file's path.
    let path: String
    /// Why a write failed, once one did. What was written before stays good.
    private(set) var failure: StageError?
    /// Called whenever the system has taken bytes.
    var onWrite: (() -> Void)?
    private let reservation: OutputReservation
    private let descriptor: Int32
    private var position: Int64 = 0
    private var size: Int64 = 0
    private let isSeekable: Bool
    /// A pipe, a socket or a terminal: somebody reads it, or does not.
    private let hasReader: Bool
    /// Nobody takes what is written, and the program is to end: it goes nowhere.
    private var isReaderStuck: Bool
    /// The file existed, and nothing has been written to it yet.
    private var isUntouched: Bool
    /// There was nothing at the path before.
    private let isNew: Bool
    /// What a write error calls the file, if not by its path.
    private var name: String?
    /// For a file with a generated name: the folders that were made for it.
    private var madeFolders: [String]?
    private var isRemoved = false
    /// True once ``sync()`` has stored the file's name. Only the thread that syncs uses it.
    private var isNameStored = false

    /// Opens the reserved file, or creates it.
    convenience init(_ reservation: OutputReservation) throws(StageError) {
        try reservation.rule.check(reservation.path, for: .output)
        let flags = O_WRONLY | (reservation.policy == .append ? O_APPEND : 0)
        var descriptor = FileOutput.open(reservation.path, flags)
        var isNew = false
        if descriptor < 0, errno == ENOENT {
            try reservation.rule.check(reservation.resolvedPath, for: .output, name: reservation.path)
            descriptor = FileOutput.open(reservation.resolvedPath, flags | O_CREAT | O_EXCL)
            isNew = descriptor >= 0
            if !isNew, errno == EEXIST { descriptor = FileOutput.open(reservation.path, flags) }
        }
        guard descriptor >= 0 || errno == ENXIO && MediaInterrupt.isRequested else {
            throw .cannotWrite(reservation.path)
        }
        try self.init(reservation, descriptor: descriptor, isNew: isNew)
    }

    /// Creates a file at `path`, with its folders; `nil` when the name is taken, even by a link that leads nowhere.
    /// It is removed again if it stays empty. Errors call it `name`, if given.
    static func create(path: String, name: String? = nil, rule: FileRule = .unrestricted) throws(StageError)
        -> FileOutput?
    {
        try rule.check(Folder.containing(path), for: .folder, name: name)
        var status = stat()
        if lstat(path, &status) == 0 { return nil }
        try rule.check(path, for: .output, name: name)
        var folders = try Folder.create(for: path, name: name)
        guard let reservation = try? OutputReservation(path: path, policy: .refuse, status: nil) else {
            return nil
        }
        var descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL)
        if descriptor < 0, errno == ENOENT {
            // Retention has just removed the empty folder.
            folders = try Folder.create(for: path, name: name)
            descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL)
        }
        guard descriptor >= 0 else {
            if errno == EEXIST { return nil }
            defer { Folder.remove(folders) }
            throw .cannotWrite(name ?? path)
        }
        let file = try FileOutput(reservation, descriptor: descriptor, isNew: true)
        (file.name, file.madeFolders) = (name, folders)
        return file
    }

    /// Standard output.
    convenience init(standardOutput: Void) throws(StageError) {
        guard let status = stat.of(descriptor: STDOUT_FILENO) else {
            throw .failure("standard output is closed")
        }
        let reservation = try OutputReservation(path: "standard output", policy: .append, status: status)
        let descriptor = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)
        guard descriptor >= 0 else { throw .cannotWrite(reservation.path) }
        try self.init(reservation, descriptor: descriptor, isNew: false)
    }

    /// Takes over `descriptor`, which is -1 for a pipe that got no reader before the program was to end.
    private init(_ reservation: OutputReservation, descriptor: Int32, isNew: Bool) throws(StageError) {
        let status = stat.of(descriptor: descriptor) ?? stat()
        let isRegular = status.fileType == S_IFREG
        do throws(StageError) {
            if isRegular, !isNew { try OutputReservation.refuseInput(status, path: reservation.path) }
            if isRegular, !isNew, reservation.policy == .refuse { throw .exists(reservation.path) }
            if isRegular, !WriterLock.take(descriptor) { throw .locked(reservation.path) }
        } catch {
            close(descriptor)
            throw error
        }
        path = reservation.path
        self.reservation = reservation
        self.descriptor = descriptor
        self.isNew = isNew
        isUntouched = isRegular && !isNew
        isSeekable = isRegular && reservation.policy != .append
        hasReader = [S_IFIFO, S_IFSOCK, S_IFCHR].contains(status.fileType)
        isReaderStuck = descriptor < 0
    }

    /// Opens `path`, and waits for a pipe's reader; -1 with `errno` set when it cannot be opened, ENXIO when the
    /// program is to end before there is a reader.
    private static func open(_ path: String, _ flags: Int32) -> Int32 {
        while true {
            let descriptor = NamedPipe.openAtOnce(path, flags)
            let isUnread = descriptor < 0 && errno == ENXIO && NamedPipe.isThere(path)
            if !isUnread || MediaInterrupt.isRequested { return descriptor }
            usleep(20_000)
        }
    }

    deinit {
        if madeFolders != nil { removeIfUnused() }
        WriterLock.release(descriptor)
        close(descriptor)
    }

    /// Removes the file if it was created here and nothing was written.
    func removeIfUnused() {
        guard isNew, let own = stat.of(descriptor: descriptor), own.st_size == 0,
            stat.of(reservation.resolvedPath).map(FileIdentity.init) == FileIdentity(own)
        else { return }
        isRemoved = unlink(reservation.resolvedPath) == 0
        Folder.remove(madeFolders ?? [])
    }

    /// Cuts off what follows the first `byteCount` bytes of a file that is appended to.
    func truncate(to byteCount: Int) throws(StageError) {
        guard ftruncate(descriptor, off_t(byteCount)) == 0 else { throw .cannotWrite(path) }
    }

    /// Waits until what was written is on the disk, and the file's name too. One thread may do so while another writes.
    func sync() throws(StageError) {
        guard !hasReader else { return }
        try syncContent()
        if !exchange(&isNameStored, with: true) { Folder.sync(above: reservation.resolvedPath) }
    }

    /// The same without the name, for any thread.
    func syncContent() throws(StageError) {
        // Not every file system can do it.
        if fsync(descriptor) != 0, ![EINVAL, ENOTSUP, EROFS].contains(errno) {
            throw .cannotWrite(name ?? path)
        }
    }

    /// The type of its file system, if each ``sync()`` may store the whole file again.
    var typeThatSyncsWholeFiles: String? { FileSystem.typeThatSyncsWholeFiles(of: descriptor) }

    /// The largest size that its file system allows. It must be asked for before the first write.
    func findSizeLimit() -> Int64 { isSeekable ? FileSystem.sizeLimit(of: descriptor) : .max }

    /// True when its path leads to another file now, or to none.
    var isUnlinked: Bool {
        stat.of(path).map(FileIdentity.init) != stat.of(descriptor: descriptor).map(FileIdentity.init)
    }

    /// A path by which it can be read, even after it was deleted.
    var descriptorPath: String { "/proc/self/fd/\(descriptor)" }

    /// Writes all of `bytes` at `position`.
    func write(_ bytes: UnsafeRawBufferPointer, at position: Int64) throws(StageError) {
        guard position == self.position || seek(to: position), write(bytes) >= 0 else {
            throw failure ?? .cannotWrite(path)
        }
    }

    /// Writes all of `text`.
    func write(text: String) throws(StageError) {
        if Array(text.utf8).withUnsafeBytes(write) < 0 { throw failure ?? .failure("cannot write \(path)") }
    }

    /// Empties a file that is to be replaced, unless it has become an input since it was opened.
    private func prepareFirstWrite() throws(StageError) {
        guard let status = stat.of(descriptor: descriptor) else { throw .cannotWrite(path) }
        try OutputReservation.refuseInput(status, path: path)
        if isSeekable, status.st_size > 0 {
            guard reservation.policy == .replace else {
                throw .failure(
                    "another program has written \(path) meanwhile, so it is kept; write to another file")
            }
            try truncate(to: 0)
        }
        isUntouched = false
    }

    override var canSeek: Bool { isSeekable }
    override var byteCount: Int64 { size }

    override func seek(to position: Int64) -> Bool {
        guard isSeekable, lseek(descriptor, off_t(position), SEEK_SET) == off_t(position) else {
            return false
        }
        self.position = position
        return true
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        if isRemoved { return -ENOSPC }
        if isUntouched, !bytes.isEmpty {
            do throws(StageError) { try prepareFirstWrite() } catch {
                failure = error
                return -EPERM
            }
        }
        var rest = bytes[...]
        while !rest.isEmpty && !isReaderStuck {
            // A reader that reads no more must not keep the program from ending: in pieces that a ready pipe
            // takes whole (PIPE_BUF), and no longer than a moment once the end was asked for.
            if hasReader && cffmpeg_wait_writable(descriptor, 500) == 0 {
                isReaderStuck = true
                return 0
            }
            let piece = UnsafeRawBufferPointer(rebasing: hasReader ? rest.prefix(4096) : rest)
            let count = Glibc.write(descriptor, piece.baseAddress, piece.count)
            if count > 0 {
                rest = rest.dropFirst(count)
                position += Int64(count)
                size = max(size, position)
                onWrite?()
                continue
            }
            if count < 0 && errno == EINTR { continue }
            if count < 0 && errno == EAGAIN {
                var waiting = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                poll(&waiting, 1, 100)
                continue
            }
            let code = errno
            if failure == nil { failure = .cannotWrite(name ?? path) }
            removeIfUnused()
            return -code
        }
        return 0
    }
}
