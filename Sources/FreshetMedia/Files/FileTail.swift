import Glibc

/// Reads a part of a file, such as the end of one that an output may continue.
package enum FileTail {
    /// The last `byteCount` bytes of the regular file at `path`, and their offset; no bytes for anything else.
    package static func read(_ path: String, byteCount: Int) -> (bytes: [UInt8], offset: Int) {
        guard let status = stat.of(path), status.fileType == S_IFREG else { return ([], 0) }
        let offset = max(0, Int(status.st_size) - byteCount)
        return (bytes(of: path, at: Int64(offset), count: Int64(Int(status.st_size) - offset)), offset)
    }

    /// Up to `count` bytes of the file at `path` from `offset` on; none if it cannot be read.
    static func bytes(of path: String, at offset: Int64, count: Int64) -> [UInt8] {
        let descriptor = NamedPipe.openAtOnce(path, O_RDONLY)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        return [UInt8](unsafeUninitializedCapacity: Int(count)) { buffer, readCount in
            readCount = max(0, pread(descriptor, buffer.baseAddress, Int(count), off_t(offset)))
        }
    }

    /// The first bytes of the regular file at `path` as text, which are enough to tell its kind.
    package static func head(of path: String, byteCount: Int64 = 4096) -> String {
        guard stat.of(path)?.fileType == S_IFREG else { return "" }
        return String(decoding: bytes(of: path, at: 0, count: byteCount), as: UTF8.self)
    }

    /// True unless `path` leads to a regular file with content. An unreadable file has content too.
    package static func isEmpty(_ path: String) -> Bool {
        guard let status = stat.of(path), status.fileType == S_IFREG else { return true }
        return status.st_size == 0
    }
}
