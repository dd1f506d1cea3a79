import FreshetMedia
import FreshetNet
import Glibc

/// Writes a file that only its owner can read, so that a crash leaves either the old content or the new.
enum DurableFile {
    /// Replaces the file at `path`, and gives the `status` of the new one. Returns why it cannot.
    static func replace(_ path: String, by text: String, status: inout stat) -> Errno? {
        // A link stays, and the file that it leads to is replaced.
        let target = RealPath.of(path)
        let temporary = target + ".new"
        unlink(temporary)
        let file = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { return Errno(errno) }
        defer { close(file) }
        guard write(Array(text.utf8), to: file), fsync(file) == 0, fstat(file, &status) == 0,
            rename(temporary, target) == 0
        else {
            let error = Errno(errno)
            unlink(temporary)
            return error
        }
        sync(folder: folder(of: target))
        return nil
    }

    private static func write(_ bytes: [UInt8], to file: Int32) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
            if count < 0, errno != EINTR { return false }
            rest = rest.dropFirst(max(0, count))
        }
        return true
    }

    static func folder(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// Makes `folder` and those above it. Returns why it cannot.
    static func create(folder: String) -> Errno? {
        let parent = self.folder(of: folder)
        guard access(folder, F_OK) != 0, parent != folder else { return nil }
        if let error = create(folder: parent) { return error }
        guard mkdir(folder, 0o700) == 0 || errno == EEXIST else { return Errno(errno) }
        sync(folder: parent)
        return nil
    }

    /// Puts the names in `folder` on the disk. Not every file system can.
    private static func sync(folder: String) {
        let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        fsync(descriptor)
        close(descriptor)
    }
}
