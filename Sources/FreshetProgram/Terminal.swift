import FreshetNet
import Glibc

/// Standard output and standard error, whole lines at a time.
///
/// All text leaves the program here, and passes through `SafeText`: no secret and no control character gets out.
enum Terminal {
    /// The only escape sequences that are written, beside those of ``SegmentEditor``.
    enum Erase: String {
        case nothing = ""
        case line = "\r\u{1B}[K"
        case screen = "\u{1B}[H\u{1B}[2J"
        /// To the alternate screen without a cursor, and back.
        case enterScreen = "\u{1B}[?1049h\u{1B}[?25l"
        case leaveScreen = "\u{1B}[?25h\u{1B}[?1049l"
    }

    /// Writes an escape sequence to standard output.
    static func send(_ sequence: Erase) { send(sequence.rawValue, to: STDOUT_FILENO) }

    /// Writes lines to standard output.
    static func print(_ text: String) { write(text + "\n", to: STDOUT_FILENO) }
    /// Writes the program's own text unmasked, such as the man page. Nothing from outside may be in it.
    static func printOwn(_ text: String) { send(text + "\n", to: STDOUT_FILENO) }
    /// Writes one line of other people's text, such as a chat's: control characters are escaped, and nothing is masked.
    static func printUnmasked(_ text: String) { send(SafeText.escaped(text) + "\n", to: STDOUT_FILENO) }
    /// Writes the line editor's escape sequences, and what the user has typed.
    static func control(_ text: String) { send(text, to: STDOUT_FILENO) }
    /// Writes a message to standard error as one line, unless that has no space for 100 ms.
    static func error(_ text: String) {
        if hasSpace(STDERR_FILENO, withinMilliseconds: 100) {
            send(SafeText.line(text) + "\n", to: STDERR_FILENO)
        }
    }
    /// Replaces the progress line on standard error, if that has space.
    static func progress(_ text: String) { offer(text, to: STDERR_FILENO, erasing: .line) }
    /// How many columns the terminal of standard error has.
    static var progressWidth: Int {
        var size = winsize()
        return ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? Int(size.ws_col) : 80
    }
    /// True when standard error is a terminal: progress is shown there.
    static var hasPerson: Bool { isatty(STDERR_FILENO) == 1 }

    /// Writes all of `text`; gives up when the other end is closed.
    static func write(_ text: String, to descriptor: Int32) { send(SafeText.lines(text), to: descriptor) }

    /// Writes all of `text`, or nothing when `descriptor` has no space: a reader that has stopped must not block a run. A
    /// pipe that has space takes 4096 bytes without waiting.
    static func offer(_ text: String, to descriptor: Int32, erasing: Erase = .nothing) {
        if hasSpace(descriptor, withinMilliseconds: 0) {
            send(erasing.rawValue + SafeText.lines(text), to: descriptor)
        }
    }

    private static func hasSpace(_ descriptor: Int32, withinMilliseconds limit: Int32) -> Bool {
        var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        return poll(&request, 1, limit) > 0
    }

    private static func send(_ text: String, to descriptor: Int32) {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            if count <= 0 { return }
            bytes = bytes.dropFirst(count)
        }
    }

    /// Why the last system call failed, in the system's words.
    static var lastError: String { String(cString: strerror(errno)) }
}
