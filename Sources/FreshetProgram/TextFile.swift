import FreshetCore
import FreshetEngine
import FreshetMedia
import Glibc

/// Reads the text files that commands are given: pipelines, scenarios, emulated networks.
enum TextFile {
    /// True when there is something at `path`.
    static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    /// True when there is a regular file at `path`.
    static func isRegular(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// The text of the file, which has at most `limit` bytes: UTF-8, or UTF-16 with a byte order mark as Windows saves
    /// it. `hint` ends the error for a file that cannot be read.
    static func read(_ path: String, limit: Int = 16 << 20, hint: String = "") throws(PipelineError) -> String
    {
        func unreadable() -> PipelineError {
            PipelineError(.failure, "\(path) cannot be read (\(Terminal.lastError))\(hint)")
        }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw unreadable() }
        defer { close(descriptor) }
        FileInUse.keep(path: path)
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65536)
        while true {
            let count = Glibc.read(descriptor, &chunk, chunk.count)
            if count < 0 && errno == EINTR { continue }
            if count < 0 { throw unreadable() }
            if count == 0 { return TextDecoder.utf16(bytes) ?? String(decoding: bytes, as: UTF8.self) }
            bytes += chunk[..<count]
            if bytes.count > limit {
                throw .usage("\(path) is larger than \(limit >> 20) MiB, which is the limit")
            }
        }
    }
}
