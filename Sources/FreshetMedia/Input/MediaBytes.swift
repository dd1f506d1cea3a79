import CFFmpeg
import FreshetCore
import Glibc

/// Where an input's bytes come from, cut anywhere: a file, standard input, a server, another thread.
class MediaBytes {
    /// Up to `buffer.count` bytes, as soon as there are any; 0 at the end. Waits, unless interrupted, which
    /// is an end too.
    func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int { 0 }
    /// Bytes for all of `parts`, in their order, fewer only at the end; `nil` where ``read(into:)`` is the only way.
    func scatter(over parts: UnsafeMutableBufferPointer<iovec>) throws(StageError) -> Int? { nil }
    /// True when ``read(into:)`` need not wait, after waiting up to `milliseconds` for that; true where
    /// nobody knows.
    func isReady(within milliseconds: Int32) throws(StageError) -> Bool { true }
    /// Goes to byte `position`; false where that cannot be done.
    func seek(to position: Int64) -> Bool { false }
    /// How many bytes there are in all; `nil` where nobody knows.
    var byteCount: Int64? { nil }
    /// True when ``seek(to:)`` works.
    var canSeek: Bool { false }
    /// True at the end if that has come while the stream went on, so that it is in the middle of a frame.
    var isCutShort: Bool { false }
    /// What to report about the bytes so far, once.
    func takeNotice() -> String? { nil }

    /// All that is left; `nil` if that is more than `limit` bytes.
    final func readAll(upTo limit: Int) throws(StageError) -> [UInt8]? {
        if byteCount ?? 0 > limit { return nil }
        var whole: [UInt8] = []
        let piece = UnsafeMutableRawBufferPointer.allocate(byteCount: 65_536, alignment: 16)
        defer { piece.deallocate() }
        while case let count = try read(into: piece), count > 0 {
            whole.append(contentsOf: piece[..<count])
            if whole.count > limit { return nil }
        }
        return whole
    }
}

/// A local file, or standard input, read by plain system calls: FFmpeg is not loaded for it.
final class FileBytes: MediaBytes {
    private let descriptor: Int32
    private let path: String
    private let isRegularFile: Bool
    private let fileByteCount: Int64
    private let use: FileInUse?
    private let timeout: SilenceTimeout
    /// True while nothing has come since `timeout` was restarted.
    private var isWaiting = false

    /// Opens `path`; "-" is standard input. What is no regular file has broken off when nothing comes for `timeout`;
    /// zero is for ever.
    init(path: String, timeout: Nanoseconds = .zero) throws(StageError) {
        self.path = path == "-" ? "standard input" : path
        self.timeout = SilenceTimeout(timeout)
        descriptor = path == "-" ? 0 : NamedPipe.openAtOnce(path, O_RDONLY)
        guard descriptor >= 0 else { throw .failure("cannot open \(path): \(FileBytes.errorText())") }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else {
            throw .failure("cannot read \(path): \(FileBytes.errorText())")
        }
        let kind = status.st_mode & S_IFMT
        isRegularFile = kind == S_IFREG
        fileByteCount = Int64(status.st_size)
        if kind == S_IFDIR { throw .failure("\(path) is a folder, not a media file") }
        if isRegularFile && fileByteCount == 0 { throw .failure("\(self.path) is empty") }
        use = FileInUse(status)
        if isRegularFile { posix_fadvise(descriptor, 0, 0, POSIX_FADV_SEQUENTIAL) }
    }

    deinit { if descriptor > 0 { close(descriptor) } }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        while true {
            if !isRegularFile {
                let outcome = try wait(-1)
                if outcome < 0 { return 0 }
                if outcome == 0 { continue }
            }
            let count = Glibc.read(descriptor, buffer.baseAddress, buffer.count)
            if count >= 0 { return count }
            if errno != EINTR && errno != EAGAIN {
                throw .failure("cannot read \(path): \(FileBytes.errorText())")
            }
        }
    }

    override func scatter(over parts: UnsafeMutableBufferPointer<iovec>) throws(StageError) -> Int? {
        guard isRegularFile else { return nil }
        while true {
            let count = readv(descriptor, parts.baseAddress, Int32(parts.count))
            if count >= 0 { return count }
            if errno != EINTR { throw .failure("cannot read \(path): \(FileBytes.errorText())") }
        }
    }

    override func isReady(within milliseconds: Int32) throws(StageError) -> Bool {
        if isRegularFile { return true }
        return try wait(milliseconds) != 0
    }

    /// Waits up to `milliseconds` (-1: no limit) for bytes or the end: above 0 when there is either, 0 when there is
    /// neither, below 0 when interrupted. A pipe that nobody has written to yet is not at its end.
    private func wait(_ milliseconds: Int32) throws(StageError) -> Int32 {
        if !isWaiting { timeout.restart() }
        let outcome = cffmpeg_wait_readable(descriptor, timeout.milliseconds(upTo: milliseconds))
        isWaiting = outcome == 0
        if isWaiting && timeout.isOver { throw .failure("\(path) broke off: \(timeout.silence)") }
        return outcome
    }

    override func seek(to position: Int64) -> Bool {
        isRegularFile && lseek(descriptor, off_t(position), SEEK_SET) == off_t(position)
    }

    override var byteCount: Int64? { isRegularFile ? fileByteCount : nil }
    override var canSeek: Bool { isRegularFile }

    /// True when there is something at `path`.
    static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    /// The system's words for the last error.
    static func errorText() -> String { String(cString: strerror(errno)) }
}

/// Bytes that were read to see what they are, in front of those still to be read.
final class ReplayedBytes: MediaBytes {
    private var head: [UInt8]
    private let rest: MediaBytes
    private var position = 0

    /// `head`, already taken from `rest`, and then `rest`.
    init(_ head: [UInt8], then rest: MediaBytes) {
        self.head = head
        self.rest = rest
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        guard position < head.count else { return try rest.read(into: buffer) }
        let count = min(buffer.count, head.count - position)
        buffer.copyBytes(from: head[position..<position + count])
        position += count
        if position == head.count {
            head = []
            position = 0
        }
        return count
    }

    override func isReady(within milliseconds: Int32) throws(StageError) -> Bool {
        if position < head.count { return true }
        return try rest.isReady(within: milliseconds)
    }

    override func seek(to position: Int64) -> Bool {
        guard rest.seek(to: position) else { return false }
        self.position = head.count
        return true
    }

    override var byteCount: Int64? { rest.byteCount }
    override var canSeek: Bool { rest.canSeek }
}
