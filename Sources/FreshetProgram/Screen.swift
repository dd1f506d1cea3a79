import Glibc

/// The terminal as a full screen with a keyboard. It is as before when the value goes.
struct Screen: ~Copyable {
    /// What a key asks for.
    enum Key { case quit, up, down, pageUp, pageDown, home, end }

    /// The terminal's settings before; `nil` when the keyboard is not read.
    private let former: termios?
    private var isKeyboardOpen: Bool

    /// Columns and lines of standard output; `nil` when that is no terminal.
    static var size: (columns: Int, lines: Int)? {
        guard isatty(STDOUT_FILENO) == 1 else { return nil }
        var window = winsize()
        let isKnown = ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &window) == 0 && window.ws_col > 0
        return isKnown && window.ws_row > 0 ? (Int(window.ws_col), Int(window.ws_row)) : (80, 24)
    }

    /// Changes to the alternate screen. A background job leaves the keyboard alone: reading would stop it.
    init() {
        var settings = termios()
        isKeyboardOpen = tcgetpgrp(STDIN_FILENO) == getpgrp() && tcgetattr(STDIN_FILENO, &settings) == 0
        former = isKeyboardOpen ? settings : nil
        if isKeyboardOpen {
            settings.c_lflag &= ~tcflag_t(ICANON | ECHO)
            withUnsafeMutableBytes(of: &settings.c_cc) { characters in
                characters[Int(VMIN)] = 1
                characters[Int(VTIME)] = 0
                // Ctrl-Z would leave the shell on the alternate screen.
                characters[Int(VSUSP)] = 0
            }
            tcsetattr(STDIN_FILENO, TCSANOW, &settings)
        }
        Terminal.send(.enterScreen)
    }

    deinit {
        Terminal.send(.leaveScreen)
        if var settings = former { tcsetattr(STDIN_FILENO, TCSAFLUSH, &settings) }
    }

    /// Becomes readable with a key; `nil` without a keyboard.
    var keyboard: Int32? { isKeyboardOpen ? STDIN_FILENO : nil }

    private static let keys: [(bytes: String, key: Key)] = [
        ("q", .quit), ("Q", .quit), ("k", .up), ("j", .down), ("b", .pageUp), (" ", .pageDown), ("g", .home),
        ("G", .end), ("\u{1B}[A", .up), ("\u{1B}OA", .up), ("\u{1B}[B", .down), ("\u{1B}OB", .down),
        ("\u{1B}[5~", .pageUp), ("\u{1B}[6~", .pageDown), ("\u{1B}[H", .home), ("\u{1B}OH", .home),
        ("\u{1B}[1~", .home), ("\u{1B}[F", .end), ("\u{1B}OF", .end), ("\u{1B}[4~", .end),
    ]

    /// The keys that were pressed since the last call. Does not wait.
    mutating func takeKeys() -> [Key] {
        var request = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        guard isKeyboardOpen, poll(&request, 1, 0) > 0 else { return [] }
        var buffer = [UInt8](repeating: 0, count: 256)
        let count = read(STDIN_FILENO, &buffer, 256)
        isKeyboardOpen = count > 0
        var (rest, found) = (buffer.prefix(max(0, count)), [Key]())
        while !rest.isEmpty {
            let match = Screen.keys.first { rest.starts(with: $0.bytes.utf8) }
            if let match { found.append(match.key) }
            // Another function key is skipped with its last letter, which may be a command: F2 is ESC O Q.
            rest = rest.dropFirst(match?.bytes.utf8.count ?? (rest.first == 0x1B ? 3 : 1))
        }
        return found
    }
}
