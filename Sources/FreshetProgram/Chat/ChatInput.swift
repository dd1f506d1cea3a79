import Glibc

/// The lines of standard input: typed in a ``LineEditor`` where input and output are a terminal, else read as they are.
final class ChatInput {
    private let editor = LineEditor()
    /// The start of a line whose end has not come.
    private var pending: [UInt8] = []
    private var isAtStart = true
    /// The input has ended.
    private(set) var hasEnded = false
    /// A longer line is passed on in parts, so that memory is bounded.
    private static let lineByteCountLimit = 65_536

    /// True when the lines are typed.
    var isInteractive: Bool { editor != nil }

    /// True when standard input is /dev/null, as for a service or a background job.
    static var isAbsent: Bool {
        var (input, null) = (stat(), stat())
        return fstat(STDIN_FILENO, &input) == 0 && stat("/dev/null", &null) == 0
            && input.st_mode & S_IFMT == S_IFCHR && input.st_rdev == null.st_rdev
    }

    /// Reads once, and returns the lines that are complete.
    func read() -> [String] {
        var bytes = [UInt8](repeating: 0, count: 4096)
        let count = Glibc.read(STDIN_FILENO, &bytes, bytes.count)
        if count < 0, errno == EINTR || errno == EAGAIN { return [] }
        if count < 0, editor == nil {
            Terminal.error("freshet: cannot read standard input: \(Terminal.lastError)")
        }
        hasEnded = count <= 0
        guard let editor else { return split(hasEnded ? [UInt8(ascii: "\n")] : bytes[..<count]) }
        let lines = editor.take(bytes[..<max(0, count)])
        hasEnded = hasEnded || editor.hasEnded
        return lines
    }

    private func split(_ bytes: ArraySlice<UInt8>) -> [String] {
        var lines: [String] = []
        for byte in bytes {
            let isLineEnd = byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r")
            // A UTF-8 sequence stays whole. One that is too long to be valid does not.
            let isFull = pending.count >= ChatInput.lineByteCountLimit + (UTF8.isContinuation(byte) ? 3 : 0)
            if isLineEnd || isFull {
                if isAtStart, pending.starts(with: [0xEF, 0xBB, 0xBF]) { pending.removeFirst(3) }
                isAtStart = false
                lines.append(String(decoding: pending, as: UTF8.self))
                pending = []
            }
            if !isLineEnd { pending.append(byte) }
        }
        return lines
    }

    /// Calls `print` with the typed line out of its way.
    func interrupt(_ print: () -> Void) {
        editor?.erase()
        print()
        editor?.draw()
    }
}
