import Glibc

/// Opens a private key only where no other user can have put it or chosen it.
enum KeyFile {
    /// Opens the key at `path`. The file and its folder must be this user's, or root's if `trustsRoot`, and not writable
    /// by everybody; a folder such as /tmp will do if `trustsRoot`.
    static func open(_ path: String, trustsRoot: Bool) throws(ControlError) -> Int32 {
        let resolved = try resolve(path)
        let folder = String(resolved[..<(resolved.lastIndex(of: "/") ?? resolved.startIndex)])
        let descriptor = Glibc.open(resolved, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        guard descriptor >= 0 else { throw .failure("cannot read \(path): \(Errno(errno))") }
        do throws(ControlError) {
            var status = stat()
            guard fstat(descriptor, &status) == 0 else {
                throw .failure("cannot read \(path): \(Errno(errno))")
            }
            try check(status, of: resolved, key: path, trustsRoot: trustsRoot)
            let isShared = try checkFolder(folder + "/", key: path, trustsRoot: trustsRoot)
            if isShared, status.st_nlink > 1 { throw refusal(path, "it is a hard link in a shared folder") }
        } catch {
            close(descriptor)
            throw error
        }
        return descriptor
    }

    /// Fails unless the folder at `path` may hold `key`; true when it is shared by all users.
    @discardableResult
    static func checkFolder(_ path: String, key: String, trustsRoot: Bool) throws(ControlError) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0 else { throw .failure("cannot read \(path): \(Errno(errno))") }
        let isShared = status.st_mode & S_IWOTH != 0
        // In a sticky folder nobody can replace another user's file.
        if trustsRoot, status.st_mode & S_ISVTX != 0 { status.st_mode &= ~S_IWOTH }
        try check(status, of: path, key: key, trustsRoot: trustsRoot)
        return isShared
    }

    /// `path` without symbolic links. Fails at a link that belongs to neither this user nor root. The path need not exist.
    static func resolve(_ path: String) throws(ControlError) -> String {
        var resolved = path.hasPrefix("/") ? "" : "."
        var rest = Array(path.split(separator: "/").reversed())
        var linkCount = 0
        while let name = rest.popLast() {
            let next = "\(resolved)/\(name)"
            var status = stat()
            guard lstat(next, &status) == 0, status.st_mode & S_IFMT == S_IFLNK else {
                resolved = next
                continue
            }
            guard status.st_uid == geteuid() || status.st_uid == 0 else {
                throw refusal(path, "the link \(next) belongs to user \(status.st_uid)")
            }
            var bytes = [UInt8](repeating: 0, count: Int(PATH_MAX))
            let count = readlink(next, &bytes, bytes.count)
            linkCount += 1
            guard count > 0, linkCount <= 40 else { throw .failure("cannot read \(path): \(Errno(ELOOP))") }
            let target = String(decoding: bytes[..<count], as: UTF8.self)
            if target.hasPrefix("/") { resolved = "" }
            rest += target.split(separator: "/").reversed()
        }
        return resolved
    }

    private static func check(_ status: stat, of path: String, key: String, trustsRoot: Bool)
        throws(ControlError)
    {
        guard status.st_uid == geteuid() || trustsRoot && status.st_uid == 0 else {
            throw refusal(key, "\(path) belongs to user \(status.st_uid), not to user \(geteuid())")
        }
        if status.st_mode & S_IWOTH != 0 { throw refusal(key, "every user may write to \(path)") }
    }

    private static func refusal(_ key: String, _ reason: String) -> ControlError {
        .failure(
            "the key \(key) is not used: \(reason); correct that, or keep the key in a folder of your own "
                + "(XDG_STATE_HOME, or --key)")
    }
}
