import FreshetCore
import Glibc

/// The folders of output files.
enum Folder {
    /// The folder that `path` is in.
    static func containing(_ path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == path.startIndex ? "/" : String(decoding: path.utf8[..<slash], as: UTF8.self)
    }

    /// Fails when the file `path` cannot be created in `folder`, or a missing folder in the nearest one that exists.
    static func checkWritable(_ folder: String, for path: String, mayBeMissing: Bool) throws(StageError) {
        let folder = mayBeMissing ? nearest(to: folder) : folder
        guard access(folder + "/", W_OK | X_OK) == 0 else { throw .cannotWrite(path) }
    }

    /// Fails when there is no space for the file `path` in `folder`, or in the nearest folder that exists. The test
    /// writes one block to an unnamed file; a file system without such files passes.
    static func checkSpace(in folder: String, for path: String) throws(StageError) {
        // `O_TMPFILE`, which Swift does not import.
        let descriptor = open(nearest(to: folder), 0o20_000_000 | O_DIRECTORY | O_WRONLY | O_CLOEXEC, 0o600)
        defer { if descriptor >= 0 { close(descriptor) } }
        let block = [UInt8](repeating: 0, count: 4096)
        if descriptor >= 0, write(descriptor, block, block.count) >= 0 { return }
        if errno == ENOSPC || errno == EDQUOT { throw .cannotWrite(path) }
    }

    private static func nearest(to folder: String) -> String {
        var folder = folder
        while stat.of(folder) == nil, folder != containing(folder) { folder = containing(folder) }
        return folder
    }

    /// Creates the folders that lead to `path`, and returns them, innermost first. A failure names the file `name`, if
    /// given, instead of the folder.
    @discardableResult
    static func create(for path: String, name: String? = nil) throws(StageError) -> [String] {
        let folder = containing(path)
        if folder == path || stat.of(folder) != nil { return [] }
        let outer = try create(for: folder, name: name)
        if mkdir(folder, 0o777) == 0 { return [folder] + outer }
        if errno == EEXIST { return outer }
        let reason = FileBytes.errorText()
        let failure =
            name.map(StageError.cannotWrite) ?? .failure("cannot create the folder \(folder): \(reason)")
        remove(outer)
        throw failure
    }

    /// Waits until the name of the file at the absolute `path` is on the disk, and those of its folders. Any of them may
    /// be new. A folder that cannot be read or synced is left to the system.
    static func sync(above path: String) {
        var folder = containing(path)
        let device = stat.of(folder)?.st_dev
        while stat.of(folder)?.st_dev == device {
            sync(folder)
            if folder == containing(folder) { return }
            folder = containing(folder)
        }
    }

    private static func sync(_ path: String) {
        let descriptor = NamedPipe.openAtOnce(path, O_RDONLY)
        guard descriptor >= 0 else { return }
        fsync(descriptor)
        close(descriptor)
    }

    /// Removes those of `folders` that are empty.
    static func remove(_ folders: [String]) {
        for folder in folders { rmdir(folder) }
    }
}
