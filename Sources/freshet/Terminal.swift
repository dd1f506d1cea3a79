import FreshetMedia
import Glibc

/// Standard output and standard error, whole lines at a time.
enum Terminal {
    /// Writes a line to standard output.
    static func print(_ text: String) { write(text + "\n", to: STDOUT_FILENO) }
    /// Writes a line to standard error, unless that has no room for it for 100 ms.
    static func error(_ text: String) { offer(text + "\n", to: STDERR_FILENO, withinMilliseconds: 100) }
    /// Writes to standard error without ending the line, if that has room.
    static func errorPart(_ text: String) { offer(text, to: STDERR_FILENO) }
    /// True when standard error is a terminal: progress is shown there.
    static var hasPerson: Bool { isatty(STDERR_FILENO) == 1 }

    /// Writes all of `text`; gives up when the other end is closed.
    static func write(_ text: String, to descriptor: Int32) {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            if count <= 0 { return }
            bytes = bytes.dropFirst(count)
        }
    }

    /// Writes all of `text`, or nothing when `descriptor` has no room within `limit`: who reads there no more must
    /// hold up neither a run nor its end. A pipe that has room takes 4096 bytes without waiting.
    static func offer(_ text: String, to descriptor: Int32, withinMilliseconds limit: Int32 = 0) {
        var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        if poll(&request, 1, limit) > 0 { write(text, to: descriptor) }
    }

    /// The whole text of the file at `path`; `nil` when it cannot be read.
    static func readFile(_ path: String) -> String? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        FileInUse.keep(path: path)
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65536)
        while bytes.count < 16 << 20 {
            let count = read(descriptor, &chunk, chunk.count)
            if count < 0 && errno == EINTR { continue }
            if count < 0 { return nil }
            if count == 0 { break }
            bytes += chunk[..<count]
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Why the last system call failed, in the system's words.
    static var lastError: String { String(cString: strerror(errno)) }
}
