internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Glibc

/// A cache's folder: its format marker, and the lock that keeps a second writer out.
final class CacheFolder {
    /// The format that this program reads and writes.
    static let version = 1
    private static let markerName = "freshet-cache"
    private static let markerPrefix = "freshet cache "

    let path: String
    /// Which of its files may be used.
    let rule: FileRule
    private let isTemporary: Bool
    /// Holds the lock; -1 for a read-only folder that has lost its marker.
    private let marker: Int32

    /// Opens the folder at `path`. A writer creates it; a reader changes nothing.
    init(_ path: String, isReadOnly: Bool, isTemporary: Bool = false, rule: FileRule = .unrestricted)
        throws(StageError)
    {
        try rule.check(path, for: .folder)
        try rule.check("\(path)/\(CacheFolder.markerName)", for: .output)
        if rule.channel != nil, !isReadOnly { try CacheFolder.checkOwn(path, rule: rule) }
        self.path = path
        self.rule = rule
        self.isTemporary = isTemporary
        if !isReadOnly { try CacheFolder.create(path) }
        let flags = isReadOnly ? O_RDONLY : O_RDWR | O_CREAT
        marker = open("\(path)/\(CacheFolder.markerName)", flags | O_CLOEXEC | O_NONBLOCK, 0o644)
        guard marker >= 0 else {
            if isReadOnly, errno == ENOENT, access(path, F_OK) == 0 { return }
            throw .failure("cannot open the cache \(path): \(Errno(errno))")
        }
        guard flock(marker, (isReadOnly ? LOCK_SH : LOCK_EX) | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            throw .failure(
                "the cache \(path) is in use; give each stream and each program a folder of its own")
        }
        let text = String(decoding: CacheFolder.read(marker), as: UTF8.self)
        let number = text.trimmingPrefix(CacheFolder.markerPrefix).prefix(while: \.isNumber)
        if text.hasPrefix(CacheFolder.markerPrefix), let found = Int(number), found > CacheFolder.version {
            throw .failure(
                "the cache \(path) has format \(found), and this Freshet reads format \(CacheFolder.version); "
                    + "upgrade Freshet, or use another folder")
        }
        // A damaged marker costs nothing: every packet has a checksum that covers the version.
        let expected = "\(CacheFolder.markerPrefix)\(CacheFolder.version)\n"
        if !isReadOnly, text != expected { _ = CacheFolder.replace(marker, with: Array(expected.utf8)) }
    }

    deinit {
        if isTemporary { CacheFolder.removeTemporary(path) }
        guard marker >= 0 else { return }
        // Closing alone would leave the lock with a child process that is just starting.
        flock(marker, LOCK_UN)
        close(marker)
    }

    /// A new folder that is removed when it is released. Those that killed programs have left behind are removed now.
    static func temporary() throws(StageError) -> CacheFolder {
        let parent =
            getenv("TMPDIR").map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 } ?? "/var/tmp"
        let prefix = "freshet-spool-\(geteuid())-"
        for name in list(parent) where name.hasPrefix(prefix) {
            var status = stat()
            let path = "\(parent)/\(name)"
            guard lstat(path, &status) == 0, status.st_uid == geteuid(), status.st_mode & S_IFMT == S_IFDIR
            else {
                continue
            }
            let marker = open("\(path)/\(markerName)", O_RDONLY | O_CLOEXEC)
            guard marker >= 0 else { continue }
            // The marker is written under the lock, so an empty one may belong to a program that is starting.
            if !read(marker).isEmpty, flock(marker, LOCK_EX | LOCK_NB) == 0 { removeTemporary(path) }
            close(marker)
        }
        var template = Array("\(parent)/\(prefix)\(String(repeating: "X", count: 6))".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw .failure(
                "cannot make a temporary cache in \(parent): \(Errno(errno)); give one with --cache DIR")
        }
        let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return try CacheFolder(path, isReadOnly: false, isTemporary: true)
    }

    /// Fails when a channel's cache at `path` would replace or delete a file that no cache has written.
    private static func checkOwn(_ path: String, rule: FileRule) throws(StageError) {
        func refusal(_ file: String) -> StageError {
            .failure("\(file) exists and does not belong to a cache; remove it, or name another folder")
        }
        let marker = "\(path)/\(markerName)"
        let (bytes, offset) = FileTail.read(marker, byteCount: 64)
        // A power failure can leave zeros in the marker.
        guard offset == 0, bytes.starts(with: markerPrefix.utf8) || bytes.allSatisfy({ $0 == 0 }) else {
            throw refusal(marker)
        }
        let isMarked = access(marker, F_OK) == 0
        for name in list(path) where name.utf8.count == 8 && UInt32(name, radix: 16) != nil {
            try rule.check("\(path)/\(name)", for: .folder)
            if !isMarked,
                let file = list("\(path)/\(name)").first(where: { $0 == "info" || $0.hasSuffix(".chunk") })
            {
                throw refusal("\(path)/\(name)/\(file)")
            }
        }
    }

    private static func create(_ path: String) throws(StageError) {
        var made = path.hasPrefix("/") ? "" : "."
        for part in path.split(separator: "/") {
            made += "/\(part)"
            guard mkdir(made, 0o755) != 0, errno != EEXIST else { continue }
            let reason = Errno(errno)
            if access(made, F_OK) != 0 { throw .failure("cannot make the cache \(path): \(reason)") }
        }
    }

    private static func removeTemporary(_ path: String) {
        for name in list(path) where UInt32(name, radix: 16) != nil {
            for file in list("\(path)/\(name)") { unlink("\(path)/\(name)/\(file)") }
            rmdir("\(path)/\(name)")
        }
        unlink("\(path)/\(markerName)")
        rmdir(path)
    }

    /// The names in the folder at `path`, without hidden ones.
    static func list(_ path: String) -> [String] {
        guard let folder = opendir(path) else { return [] }
        defer { closedir(folder) }
        var names: [String] = []
        while let entry = readdir(folder) {
            let start = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            let name = String(cString: start.assumingMemoryBound(to: CChar.self))
            if !name.hasPrefix(".") { names.append(name) }
        }
        return names
    }

    /// The first kilobyte of an open file.
    static func read(_ descriptor: Int32) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 1024)
        let count = pread(descriptor, &bytes, bytes.count, 0)
        return Array(bytes.prefix(max(0, count)))
    }

    /// Makes `bytes` the content of an open file.
    static func replace(_ descriptor: Int32, with bytes: [UInt8]) -> Bool {
        pwrite(descriptor, bytes, bytes.count, 0) == bytes.count && ftruncate(descriptor, bytes.count) == 0
    }
}
