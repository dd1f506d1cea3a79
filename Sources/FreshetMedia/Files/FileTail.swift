import Glibc

/// Reads the end of a file that an output may continue or replace.
package enum FileTail {
    /// The last `byteCount` bytes of the regular file at `path`, and their offset; no bytes for anything else.
    package static func read(_ path: String, byteCount: Int) -> (bytes: [UInt8], offset: Int) {
        guard let status = stat.of(path), status.fileType == S_IFREG else { return ([], 0) }
        let descriptor = NamedPipe.openAtOnce(path, O_RDONLY)
        guard descriptor >= 0 else { return ([], 0) }
        defer { close(descriptor) }
        let offset = max(0, Int(status.st_size) - byteCount)
        var bytes = [UInt8](repeating: 0, count: Int(status.st_size) - offset)
        bytes.removeLast(bytes.count - max(0, pread(descriptor, &bytes, bytes.count, off_t(offset))))
        return (bytes, offset)
    }

    /// True unless `path` leads to a regular file with content. An unreadable file has content too.
    package static func isEmpty(_ path: String) -> Bool {
        guard let status = stat.of(path), status.fileType == S_IFREG else { return true }
        return status.st_size == 0
    }
}
